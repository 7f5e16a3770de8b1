/**
 * Finds the backup that `--from` names. The operator takes only exact IDs.
 *
 * @module
 */
import { BACKUP_ID, LATEST_BACKUP } from "../../api/backups.ts";
import { backupIdOf } from "../../api/point_names.ts";
import { isBackupWithData, restorePointsOf } from "../../api/restore_points.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import type { Invocation } from "../invocation.ts";
import { formatQuantity } from "../../api/quantity.ts";
import { ageOf } from "../status/format.ts";

/** A backup to restore or copy. */
export interface ChosenBackup {
  readonly name: string;
  /** Its name, age and size, within a sentence. */
  readonly description: string;
}

/**
 * Resolves `backup/ID` or `backup/latest`. Warns if the backup is empty, failed its trial or is from an
 * earlier database. Returns `undefined` if `from` names no backup.
 */
export function chooseBackup(
  invocation: Invocation,
  database: ExternalDatabase,
  from: string,
): ChosenBackup | undefined {
  const { name, verb, clock, warn } = invocation;
  const points = restorePointsOf(database, []);
  const isLatest = from === LATEST_BACKUP;
  const wanted = isLatest ? latestBackupOf(database) : from;
  const point = points.find((each) => each.name === wanted);
  if (point?.kind === "Backup") {
    const { bytes = 0, empty, trialFailedAt } = point;
    // The plan of `recover` already names the empty backups.
    if (empty && verb !== "recover") {
      const withData = points.find(isBackupWithData);
      const advice = withData === undefined
        ? ""
        : ` For the last backup with data, use --from=${withData.name}.`;
      // A scheduled backup can run between a mistake and the command that should undo it.
      if (isLatest && withData !== undefined) {
        throw new Error(`The latest backup, ${point.name}, is of an empty database.${advice}`);
      }
      warn(`${point.name} is of an empty database.${advice}`);
    }
    if (trialFailedAt !== undefined) {
      warn(`A trial could not load ${point.name} at ${trialFailedAt}.`);
    }
    if (point.isOfEarlierDatabase) warn(`${point.name} is from an earlier database named ${name}.`);
    if (point.otherTimeline) warn(`${point.name} is from another branch of the database's history.`);
    const earlier = points.find((each) => each.isOfEarlierDatabase && !each.otherTimeline);
    if (isLatest && earlier !== undefined && earlier !== point) {
      warn(
        `${point.name} is from after ${name} got a new database. For the earlier data, use --from=${earlier.name}.`,
      );
    }
    const age = ageOf(point.dataTime, clock.now());
    return { name: point.name, description: `${point.name} (${age} old, ${formatQuantity(bytes)})` };
  }
  // The status lists only the latest backups, so the operator may have this one all the same.
  const isBackup = wanted !== undefined && BACKUP_ID.test(backupIdOf(wanted) ?? "");
  return isBackup ? { name: wanted, description: wanted } : undefined;
}

/** Returns the name of the backup that `backup/latest` means. Throws if the operator leaves the choice to a person. */
function latestBackupOf({ status }: ExternalDatabase): string | undefined {
  const { point, problem } = status?.latestBackup ?? {};
  if (problem !== undefined) {
    throw new Error(`Name a backup in --from instead of ${LATEST_BACKUP}. ${problem}`);
  }
  return point ?? status?.restorePoints?.findLast(({ kind }) => kind === "Backup")?.name;
}
