/**
 * Runs a script as a plan, which adds restarts, leader election and the final check of convergence to a
 * scenario. A script can also be repeated with the operator crashing at a different call each time.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import type { ExternalDatabase, ExternalDatabaseSpec } from "../../src/api/schema.ts";
import type { OperatorDeps } from "../../src/controller/manager.ts";
import type { DatabaseProvider } from "../../src/providers/provider.ts";
import type { CallEntry, Effect } from "../../src/providers/simulated/ledger.ts";
import type { CloudRecord } from "../../src/providers/simulated/types.ts";
import { MINUTE, SECOND } from "./fleet.ts";
import { LONG } from "./long.ts";
import { sample } from "./sample.ts";
import {
  type Action,
  CRASH_MOMENTS,
  type CrashPoint,
  EMPTY_PLAN,
  type Plan,
} from "../simulation/harness/plans/plan.ts";
import { runPlan, type RunResult } from "../simulation/harness/run.ts";
import { perform } from "../simulation/harness/world/actions.ts";
import type { PlannedWorld } from "../simulation/harness/world/planned_world.ts";

export const NAMESPACE = "default";
export const SPEC: ExternalDatabaseSpec = { engine: "postgres", version: "14.2", sizeGb: 20 };

export interface Setup {
  /** Virtual minutes until faults end and the system must converge. @default 10 */
  readonly minutes?: number | undefined;
  /** Overrides for {@linkcode BASE}. `cloud` and `kube` are merged. */
  readonly plan?: Omit<Partial<Plan>, "kube"> & { readonly kube?: Partial<Plan["kube"]> } | undefined;
  readonly deps?: Partial<OperatorDeps> | undefined;
  /** Wraps the provider, so that a test can inject faults. */
  readonly wrap?: ((provider: DatabaseProvider, sim: () => Simulation) => DatabaseProvider) | undefined;
}

/** A fast cloud with no faults. */
export const BASE: Plan = {
  ...EMPTY_PLAN,
  adoption: "all",
  missingGraceMs: 0,
  pollMs: MINUTE,
  cloud: {
    readLagMs: 0,
    tokenMemoryMs: 3_000,
    effectBoundMs: 3_000,
    latencyMs: 40,
    provisionMs: 500,
    modifyMs: 300,
    deleteMs: 300,
    jitter: 0,
  },
  chaosMs: 10 * MINUTE,
};

/** Every combination of client token support and read lag. */
export const CLOUDS: Readonly<Record<string, Plan["cloud"]>> = {
  "tokens": {},
  "tokens, 20 s read lag": { readLagMs: 20 * SECOND },
  "no tokens": { clientTokens: false },
  "no tokens, 20 s read lag": { clientTokens: false, readLagMs: 20 * SECOND },
};

/**
 * The clouds to test with. The default is only the hardest case: creates are not idempotent, and new
 * databases appear in lists late. `test:long` adds the easiest case, a cloud with neither problem.
 */
export const EXTREMES: typeof CLOUDS = {
  ...(LONG ? { "tokens": {} } : {}),
  "no tokens, 20 s read lag": { clientTokens: false, readLagMs: 20 * SECOND },
};

/** The actions and queries that are available to a scenario script. */
export class Simulation {
  constructor(readonly world: PlannedWorld) {}

  get cloud(): PlannedWorld["cloud"] {
    return this.world.cloud;
  }

  /** Milliseconds since the start of the run. */
  get time(): number {
    return this.world.time;
  }

  /** Whether this run crashes the operator. Events are best effort, so a crash may lose them. */
  get crashes(): boolean {
    return this.world.plan.crashes.length > 0;
  }

  advance(ms: number): Promise<void> {
    return this.world.run(ms);
  }

  /** Waits up to `limitMs` for `condition`, and returns the elapsed milliseconds. */
  async until(what: string, condition: () => boolean, limitMs = 2 * MINUTE, stepMs = 50): Promise<number> {
    const from = this.time;
    await this.world.until(what, condition, limitMs, stepMs);
    return this.time - from;
  }

