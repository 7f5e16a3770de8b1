/**
 * The rule for a returning resource: it takes back the database that an earlier resource of the same tenant
 * and name left behind, whether that is locked, retained or still in use.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import { copyRequestOf } from "../../api/copy_request.ts";
import { majorVersionParts } from "../../api/engines.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { type Database, isLeftBehind } from "../../providers/provider.ts";
import { quote } from "../../util/text.ts";
import type { Context } from "../context.ts";
import { isReleased } from "../model/database.ts";
import { driftOf, isServerNewer } from "../model/drift.ts";
import { isOriginal } from "../model/ownership.ts";
import { ifExistsOf } from "../model/policies.ts";
import { hadCreate } from "../model/policies_tag.ts";
import {
  belongsTo,
  expectsDataOf,
  hasSkipped,
  isNamesake,
  isRequested,
  skippedTag,
} from "../model/predecessors.ts";
import { incarnationOf } from "../model/resource.ts";
import { desiredSpec, isManaged, requestedId, specOf } from "../model/spec.ts";
import { tenancyOf, type Tenant } from "../model/tenancy.ts";
import { matchVersion } from "../model/versions.ts";
import type { Predecessor } from "../view.ts";
import { presentDatabase } from "./observation.ts";

/** Returns the resource's tenant. */
export function tenantOf({ object, resource, view }: Context): Tenant {
  return {
    clusterId: view.clusterId,
    namespace: object.metadata.namespace,
    namespaceUid: resource.namespaceUid,
  };
}

/** Returns the known predecessors whose data the resource expects. */
export function expectedPredecessors(ctx: Context): readonly Predecessor[] {
  return ctx.view.predecessors?.filter((each) => expectsDataOf(ctx.object, each, tenantOf(ctx))) ?? [];
}

/** Returns the predecessors that a resource does without when it gets the database `id`, or a new one. */
export function skippedPredecessors(ctx: Context, id?: string): readonly Predecessor[] {
  const { object, view: { predecessors = [] } } = ctx;
  return predecessors.filter((each) =>
    each.id !== id && !each.hasResource && (isNamesake(object, each) || belongsTo(tenantOf(ctx), each))
  );
}

/** Returns the `skipped` tag for the database `id`, or a new one, so that it later returns ahead of the others. */
export function skippedTagOf(ctx: Context, id?: string): string | undefined {
  // A copy only reuses a name. It does not take the place of the database that had it.
  if (copyRequestOf(ctx.object) !== undefined) return undefined;
  return skippedTag(skippedPredecessors(ctx, id).filter((each) => belongsTo(tenantOf(ctx), each)));
}

/** Returns those of the expected predecessors that can return to the resource. */
export function matchesOf(
  object: ExternalDatabase,
  expected: readonly Predecessor[],
  tenant: Tenant,
): readonly Predecessor[] {
  const matches = expected.filter((each) => canReturn(object, each, tenant));
  // A manifest that has lost its `Create` may have been reverted, in order to get the skipped database back.
  const unreverted = matches.filter((each) => !hadCreate(each) || ifExistsOf(object) === "Create");
  return matches.filter((each) =>
    !unreverted.some((chosen) => hasSkipped(chosen, each)) &&
    !matches.some((other) => hasReplaced(other, each))
  );
}

/** Returns whether a resource got `later` after it had lost the database whose move left `old` behind. */
function hasReplaced(later: Predecessor, old: Predecessor): boolean {
  const isOld = ({ database }: Predecessor) => database !== undefined && isLeftBehind(database);
  return isOld(old) && !isOld(later) && later.tags[TAG.uid] === old.tags[TAG.uid];
}

function canReturn(object: ExternalDatabase, predecessor: Predecessor, tenant: Tenant): boolean {
  const byName = requestedId(object) === undefined;
  if (byName ? !isNamesake(object, predecessor) : !isRequested(object, predecessor)) return false;
  const { database } = predecessor;
  if (database === undefined) return true; // It cannot be read, so it cannot be ruled out.
  // A hand-written `restoreFrom` that was deleted and applied again may ask for a fresh copy.
  const mayWantFreshCopy = specOf(object).restoreFrom !== undefined && copyRequestOf(object) === undefined;
  if (byName && mayWantFreshCopy && isReleased(database)) return false;
  return belongsTo(tenant, predecessor) && isOriginal(database) !== false;
}

