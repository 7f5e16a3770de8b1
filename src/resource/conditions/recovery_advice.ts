/**
 * Says how to recover a lost database, or why a person must choose its data.
 *
 * @module
 */
import { restoreCommand, UNLOADABLE_ADVICE } from "../../api/restore_points.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import type { Context } from "../context.ts";
import { openTransfer } from "../model/transfer.ts";
import { awaitsRecovery } from "../queries/loss.ts";
import { type BackupFlaw, type NewestData, newestData } from "../queries/recovery_point.ts";
import { restoreAdvice } from "../queries/restore_points.ts";

/** Each completes a sentence whose subject is the backup. */
const FLAWS: Readonly<Record<BackupFlaw, string>> = {
  unreadable: "cannot be read. Ask an administrator to check the class's ageIdentity.",
  trialFailed: `did not load in its trial. ${UNLOADABLE_ADVICE}`,
  needsAdministrator: `has objects that only an administrator can create. ${UNLOADABLE_ADVICE}`,
  recreated: "is from after someone dropped the database and created it again.",
  emptied: "is empty, but an older one has data.",
};

/** Returns the command that recovers the newest data, or why there is none. */
export function recoveryAdvice(ctx: Context): string {
  const { object } = ctx;
  if (openTransfer(object)?.kind === "Recovery") return "A recovery is under way.";
  const newest = newestData(ctx);
  if (newest?.kind !== "usable") {
    return whyNoRecoveryPoint(object, newest) ?? "The operator is reading its backups.";
  }
  const { point } = newest;
  const data = point.empty ? "empty backup" : "data";
  return `If it is lost, recover the ${data} of ${point.dataTime} with "${restoreCommand(object, point)}".`;
}

/** Returns `status.recoveryProblem`. */
export function whyNoRecoveryPoint(
  object: ExternalDatabase,
  newest: NewestData | undefined,
): string | undefined {
  if (newest === undefined || newest.kind === "usable") return undefined;
  const { name, namespace } = object.metadata;
  const list = `To list the restore points, run "kubectl edb status ${name} -n ${namespace}".`;
  switch (newest.kind) {
    case "unknown":
      return "The backups cannot be listed, so the newest data is unknown. " +
        `Ask an administrator to check the class's spec.backups and its condition BackupsReady. ${list}`;
    case "none":
      return `The resource has no backup that it may use. ${list}`;
    case "flawed": {
      const { flaw, older } = newest;
      const instead = older &&
        `To accept the older data of ${older.dataTime}, run "${restoreCommand(object, older)}".`;
      return `The newest backup, ${newest.name}, ${FLAWS[flaw]} ${instead ?? list}`;
    }
  }
}

/** Returns how to get missing data back, if there is a restore point. */
export function missingDataAdvice(ctx: Context): string | undefined {
  const hasOwnData = awaitsRecovery(ctx) && newestData(ctx)?.kind !== "none";
  return hasOwnData ? recoveryAdvice(ctx) : restoreAdvice(ctx);
}

/** Returns {@linkcode missingDataAdvice}, if there is any, followed by the alternative in `otherwise`. */
export function restoreFirst(ctx: Context, otherwise: string): string {
  const advice = missingDataAdvice(ctx);
  return advice === undefined ? otherwise : `${advice} Otherwise: ${otherwise}`;
}
