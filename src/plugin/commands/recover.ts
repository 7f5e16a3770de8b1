/**
 * `kubectl edb recover` recovers all of a class's databases whose server is gone, several at a time.
 *
 * It keeps no state of its own, so it can be repeated.
 *
 * @module
 */
import { serverOf } from "../../api/provider_id.ts";
import { restorePointsOf } from "../../api/restore_points.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { alignColumns } from "../../util/columns.ts";
import { formatDuration } from "../../util/format_duration.ts";
import { messageOf } from "../../util/text.ts";
import type { Invocation } from "../invocation.ts";
import { forResource } from "../transfer/batch.ts";
import { chosenData } from "../transfer/chosen_data.ts";
import { poll } from "../waiting/poll.ts";
import { confirm } from "../terminal/programs.ts";
import { followRecovery, previewRecovery, recoverOne, runningPoint } from "../transfer/recovery.ts";
import { currentCondition, isLost, nameOf, problemOf, unreadiness } from "../cluster/resource.ts";
import { kubectlCommand } from "../terminal/shell.ts";
import { outageOf } from "../cluster/transfer_status.ts";

const STOPPED = "No further recovery starts. To continue, repeat the command.";
const UNLISTED =
  "The class does not list its server, and its status does not show that yet. Repeat the command.";

/** How long the operator has to tell which resources are lost, in milliseconds. */
const DECISION_TIMEOUT_MS = 60_000;

/** How many recoveries are requested at once for each server. The operator runs three, and the others keep its queue filled. */
const REQUESTS_PER_SERVER = 5;

/** Returns the exit code, which is 0 only if every recovery has succeeded and no resource of the class lacks its server. */
export async function recover(invocation: Invocation): Promise<number> {
  const { kubectl, name: className, yes, print } = invocation;
  const { spec, status: { servers = [], conditions = [] } = {} } = await kubectl.databaseClass(className);
  if (spec.provider !== "postgres") {
    throw new Error(`The provider ${spec.provider} cannot recover databases.`);
  }
  // Without a list of servers, as after the removal of the last one, the resources keep their earlier readiness.
  const unusable = conditions.find(({ type, reason }) => type === "Ready" && reason === "CredentialsMissing");
  if (unusable !== undefined) {
    throw new Error(`The class ${className} has no usable server. ${unusable.message}`);
  }
  const before = await listOnceDecided(invocation);
  const lost = before.resources.filter(isLost);
  const planned = lost.filter((each) => chosenPoint(each) !== undefined);
  const width = REQUESTS_PER_SERVER * Math.max(1, servers.length);
  printPlan(invocation, lost);
  if (planned.length > 0 && !yes) {
    const refusals = await forEachLost(
      invocation,
      planned,
      width,
      async (each, resource) => previewRecovery(each, resource, await chosenData(each, resource)),
    );
    for (const [name, message] of refusals) print(`${name}: ${message}`);
    invocation.ifStopped(STOPPED);
    if (!await confirm("Recover?")) throw new Error("Nothing was changed. In a script, add --yes.");
  }

  invocation.ifStopped(STOPPED);
  const failures = await forEachLost(invocation, planned, width, async (each, resource) => {
    if (runningPoint(resource) !== undefined) return await followRecovery(each, resource);
    await recoverOne(each, resource, await chosenData(each, resource));
  });

  // A quick recovery can end before the class's status shows its new server.
  const { resources, undecided } = planned.length > 0 ? await listOnceDecided(invocation) : before;
  // A resource that waits for an unreachable server or for the bucket may turn out to be lost too.
  const remaining = resources.filter((each) =>
    failures.has(nameOf(each)) || isLost(each) || outageOf(each) !== undefined ||
    each.status?.providerId === undefined || undecided.includes(each)
  );
  print(
    remaining.length === 0
      ? `No resource of the class ${className} awaits a recovery.`
      : "These resources remain:",
  );
  for (const each of remaining) {
    print(`  ${nameOf(each)}: ${failures.get(nameOf(each)) ?? problemOf(each) ?? UNLISTED}`);
  }
  // A server can have come back during the recoveries.
  const current = (await kubectl.databaseClass(className)).status?.servers ?? [];
  for (const { address } of current.filter(({ reachable }) => !reachable)) {
    const remove = kubectlCommand(invocation, `edb server remove ${className} ${address} --lost`);
    print(`${address} is unreachable. If it is lost, run "${remove}", and repeat the command.`);
  }
  return remaining.length === 0 ? 0 : 1;
}