/** Returns the only match. Until the namespace's UID is known, which can rule out the others, returns the first. */
export function soleMatch(
  ...[object, predecessors, tenant]: Parameters<typeof matchesOf>
): Predecessor | undefined {
  const matches = matchesOf(object, predecessors, tenant);
  return matches.length > 1 && tenant.namespaceUid !== undefined ? undefined : matches[0];
}

/**
 * Returns the database that the resource takes back, if any. A resource that records a locked database can
 * recover that one. This happens after the cluster or the database server is restored from a backup.
 */
export function recoveryTarget(ctx: Context): Database | undefined {
  const { object } = ctx;
  if (object.status?.providerId !== undefined) {
    const database = presentDatabase(ctx);
    return database && isRecoverable(ctx, database) ? database : undefined;
  }
  // A resource that is replacing its own lost database must not fall back to older data.
  if (incarnationOf(object) > 1) return undefined;
  const { database, inAccount } = soleMatch(object, expectedPredecessors(ctx), tenantOf(ctx)) ?? {};
  return database && inAccount && isRecoverable(ctx, database) ? database : undefined;
}

/** Returns whether the resource can have the database back without an adoption. */
export function isRecoverable(ctx: Context, database: Database): boolean {
  const { object, view } = ctx;
  if (!isManaged(object) || recoveryObstacle(ctx, database) !== undefined) return false;
  const candidate = { id: database.id, tags: database.tags, database, recovery: view.class.recovery };
  return object.status?.providerId !== undefined || expectsDataOf(object, candidate, tenantOf(ctx));
}

/** Returns why a database is not recovered, as a clause for a message, if the cause is in the database. */
export function recoveryObstacle(ctx: Context, database: Database): string | undefined {
  if (isLeftBehind(database)) return "it has moved to another server";
  if (!isOwnPredecessor(ctx, database)) {
    return "it is a clone, or comes from another cluster, another class or an earlier namespace with this name";
  }
  const spec = desiredSpec(ctx.object);
  const { immutable, irreparable } = driftOf(spec, database);
  if (immutable) return `the spec does not fit it (${irreparable.join("; ")})`;
  const parts = majorVersionParts(database.engine);
  const major = spec.version.split(".").slice(0, parts).join(".");
  return matchVersion(major, database.version, parts) === "satisfied" || isServerNewer(spec, database)
    ? undefined
    : `it has version ${quote(database.version)}, but spec.version is ${quote(spec.version)}`;
}

/**
 * Returns whether the database belonged to a resource with the same tenant and class. That resource must also have
 * had the same name, unless `spec.providerId` names the database, as it does after a rename.
 */
function isOwnPredecessor(ctx: Context, database: Database): boolean {
  const { object, view } = ctx;
  const { id, tags } = database;
  return TAG.uid in tags && tags[TAG.namespace] === object.metadata.namespace &&
    (isNamesake(object, database) || isRequested(object, { id, database })) &&
    tags[TAG.className] === view.class.name && isOriginal(database) !== false &&
    tenancyOf(tags, isReleased(database), tenantOf(ctx), view.class.recovery) !== undefined;
}

/**
 * Returns the predecessors that could not be seen when the resource got a new database, for example because
 * their class was failing. A younger namesake, as in another cluster that shares the server, is not one.
 */
export function latePredecessors(ctx: Context): readonly Predecessor[] {
  const { object } = ctx;
  const createdAt = Date.parse(presentDatabase(ctx)?.createdAt ?? "");
  return expectedPredecessors(ctx).filter(({ id, database }) =>
    database !== undefined && id !== object.status?.providerId && isOriginal(database) !== false &&
    Date.parse(database.createdAt) <= createdAt
  );
}
