/**
 * What makes `BackedUp` false before any backup or trial has failed.
 *
 * @module
 */
import type { Context } from "../context.ts";
import type { BackupFacts } from "../queries/backups.ts";
import { type ConditionValue, no } from "./condition.ts";
import { causeThen } from "./provider_failure.ts";

/** Reports a scheduled Job that cannot start. It keeps waiting, because a quota can free up, or a node be added. */
export function blockedJob({ object }: Context): ConditionValue | undefined {
  const { kind, phase, message } = object.status?.internal?.scheduledTransfer ?? {};
  if (phase !== "Starting" || message === undefined) return undefined;
  const text = causeThen(
    `The Job cannot start: ${message}`,
    "If this lasts, ask an administrator to check the Jobs' namespace and their Helm values.",
  );
  return no(kind === "Trial" ? "TrialFailed" : "BackupFailed", text);
}

/** Reports what was known to stop the last backup's load when it was taken. A trial that has run since knows better. */
export function loadBlocker(
  { object }: Context,
  { newest, trialKind }: BackupFacts,
): ConditionValue | undefined {
  const { obstacle, trial } = newest ?? {};
  if (obstacle === undefined || trial !== undefined) return undefined;
  const cause = "The last backup is complete, but the operator cannot load it.";
  if (obstacle.needsAdministrator) return no("NeedsAdministrator", `${cause} ${obstacle.message}`);
  if (trialKind === undefined) {
    return no("NotRestorable", `${cause} ${obstacle.message} Afterward, take another backup.`);
  }
  // A refused trial says what is still missing.
  const { message } = object.status?.internal?.trialFailure ?? obstacle;
  return no("NotRestorable", `${cause} ${message}`);
}
