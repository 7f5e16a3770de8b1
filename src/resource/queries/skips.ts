/**
 * Finds the earlier databases that a resource does not use: those that it has skipped, and those that a user
 * must still restore or skip.
 *
 * For example, a user lets a new `orders` start empty while the bucket is down. Backups of an earlier `orders` turn up
 * later, and are reported until the user restores or skips them. The user may then remove the `skip-database`
 * annotation, so the decision is also saved: in the new database's `skipped` tag, and as a dismissal in the bucket.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import { copyRequestOf } from "../../api/copy_request.ts";
import { type FirstId, firstIdOf, isSameDatabase } from "../../api/provider_id.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { lastRestoreTime } from "../../backups/series.ts";
import { isLeftBehind } from "../../providers/provider.ts";
import type { Context } from "../context.ts";
import { expectedPredecessors, isSkipped, isSkippedInBucket, type Situation } from "../model/choice.ts";
import { type LostDatabase, reportsLostDatabases } from "../model/lost_databases.ts";
import { isOriginal } from "../model/ownership.ts";
import { belongsTo, hasSameName } from "../model/predecessors.ts";
import { incarnationOf } from "../model/resource.ts";
import { isCurrentOrFirstId, skipRecord, successionRecord } from "../model/skips.ts";
import type { Predecessor } from "../view.ts";
import { backupFacts } from "./backups.ts";
import { situationOf, tenantOf } from "./choice.ts";
import { presentDatabase } from "./observation.ts";

/** Returns the predecessors that stay unused when the resource gets the database `id`, or a new one. */
export function unusedPredecessors(ctx: Context, id?: string): readonly Predecessor[] {
  const { object, tenant, predecessors } = situationOf(ctx);
  return predecessors.filter((each) =>
    each.id !== id && !each.hasResource && (hasSameName(object, each) || belongsTo(tenant, each))
  );
}

/** Returns the `skipped` tag for a new database, or for the existing one that the resource takes. */
export function skippedTagOf(
  ctx: Context,
  taken?: { id: string; firstId: FirstId; tag: string | undefined },
): string | undefined {
  // A copy from `kubectl edb copy` is unrelated to earlier databases that had its name, so it skips none.
  if (copyRequestOf(ctx.object) !== undefined) return undefined;
  const situation = situationOf(ctx);
  // If the resource takes an existing database, record the tenant's other candidates as skipped. The user
  // then does not have to choose again after deleting and reapplying the resource.
  const passedOver = taken === undefined
    ? []
    : unusedPredecessors(ctx, taken.id).filter((each) => belongsTo(situation.tenant, each));
  const skipped = [...passedOver, ...skippedIn(situation)].filter((each) =>
    !isSameDatabase(firstIdOf(each), taken?.firstId)
  );
  return skipRecord(skipped, successionsIn(ctx, skipped), taken?.tag, ctx.object.status?.internal?.skipped);
}

/** Returns the new value of the `skipped` tag of the resource's database, if that lacks a skip. */
export function outdatedSkippedTag(ctx: Context, database = presentDatabase(ctx)): string | undefined {
  const firstId = database && firstIdOf(database);
  const skipped = skippedIn(situationOf(ctx)).filter((each) => !isSameDatabase(firstIdOf(each), firstId));
  if (database === undefined || skipped.length === 0) return undefined;
  const tag = skipRecord(skipped, successionsIn(ctx, skipped), database.tags[TAG.skipped]);
  return tag === database.tags[TAG.skipped] ? undefined : tag;
}

/**
 * Returns the tag entries that turn skipped old databases of moves into the resource's restore points. These entries
 * give access to data, so the databases must be known to be the tenant's own.
 */
function successionsIn(ctx: Context, skipped: readonly (Predecessor | LostDatabase)[]): string | undefined {
  const tenant = tenantOf(ctx);
  if (tenant.namespaceUid === undefined) return undefined;
  // Only a predecessor has `className`. A lost database is on no server, so it has no old database to offer.
  return successionRecord(
    skipped.filter((each) =>
      "className" in each && isLeftBehind(each.database ?? {}) && belongsTo(tenant, each)
    ),
  );
}

function skippedIn(situation: Situation): (Predecessor | LostDatabase)[] {
  return [...situation.predecessors, ...situation.lost].filter((each) => isSkipped(each, situation));
}

