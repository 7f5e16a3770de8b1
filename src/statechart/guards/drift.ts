/**
 * The guards of Available and Drifted.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import { pollFailure } from "../../resource/conditions/readiness.ts";
import type { Context } from "../../resource/context.ts";
import { outdatedSkippedTag, unrecordedDismissals } from "../../resource/queries/skips.ts";
import { wantsCopy } from "../../resource/queries/transfer.ts";
import { hasUnknownState } from "../../resource/model/database.ts";
import { driftOf, isEmpty, limitIn, observedInStatus } from "../../resource/model/drift.ts";
import { mayReclaim, ownership } from "../../resource/model/ownership.ts";
import { policiesOf } from "../../resource/model/policies.ts";
import { outdatedPolicies } from "../../resource/model/policies_tag.ts";
import { recreationWaitMs } from "../../resource/model/recreation.ts";
import { isEdited, isTerminating } from "../../resource/model/resource.ts";
import { desiredSpec, isObserveOnly, requestedId } from "../../resource/model/spec.ts";
import { doubtOf, isAbsenceConfirmed } from "../../resource/queries/absence.ts";
import { isPasswordPending } from "../../resource/queries/connection_secret.ts";
import { unreadAt, updateSettlesAt } from "../../resource/queries/deadlines.ts";
import {
  blockingDatabases,
  databaseOf,
  hasIdentifierMoved,
  isReadDue,
  needsAuthorization,
  observationOf,
  presentDatabase,
  successorOf,
} from "../../resource/queries/observation.ts";
import { canUndelete } from "../../resource/queries/undelete.ts";
import { classLimit } from "../../resource/queries/suspension.ts";
import { nextUpdate } from "../../resource/queries/update.ts";
import { isGone } from "../../resource/view.ts";

/**
 * Before a missing database is recreated, a search by tag must confirm that it is gone. This is the maximum
 * age of that search, in milliseconds.
 */
const ABSENCE_MAX_AGE_MS = 60_000;

/**
 * The resource was Available before the operator restarted and is unchanged. Its database needs no separate
 * read, because the next poll of the provider account will list it.
 */
export function canAwaitPoll(ctx: Context): boolean {
  const { object, cache } = ctx;
  const { state, conditions = [] } = object.status ?? {};
  const { generation } = object.metadata;
  const current = conditions.some((c) =>
    c.type === "Synced" && (c.observedGeneration ?? generation) === generation
  );

  // The stored status stays in place during the wait. It must therefore describe the current spec, and not a crash.
  return state === "Available" && current && !isEdited(object) &&
    !conditions.some((c) => c.reason === "ActorFailed") &&
    cache.observation === undefined && !isReadDue(ctx) && !needsAuthorization(ctx);
}

/** The last poll failed, or the provider has not responded for several poll intervals. */
export function isUnreachable(ctx: Context): boolean {
  return pollFailure(ctx) !== undefined || ctx.view.now >= unreadAt(ctx);
}

/** The provider is working on a database that matches its spec, for example to take a backup. */
export function isMaintenance(ctx: Context): boolean {
  const { status } = ctx.object;
  const spec = desiredSpec(ctx.object);
  const database = databaseOf(ctx);
  const { change, pending, immutable } = driftOf(spec, database);
  // Some providers report the new values before an update ends, which would make the update look like
  // maintenance. Detect that case with `status.observed`, which keeps the old values even across operator
  // restarts.
  const { sizeGb = database.sizeGb, version = database.version, configuration: { settings } = {} } =
    observedInStatus(status);
  const configuration = { ...database.configuration, settings };
  const updating = !isEmpty(driftOf(spec, { ...database, sizeGb, version, configuration }).change);
  return isEmpty(change) && !pending && !immutable && !updating;
}

/**
 * The operator reports the drift without repairing it. Either the resource's policy forbids repairs, or only
 * class parameters differ and the class does not let the operator repair them.
 */
export function reportsDrift(ctx: Context): boolean {
  if (isObserveOnly(ctx.object)) return true;
  const { change, irreparable } = driftOf(desiredSpec(ctx.object), databaseOf(ctx));
  // A connection limit protects the server's other tenants, so it is applied under any drift policy.
  if (limitIn(change) !== undefined) return false;
  // A difference that no update can fix, such as a downgrade, is left to the state `unrepairable`.
  return isEmpty(change) ? irreparable.length === 0 : policiesOf(ctx.object).drift === "Report";
}

/** An update can remove the drift, and the policy, the class and the attempt limit allow it. */
export function mayUpdate(ctx: Context): boolean {
  const database = presentDatabase(ctx);
  return database !== undefined && !isEmpty(nextUpdate(ctx, database));
}

/** The response to the last update was lost, and that update can still take effect. */
export function isUpdateOutcomeUnknown(ctx: Context): boolean {
  return ctx.view.now < updateSettlesAt(ctx) && mayUpdate(ctx);
}

/** The resource's policies or Secret names differ from those in its database's tags. */
export function hasOutdatedPolicies(ctx: Context): boolean {
  const database = presentDatabase(ctx);
  return database !== undefined && !isObserveOnly(ctx.object) &&
    outdatedPolicies(ctx, database) !== undefined;
}

