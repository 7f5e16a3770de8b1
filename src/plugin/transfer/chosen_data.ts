/**
 * Finds the restore point that `--from` or `--undo` names.
 *
 * @module
 */
import { BACKUP_PREFIX } from "../../api/backups.ts";
import {
  asRestorePoint,
  isCopyName,
  isCopyOf,
  type RestorePoint,
  restorePointsOf,
} from "../../api/restore_points.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import type { TransferIntent } from "../../api/transfer_request.ts";
import type { Invocation } from "../invocation.ts";
import { chooseBackup } from "./chosen_backup.ts";
import { requirePostgres, unreadiness } from "../cluster/resource.ts";
import { kubectlCommand } from "../terminal/shell.ts";

/** The data that is to become the live data. */
export interface Incoming {
  readonly intent: TransferIntent;
  /** Completes the sentence "This replaces the data in NAME with". */
  readonly description: string;
}

/** Throws if the resource has no such point. */
export async function chosenData(invocation: Invocation, target: ExternalDatabase): Promise<Incoming> {
  const { name, from, undo } = invocation;
  if (from !== undefined && isCopyName(from)) return await chosenCopy(invocation, target, from);
  if (from?.startsWith(BACKUP_PREFIX)) {
    const { id, description } = chooseBackup(invocation, target, from);
    return { intent: { kind: "Restore", backup: id }, description };
  }
  const points = restorePointsOf(target, []);
  const point = points.find((each) => undo ? each.kind === "Replaced" : each.name === from);
  if (point !== undefined) return { intent: point.intent, description: describeKept(point) };
  const problem = from === undefined
    ? "no replaced data, so there is nothing to undo"
    : `no restore point ${from}`;
  throw new Error(
    `${name} has ${problem}. To list its restore points, run: ${
      kubectlCommand(invocation, `edb status ${name}`)
    }`,
  );
}

function describeKept({ kind, dataTime }: RestorePoint): string {
  if (kind === "Returned") return `the database that its recovery replaced at ${dataTime}`;
  return `the data that it had until ${kind === "Moved" ? `its move at ${dataTime}` : dataTime}`;
}

async function chosenCopy(invocation: Invocation, target: ExternalDatabase, copy: string): Promise<Incoming> {
  const { kubectl, name } = invocation;
  const source = requirePostgres(await kubectl.database(copy));
  const isItsCopy = isCopyOf(source, target);
  if (!isItsCopy && isCopyOf(target, source)) {
    throw new Error(
      `${name} is a copy of ${copy}, and this would overwrite it. If you want that, restore it from a new copy of ${copy}. ` +
        "You probably meant: " +
        kubectlCommand(invocation, `edb restore ${copy} --from=${name}`),
    );
  }
  if (unreadiness(source)) throw new Error(`${copy} is not ready. ${unreadiness(source)}`);
  const { intent, dataTime } = asRestorePoint(source);
  const moment = source.spec.restoreFrom ? `, which was copied at ${dataTime}` : "";
  const caution = isItsCopy ? "" : `. ${copy} is not a copy of ${name}`;
  return {
    intent,
    description: `the data in ${copy}${moment}${caution}`,
  };
}
