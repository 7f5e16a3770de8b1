/**
 * Predicates that depend only on the resource.
 *
 * @module
 */
import { ANNOTATION, FINALIZER, PINNED_CLASS } from "../../api/constants.ts";
import type { ExternalDatabase } from "../../api/schema.ts";

/** Returns whether the resource has the operator's finalizer. */
export function hasFinalizer(object: ExternalDatabase): boolean {
  return object.metadata.finalizers?.includes(FINALIZER) ?? false;
}

/**
 * Returns whether provisioning has not started, so that no create can have been sent and the class may change.
 *
 * Adding the finalizer starts provisioning. Users can remove the finalizer, so every later status repeats the fact in
 * `status.internal.resourceUid`. Until that is written, the class annotation is the evidence. It counts only if the
 * resource has conditions, because a new manifest may have copied the annotation from another resource.
 */
export function isNew(object: ExternalDatabase): boolean {
  const { internal, providerId, className, incarnation, conditions } = object.status ?? {};
  const pinned = object.metadata.annotations?.[PINNED_CLASS] !== undefined && conditions !== undefined;
  return !hasFinalizer(object) && !pinned &&
    internal?.resourceUid === undefined && providerId === undefined && className === undefined &&
    incarnation === undefined;
}

/**
 * Returns whether the status shows that the resource owns a database, or that a create may have been sent. The
 * admission policy applies the same rule, and refuses to delete such a resource without the finalizer.
 */
export function mayOwnDatabase({ status }: ExternalDatabase): boolean {
  return (status?.providerId !== undefined || status?.className !== undefined) &&
    !status?.internal?.observeOnly;
}

/**
 * Returns whether the `db.my.domain/reconcile` annotation has a value that the status has not acknowledged.
 */
export function reconcileDue(object: ExternalDatabase): boolean {
  const asked = object.metadata.annotations?.[ANNOTATION.reconcile];
  return asked !== undefined && asked !== object.status?.lastHandledReconcile;
}

/** Returns whether the confirm-absence annotation has a value that has not been handled yet. */
export function userConfirmedAbsence(object: ExternalDatabase): boolean {
  const value = object.metadata.annotations?.[ANNOTATION.confirmAbsence];
  return value !== undefined && value !== object.status?.internal?.lastHandledConfirmation;
}

/** Maximum value of a counter in the status. */
export const MAX_INT32 = 2 ** 31 - 1;

/** Returns the incarnation, which starts at 1 and increases each time the database is recreated. */
export function incarnationOf(object: ExternalDatabase): number {
  return object.status?.incarnation ?? 1;
}

/** Returns the idempotency token for the next create request. */
export function clientToken(object: ExternalDatabase): string {
  return `${object.metadata.uid}-${incarnationOf(object)}`;
}

/** Returns whether the resource is marked for deletion. */
export function isTerminating(object: ExternalDatabase): boolean {
  return object.metadata.deletionTimestamp !== undefined;
}

/** Returns whether the status has not acknowledged the latest spec. */
export function isEdited({ metadata, status }: ExternalDatabase): boolean {
  return status?.observedGeneration !== metadata.generation;
}

/** Returns whether a user edited the spec, deleted the resource or changed one of the operator's annotations. */
export function isUserChange(
  { metadata: before }: ExternalDatabase,
  { metadata: after }: ExternalDatabase,
): boolean {
  return before.generation !== after.generation || before.deletionTimestamp !== after.deletionTimestamp ||
    Object.values(ANNOTATION).some((key) => before.annotations?.[key] !== after.annotations?.[key]);
}
