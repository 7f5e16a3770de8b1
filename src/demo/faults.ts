/**
 * The faults that a user can cause in the demo. Each waits for the operator's reaction, and returns a report.
 *
 * @module
 */
import type { ActorRunner } from "../actor/runner.ts";
import type { Operator } from "../controller/manager.ts";
import { currentCondition, isLost, nameOf } from "../plugin/cluster/resource.ts";
import type { Clock } from "../util/clock.ts";
import { sleep } from "../util/wait.ts";
import { type DemoCloud, requirePostgres } from "./cloud.ts";

/** The parts of a running demo. */
export interface FaultTarget {
  readonly operator: Operator;
  readonly cloud: DemoCloud;
  /** The URL of the dashboard. */
  readonly dashboard: string;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

const WAIT_MS = 180_000;
const POLL_MS = 100;

/** Crashes the actor of a resource, as a bug would. */
export async function crashActor(demo: FaultTarget, name: string): Promise<string> {
  const runner = runnerOf(demo, name);
  await until(
    demo,
    "the actor has finished its write",
    () => runner.crash(new Error('"demo crash" was run')),
  );
  await until(demo, "the actor has restarted", () => runner.snapshot !== undefined || runner.finished);
  return `The actor of ${nameOf(runner.object)} crashed, and the supervisor has started a new one.\n` +
    `See its history at ${demo.dashboard}databases/${nameOf(runner.object)}\n`;
}

/** Replaces a server with an empty one. `name` is its address or a resource on it, by default the newest resource. */
export async function loseServer(demo: FaultTarget, name: string): Promise<string> {
  const { postgres } = requirePostgres(demo.cloud);
  const hosted = [...demo.operator.supervisor.runners].filter((runner) => postgres.has(addressOf(runner)));
  const address = postgres.has(name) ? name : addressOf(name === "" ? hosted.at(-1) : runnerOf(demo, name));
  const victims = hosted.filter((runner) => addressOf(runner) === address);
  if (victims.length === 0) {
    throw new Error('No such database is on a PostgreSQL server. Choose one from "demo kubectl get edb".');
  }
  await until(
    demo,
    "its databases have their first backups",
    () =>
      victims.every(({ object, finished }) =>
        finished || isLost(object) || currentCondition(object, "BackedUp")?.status !== "Unknown"
      ),
  );
  await postgres.replace(address);
  await until(
    demo,
    "the operator has noticed that the server is lost",
    () => victims.every(({ object, finished }) => finished || object.spec.paused || isLost(object)),
  );
  return `The server at ${address} is lost with all its data. An empty server has taken its address.\n` +
    `These databases were on it: ${victims.map(({ object }) => nameOf(object)).toSorted().join(", ")}.\n` +
    "To rebuild them from their backups, run: demo edb recover demo\n";
}

function addressOf(runner: ActorRunner | undefined): string {
  return runner?.object.status?.endpoint ?? "";
}

function runnerOf({ operator }: FaultTarget, name: string): ActorRunner {
  const wanted = name.includes("/") ? name : `default/${name}`;
  const runner = operator.supervisor.runners.find((each) => !each.finished && nameOf(each.object) === wanted);
  if (runner !== undefined) return runner;
  throw new Error(`There is no ExternalDatabase ${wanted}. Choose one from "demo kubectl get edb -A".`);
}

async function until({ clock, signal }: FaultTarget, goal: string, holds: () => boolean): Promise<void> {
  const deadline = clock.monotonic() + WAIT_MS;
  while (!holds()) {
    if (clock.monotonic() > deadline) throw new Error(`Timed out waiting until ${goal}. See the dashboard.`);
    await sleep(clock, POLL_MS, signal);
  }
}
