/**
 * A bounded list of history steps that merges repeats and evicts the oldest steps first.
 *
 * @module
 */
import type { Call } from "./calls.ts";
import { type Cause, sameCause } from "./cause.ts";
import type { Route } from "./route.ts";

/** Maximum number of steps per resource. */
export const MAX_STEPS = 64;
/** The per-resource limit never falls below this number of steps. */
export const MIN_STEPS = 8;
/** Maximum number of steps across all resources. {@linkcode MIN_STEPS} takes precedence. */
export const MAX_TOTAL = 320_000;
/** A stored history step. Timestamps are milliseconds since the epoch. */
export interface Step {
  readonly n: number;
  readonly at: number;
  /** {@linkcode eventKind} of the event. */
  readonly event: string;
  readonly cause: Cause;
  readonly route: Route;
  readonly durationMs: number;
  readonly generation: number;
  readonly ready: string;
  readonly synced: string;
  readonly calls: readonly Call[] | undefined;
  repeated: number;
  lastAt: number;
}

/** Maps XState's internal event types to short names. Returns other types unchanged. */
export function eventKind(type: string): string {
  if (!type.startsWith("xstate.")) return type;
  if (type.startsWith("xstate.done.")) return "done";
  if (type.startsWith("xstate.error.")) return "failed";
  if (type.startsWith("xstate.after.")) return "timer";
  if (type === "xstate.init") return "start";
  return type === "xstate.stop" ? "sleep" : type;
}

/** Appends a step, merging a repeated step or pair of steps. Returns the number of evicted steps. */
export function appendStep(steps: Step[], step: Step, limit: number): number {
  const n = steps.length;
  if (n >= 1 && same(steps[n - 1]!, step)) {
    repeat(steps[n - 1]!, step);
    return 0;
  }
  if (n >= 3 && same(steps[n - 2]!, step) && same(steps[n - 3]!, steps[n - 1]!)) {
    repeat(steps[n - 3]!, steps.pop()!);
    repeat(steps[n - 2]!, step);
    return 0;
  }
  steps.push(step);
  return evictOldest(steps, limit);
}

/** Evicts the oldest steps beyond `limit` and returns how many were removed. */
export function evictOldest(steps: Step[], limit: number): number {
  const over = Math.max(0, steps.length - limit);
  if (over > 0) steps.splice(0, over);
  return over;
}

function repeat(kept: Step, step: Step): void {
  kept.repeated += 1 + step.repeated;
  kept.lastAt = step.lastAt || step.at;
}

/** Returns whether two steps have the same route, cause, conditions and calls. */
function same(a: Step, b: Step): boolean {
  return a.route === b.route && a.event === b.event && a.generation === b.generation && a.ready === b.ready &&
    a.synced === b.synced && sameCause(a.cause, b.cause) && sameCalls(a.calls, b.calls);
}

function sameCalls(a: readonly Call[] | undefined, b: readonly Call[] | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  if (a.length !== b.length) return false;
  return a.every((call, i) => {
    const other = b[i]!;
    return call.to === other.to && call.verb === other.verb && call.outcome === other.outcome;
  });
}
