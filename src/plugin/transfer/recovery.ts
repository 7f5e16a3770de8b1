/**
 * Recovers one database whose server is gone, for `kubectl edb restore` and `kubectl edb recover`.
 *
 * @module
 */
import { LATEST_BACKUP } from "../../api/backups.ts";
import { pointNameOf } from "../../api/restore_points.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import type { IntentOf } from "../../api/transfer_request.ts";
import type { Invocation } from "../invocation.ts";
import type { Incoming } from "./chosen_data.ts";
import { diskSpaceLine } from "./disk_space.ts";
import { finishMove } from "../commands/move.ts";
import { confirm } from "../terminal/programs.ts";
import { nameOf, unreadiness } from "../cluster/resource.ts";
import { announceRestart, findApplications } from "./restart.ts";
import { check, otherRequest, start } from "./transfer.ts";
import { acceptedIntent, isBusy } from "../cluster/transfer_status.ts";

/** Has the operator check the recovery, asks the user, and waits. If that recovery is under way, follows it. */
export async function recoverOne(
  invocation: Invocation,
  database: ExternalDatabase,
  { intent: point, description }: Incoming,
): Promise<void> {
  const { name, verb, yes, print, warn } = invocation;
  if (point.kind !== "Restore") {
    throw new Error(`The replaced data of ${name} is lost with its server. ${unreadiness(database)}`);
  }
  if (isBusy(database)) {
    if (runningPoint(database) !== pointNameOf(point)) throw otherRequest(invocation);
    return await followRecovery(invocation, database);
  }
  const applications = await findApplications(invocation, database);
  const intent = recoveryOf(invocation, point);
  const checked = await check(invocation, database, intent);
  const current = await invocation.databases.read(database) ?? database;
  requireNewest(invocation, current);
  // `recover` has shown one plan for all databases.
  if (verb !== "recover") {
    print(`This recovers ${nameOf(database)} from ${description}.`);
    print(`  ${checked.message}`);
    print(diskSpaceLine(checked, "The new server"));
    print("  Every later write is lost.");
    print("  The Secrets get the new address. A generated password changes only if its Secret is lost.");
    announceRestart(invocation, applications);
    if (current.status?.recoveryProblem) warn(current.status.recoveryProblem);
  }
  for (const notice of checked.notices ?? []) warn(notice);
  if (!yes && !await confirm("Recover?")) throw new Error("Nothing was changed. In a script, add --yes.");
  const requested = await start(invocation, database, { ...intent, target: checked.target }, checked);
  await finishMove(invocation, {
    requested,
    applications,
    description: verb === "recover" ? undefined : description,
  });
}

/** Throws if the command would pass over newer data, although the user has not named the older point. */
function requireNewest(invocation: Invocation, resource: ExternalDatabase): void {
  const { verb, from } = invocation;
  const { recoveryBlock, recoveryProblem } = resource.status ?? {};
  if (verb === "recover" && offeredPoint(invocation, resource) !== from) {
    throw new Error(recoveryProblem ?? "Its newest restore point has changed. Repeat the command.");
  }
  if (from === LATEST_BACKUP && recoveryBlock !== undefined) {
    throw new Error(`${recoveryProblem} To use an older backup, name it in --from.`);
  }
}

/** Returns the name of the point that the operator chooses, given the command's `--ignore-cluster`. */
export function offeredPoint(
  { ignoredClusters }: Invocation,
  { status }: ExternalDatabase,
): string | undefined {
  const { recoveryPoint, recoveryBlock } = status ?? {};
  if (recoveryBlock === undefined) return recoveryPoint;
  const { clusters, point, ends } = recoveryBlock;
  if (!clusters.every((id) => ignoredClusters.includes(id))) return undefined;
  if (ends === undefined) return point;
  const remaining = ends.filter(({ cluster }) => !ignoredClusters.includes(cluster));
  return remaining.length === 1 && ends.length > 1 ? remaining[0]!.point : undefined;
}

/** Has the operator check the recovery, and prints its warnings. Throws if it cannot work. */
export async function previewRecovery(
  invocation: Invocation,
  database: ExternalDatabase,
  { intent: point }: Incoming,
): Promise<void> {
  if (point.kind !== "Restore" || isBusy(database)) return;
  const { notices = [] } = await check(invocation, database, recoveryOf(invocation, point));
  for (const notice of notices) invocation.warn(notice);
}

function recoveryOf({ version, withoutRoles }: Invocation, point: IntentOf<"Restore">): IntentOf<"Recovery"> {
  return { ...point, kind: "Recovery", version, withoutRoles: [...withoutRoles] };
}

/** Returns the name of the point that an open recovery reads, if there is one. */
export function runningPoint(database: ExternalDatabase): string | undefined {
  const intent = isBusy(database) ? acceptedIntent(database) : undefined;
  return intent?.kind === "Recovery" ? pointNameOf(intent) : undefined;
}

/** Waits for an open recovery, and sees to the restart. */
export async function followRecovery(invocation: Invocation, requested: ExternalDatabase): Promise<void> {
  await finishMove(invocation, { requested, applications: await findApplications(invocation, requested) });
}
