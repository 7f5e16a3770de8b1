/**
 * What makes `BackedUp` false before any backup or trial has failed.
 *
 * @module
 */
import type { Context } from "../context.ts";
import type { BackupFacts } from "../queries/backups.ts";
import { type ConditionValue, no } from "./condition.ts";
import { causeThen } from "./provider_failure.ts";

/** Reports a scheduled Job that cannot start. It keeps waiting, because a quota can free up, or an image appear. */
export function blockedJob({ object }: Context): ConditionValue | undefined {
  const { kind, phase, message } = object.status?.internal?.scheduledTransfer ?? {};
  if (phase !== "Starting" || message === undefined) return undefined;
  const text = causeThen(
    `The Job cannot start: ${message}`,
    "If this lasts, ask an administrator to check the Jobs' namespace and their Helm values.",
  );
  return no(kind === "Trial" ? "TrialFailed" : "BackupFailed", text);
}

/**
 * Reports a backup that was already known not to load when it was taken, for example because it needs an extension that
 * the class cannot install. The class may have been fixed since, so a trial's result overrides that finding.
 */
export function loadBlocker(
  { object }: Context,
  { newest, trialKind }: BackupFacts,
): ConditionValue | undefined {
  const { obstacle, trial } = newest ?? {};
  if (obstacle === undefined || trial !== undefined) return undefined;
  const cause = "The last backup is complete, but the operator cannot load it.";
  if (obstacle.needsAdministrator) return no("NeedsAdministrator", `${cause} ${obstacle.message}`);
  // Without trials, only a new backup can clear the condition.
  if (trialKind === undefined) {
    return no("NotRestorable", `${cause} ${obstacle.message} Afterward, take another backup.`);
  }
  // If a trial was refused since, its message is more recent, and says what is still missing.
  const { message } = object.status?.internal?.trialFailure ?? obstacle;
  return no("NotRestorable", `${cause} ${message}`);
}
