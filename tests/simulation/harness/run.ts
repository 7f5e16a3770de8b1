/** Runs one plan under the oracles, which are the checks of the operator's invariants. @module */
import type { ExternalDatabase } from "../../../src/api/schema.ts";
import { Regions, withRegions } from "../../support/transfers/regions.ts";
import { Coverage } from "./coverage.ts";
import { checkOperatorConvergence, FinalPhases } from "./oracles/final_phases.ts";
import { comparable, differences, type Outcome, Outcomes, withoutFaults } from "./oracles/outcomes.ts";
import { RetryTracker } from "./oracles/retries.ts";
import type { Plan } from "./plans/plan.ts";
import { Trace } from "./trace.ts";
import { perform } from "./world/actions.ts";
import { Administrator } from "./world/administrator.ts";
import { drive } from "./world/event_loop.ts";
import { PlannedWorld, type WorldObserver, type WorldOptions } from "./world/planned_world.ts";
import { StoryPlayer } from "./world/story_player.ts";

export interface Violation {
  /** An invariant from docs/concepts/safety.md, such as S1, or the name of a narrower check. */
  readonly oracle: string;
  readonly what: string;
  /** Milliseconds since the start of the run. */
  readonly at: number;
}

export interface RunResult {
  readonly violation: Violation | undefined;
  readonly trace: readonly string[];
  /** A hash of the trace. */
  readonly digest: string;
  readonly steps: number;
  /**
   * Number of calls, other than Lease requests, that the first operator process made before fault injection
   * ended.
   */
  readonly calls: number;
  readonly coverage: Coverage["counts"];
  /** Virtual duration of the run. */
  readonly ms: number;
  /** Time from the end of the faults until convergence. */
  readonly convergedAfterMs: number | undefined;
  /** The final state, by resource name. */
  readonly outcomes: ReadonlyMap<string, Outcome>;
}

export interface RunOptions extends WorldOptions {
  /** Whether to keep the trace. @default false */
  readonly trace?: boolean;
  /** Whether to hash the trace. @default true */
  readonly digest?: boolean;
  /** Whether to drain microtasks with Deno's internal API. @default true */
  readonly fast?: boolean;
  /** Called before the first step, so that a test can script the run and report violations. */
  readonly onWorld?: (world: PlannedWorld, fail: (oracle: string, what: string) => void) => void;
  /** The only oracle whose violations count. The run then does not wait for the resources to converge. */
  readonly only?: string | undefined;
}

/** A run that exceeds this number of steps fails, because the operator must be in a hot loop. */
const MAX_STEPS = 400_000;

export async function runPlan(plan: Plan, options: RunOptions = {}): Promise<RunResult> {
  const trace = new Trace(options.trace ?? false, options.digest ?? true);
  if (plan.story !== undefined) return await runStory(plan.story, trace);
  let violation: Violation | undefined;
  const { only } = options;
  const fail = (oracle: string, what: string) => {
    if (only === undefined || only === oracle) violation ??= { oracle, what, at: Math.round(world.time) };
    trace.add(world.time, "ORACLE", `${oracle}: ${what}`);
  };
  const coverage = new Coverage();
  const retries = new RetryTracker();
  const outcomes = new Outcomes();
  let calls = 0;
  const observer: WorldObserver = {
    fail,
    coverage,
    trace: (who, line) => trace.add(world.time, who, line),
    refused: () => outcomes.refused(),
    action: (action) => {
      outcomes.action(world, action);
      coverage.add("actions", action.do);
    },
    call: (p, what) => {
      if (p.name === "p1" && !world.faultsEnded && !what.startsWith("lease ")) calls++;
      trace.add(world.time, p.name, `→ ${what}`);
    },
    response: (p, what, outcome) => {
      if (trace.on) trace.add(world.time, p.name, `← ${what}: ${outcome}`);
    },
    log: (p, level, message, fields) => {
      if (trace.on) trace.add(world.time, p.name, `${level} ${message} ${JSON.stringify(fields ?? {})}`);
      retries.onLog(fields);
      if (fields?.code === "PurgeBlocked") coverage.add("undelete", "blocked purge");
    },
    event: (p, e) =>
      trace.add(world.time, p.name, `Event ${e.reason} ${e.regarding.metadata.name}: ${e.note}`),
    transition: (p, t) => {
      coverage.add("transitions", `${t.from ?? "·"}⇒${t.to ?? "·"}`);
      if (t.to !== undefined) coverage.add("states", t.to);
      const name = t.object.metadata.name;
      trace.add(world.time, p.name, `${name}: ${t.from ?? "·"} ⇒ ${t.to ?? "·"} (${t.event}, ${t.reason})`);
    },
    exited: (p, why) => {
      outcomes.exited();
      trace.add(world.time, p.name, `exits: ${why}`);
    },
  };
  const world: PlannedWorld = new PlannedWorld(plan, perform, observer, options);
  world.store.listen((c) => {
    retries.onWrite(c.before, c.object);
    for (const { reason } of c.object.status?.conditions ?? []) coverage.add("reasons", reason);
    if (!trace.on) return;
    const { name } = c.object.metadata;
    trace.add(world.time, "kube", `${c.type} ${name} rv ${c.rv} by ${c.by}${describe(c.object)}`);
  });
  options.onWorld?.(world, fail);
  const administrator = plan.disasters && new Administrator(world, fail);
  void administrator?.run(plan.disasters!);
  const checkConvergence: typeof checkOperatorConvergence = (...args) => {
    if (administrator?.isDone === false) {
      return [{ oracle: "L1", what: "the administrator is still at work" }];
    }
    return only === undefined ? checkOperatorConvergence(...args) : [];
  };
  const end = new FinalPhases(
    plan,
    world,
    world.oracles.safety,
    retries,
    fail,
    checkConvergence,
  );
  let steps = 0;
  const onRejection = (event: PromiseRejectionEvent) => {
    event.preventDefault();
    fail("operator-bug", `unhandled rejection: ${event.reason}`);
  };
  globalThis.addEventListener("unhandledrejection", onRejection);
  await drive(() => {
    world.oracles.check();
    if (++steps > MAX_STEPS) {
      fail("S5", `more than ${MAX_STEPS} steps`);
      return false;
    }
    if (violation !== undefined || end.over) return false;
    if (!world.clock.fireNext(world.origin + end.until)) end.next();
    return true;
  }, options).finally(() => globalThis.removeEventListener("unhandledrejection", onRejection));
  const finalOutcomes = outcomes.of(world);
  world.end();
  return {
    violation,
    trace: trace.lines,
    digest: trace.digest,
    steps,
    calls,
    coverage: coverage.counts,
    ms: Math.round(world.time),
    convergedAfterMs: end.convergedAfterMs,
    outcomes: finalOutcomes,
  };
}

