/**
 * The guards of Deleting.
 *
 * They prevent two mistakes. Removing the finalizer too early leaves a database that nobody manages. Deleting a
 * database that should have been kept or locked loses its data.
 *
 * @module
 */
import { ANNOTATION } from "../../api/constants.ts";
import { parseDuration } from "../../api/duration.ts";
import { erasesReplaced } from "../../api/replaced_window.ts";
import { promisedSeconds } from "../../resource/model/replaced.ts";
import { awaitsEndMarker } from "../../resource/queries/backups.ts";
import { exponentialMs } from "../../util/backoff.ts";
import type { Context } from "../../resource/context.ts";
import { forbiddenDeletion } from "../../resource/model/class.ts";
import { hasUnknownState } from "../../resource/model/database.ts";
import { candidates, ownership } from "../../resource/model/ownership.ts";
import { policiesOf } from "../../resource/model/policies.ts";
import { recoveryWindowOf } from "../../resource/model/recovery_window.ts";
import { hasFinalizer, isTerminating } from "../../resource/model/resource.ts";
import { snapshotOf } from "../../resource/model/snapshot.ts";
import { isObserveOnly, specOf } from "../../resource/model/spec.ts";
import { openTransfer } from "../../resource/model/transfer.ts";
import { isAbsenceConfirmed } from "../../resource/queries/absence.ts";
import {
  consistentAt,
  REPEAT_DELETE,
  repointingSettlesAt,
  UNKNOWN_STATE_TIMEOUT_MS,
} from "../../resource/queries/deadlines.ts";
import {
  databaseOf,
  everAvailable,
  isDeleteRequested,
  isReadDue,
  presentDatabase,
  taggedDatabases,
} from "../../resource/queries/observation.ts";
import { deletionSuspensionOf } from "../../resource/queries/suspension.ts";
import { supportsUndelete } from "../../resource/view.ts";
import { LONG_AGO } from "../../util/clock.ts";
import { isNotFound, mayRecreate } from "./drift.ts";

/** If writing `status.internal.deletingProviderId` fails this many times, the database is deleted anyway. */
const MAX_INTENT_ATTEMPTS = 3;

/**
 * The resource disappeared from the cluster while its first database was being created. The actor must still
 * clean up that database, whose ID never reached the status.
 */
export function leftUnrecordedCreate({ object, resource }: Context): boolean {
  // `resource.object` is the last real version. In this situation, `object` is a copy with a made-up deletion
  // timestamp, so that Deleting can clean up as usual.
  return isTerminating(object) && !isTerminating(resource.object);
}

/** The resource no longer exists, and it left no newly created database that the operator must delete. */
export function isCleanupOver(ctx: Context): boolean {
  return !leftUnrecordedCreate(ctx);
}

/** The operator's finalizer is no longer on the resource. */
export function isFinalizerRemoved({ object }: Context): boolean {
  return !hasFinalizer(object);
}

/** The user set the abandon annotation, which removes the resource and leaves the database untouched. */
export function isAbandoned({ object: { metadata } }: Pick<Context, "object">): boolean {
  // The value must be the UID, so that a reapplied manifest cannot abandon a later resource's database.
  return metadata.annotations?.[ANNOTATION.abandon] === metadata.uid;
}

/** No create was ever sent for the resource, or the provider refused every one. */
export function wasNeverCreated({ resource, log, cache }: Context): boolean {
  // The log has only this process's requests. It proves nothing unless this process has seen the resource's whole life.
  return resource.seenSinceNew && !resource.idPublished && !log.sent("create") &&
    log.uncertainSince === LONG_AGO && cache.observation === undefined;
}

