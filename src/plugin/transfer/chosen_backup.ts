/**
 * Finds the backup that `--from` names. The operator takes only exact IDs.
 *
 * @module
 */
import { BACKUP_ID, BACKUP_PREFIX } from "../../api/backups.ts";
import { isBackupWithData, restorePointsOf } from "../../api/restore_points.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import type { Invocation } from "../invocation.ts";
import { kubectlCommand } from "../terminal/shell.ts";

/** A backup to restore or copy. */
export interface ChosenBackup {
  readonly id: string;
  /** Its name and moment, within a sentence. */
  readonly description: string;
}

/** Resolves `backup/ID` or `backup/latest`, and prints what speaks against that backup. Throws if `from` is neither. */
export function chooseBackup(invocation: Invocation, database: ExternalDatabase, from: string): ChosenBackup {
  const { name, print } = invocation;
  const points = restorePointsOf(database, []);
  const isLatest = from === `${BACKUP_PREFIX}latest`;
  const point = points.find((each) => isLatest ? each.kind === "Backup" : each.name === from);
  if (point?.backup !== undefined) {
    const { id, empty, trialFailedAt } = point.backup;
    if (empty) {
      const withData = points.find(isBackupWithData);
      const advice = withData === undefined
        ? ""
        : ` For the last backup with data, use --from=${withData.name}.`;
      // A scheduled backup can run between a mistake and the command that should undo it.
      if (isLatest && withData !== undefined) {
        throw new Error(`The latest backup, ${point.name}, is of an empty database.${advice}`);
      }
      print(`Warning: ${point.name} is of an empty database.${advice}`);
    }
    if (trialFailedAt !== undefined) {
      print(`Warning: A trial could not load ${point.name} at ${trialFailedAt}.`);
    }
    if (point.isOfEarlierDatabase) print(`Warning: ${point.name} is from an earlier database named ${name}.`);
    const earlier = points.find((each) => each.isOfEarlierDatabase);
    if (isLatest && earlier !== undefined && earlier !== point) {
      print(
        `Warning: ${point.name} is from after ${name} got a new database. For the earlier data, use --from=${earlier.name}.`,
      );
    }
    return { id, description: `${point.name}, which was taken at ${point.dataTime}` };
  }
  // The status lists only the latest backups, so the operator may have this one all the same.
  const id = from.slice(BACKUP_PREFIX.length);
  if (from.startsWith(BACKUP_PREFIX) && BACKUP_ID.test(id)) return { id, description: from };
  const list = kubectlCommand(invocation, `edb status ${name}`);
  throw new Error(`${name} has no backup named "${from}". To list its backups, run: ${list}`);
}
