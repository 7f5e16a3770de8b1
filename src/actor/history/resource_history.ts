/**
 * The bounded history of one resource.
 *
 * @module
 */
import type { ExternalDatabase } from "../../api/schema.ts";
import type { Database } from "../../providers/provider.ts";
import { indexToEvict } from "./eviction.ts";
import { interner } from "./text.ts";
import type { HistoryAnswer, HistoryEntry, OperationRecord } from "./types.ts";

/** A repeating sequence of up to this many steps, such as a retry loop, is stored once with a count. */
const MAX_CYCLE = 5;

/** A step's event, states and reasons. Identical routes are shared between resources to save memory. */
export type Route = Pick<
  HistoryEntry,
  "event" | "guards" | "from" | "via" | "to" | "ready" | "synced" | "drift"
>;

const internRoute = interner<Route>();

/** The stored form of a {@linkcode HistoryEntry}. Times are milliseconds since the epoch. */
export class Step {
  /** The step's sequence number, or 0 until it is added to the history. */
  n = 0;
  results: readonly OperationRecord[] = [];
  repeated = 0;
  lastAt: number | undefined;

  constructor(
    public route: Route,
    readonly cause: string,
    readonly at: number,
    readonly durationMs: number,
    readonly generation: number,
    /** Whether it only belongs to a scheduled backup or a trial. */
    readonly isRoutine = false,
  ) {}
}

/**
 * The recent statechart steps of one resource. It also keeps the last seen copies of the resource and its
 * database, so that the next step can list what changed.
 */
export class ResourceHistory {
  readonly steps: Step[] = [];
  /**
   * The actor's latest step. A step that changed nothing is added to `steps` only if it runs an operation.
   */
  current: Step | undefined;
  database: Database | undefined;
  goneAt: number | undefined;
  restarts = 0;
  /** The last generation whose spec the database matched. */
  #matchedGeneration: number | undefined;
  #drifted = false;
  #count = 0;
  #dropped = 0;

  /** `enteredAt` is when the current state was entered, in monotonic milliseconds. */
  constructor(public object: ExternalDatabase, public enteredAt: number) {}

  /** Appends the current step, unless that was already done. */
  append(limit: number): void {
    const step = this.current;
    if (step?.n !== 0) return;
    step.n = ++this.#count;
    step.route = internRoute(JSON.stringify(step.route), step.route);
    this.steps.push(step);
    this.trim(limit);
  }

  /** Puts the steps of an earlier resource before this one's. */
  prepend(earlier: ResourceHistory): void {
    for (const step of this.steps) step.n += earlier.#count;
    this.steps.unshift(...earlier.steps);
    this.#count += earlier.#count;
    this.#dropped += earlier.#dropped;
  }

  /** Returns whether a step begins or ends drift. A difference that follows a spec edit is not drift. */
  followDrift(events: readonly string[], to: string): Route["drift"] {
    const { generation } = this.object.metadata;
    const sameSpec = generation === this.#matchedGeneration;
    // After an operator restart, only a resource that was in sync waits for the poll.
    if (to === "Available.awaitingPoll") this.#matchedGeneration ??= generation;
    if (events.includes("database.inSync")) {
      const repaired = this.#drifted && sameSpec;
      this.#matchedGeneration = generation;
      this.#drifted = false;
      return repaired ? "repaired" : undefined;
    }
    const differs = events.includes("database.drifted") || events.includes("database.exposed");
    if (!differs || !sameSpec || this.#drifted) return undefined;
    this.#drifted = true;
    return "found";
  }

  /** Evicts the least important steps beyond `limit`. */
  trim(limit: number): void {
    for (; this.steps.length > limit; this.#dropped++) this.steps.splice(indexToEvict(this.steps), 1);
  }

  /**
   * If the latest steps repeat the ones just before them, drops them and increases the earlier steps' repeat
   * count.
   */
  mergeRepeats(): void {
    const { steps } = this;
    for (let length = 1; length <= MAX_CYCLE && 2 * length <= steps.length; length++) {
      if (!steps.slice(-length).every((step, i) => isRepeat(step, steps.at(i - 2 * length)!))) continue;
      return steps.splice(-length).forEach((step, i) => {
        const kept = steps.at(i - length)!;
        kept.repeated += 1 + step.repeated;
        kept.lastAt = step.lastAt ?? step.at;
        kept.results = step.results;
      });
    }
  }

  toJSON(): HistoryAnswer {
    const { namespace, name, uid } = this.object.metadata;
    const time = (ms?: number) => ms === undefined ? undefined : new Date(ms).toISOString();
    const entries = this.steps.map(({ route, at, lastAt, isRoutine: _, ...step }) => ({
      ...step,
      ...route,
      at: time(at)!,
      lastAt: time(lastAt),
    }));
    const { restarts } = this;
    return { namespace, name, uid, dropped: this.#dropped, restarts, goneAt: time(this.goneAt), entries };
  }
}

function isRepeat(a: Step, b: Step): boolean {
  return a.route === b.route && a.cause === b.cause && a.generation === b.generation &&
    outcomes(a) === outcomes(b);
}

function outcomes({ results }: Step): string {
  return results.map(({ operation, outcome, events }) => [operation, outcome, events?.map((e) => e.reason)])
    .join();
}
