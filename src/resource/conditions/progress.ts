/**
 * Derives the kstatus conditions `Reconciling` and `Stalled`, which Helm and Flux use to wait for a resource.
 *
 * @module
 */
import type { ExternalDatabase } from "../../api/schema.ts";
import { needsUserAction } from "./attention.ts";
import { type Conditions, storedCondition } from "./condition.ts";

/**
 * Returns whether the resource is `Reconciling` or `Stalled`, and whether `Ready` or `Synced` is the cause.
 * Returns `undefined` if there is no problem or the resource is paused.
 */
export function progressOf(
  conditions: Conditions,
): { readonly type: "Reconciling" | "Stalled"; readonly cause: keyof Conditions } | undefined {
  // Check Synced before Ready, because an update in progress may be about to fix a database that is not
  // ready.
  const cause = conditions.synced.status === "True" ? "ready" : "synced";
  const { status, reason, retrying } = conditions[cause];
  if (status === "True" || reason === "Paused") return undefined;
  // A missing class is not Stalled, because a class applied together with the resource can arrive a moment
  // later.
  if (reason === "ClassMissing") return { type: "Reconciling", cause };
  // Stalled can make Helm or Flux roll back a release, so do not report it for an outage or a lost response.
  // A failed read has the status Unknown, but missing or rejected credentials need an administrator all the same.
  const definite = reason === "Unauthorized" || reason === "CredentialsMissing" ||
    (status === "False" && !retrying);
  return { type: definite && needsUserAction(reason) ? "Stalled" : "Reconciling", cause };
}

/**
 * Returns whether a backup is all that is in progress. A backup changes nothing, so deployment tools should see the
 * same health as before it. An edit of the spec has to wait for a requested backup, and does count as progress.
 */
export function isOnlyBackingUp(object: ExternalDatabase, { ready, synced }: Conditions): boolean {
  if (synced.reason !== "BackingUp" || ready.status !== "True") return false;
  const isEdited = object.status?.observedGeneration !== object.metadata.generation;
  // If the resource was already `Reconciling`, the backup must not make that work seem finished.
  return !isEdited && storedCondition(object, "Reconciling") === undefined;
}