/** The database was never created, is abandoned or is only observed. */
export function nothingToCleanUp(ctx: Context): boolean {
  const { object } = ctx;
  // If the class forbids leaving a database behind, a missing ID is not enough: a create may have been sent.
  if (forbiddenDeletion(object, ctx.log.sent("adopt") !== undefined) !== undefined) {
    return wasNeverCreated(ctx);
  }
  if (isAbandoned(ctx)) return true;
  // A pause holds up the deletion, even if no database would be deleted.
  if (specOf(object).paused) return false;
  // A resource that now only observes must still end its transfer, which needs the provider.
  if (openTransfer(object) !== undefined && isCleanupSuspended(ctx)) return false;

  // An adoption tags the database, and the provider can apply that request late. Conclude that the adoption
  // failed only if the tags are still missing after the longest possible delay.
  const neverAdopted = isAdoptionUnfinished(ctx) && ctx.cache.readAt >= consistentAt(ctx) &&
    !isReadDue(ctx) && !isCleanupSuspended(ctx);
  return isObserveOnly(object) || wasNeverCreated(ctx) || neverAdopted;
}

/**
 * The resource was switched from ObserveOnly to managing its database, but the database does not have the
 * resource's UID tag yet.
 */
export function isAdoptionUnfinished(ctx: Context): boolean {
  const { observeOnly, repointingTo } = ctx.object.status?.internal ?? {};
  const database = presentDatabase(ctx);
  return observeOnly === true && repointingTo === undefined && database !== undefined &&
    ownership(ctx, database) === "foreign";
}

/**
 * Deletion must wait. Either the resource is paused, or its policy, class or provider account is unusable, or
 * the provider may still apply tags from an interrupted switch to another database.
 */
export function isCleanupSuspended(ctx: Context): boolean {
  return deletionSuspensionOf(ctx) !== undefined || ctx.view.now < repointingSettlesAt(ctx);
}

/** The last search by tag found databases that could belong to the resource. */
export function foundCandidates(ctx: Context): boolean {
  return candidates(ctx.object, taggedDatabases(ctx)).length > 0;
}

/** The deletion policy is Retain, or the CRD is being deleted. */
export function keepsDatabase({ object, resource }: Context): boolean {
  return policiesOf(object).deletion === "Retain" || resource.crdTerminating;
}

/** The database is being kept, and the operator has finished tagging it as retained. */
export function isDatabaseRetained(ctx: Context): boolean {
  return keepsDatabase(ctx) && ctx.log.sent("retain", ctx.object.status?.providerId) !== undefined;
}

/**
 * The database is being kept and still needs the retained tag. If the database is missing, tagging waits
 * until it reappears.
 */
export function shouldRetain(ctx: Context): boolean {
  // If tagging found no database, another try would loop. The actor confirms the absence instead.
  const tried =
    ctx.log.last((e) => e.kind === "retain" && e.id === ctx.object.status?.providerId) !== undefined;
  return keepsDatabase(ctx) && !isDatabaseRetained(ctx) && !(tried && isNotFound(ctx));
}

/** The provider is deleting the database, or recently accepted a request to do so. */
export function isBeingDeleted(ctx: Context): boolean {
  const { object, log, backoff: { acceptedDeletes }, view } = ctx;
  if (presentDatabase(ctx)?.state === "Deleting") return true;

  // A provider can accept a delete and then ignore it. This guard therefore expires, and the delete is sent again.
  const sent = log.sent("delete", object.status?.providerId);
  return sent !== undefined && acceptedDeletes > 0 &&
    view.now < sent.at + exponentialMs(REPEAT_DELETE, acceptedDeletes - 1);
}

/** The database is being provisioned or updated, during which providers refuse a delete. */
export function isProvisioningOrUpdating(ctx: Context): boolean {
  const database = databaseOf(ctx);
  const { state, problem, copy } = database;

  // Wait only for work that ends by itself. An interrupted create, an unfilled copy, a database that is open to other
  // tenants or a lasting unrecognized state would otherwise block the deletion forever.
  const stuck = hasUnknownState(database) && ctx.view.now - ctx.cache.phaseSince >= UNKNOWN_STATE_TIMEOUT_MS;
  return (state === "Provisioning" && problem === undefined && copy === undefined) ||
    (state === "Modifying" && !stuck && problem?.kind !== "Exposed");
}

/** The spec enables deletion protection, or requires a snapshot that the provider cannot take. */
export function isProtected(ctx: Context): boolean {
  return specOf(ctx.object).deletionProtection === true ||
    (snapshotOf(ctx.object, databaseOf(ctx)) !== undefined && !ctx.view.provider?.snapshots);
}