/** The class no longer lists the database's server, or another server responds at its address. */
export function hasLostServer({ object, view }: Context): boolean {
  return isGone(view, object.status?.providerId);
}

/** The resource has skipped or replaced an earlier database, and its tags or the bucket do not say so yet. */
export function hasUnrecordedSkips(ctx: Context): boolean {
  return !isObserveOnly(ctx.object) &&
    (outdatedSkippedTag(ctx) !== undefined || unrecordedDismissals(ctx).length > 0);
}

/** The last read did not find the database. */
export function isNotFound(ctx: Context): boolean {
  return observationOf(ctx)?.kind === "absent";
}

/** Many databases disappeared at once, which suggests an outage or the wrong region. */
export function isMassAbsence(ctx: Context): boolean {
  return doubtOf(ctx)?.kind === "circuitBreaker";
}

/**
 * The database in `status.providerId` is missing, but other databases, such as replicas, have the resource's
 * tags or the missing database's name.
 */
export function hasClones(ctx: Context): boolean {
  // `unchecked` means that the read or the search by tag is outdated, so its clones may be outdated too.
  return !isObserveOnly(ctx.object) && doubtOf(ctx)?.kind !== "unchecked" &&
    (ctx.cache.nameHolder !== undefined ||
      blockingDatabases(ctx).some((d) => d.id !== ctx.object.status?.providerId));
}

/**
 * The database has been missing for the grace period, and the policy is to report that instead of recreating
 * it.
 */
export function reportsLoss(ctx: Context): boolean {
  if (isObserveOnly(ctx.object)) return true;
  const doubt = doubtOf(ctx)?.kind;
  // A report changes nothing, so it need not wait for the last two checks that a recreation needs.
  return policiesOf(ctx.object).missing === "Report" &&
    (doubt === undefined || doubt === "poll" || doubt === "account");
}

/** A recent search confirmed that the database is gone, and the policy is to create a replacement. */
export function mayRecreate(ctx: Context): boolean {
  return policiesOf(ctx.object).missing === "Recreate" && isAbsenceConfirmed(ctx) &&
    recreationWaitMs(ctx) === 0 && ctx.view.now - ctx.cache.lookedUpAt <= ABSENCE_MAX_AGE_MS;
}

/**
 * The database in `status.providerId` lacks the resource's UID tag, and the resource can take it back or asks to adopt it.
 */
export function mayRetag(ctx: Context): boolean {
  const { object } = ctx;
  const database = databaseOf(ctx);
  return ownership(ctx, database) === "foreign" && mayReclaim(object, database) &&
    (canUndelete(ctx, database) || requestedId(object) === database.id) && classLimit(ctx) === undefined;
}

/**
 * The database that the resource managed has lost its record, and the class sets `rebuildRecords`. An incomplete
 * copy is left out, because only its record kept it from being published.
 */
export function mayRebuildRecord(ctx: Context): boolean {
  const database = presentDatabase(ctx);
  return database !== undefined && database.tags[TAG.uid] === undefined &&
    // A resource that only observed the database never owned it, and must not gain it through a rebuilt record.
    ctx.object.status?.internal?.observeOnly !== true && !wantsCopy(ctx.object) &&
    (ctx.view.servers?.some(({ rebuildsRecords }) => rebuildsRecords) ?? false);
}

/**
 * The search by tag must be repeated, because it is older than the last read by ID. Another database may have
 * taken over this database's name in between.
 */
export function needsLookup({ cache }: Context): boolean {
  return cache.lookedUpAt < cache.readAt;
}

/**
 * The status may record the result of a name change. That is allowed if the database was only renamed. If
 * another database took over the name, it is allowed unless the resource is being deleted.
 */
export function mayFollowIdentifier(ctx: Context): boolean {
  if (successorOf(ctx) !== undefined) return !isTerminating(ctx.object);
  // A blue/green switchover first renames the old database. Do not follow that rename, because the new
  // database is about to take over the name.
  const retiredFrom = presentDatabase(ctx)?.updates?.retiredFrom;
  return retiredFrom === undefined || retiredFrom !== ctx.object.status?.identifier;
}

/**
 * The database was renamed, or another database took over its name. The status must record that before the
 * resource switches to a new `spec.providerId`. Otherwise, the switch could tag the wrong database as
 * retained.
 */
export function isSwitchingOver(ctx: Context): boolean {
  return ctx.object.status?.internal?.repointingTo === undefined && hasIdentifierMoved(ctx) &&
    (needsLookup(ctx) || mayFollowIdentifier(ctx));
}

/**
 * The provider is applying a new password, which must be made available to applications in the connection
 * Secret as soon as it takes effect.
 */
export function isApplyingPassword(ctx: Context): boolean {
  const database = presentDatabase(ctx);
  return isPasswordPending(ctx) && database?.state === "Modifying" && !hasUnknownState(database);
}

/**
 * The resource is switching to the database in `spec.providerId`. The connection Secret is left unchanged
 * until the switch ends.
 */
export function isRepointing({ object }: Context): boolean {
  return object.status?.internal?.repointingTo !== undefined;
}