  /** Asserts that `condition` holds for the next `ms` milliseconds. */
  async always(what: string, condition: () => boolean, ms: number, stepMs = 250): Promise<void> {
    for (const until = this.time + ms; this.time < until;) {
      assert(condition(), `${what}: false at ${Math.round(this.time)} ms`);
      await this.advance(Math.min(stepMs, until - this.time));
    }
    assert(condition(), `${what}: false at ${Math.round(this.time)} ms`);
  }

  do(action: Action): void {
    perform(this.world, { at: 0, ...action });
  }

  create(names: string | readonly string[], spec: Partial<ExternalDatabaseSpec> = {}): void {
    for (const name of [names].flat()) this.do({ do: "create", name, spec: { ...SPEC, ...spec } });
  }

  /** Creates a resource, waits until it is in sync, and returns the ID of its database. */
  async provision(name: string, spec: Partial<ExternalDatabaseSpec> = {}): Promise<string> {
    this.create(name, spec);
    await this.available(name);
    return this.id(name);
  }

  edit(name: string, change: Partial<ExternalDatabaseSpec>): void {
    this.do({ do: "edit", name, change });
  }

  remove(name: string): void {
    this.do({ do: "delete", name });
  }

  find(name: string): ExternalDatabase | undefined {
    return this.world.get(name);
  }

  get(name: string): ExternalDatabase {
    const object = this.find(name);
    if (object === undefined) throw new Error(`There is no ${name}`);
    return object;
  }

  /** Returns a condition as `status/reason`. */
  condition(name: string, type: "Ready" | "Synced"): string {
    return this.world.condition(name, type);
  }

  message(name: string, type: "Ready" | "Synced" = "Synced"): string {
    return this.world.message(name, type);
  }

  inSync(...names: readonly string[]): boolean {
    return names.every((n) =>
      this.condition(n, "Ready") === "True/Available" && this.condition(n, "Synced") === "True/Available" &&
      this.get(n).status?.observedGeneration === this.get(n).metadata.generation
    );
  }

  /** Waits until the Synced condition has the given `status/reason`. */
  reports(name: string, synced: string, limitMs?: number): Promise<number> {
    return this.until(`${name} reports ${synced}`, () => this.condition(name, "Synced") === synced, limitMs);
  }

  available(names: string | readonly string[], limitMs = 3 * MINUTE): Promise<number> {
    const all = [names].flat();
    return this.until(`${all.join(", ")} in sync`, () => this.inSync(...all), limitMs);
  }

  gone(names: string | readonly string[], limitMs = 3 * MINUTE): Promise<number> {
    const all = [names].flat();
    return this.until(`${all.join(", ")} gone`, () => all.every((n) => this.find(n) === undefined), limitMs);
  }

  /** Waits until the resource records a database other than `id`. */
  replaced(name: string, id: string, limitMs: number): Promise<number> {
    return this.until(`${name} has another database`, () => !["", id].includes(this.id(name)), limitMs);
  }

  /** Returns the resource's `status.providerId`. */
  id(name: string): string {
    return this.get(name).status?.providerId ?? "";
  }

  database(name: string): CloudRecord {
    const record = this.cloud.get(this.id(name));
    if (record === undefined) throw new Error(`There is no database ${this.id(name)} of ${name}`);
    return record;
  }

  /** Returns the current position in the cloud's call log. Pass it as `since` to get only later entries. */
  mark(): number {
    return this.cloud.ledger.mark();
  }

  mutations(since = 0): CallEntry[] {
    return this.cloud.ledger.mutatingCalls(since);
  }

  calls(verb: CallEntry["verb"], since = 0): CallEntry[] {
    return this.cloud.ledger.calls({ verb, since });
  }

  /** Returns the changes that API calls made in the cloud. */
  effects(kind: Effect["kind"], since = 0): Effect[] {
    return this.cloud.ledger.effects({ kind, by: "api", since });
  }

  eventReasons(name: string): string[] {
    return this.world.events.filter((e) => e.regarding.metadata.name === name).map((e) => e.reason);
  }