/**
 * The status records the upcoming delete, so that a restarted operator does not mistake it for data loss.
 *
 * For a resource that is being deleted, the guard also passes after repeated failures to write the status. It
 * never passes before the name of a final snapshot is written, because users need that name to find the
 * snapshot.
 */
export function isIntentRecorded(ctx: Context): boolean {
  const { object, backoff } = ctx;
  if (leftUnrecordedCreate(ctx)) return true; // The resource is gone, so it has no status to write to.
  const recorded = object.status?.internal?.deletingProviderId === object.status?.providerId;
  if (!isTerminating(object)) return recorded;
  const snapshot = snapshotOf(object, databaseOf(ctx));
  if (snapshot !== undefined && object.status?.finalSnapshot !== snapshot) return false;
  return recorded || (backoff.failures.recordIntent?.attempt ?? 0) >= MAX_INTENT_ATTEMPTS;
}

/**
 * The policy is to delete the database, nothing protects it, it has no recovery window, and the status
 * records the upcoming delete.
 */
export function mayDelete(ctx: Context): boolean {
  return isDeletable(ctx) && !hasRecoveryWindow(ctx) && isIntentRecorded(ctx);
}

/** The policy is to delete the database, nothing protects it, and it has a recovery window. */
export function mayLock(ctx: Context): boolean {
  return isDeletable(ctx) && hasRecoveryWindow(ctx);
}

/**
 * The provider confirmed that the database is locked. A lock found after a restart is repeated, because it may
 * be incomplete.
 */
export function isLocked(ctx: Context): boolean {
  // A lock whose response was lost may be incomplete too, so only an accepted lock lets the resource go.
  // If the policy was Retain in between, a later tag request may have unlocked the database again.
  const last = ctx.log.last((e) => (e.kind === "lock" || e.kind === "tag") && e.outcome !== "refused");
  return last?.kind === "lock" && last.outcome === "accepted" && presentDatabase(ctx)?.state === "Locked";
}

/**
 * The resource is about to let go of a missing database that the operator did not finish deleting, so its
 * logins may still exist.
 */
export function hasLeftovers(ctx: Context): boolean {
  const { object, log, view } = ctx;
  const id = object.status?.providerId;
  const removed = log.last((e) =>
    ["delete", "purge"].includes(e.kind) && e.outcome === "accepted" && e.id === id
  );
  // The cleanup removes the logins and the record, so it waits until the database is certainly gone.
  return id !== undefined && supportsUndelete(view) && removed === undefined &&
    (isTerminating(object) ? isAbsenceConfirmed(ctx) : mayRecreate(ctx));
}

function isDeletable(ctx: Context): boolean {
  return isTerminating(ctx.object) && presentDatabase(ctx) !== undefined && !keepsDatabase(ctx) &&
    !isAbandoned(ctx) && !isProtected(ctx);
}

/** Returns whether a deletion must lock the database instead of dropping it at once. */
function hasRecoveryWindow(ctx: Context): boolean {
  const database = databaseOf(ctx);

  // These cases need a lock even with a window of 0s. The operator never drops an imported database (`dropAdvice`).
  // A drop would also remove the data that a restore replaced, which was promised for an undo.
  const promised = promisedSeconds(erasesReplaced(ctx.object) ? undefined : database, ctx.view.leftBehind);
  if (database.dropAdvice !== undefined || promised > 0) return true;

  // Even with a window of 0s, the drop waits until its end marker can be written to the bucket. Without the marker,
  // the backups would look like the backups of a lost database.
  const mustWait = parseDuration(recoveryWindowOf(ctx.object)) > 0 || awaitsEndMarker(ctx);

  // There is nothing to undelete if the database never held data, if no status ever had its ID, or if an interrupted
  // delete has partly dropped it.
  return supportsUndelete(ctx.view) && mustWait &&
    everAvailable(ctx) &&
    !leftUnrecordedCreate(ctx) && !(isDeleteRequested(ctx) && databaseOf(ctx).state === "Failed");
}
