/**
 * The condition `BackedUp`. It has no effect on the others.
 *
 * @module
 */
import { BACKUP_PREFIX, type BackupSettings } from "../../api/backups.ts";
import type { Backup } from "../../backups/manifest.ts";
import { rfc3339 } from "../../util/clock.ts";
import type { Context } from "../context.ts";
import { specOf } from "../model/spec.ts";
import { type BackupFacts, backupFacts, whyNoBackups } from "../queries/backups.ts";
import { backupOverdueAt } from "../queries/schedule.ts";
import { type ConditionValue, no, storedCondition, unknown } from "./condition.ts";

/** Returns `BackedUp`, if the class has backups. */
export function backedUp(ctx: Context): ConditionValue | undefined {
  const { object, view: { backups, now } } = ctx;
  const stored = storedCondition(object, "BackedUp");
  if (backups === undefined) return stored && withoutSettings(ctx, stored);
  const disabled = whyNoBackups(ctx);
  if (disabled !== undefined) return no("BackupsDisabled", disabled);
  if (specOf(object).paused) {
    return no("Paused", "A paused resource gets no backups. Set spec.paused to false.");
  }
  if (backups.problem !== undefined) {
    return no(
      "BucketUnavailable",
      `No backup can be taken until the class's bucket works. ${backups.problem}`,
    );
  }
  const pending = unknown(
    "BackupPending",
    "The first backup starts when the database is available and has its turn.",
  );
  const facts = backupFacts(ctx);
  if (facts === undefined) return stored ?? pending;
  const { newest } = facts;
  const failure = object.status?.internal?.backupFailure;
  if (failure !== undefined) {
    return no("BackupFailed", `${failure.message} The operator tries again. ${last(newest)}`);
  }
  if (newest === undefined) return pending;
  if (now >= backupOverdueAt(ctx)) {
    const cause = "A backup needs an available database, and a turn on its server. See the other conditions.";
    return no("BackupOverdue", `${last(newest)} ${cause}`);
  }
  return trialProblem(ctx, facts) ?? proof(facts, backups.settings);
}

function withoutSettings({ view }: Context, stored: ConditionValue): ConditionValue | undefined {
  if (view.class.loading) return stored;
  if (view.class.missing === undefined) return undefined;
  return no("ClassMissing", "No backup can be taken until the class is usable. See the condition Synced.");
}

function last(newest: Backup | undefined): string {
  return newest === undefined ? "There is no backup." : `The last backup is from ${timeOf(newest)}.`;
}

function timeOf({ dataTime }: Backup): string {
  return rfc3339(Date.parse(dataTime));
}

function trialProblem(
  { object }: Context,
  { newest, lastTried, getsTrials }: BackupFacts,
): ConditionValue | undefined {
  const { metadata: { namespace, name }, status } = object;
  if (lastTried?.trial.error !== undefined && (getsTrials || lastTried === newest)) {
    return no(
      "TrialFailed",
      `${BACKUP_PREFIX}${lastTried.id} cannot be restored. Correct the cause, and then run ` +
        `"kubectl edb backup ${name} -n ${namespace}". The cause: ${lastTried.trial.error}`,
    );
  }
  const failure = getsTrials ? status?.internal?.trialFailure : undefined;
  return failure &&
    no("TrialFailed", `The last backup could not be tried. ${failure.message} The operator tries again.`);
}

function proof(
  { newest, newestVerified, getsTrials }: BackupFacts,
  settings: BackupSettings,
): ConditionValue {
  const yes = (reason: ConditionValue["reason"], text: string) =>
    ({ status: "True", reason, message: `${last(newest)} ${text}` }) as const;
  if (settings.verifyIntervalMs === 0) return yes("BackedUp", "The class has no trials.");
  if (!getsTrials) {
    return yes(
      "Unverified",
      "It gets no trial, because the database is larger than the class's verifyMaxSizeGb.",
    );
  }
  if (newestVerified === undefined) return yes("BackedUp", "Its trial has not finished yet.");
  return yes(
    "BackedUp",
    `A trial has restored ${newestVerified === newest ? "it" : `that of ${timeOf(newestVerified)}`}.`,
  );
}
