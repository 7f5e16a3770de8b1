/**
 * The guards of Deleting.
 *
 * @module
 */
import { ANNOTATION } from "../../api/constants.ts";
import { type BackoffPolicy, exponentialMs } from "../../util/backoff.ts";
import type { Context } from "../context.ts";
import { forbiddenDeletion } from "../model/class.ts";
import { candidates, ownership } from "../model/ownership.ts";
import { policiesOf } from "../model/policies.ts";
import { hasFinalizer, isTerminating } from "../model/resource.ts";
import { snapshotOf } from "../model/snapshot.ts";
import { isObserveOnly, specOf } from "../model/spec.ts";
import { consistentAt, repointingSettlesAt } from "../queries/deadlines.ts";
import { databaseOf, isReadDue, presentDatabase, taggedDatabases } from "../queries/observation.ts";
import { deletionSuspensionOf } from "../queries/suspension.ts";
import { isNotFound } from "./drift.ts";

/** How long an unrecognized state delays a delete, in milliseconds. The provider can still refuse it. */
const UNKNOWN_STATE_TIMEOUT_MS = 300_000;

/** Failed status writes after which a delete is sent without a recorded intent. */
const MAX_INTENT_ATTEMPTS = 3;

/** Backoff for repeating a delete that the provider accepted but did not carry out. */
const REPEAT_DELETE: BackoffPolicy = { baseMs: 5_000, capMs: 600_000 };

/** The resource vanished during its first create, so nothing else would clean up that database. */
export function leftUnrecordedCreate({ object, resource }: Context): boolean {
  return isTerminating(object) && !isTerminating(resource.object);
}

/** The removed resource left nothing that the operator may still delete. */
export function isCleanupOver(ctx: Context): boolean {
  return !leftUnrecordedCreate(ctx);
}

/** The operator's finalizer is no longer on the resource. */
export function isFinalizerRemoved({ object }: Context): boolean {
  return !hasFinalizer(object);
}

/** The user asked to leave the database as it is. */
export function isAbandoned({ object: { metadata } }: Context): boolean {
  return metadata.annotations?.[ANNOTATION.abandon] === metadata.uid;
}

/** No create was ever sent for the resource, or the provider refused every one. */
export function wasNeverCreated({ resource, log, cache }: Context): boolean {
  return resource.seenSinceNew && !resource.idPublished && !log.sent("create") &&
    log.uncertainSince === -Infinity && cache.observation === undefined;
}

/** The database was never created, is abandoned or is only observed. */
export function nothingToCleanUp(ctx: Context): boolean {
  const { object } = ctx;
  if (object.status?.providerId !== undefined && forbiddenDeletion(object) !== undefined) return false;
  if (isAbandoned(ctx)) return true;
  if (specOf(object).paused) return false;
  // An adoption with an unknown outcome can still write its tags during the consistency window.
  const neverAdopted = isAdoptionUnfinished(ctx) && ctx.cache.readAt >= consistentAt(ctx) &&
    !isReadDue(ctx) && !isCleanupSuspended(ctx);
  return isObserveOnly(object) || wasNeverCreated(ctx) || neverAdopted;
}

/** The resource used to observe its database, and the database does not carry its tags. */
export function isAdoptionUnfinished(ctx: Context): boolean {
  const { observeOnly, repointingTo } = ctx.object.status ?? {};
  const database = presentDatabase(ctx);
  return observeOnly === true && repointingTo === undefined && database !== undefined &&
    ownership(ctx, database) === "foreign";
}

/** The resource is paused, its policy, class or account is unusable, or an interrupted repointing is in flight. */
export function isCleanupSuspended(ctx: Context): boolean {
  return deletionSuspensionOf(ctx) !== undefined || ctx.view.now < repointingSettlesAt(ctx);
}

/** The last lookup found databases that could belong to the resource. */
export function foundCandidates(ctx: Context): boolean {
  return candidates(ctx.object, taggedDatabases(ctx)).length > 0;
}

/** The deletion policy is Retain, or the CRD is being deleted. */
export function keepsDatabase({ object, resource }: Context): boolean {
  return policiesOf(object).deletion === "Retain" || resource.crdTerminating;
}

/** The database is to be kept, and tagging it has finished. */
export function isDatabaseRetained(ctx: Context): boolean {
  return keepsDatabase(ctx) && ctx.log.sent("retain", ctx.object.status?.providerId) !== undefined;
}

/** The database is to be kept and must still be tagged. A missing database is tried again if it returns. */
export function shouldRetain(ctx: Context): boolean {
  const tried =
    ctx.log.last((e) => e.kind === "retain" && e.id === ctx.object.status?.providerId) !== undefined;
  return keepsDatabase(ctx) && !isDatabaseRetained(ctx) && !(tried && isNotFound(ctx));
}

/** The provider is deleting the database, or recently accepted a request to do so. */
export function isBeingDeleted(ctx: Context): boolean {
  const { object, log, backoff: { acceptedDeletes }, view } = ctx;
  if (presentDatabase(ctx)?.state === "Deleting") return true;
  const sent = log.sent("delete", object.status?.providerId);
  return sent !== undefined && acceptedDeletes > 0 &&
    view.now < sent.at + exponentialMs(REPEAT_DELETE, acceptedDeletes - 1);
}

/** The database is being provisioned or updated, during which providers refuse a delete. */
export function isProvisioningOrUpdating(ctx: Context): boolean {
  const { state, unknownState } = databaseOf(ctx);
  const stuck = unknownState && ctx.view.now - ctx.cache.phaseSince >= UNKNOWN_STATE_TIMEOUT_MS;
  return state === "Provisioning" || (state === "Modifying" && !stuck);
}

/** The spec enables deletion protection, or requires a snapshot that the provider cannot take. */
export function isProtected(ctx: Context): boolean {
  return specOf(ctx.object).deletionProtection === true ||
    (snapshotOf(ctx.object, databaseOf(ctx)) !== undefined && !ctx.view.provider?.snapshots);
}

/**
 * The status shows that a delete follows, so that a restarted operator does not treat the absence as a loss.
 * Only a snapshot name is required at any cost, because the snapshot could not be found without it.
 */
export function isIntentRecorded(ctx: Context): boolean {
  const { object, resource, backoff } = ctx;
  if (leftUnrecordedCreate(ctx)) return true; // There is no status left to write.
  const recorded = resource.hasWritten("deletingProviderId", object.status?.providerId);
  if (!isTerminating(object)) return recorded;
  const snapshot = snapshotOf(object, databaseOf(ctx));
  if (snapshot !== undefined && !resource.hasWritten("finalSnapshot", snapshot)) return false;
  return recorded || (backoff.failures.recordIntent?.attempt ?? 0) >= MAX_INTENT_ATTEMPTS;
}

/** The policy is to delete the database, nothing protects it, and the intent is recorded. */
export function mayDelete(ctx: Context): boolean {
  return presentDatabase(ctx) !== undefined && !keepsDatabase(ctx) && !isAbandoned(ctx) &&
    !isProtected(ctx) && isIntentRecorded(ctx);
}
