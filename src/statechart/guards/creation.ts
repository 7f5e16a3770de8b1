/**
 * The guards of Pending and Creating.
 *
 * Some of them keep a resource from getting a second database. If a create gets no response, its database can still
 * appear minutes later. `consistentAt` is the time after which a search is sure to show that database.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import type { Context } from "../../resource/context.ts";
import { ownedAmong, ownership } from "../../resource/model/ownership.ts";
import {
  hasFinalizer,
  incarnationOf,
  isEdited,
  isTerminating,
  reconcileDue,
} from "../../resource/model/resource.ts";
import { isManaged, isObserveOnly, observedId, specOf } from "../../resource/model/spec.ts";
import { isAccountConfirmed, isCreatedElsewhere } from "../../resource/queries/account.ts";
import { choiceOf } from "../../resource/queries/choice.ts";
import { awaitsSource, isSecretInSync, takesPassword } from "../../resource/queries/connection_secret.ts";
import { consistentAt, NAME_TAKEN_RETRY_MS, pollMs } from "../../resource/queries/deadlines.ts";
import {
  adoptionTarget,
  discoveredDatabase,
  duplicateCreate,
  isAdoptionStarted,
  isTokenError,
} from "../../resource/queries/discovery.ts";
import { missingEngine } from "../../resource/queries/engine.ts";
import {
  blockingDatabases,
  needsAuthorization,
  taggedDatabases,
  unrecordedDatabase,
} from "../../resource/queries/observation.ts";
import { undeleteTarget } from "../../resource/queries/undelete.ts";
import { adoptionRefusal, noOpenServer } from "../../resource/queries/servers.ts";
import { classLimit } from "../../resource/queries/suspension.ts";
import { MAX_OWNERSHIP_AGE_MS } from "../../resource/view.ts";

/** Number of consecutive provisioning failures after which the operator stops trying. */
const MAX_PROVISIONING_FAILURES = 3;

/** The resource only observes its database. */
export function observesOnly({ object }: Context): boolean {
  return isObserveOnly(object);
}

/** The status has no database ID. */
export function hasNoId({ object }: Context): boolean {
  return object.status?.providerId === undefined;
}

/** The status has a database ID and the state Creating. */
export function wasCreating(ctx: Context): boolean {
  return !hasNoId(ctx) && ctx.object.status?.state === "Creating";
}

/** The status has a database ID and the state Drifted. */
export function wasDrifted(ctx: Context): boolean {
  return !hasNoId(ctx) && ctx.object.status?.state === "Drifted";
}

/**
 * The status has a database ID, and its state is not Creating or Drifted. The database is assumed to be
 * available.
 */
export function wasAvailable(ctx: Context): boolean {
  return !hasNoId(ctx) && !wasCreating(ctx) && !wasDrifted(ctx);
}

/**
 * The resource owns a database whose ID is known only in memory. The ID must be written to the status before
 * any other work, even if the resource is paused.
 */
export function holdsUnrecordedId(ctx: Context): boolean {
  const database = unrecordedDatabase(ctx);
  // `otherCluster`: a cloned cluster's resources have the same UIDs, and must not manage the original's databases.
  // A clone without a status still records the ID when it is deleted, and then waits for the annotation `abandon`.
  return database !== undefined && database.state !== "Deleting" && hasFinalizer(ctx.object) &&
    (isTerminating(ctx.object) || ownership(ctx, database) !== "otherCluster");
}

/** A create, an adoption or a recent search by tag returned a database that belongs to the resource. */
export function foundOwned(ctx: Context): boolean {
  if (holdsUnrecordedId(ctx)) return true;
  const { object, cache, log, view } = ctx;
  // During a deletion, trust a search by tag only if it ran in the provider account that holds the database.
  // Another account can hold a clone with the same tags.
  const trusted = isTerminating(object)
    ? isAccountConfirmed(view, log.account, cache.lookedUpAt)
    : !observesOnly(ctx) && unrecordedDatabase(ctx) === undefined;
  const owned = ownedAmong(object, taggedDatabases(ctx));
  // After an old search, another resource may have adopted the database.
  return trusted && owned !== undefined && owned.state !== "Deleting" &&
    view.now - cache.lookedUpAt <= MAX_OWNERSHIP_AGE_MS;
}

/**
 * A database with the resource's tags exists. It may be a clone, such as a replica, or the provider may be
 * deleting it.
 */
export function foundTagged(ctx: Context): boolean {
  return discoveredDatabase(ctx) !== undefined ||
    // If `spec.providerId` is set, the user has chosen a database, so other tagged databases do not block its adoption.
    (specOf(ctx.object).providerId === undefined && blockingDatabases(ctx).length > 0);
}

/** A recent read found this ObserveOnly resource's database, and the resource is allowed to observe it. */
export function foundObserved(ctx: Context): boolean {
  const { object, cache, view } = ctx;
  return observesOnly(ctx) && cache.observation?.kind === "present" &&
    cache.observation.database.id === observedId(object) &&
    !cache.invalid && !cache.isExpired(view.now, pollMs(ctx)) && !needsAuthorization(ctx);
}