  /** Counts the operator's writes to a resource since resourceVersion `rv`. */
  writes(name: string, rv: number): number {
    return this.world.store.since(rv)
      .filter((c) => c.by !== "user" && c.object.metadata.name === name).length;
  }
}

export type Script = (sim: Simulation) => Promise<void>;

interface ScriptResult extends RunResult {
  /** Number of calls that the oldest operator process had made when the script finished. */
  readonly scriptCalls: number;
}

/** Number of trace lines to include in a failure. */
const LINES = 30;

/** Runs a script once. Rejects with the failure and the end of the trace. */
export async function runScenario(setup: Setup, body: Script): Promise<void> {
  await run(setup, body);
}

async function run(setup: Setup, body: Script, tracing = false): Promise<ScriptResult> {
  const minutes = setup.minutes ?? 10;
  const { plan = {}, wrap, deps } = setup;
  const whole: Plan = {
    ...BASE,
    ...plan,
    cloud: { ...BASE.cloud, ...plan.cloud },
    kube: { ...BASE.kube, ...plan.kube },
    chaosMs: minutes * MINUTE,
  };
  let sim: Simulation | undefined;
  let scriptCalls: number | undefined;
  const current = (): Simulation => {
    assert(sim !== undefined, "The scenario has not started");
    return sim;
  };
  const result = await runPlan(whole, {
    trace: tracing,
    digest: false,
    deps,
    ...(wrap === undefined ? {} : { wrapProvider: (provider) => wrap(provider, current) }),
    onWorld: (world, fail) => {
      sim = new Simulation(world);
      body(sim).then(
        () => {
          scriptCalls = world.processes[0]?.calls.length ?? 0;
        },
        (error: unknown) =>
          fail("script", error instanceof Error ? error.stack ?? error.message : String(error)),
      );
    },
  });
  const { violation, trace } = result;
  const wrong = violation !== undefined
    ? `${violation.oracle}: ${violation.what}`
    : scriptCalls === undefined
    ? `the script did not finish within ${minutes} minutes`
    : undefined;
  // Tracing is slow, so only a failed run is repeated with it.
  if (wrong !== undefined && !tracing) await run(setup, body, true);
  if (wrong !== undefined) throw new Error(`${wrong}\n${trace.slice(-LINES).join("\n")}`);
  return { ...result, scriptCalls: scriptCalls ?? 0 };
}

/**
 * Runs a script, and then reruns it with the operator crashing at the API call in the middle.
 * `test:long` instead crashes before, during and after each of up to `points` calls.
 */
export async function runWithCrashes(setup: Setup, body: Script, points = 25): Promise<void> {
  const { scriptCalls } = await run(setup, body);
  assert(scriptCalls > 0, "the script made no calls");
  const count = Math.min(points, scriptCalls);
  const calls = Array.from({ length: count }, (_, n) => Math.floor(n * scriptCalls / count));
  const crashes: CrashPoint[] = LONG
    ? calls.flatMap((call) => CRASH_MOMENTS.map((when) => ({ call, when })))
    : [{ call: calls[Math.floor(count / 2)]!, when: scriptCalls % 2 === 0 ? "sent" : "answered" }];
  for (const crash of crashes) {
    await runScenario({ ...setup, plan: { ...setup.plan, crashes: [crash] } }, body).catch(
      (cause: unknown) => {
        throw new Error(`Failed with a crash at call ${crash.call} (${crash.when})`, { cause });
      },
    );
  }
}

/**
 * Returns `first` to `last` in increments of `step`. Outside `test:long`, returns at most every fourth value.
 */
export function sweep(first: number, last: number, step = 1): number[] {
  const values = Array.from({ length: Math.floor((last - first) / step) + 1 }, (_, n) => first + n * step);
  return sample(values.filter((_, n) => LONG || n % 4 === 0));
}

/** Asserts that each named resource has one database, and that no others exist. */
export function assertOneEach(sim: Simulation, ...names: readonly string[]): void {
  const databases = sim.cloud.databases("simulated");
  assertEquals(databases.length, names.length, `databases: ${databases.map((d) => d.id).join(", ")}`);
  for (const name of names) sim.database(name);
}
