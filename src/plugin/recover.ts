/**
 * `kubectl edb recover` recovers all of a class's databases whose server is gone, several at a time.
 *
 * It keeps no state of its own, so it can be repeated.
 *
 * @module
 */
import { restorePointsOf } from "../api/restore_points.ts";
import type { ExternalDatabase } from "../api/schema.ts";
import { alignColumns } from "../util/columns.ts";
import { formatDuration } from "../util/format_duration.ts";
import { messageOf } from "../util/text.ts";
import type { Invocation } from "./arguments.ts";
import { forResource } from "./batch.ts";
import { chosenData } from "./chosen_data.ts";
import { confirm } from "./programs.ts";
import { followRecovery, recoverOne, runningPoint } from "./recovery.ts";
import { isLost, nameOf, problemOf } from "./resource.ts";
import { outageOf } from "./transfer_status.ts";

const STOPPED = "No further recovery starts. To continue, repeat the command.";

/** How many recoveries are requested at once for each server. The operator runs three, and the others keep its queue filled. */
const REQUESTS_PER_SERVER = 5;

/** Returns the exit code, which is 0 only if every recovery has succeeded and no resource of the class lacks its server. */
export async function recover(invocation: Invocation): Promise<number> {
  const { kubectl, name: className, yes, print } = invocation;
  const { spec, status: { servers = [] } = {} } = await kubectl.databaseClass(className);
  if (spec.provider !== "postgres") {
    throw new Error(`The provider ${spec.provider} cannot recover databases.`);
  }
  const list = async () =>
    (await kubectl.listAll()).filter((each) => (each.status?.className ?? each.spec.className) === className);
  const lost = (await list()).filter(isLost);
  const planned = lost.filter((each) => chosenPoint(each) !== undefined);
  if (lost.length > 0) printPlan(invocation, lost);
  if (planned.length > 0 && !yes && !await confirm("Recover?")) {
    throw new Error("Nothing was changed. In a script, add --yes.");
  }

  invocation.ifStopped(STOPPED);
  const failures = new Map<string, string>();
  const queue = planned.values();
  await Promise.all(Array.from({ length: REQUESTS_PER_SERVER * Math.max(1, servers.length) }, async () => {
    for (const resource of queue) {
      await recoverPlanned(invocation, resource).catch((error: unknown) =>
        failures.set(nameOf(resource), messageOf(error))
      );
    }
  }));

  // A resource that waits for an unreachable server or for the bucket may turn out to be lost too.
  const remaining = (await list()).filter((each) =>
    failures.has(nameOf(each)) || isLost(each) || outageOf(each) !== undefined ||
    each.status?.providerId === undefined
  );
  print(
    remaining.length === 0
      ? `No resource of the class ${className} awaits a recovery.`
      : "These resources remain:",
  );
  for (const each of remaining) print(`  ${nameOf(each)}: ${failures.get(nameOf(each)) ?? problemOf(each)}`);
  // A server can have come back during the recoveries.
  const current = (await kubectl.databaseClass(className)).status?.servers ?? [];
  for (const { address } of current.filter(({ reachable }) => !reachable)) {
    print(
      `${address} is unreachable. If it is lost, run "kubectl edb server remove ${className} ${address} --lost", and repeat the command.`,
    );
  }
  return remaining.length === 0 ? 0 : 1;
}

function chosenPoint(resource: ExternalDatabase): string | undefined {
  return runningPoint(resource) ?? resource.status?.recoveryPoint;
}

function printPlan({ clock, print }: Invocation, lost: readonly ExternalDatabase[]): void {
  const rows = lost.map((resource) => {
    const name = chosenPoint(resource);
    const point = restorePointsOf(resource, []).find((each) => each.name === name);
    const age = point === undefined ? "" : formatDuration(clock.now() - Date.parse(point.dataTime));
    return [nameOf(resource), name ?? "none", age];
  });
  for (const line of alignColumns([["RESOURCE", "RESTORE POINT", "AGE"], ...rows])) print(line.trimEnd());
  print("Each database loses the writes since its restore point. Make sure that the lost server stays off.");
}

/** Uses the point that the user has seen, even if the operator would now choose another. */
async function recoverPlanned(batch: Invocation, planned: ExternalDatabase): Promise<void> {
  const invocation = {
    ...forResource(batch, planned, STOPPED),
    from: chosenPoint(planned),
    yes: true,
    print: (line: string) => batch.print(`${nameOf(planned)}: ${line}`),
  };
  // Earlier recoveries can take hours.
  const resource = await invocation.kubectl.find(invocation.name);
  if (resource?.metadata.uid !== planned.metadata.uid || !isLost(resource)) return;
  if (runningPoint(resource) !== undefined) return await followRecovery(invocation, resource);
  await recoverOne(invocation, resource, await chosenData(invocation, resource));
}
