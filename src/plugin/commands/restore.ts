/**
 * `kubectl edb restore` asks the operator to replace a database's data, and shows its progress.
 *
 * @module
 */
import { replacedWindow } from "../../api/replaced_window.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { equal } from "../../util/equal.ts";
import type { Invocation } from "../invocation.ts";
import { chosenData, type Incoming } from "../transfer/chosen_data.ts";
import { confirm } from "../terminal/programs.ts";
import { recoverOne } from "../transfer/recovery.ts";
import { isLost, requirePostgres, unreadiness } from "../cluster/resource.ts";
import { type Applications, restartOrAdvise, restartReminder } from "../transfer/restart.ts";
import { planRestart, printCopyGaps } from "../transfer/restore_effects.ts";
import { kubectlCommand } from "../terminal/shell.ts";
import { check, finish, otherRequest, requireReachable, start } from "../transfer/transfer.ts";
import { acceptedIntent, isBusy } from "../cluster/transfer_status.ts";

/** The reasons for `Ready` with which a restore passes its check, but has no data to replace. */
const DATA_LOST = ["ExternalMissing", "MassAbsence", "DatabaseFailed"];

/** Restores a database from a restore point, or from any resource of its namespace. If that is already under way, follows it. */
export async function restore(invocation: Invocation): Promise<void> {
  const { kubectl, name, from, print } = invocation;
  const target = requirePostgres(await kubectl.database(name));
  if (isLost(target)) return await recoverOne(invocation, target, await chosenData(invocation, target));
  if (target.status?.endpoint === undefined) {
    throw new Error(`${name} has never been ready, so it has no data to replace. ${unreadiness(target)}`);
  }
  if (invocation.version !== undefined) {
    requireReachable(invocation, target);
    throw new Error(
      `The server of ${name} is not gone, so a restore keeps its version. Leave out --version.`,
    );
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
