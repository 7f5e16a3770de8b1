/**
 * Reports earlier data that a user must still restore or skip, after a resource already has a database.
 *
 * For example, `orders` starts empty while another class is failing, and that class turns out to have the earlier
 * `orders`. Both databases may now have rows that matter, and the operator cannot merge them, so a user must choose.
 *
 * @module
 */
import { ANNOTATION } from "../../api/constants.ts";
import { restoreCommand } from "../../api/restore_points.ts";
import { skipAdvice, unskipCommand } from "../../api/skip_request.ts";
import { isLeftBehind } from "../../providers/provider.ts";
import { quote, quoteAll } from "../../util/text.ts";
import type { Context } from "../context.ts";
import { type LostDatabase, predates } from "../model/lost_databases.ts";
import { isNamedAmong, type Skippable } from "../model/skips.ts";
import { backupsOf } from "../queries/backups.ts";
import { situationOf } from "../queries/choice.ts";
import { presentDatabase } from "../queries/observation.ts";
import { newestDataOf } from "../queries/recovery_point.ts";
import { lateLostDatabases, latePredecessors } from "../queries/skips.ts";
import { type ConditionValue, no, storedCondition } from "./condition.ts";
import { backupBlocker, otherClusters } from "./loss.ts";
import { causeThen } from "./provider_failure.ts";
import { ADD_SERVER_FIRST, READING_BACKUPS, whyNoRecoveryPoint } from "./recovery_advice.ts";

/**
 * Returns a `Synced` condition if earlier data was found after the resource got a new database, or if the
 * `skip-database` annotation names the resource's current database.
 */
export function dataInDoubt(ctx: Context): ConditionValue | undefined {
  return predecessorFound(ctx) ?? backupsFound(ctx) ?? skipsOwnDatabase(ctx);
}

function predecessorFound(ctx: Context): ConditionValue | undefined {
  const late = latePredecessors(ctx);
  if (late.length === 0) return undefined;
  // A database that a move left behind is outdated, so the advice points to the server with the current data.
  const old = late.map(({ database }) => database!).find(isLeftBehind);
  const cause = old === undefined
    ? `class ${quote(late[0]!.className)} has an earlier one: ${quoteAll(late.map(({ id }) => id))}. ` +
      "Both are kept until you choose. To switch back, save any new data, and then re-create this resource with that spec.providerId."
    : `an earlier one has moved to the server ${old.transfers?.move?.address}. ` +
      "To get that back, ask an administrator to add that server to the class.";
  return undecided(`This resource got a new database, but ${cause}`, late);
}

function backupsFound(ctx: Context): ConditionValue | undefined {
  const late = lateLostDatabases(ctx);
  const { backups } = ctx.view;
  if (late.length === 0 && backups !== undefined && backups.otherFolders !== "read") {
    // After a restart, the report stays until the bucket has been read again.
    const stored = storedCondition(ctx.object, "Synced");
    return stored?.reason === "DatabaseExists" ? stored : undefined;
  }
  if (late.length === 0) return undefined;
  const cause =
    "Another database with this namespace and name has backups, but is on none of the class's servers.";
  const advice = lostBackupAdvice(ctx, late) ?? backupBlocker(ctx, late);
  const sentences = [cause, forkWarning(ctx, late), advice, otherClusters(late)];
  return undecided(sentences.filter(Boolean).join(" "), late);
}

/**
 * Warns if the resource's database is older than every backup of the lost database. It then did not start empty in the
 * lost database's place, and a restore could replace the newer rows.
 */
function forkWarning(ctx: Context, late: readonly LostDatabase[]): string | undefined {
  const database = presentDatabase(ctx);
  const series = late.flatMap((lost) => lost.series);
  if (database === undefined || series.some((each) => predates(each, database))) return undefined;
  return "The history has forked: both databases existed at the same time. " +
    "Restore only if the applications last used the other one.";
}

function lostBackupAdvice(ctx: Context, late: readonly LostDatabase[]): string | undefined {
  const { object } = ctx;
  const keys = (backupsOf(ctx) ?? []).map(({ databaseKey }) => databaseKey)
    .filter((key) => late.some(({ databaseKey }) => databaseKey === key));
  // The tenant may use none of these backups. The caller says why.
  if (keys.length === 0) return undefined;
  const newest = newestDataOf(ctx, keys);
  if (newest?.outcome !== "chosen") return whyNoRecoveryPoint(ctx, newest) ?? READING_BACKUPS;
  const { point } = newest;
  const caveat = point.empty ? " That backup is empty, and so are the others." : "";
  const command = restoreCommand(object, point);
  return `${ADD_SERVER_FIRST} ` +
    `Otherwise, to replace this resource's data with the backup of ${point.dataTime}, run "${command}".${caveat}`;
}

function undecided(cause: string, earlier: readonly Skippable[]): ConditionValue {
  const skip = skipAdvice(earlier.map(({ id }) => id));
  return no("DatabaseExists", causeThen(cause, `To keep the current data instead, ${skip}.`));
}

function skipsOwnDatabase(ctx: Context): ConditionValue | undefined {
  const { object } = ctx;
  const database = presentDatabase(ctx);
  if (database === undefined || !isNamedAmong(object, database, situationOf(ctx))) return undefined;
  const proviso = object.spec.providerId === undefined ? "" : " without spec.providerId";
  return no(
    "InvalidSpec",
    `The annotation ${ANNOTATION.skipDatabase} names this resource's own database, so deleting the resource and ` +
      `applying it again${proviso} would start empty. Unless you want that, remove the annotation from the manifest, ` +
      `or run "${unskipCommand(object)}".`,
  );
}