/** The resource has its finalizer, needs a new database, and no earlier request can have created one. */
export function mayCreate(ctx: Context): boolean {
  const { object, cache, view } = ctx;
  if (!hasFinalizer(object) || !isManaged(object) || classLimit(ctx) !== undefined) return false;

  // An earlier resource with this name may have left data. The application must not start empty instead.
  if (choiceOf(ctx)?.outcome !== "create") return false;
  if (foundTagged(ctx) || isCreatedElsewhere(ctx) || noOpenServer(view) !== undefined) return false;

  // Wait until a database from any earlier create request would be visible at the provider. The idempotency
  // token alone cannot prevent a duplicate, because the token can expire.
  const consistent = consistentAt(ctx);
  const duplicate = duplicateCreate(ctx);
  if (duplicate === undefined) return view.now >= consistent;

  // The provider rejected the last create as a duplicate. Repeat it only after searches have long found nothing. A used
  // token would be rejected again, and is left to `isTokenSpent`.
  return !isTokenError(duplicate) && cache.lookedUpAt >= consistent &&
    view.now >= consistent + NAME_TAKEN_RETRY_MS;
}

/** The create needs the password in spec.passwordSecretRef, and that Secret is missing or invalid. */
export function lacksChosenPassword(ctx: Context): boolean {
  return mayCreate(ctx) && awaitsSource(ctx);
}

/** The create needs a password, which must be stored in a separate, pending Secret first. */
export function needsSecretFirst(ctx: Context): boolean {
  return mayCreate(ctx) && takesPassword(ctx) && !isSecretInSync(ctx);
}

/**
 * The resource asks to adopt a database, and no earlier create request can have produced a database for it.
 */
export function mayAdopt(ctx: Context): boolean {
  if (adoptionTarget(ctx) === undefined || classLimit(ctx) !== undefined || foundTagged(ctx)) return false;
  if (adoptionRefusal(ctx) !== undefined) return false;
  // A database from an earlier create would leak if it appeared after the adoption. An adoption that has already
  // started has passed this check.
  return isAdoptionStarted(ctx) || ctx.cache.lookedUpAt >= consistentAt(ctx);
}

/** An earlier resource of this tenant with the same name left exactly one database, and it fits the spec. */
export function mayUndelete(ctx: Context): boolean {
  // Without an ID, an undelete adopts the earlier database. With an ID, the status already names that database.
  return undeleteTarget(ctx) !== undefined && (hasNoId(ctx) ? mayAdopt(ctx) : classLimit(ctx) === undefined);
}

/**
 * A create needs a new idempotency token, because the current one was used for a database that is gone or
 * being deleted.
 */
export function isTokenSpent(ctx: Context): boolean {
  if (unrecordedDatabase(ctx)?.state === "Deleting") return true;

  // The provider remembers the token, but a conclusive search found nothing. The token's database is therefore gone.
  if (!foundTagged(ctx)) {
    return isNameTaken(ctx) && isTokenError(duplicateCreate(ctx)) &&
      ctx.cache.lookedUpAt >= consistentAt(ctx);
  }

  // Each incarnation has its own token, so the database of an earlier incarnation has not used the current token.
  const owned = discoveredDatabase(ctx);
  const tagged = owned ? [owned] : blockingDatabases(ctx);
  return tagged.every((d) => d.state === "Deleting") &&
    tagged.some((d) => Number(d.tags[TAG.incarnation] ?? 1) >= incarnationOf(ctx.object));
}

/** An earlier resource with the same name or Secret name left a database, which this one neither skips nor takes. */
export function hasPredecessor(ctx: Context): boolean {
  const outcome = choiceOf(ctx)?.outcome;
  return outcome === "blocked" || outcome === "ambiguous";
}

/**
 * The resource would wait for an earlier resource's database, which may turn out to be another tenant's. Or its
 * class lacks its engine, and the namespace decides which other classes it may use.
 */
export function needsNamespaceUid(ctx: Context): boolean {
  if (ctx.resource.namespaceLabels === undefined && missingEngine(ctx) !== undefined) return true;
  return ctx.resource.namespaceUid === undefined && isManaged(ctx.object) &&
    (hasPredecessor(ctx) || hasLostDatabase(ctx));
}

/** An earlier database with the resource's name has backups and no end marker, and is on no listed server. */
export function hasLostDatabase(ctx: Context): boolean {
  return choiceOf(ctx)?.outcome === "awaitRecovery";
}

/** The resource is a copy that the plugin made and that was applied again, but its database no longer exists. */
export function isCopyGone(ctx: Context): boolean {
  return choiceOf(ctx)?.outcome === "copyGone";
}

/** The provider rejected the last create because the database already exists. */
export function isNameTaken(ctx: Context): boolean {
  return duplicateCreate(ctx) !== undefined && adoptionTarget(ctx) === undefined && !isCreatedElsewhere(ctx);
}

/** A create may have succeeded unnoticed, because its response was lost or an earlier process sent it. */
export function isCreateOutcomeUnknown(ctx: Context): boolean {
  // `mayAdopt` needs a search from after the consistency window. A create only needs the window to have ended.
  if (adoptionTarget(ctx) !== undefined) return ctx.cache.lookedUpAt < consistentAt(ctx);
  return ctx.view.now < consistentAt(ctx) && !isCreatedElsewhere(ctx);
}

/** Provisioning failed too often. A spec edit or a reconcile request allows one more attempt. */
export function hasExhaustedAttempts({ object }: Context): boolean {
  const { internal, providerId } = object.status ?? {};
  // The count does not include the current failure yet. A replacement that has begun (`deletingProviderId`) goes on.
  return (internal?.provisioningFailures ?? 0) + 1 >= MAX_PROVISIONING_FAILURES && !reconcileDue(object) &&
    !isEdited(object) && object.status?.internal?.deletingProviderId !== providerId;
}
