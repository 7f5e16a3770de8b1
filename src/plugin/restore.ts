/**
 * `kubectl edb restore` asks the operator to replace a database's data, and shows its progress.
 *
 * @module
 */
import { BACKUP_PREFIX } from "../api/backups.ts";
import { replacedWindow } from "../api/replaced_window.ts";
import {
  asRestorePoint,
  isCopyName,
  isCopyOf,
  type RestorePoint,
  restorePointsOf,
} from "../api/restore_points.ts";
import type { ExternalDatabase } from "../api/schema.ts";
import type { TransferIntent } from "../api/transfer_request.ts";
import { equal } from "../util/equal.ts";
import type { Invocation } from "./arguments.ts";
import { chooseBackup } from "./chosen_backup.ts";
import { confirm } from "./programs.ts";
import { requirePostgres, unreadiness } from "./resource.ts";
import { type Applications, restartOrAdvise, restartReminder } from "./restart.ts";
import { planRestart, printCopyGaps } from "./restore_effects.ts";
import { kubectlCommand } from "./shell.ts";
import { check, finish, otherRequest, start } from "./transfer.ts";
import { acceptedIntent, isBusy } from "./transfer_status.ts";

/** The reasons for `Ready` with which a restore passes its check, but has no data to replace. */
const DATA_LOST = ["ExternalMissing", "MassAbsence", "DatabaseFailed"];

/** The data that is to become the live data. */
interface Incoming {
  readonly intent: TransferIntent;
  /** Completes the sentence "This replaces the data in NAME with". */
  readonly description: string;
}

/** Restores a database from a restore point, or from any resource of its namespace. If that is already under way, follows it. */
export async function restore(invocation: Invocation): Promise<void> {
  const { kubectl, name, from, print } = invocation;
  const target = requirePostgres(await kubectl.database(name));
  if (target.status?.endpoint === undefined) {
    throw new Error(`${name} has never been ready, so it has no data to replace. ${unreadiness(target)}`);
  }
  const incoming = await chosenData(invocation, target);
  const { requested, applications } = isBusy(target)
    ? {
      requested: requireSameRestore(invocation, target, incoming),
      applications: await planRestart(invocation, target),
    }
    : await checkAndRequest(invocation, target, incoming);
  await finish(invocation, requested, applications && restartReminder(invocation, applications));
  print(`${name} is restored${from === undefined ? "" : ` from ${from}`}.`);
  if (applications !== undefined) await restartOrAdvise(invocation, target, applications);
}

async function chosenData(invocation: Invocation, target: ExternalDatabase): Promise<Incoming> {
  const { name, from } = invocation;
  if (from !== undefined && isCopyName(from)) return await chosenCopy(invocation, target, from);
  if (from?.startsWith(BACKUP_PREFIX)) {
    const { id, description } = chooseBackup(invocation, target, from);
    return { intent: { kind: "Restore", backup: id }, description };
  }
  const points = restorePointsOf(target, []);
  const point = points.find((each) => from === undefined ? each.kind === "Replaced" : each.name === from);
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

/** Returns the resource, or throws unless its open restore is the one that the user asks for. */
function requireSameRestore(
  invocation: Invocation,
  target: ExternalDatabase,
  { intent }: Incoming,
): ExternalDatabase {
  if (equal(acceptedIntent(target), intent)) return target;
  throw otherRequest(invocation);
}

/** Has the operator check the restore, asks the user, and returns the resource with the request. */
async function checkAndRequest(
  invocation: Invocation,
  target: ExternalDatabase,
  { intent, description }: Incoming,
): Promise<{ requested: ExternalDatabase; applications: Applications | undefined }> {
  const { name, yes, print } = invocation;
  const { metadata: { namespace }, spec, status } = target;
  const checked = await check(invocation, target, intent);

  const window = replacedWindow(spec, status?.policies);
  print(`This replaces the data in ${namespace}/${name} with ${description}.`);
  print("Applications keep their Secrets. Their sessions end once, at the swap.");
  if (!DATA_LOST.includes(readyReason(target) ?? "")) {
    print("All tables are replaced, so the database loses every row that the restored data lacks.");
    const undo = kubectlCommand(invocation, `edb restore ${name} --undo`);
    print(
      `The current data is kept${window ? ` for at least ${window}` : ""}. To go back to it, run: ${undo}`,
    );
  }
  for (const notice of checked.notices ?? []) print(`Warning: ${notice}`);
  await printCopyGaps(invocation, intent);
  const applications = await planRestart(invocation, target, checked);
  if (!yes && !await confirm("Restore?")) throw new Error("Nothing was changed. In a script, add --yes.");
  return { requested: await start(invocation, target, intent, checked), applications };
}

function readyReason({ status }: ExternalDatabase): string | undefined {
  return status?.conditions?.find(({ type }) => type === "Ready")?.reason;
}