/** A lost database that the resource no longer needs, and the reason to record in the bucket. */
export interface Dismissed {
  readonly lost: LostDatabase;
  readonly reason: "Skipped" | "Replaced";
}

/**
 * Returns the skipped or replaced databases that have no dismissal marker in the bucket yet. Returns none
 * while the bucket cannot be written.
 */
export function unrecordedDismissals(ctx: Context): Dismissed[] {
  if (ctx.view.backups?.problem !== undefined) return [];
  const situation = situationOf(ctx);
  return situation.lost.flatMap((lost): Dismissed[] => {
    if (isSkippedInBucket(lost, situation) || hasOnlyCopyOfRestore(ctx, lost)) return [];
    // Another tenant of this cluster has claimed a previous cluster's backups (`heirTags`). A new marker would
    // overwrite the marker that keeps these backups from other tenants.
    const tags = lost.newest?.heirTags;
    if (tags && !belongsTo(situation.tenant, { tags, recovery: situation.class.recovery })) return [];
    if (isSkipped(lost, situation)) return [{ lost, reason: "Skipped" }];
    return hasRecreated(ctx.object, lost) && !isRestoredOrReplaced(lost)
      ? [{ lost, reason: "Replaced" }]
      : [];
  });
}

/**
 * Returns whether a lost database was restored into the resource, which has had no backup since. After another
 * loss, its backups would be the only data, so it does not count as skipped yet.
 */
function hasOnlyCopyOfRestore(ctx: Context, { series }: LostDatabase): boolean {
  const restoredAt = lastRestoreTime(series);
  return restoredAt > 0 && !(Date.parse(backupFacts(ctx)?.newest?.dataTime ?? "") > restoredAt);
}

/**
 * Returns the predecessors that could not be seen when the resource got a new database, for example because
 * their class was failing. A younger one, as in another cluster that shares the server, does not count.
 */
export function latePredecessors(ctx: Context): readonly Predecessor[] {
  const createdAt = Date.parse(presentDatabase(ctx)?.createdAt ?? "");
  return expectedPredecessors(situationOf(ctx)).filter(({ id, database }) =>
    database !== undefined && id !== ctx.object.status?.providerId && isOriginal(database) !== false &&
    Date.parse(database.createdAt) <= createdAt
  );
}

/**
 * For a resource that already has a database, returns the lost databases with its name that have not been
 * skipped, restored or replaced.
 */
export function lateLostDatabases(ctx: Context): readonly LostDatabase[] {
  const { object } = ctx;
  if (!reportsLostDatabases(object)) return [];
  const situation = situationOf(ctx);
  return situation.lost.filter((lost) => {
    if (isSkipped(lost, situation) || hasRecreated(object, lost)) return false;
    // A restore into another database, as in a cluster that was then lost too, has not brought the data here.
    return !isRestoredOrReplaced(lost) || wasRestoredElsewhere(ctx, lost);
  });
}

/** Returns whether a lost database was last restored before the resource's database existed, and so into another one. */
function wasRestoredElsewhere(ctx: Context, { series }: LostDatabase): boolean {
  const restoredAt = lastRestoreTime(series);
  const database = presentDatabase(ctx);
  return restoredAt > 0 && database !== undefined && restoredAt < Date.parse(database.createdAt);
}

/** Returns whether a resource that has a database must still report earlier data, or record a skip. */
export function hasUnsettledData(ctx: Context): boolean {
  return [latePredecessors, lateLostDatabases, unrecordedDismissals].some((find) => find(ctx).length > 0) ||
    outdatedSkippedTag(ctx) !== undefined;
}

function isRestoredOrReplaced({ series }: LostDatabase): boolean {
  return series.some(({ dismissals }) => dismissals.some(({ reason }) => reason !== "Skipped"));
}

/** Returns whether `onMissing: Recreate` has given the resource a new database in place of this one. */
function hasRecreated(object: ExternalDatabase, lost: LostDatabase): boolean {
  const { tags } = lost;
  const last = object.status?.lostProviderId;
  if (last !== undefined && isCurrentOrFirstId(last, lost)) return true;
  return tags[TAG.uid] === object.metadata.uid && Number(tags[TAG.incarnation]) < incarnationOf(object);
}
