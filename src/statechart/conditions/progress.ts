/**
 * Derives the kstatus conditions `Reconciling` and `Stalled`, which Helm and Flux use to wait for a resource.
 *
 * @module
 */
import { needsUserAction } from "./attention.ts";
import type { Conditions } from "./condition.ts";

/** Returns the kstatus condition that is true, if any, and the condition that explains it. */
export function progressOf(
  conditions: Conditions,
): { readonly type: "Reconciling" | "Stalled"; readonly cause: keyof Conditions } | undefined {
  // Synced comes first, because an update in progress can be the fix for a database that is not ready.
  const cause = conditions.synced.status === "True" ? "ready" : "synced";
  const { status, reason, retrying } = conditions[cause];
  if (status === "True" || reason === "Paused") return undefined;
  // A class that is applied together with the resource can arrive a moment later.
  if (reason === "ClassMissing") return { type: "Reconciling", cause };
  // Stalled can trigger a rollback, so an outage or a lost response must not cause it.
  const definite = reason === "Unauthorized" || (status === "False" && !retrying);
  return { type: definite && needsUserAction(reason) ? "Stalled" : "Reconciling", cause };
}