/** A class's resources, and those of them for which the operator has not yet said whether they are lost. */
interface Listing {
  readonly resources: readonly ExternalDatabase[];
  readonly undecided: readonly ExternalDatabase[];
}

async function list({ kubectl, name }: Invocation): Promise<Listing> {
  const { servers = [] } = (await kubectl.databaseClass(name)).status ?? {};
  const resources = (await kubectl.listAll()).filter((each) => {
    const className = each.status?.className ?? each.spec.className;
    return className === undefined ? isPending(each) : className === name;
  });
  const isOutdated = (resource: ExternalDatabase) =>
    unreadiness(resource) === undefined &&
    !servers.some(({ identity }) => identity === serverOf(resource.status?.providerId ?? ""));
  return { resources, undecided: resources.filter((each) => isPending(each) || isOutdated(each)) };
}

function isPending(resource: ExternalDatabase): boolean {
  return (currentCondition(resource, "Ready")?.reason ?? "Pending") === "Pending";
}

/** An operator that has just started must first read the servers and the bucket. */
async function listOnceDecided(invocation: Invocation): Promise<Listing> {
  const read = () => list(invocation);
  const first = await read();
  if (first.undecided.length === 0) return first;
  invocation.print("Waiting for the operator to check the class's resources.");
  return await poll(invocation, {
    read,
    isDone: ({ undecided }) => undecided.length === 0,
    limitMs: DECISION_TIMEOUT_MS,
  });
}

function chosenPoint(resource: ExternalDatabase): string | undefined {
  return runningPoint(resource) ?? resource.status?.recoveryPoint;
}

function printPlan({ clock, print }: Invocation, lost: readonly ExternalDatabase[]): void {
  if (lost.length === 0) {
    print(
      "The operator may not notice a failure until its next poll. If a server has just failed, repeat the command later.",
    );
    print(
      'A server that stays unreachable counts as lost only after "kubectl edb server remove" with --lost.',
    );
    return;
  }
  const rows = lost.map((resource) => {
    const name = chosenPoint(resource);
    const point = restorePointsOf(resource, []).find((each) => each.name === name);
    const age = point === undefined ? "" : formatDuration(clock.now() - Date.parse(point.dataTime));
    return [nameOf(resource), name ?? "none", age];
  });
  for (const line of alignColumns([["RESOURCE", "RESTORE POINT", "AGE"], ...rows])) print(line.trimEnd());
  print("Each database loses the writes since its restore point. Make sure that the lost server stays off.");
}

/** Runs `work` for the resources that are still lost, `width` at a time. Returns the failures by `namespace/name`. */
async function forEachLost(
  batch: Invocation,
  plan: readonly ExternalDatabase[],
  width: number,
  work: (invocation: Invocation, resource: ExternalDatabase) => Promise<void>,
): Promise<Map<string, string>> {
  const run = async (planned: ExternalDatabase) => {
    const invocation = {
      ...forResource(batch, planned, STOPPED),
      // The user has seen this point, even if the operator would now choose another.
      from: chosenPoint(planned),
      yes: true,
      print: (line: string) => batch.print(`${nameOf(planned)}: ${line}`),
    };
    // Earlier recoveries can take hours.
    const resource = await invocation.kubectl.find(invocation.name);
    if (resource?.metadata.uid === planned.metadata.uid && isLost(resource)) await work(invocation, resource);
  };
  const failures = new Map<string, string>();
  const queue = plan.values();
  await Promise.all(Array.from({ length: width }, async () => {
    for (const planned of queue) {
      await run(planned).catch((error: unknown) => failures.set(nameOf(planned), messageOf(error)));
    }
  }));
  return failures;
}
