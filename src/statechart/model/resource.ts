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
 * Returns whether the resource has no finalizer and no status, other than a report that its class blocks it.
 */
export function isNew(object: ExternalDatabase): boolean {
  return !hasFinalizer(object) && (Object.keys(object.status ?? {}).length === 0 || isBlockedByClass(object));
}

/** Reasons reported when the class blocks provisioning. */
const CLASS_REASONS: ReadonlySet<string | undefined> = new Set(["ClassMissing", "NotAllowed"]);
/** Reasons that can be reported before provisioning starts. */
const BLOCKING_REASONS: ReadonlySet<string | undefined> = new Set([
  ...CLASS_REASONS,
  "Paused",
  "InvalidSpec",
]);

function isBlockedByClass(object: ExternalDatabase): boolean {
  return hasNoProgress(object) && CLASS_REASONS.has(syncedReason(object));
}

/** Returns whether the resource was paused or blocked before provisioning could start. */
export function isBlockedBeforeStart(object: ExternalDatabase): boolean {
  return !hasFinalizer(object) && hasNoProgress(object) && BLOCKING_REASONS.has(syncedReason(object));
}

/** Returns whether the status and annotations show no sign that provisioning started. */
function hasNoProgress({ metadata, status }: ExternalDatabase): boolean {
  return status?.providerId === undefined && status?.className === undefined &&
    status?.incarnation === undefined && metadata.annotations?.[PINNED_CLASS] === undefined;
}

function syncedReason({ status }: ExternalDatabase): string | undefined {
  return status?.conditions?.find((c) => c.type === "Synced")?.reason;
}

/**
 * Returns whether the `db.my.domain/reconcile` annotation has a value that the status has not acknowledged.
 */
export function reconcileDue(object: ExternalDatabase): boolean {
  const asked = object.metadata.annotations?.[ANNOTATION.reconcile];
  return asked !== undefined && asked !== object.status?.lastHandledReconcile;
}

/** Returns whether an update resets backoff: a spec edit, a deletion or a change to one of `annotations`. */
export function resetsBackoff(
  before: ExternalDatabase,
  after: ExternalDatabase,
  annotations: readonly string[],
): boolean {
  return before.metadata.generation !== after.metadata.generation ||
    before.metadata.deletionTimestamp !== after.metadata.deletionTimestamp ||
    annotations.some((a) => before.metadata.annotations?.[a] !== after.metadata.annotations?.[a]);
}