async function runStory(story: NonNullable<Plan["story"]>, trace: Trace): Promise<RunResult> {
  const [regions, coverage] = [new Regions(), new Coverage()];
  let violation: Violation | undefined;
  const fail = (oracle: string, what: string) => {
    violation ??= { oracle, what, at: regions.clock.monotonic() };
  };
  await withRegions(async () => {
    const player = new StoryPlayer(regions, fail);
    await player.begin();
    for (const step of story) {
      if (violation !== undefined) return;
      regions.trace.push(JSON.stringify(step));
      await player.play(step).catch((error: unknown) => fail("simulation", String(error)));
      coverage.add("actions", step.do);
      for (const line of regions.trace.splice(0)) trace.add(regions.clock.monotonic(), "admin", line);
    }
  }, regions);
  return {
    violation,
    trace: trace.lines,
    digest: trace.digest,
    steps: story.length,
    calls: 0,
    coverage: coverage.counts,
    ms: regions.clock.monotonic(),
    convergedAfterMs: undefined,
    outcomes: new Map(),
  };
}

function describe({ metadata, status }: ExternalDatabase): string {
  const conditions = (status?.conditions ?? []).map((c) =>
    `${c.type} ${c.status}/${c.reason} ${JSON.stringify(c.message)}`
  );
  const parts = [
    `generation ${metadata.generation}`,
    metadata.deletionTimestamp === undefined ? "" : "deleting",
    metadata.finalizers?.join(",") ?? "no finalizer",
    status?.state,
    status?.providerId,
    ...conditions,
  ];
  return `: ${parts.filter((w) => w).join(", ")}`;
}

/** Runs a plan, then reruns it without faults where possible. Different final states are a violation. */
export async function runAndCompare(plan: Plan, options: RunOptions = {}): Promise<RunResult> {
  const result = await runPlan(plan, options);
  const script = result.violation === undefined && !plan.story ? withoutFaults(plan) : undefined;
  if (script === undefined) return result;
  const baseline = await runPlan(script, { ...options, trace: false, digest: false });
  const count = (word: string) => {
    result.coverage.compared[word] = (result.coverage.compared[word] ?? 0) + 1;
  };
  if (baseline.violation !== undefined) {
    return withViolation(result, baseline.violation.oracle, `without faults: ${baseline.violation.what}`);
  }
  let compared = false;
  for (const name of comparable(plan)) {
    const outcomes = [result.outcomes.get(name), baseline.outcomes.get(name)] as const;
    if (outcomes[0] === undefined || outcomes[1] === undefined) continue;
    const found = differences(name, outcomes[0], outcomes[1]);
    count(found === undefined ? "skipped resources" : "resources");
    compared ||= found !== undefined;
    if (found !== undefined && found.length > 0) {
      return withViolation(result, "same-outcome", found.join("; "));
    }
  }
  if (compared) count("runs");
  return result;
}

function withViolation(result: RunResult, oracle: string, what: string): RunResult {
  return { ...result, violation: { oracle, what, at: result.ms } };
}
