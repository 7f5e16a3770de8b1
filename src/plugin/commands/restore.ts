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
import { diskSpaceLine } from "../transfer/disk_space.ts";
import { confirm } from "../terminal/programs.ts";
import { recoverOne } from "../transfer/recovery.ts";
import { isLost, nameOf, requirePostgres, unreadiness } from "../cluster/resource.ts";
import { type Applications, restartOrAdvise, restartReminder } from "../transfer/restart.ts";
import { planRestart } from "../transfer/restore_effects.ts";
import { kubectlCommand } from "../terminal/shell.ts";
import { check, finish, otherRequest, requireReachable, start } from "../transfer/transfer.ts";
import { acceptedIntent, isBusy } from "../cluster/transfer_status.ts";

/** The reasons for `Ready` with which a restore passes its check, but has no data to replace. */
const DATA_LOST = ["ExternalMissing", "MassAbsence", "DatabaseFailed"];

/** Restores a database from a restore point, or from any resource of its namespace. If that is already under way, follows it. */
export async function restore(invocation: Invocation): Promise<void> {
  const { kubectl, name, print } = invocation;
  const resources = await kubectl.list();
  const listed = resources.find(({ metadata }) => metadata.name === name);
  const target = requirePostgres(listed ?? await kubectl.database(name));
  if (isLost(target)) return await recoverOne(invocation, target, chosenData(invocation, target, resources));
  if (target.status?.endpoint === undefined) {
    throw new Error(`${name} has never been ready, so it has no data to replace. ${unreadiness(target)}`);
  }
  if (invocation.version !== undefined) {
    requireReachable(invocation, target);
    throw new Error(
      `The server of ${name} is not gone, so a restore keeps its version. Leave out --version.`,
    );
  }
  const incoming = chosenData(invocation, target, resources);
  const { requested, applications } = isBusy(target)
    ? {
      requested: requireSameRestore(invocation, target, incoming),
      applications: await planRestart(invocation, target),
    }
    : await checkAndRequest(invocation, target, incoming);
  const { elapsed } = await finish(
    invocation,
    requested,
    applications && restartReminder(invocation, applications),
  );
  print(`✓ Restored ${nameOf(target)} from ${incoming.description} in ${elapsed}.`);
  const undo = kubectlCommand(invocation, `edb restore ${name} --undo`);
  if (hasData(target)) print(`  To go back: ${undo}`);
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
  const { yes, print, warn } = invocation;
  const { spec, status } = target;
  const checked = await check(invocation, target, intent);

  const window = replacedWindow(spec, status?.policies);
  print(`This replaces the data of ${nameOf(target)} with ${description}.`);
  if (hasData(target)) {
    const setting = spec.deletionProtection ? "deletionProtection" : "the deletion policy";
    const kept = window ? `for at least ${window}` : `and never expires, because of ${setting}`;
    print(`  All tables are replaced. The current data is kept ${kept}.`);
  }
  print(diskSpaceLine(checked, `The server ${status!.endpoint}`));
  print("  Applications keep their Secrets. Open sessions end once.");
  for (const notice of checked.notices ?? []) warn(notice);
  const applications = await planRestart(invocation, target, checked);
  if (!yes && !await confirm("Restore?")) throw new Error("Nothing was changed. In a script, add --yes.");
  return { requested: await start(invocation, target, intent, checked), applications };
}

function hasData({ status }: ExternalDatabase): boolean {
  return !status?.conditions?.some(({ type, reason }) => type === "Ready" && DATA_LOST.includes(reason));
}
