/**
 * The bounded history of one resource.
 *
 * @module
 */
import type { ExternalDatabase } from "../../api/schema.ts";
import type { ExternalState } from "../../statechart/model/database.ts";
import { interner } from "./text.ts";
import type { HistoryAnswer, HistoryEntry, OperationRecord } from "./types.ts";

/** Length of the longest cycle of steps that is merged when it repeats. */
const MAX_CYCLE = 4;

/** The part of a step that many resources have in common. */
export type Route = Pick<HistoryEntry, "event" | "guards" | "from" | "via" | "to" | "ready" | "synced">;

const internRoute = interner<Route>();

/** The stored form of a {@linkcode HistoryEntry}. Times are milliseconds since the epoch. */
export class Step {
  /** 0 until the step is appended. */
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
  ) {}
}

/** The recent steps of one resource, and the values that the next step is compared with. */
export class ResourceHistory {
  readonly steps: Step[] = [];
  /** The actor's last step. If it changed nothing, it is appended only when it runs an operation. */
  current: Step | undefined;
  database: ExternalState | undefined;
  restores = 0;
  goneAt: number | undefined;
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

  /** Evicts the oldest steps beyond `limit`. */
  trim(limit: number): void {
    if (this.steps.length > limit) this.#dropped += this.steps.splice(0, this.steps.length - limit).length;
  }

  /** Merges the last steps into the ones before them, if they are a repetition. */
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

  /** Returns the API representation. */
  toJSON(): HistoryAnswer {
    const { namespace, name, uid } = this.object.metadata;
    const time = (ms?: number) => ms === undefined ? undefined : new Date(ms).toISOString();
    const entries = this.steps.map(({ route, at, lastAt, ...step }) => ({
      ...step,
      ...route,
      at: time(at)!,
      lastAt: time(lastAt),
    }));
    return { namespace, name, uid, dropped: this.#dropped, goneAt: time(this.goneAt), entries };
  }
}

function isRepeat(a: Step, b: Step): boolean {
  return a.route === b.route && a.cause === b.cause && a.generation === b.generation &&
    outcomes(a) === outcomes(b);
}

function outcomes({ results }: Step): string {
  return results.map(({ operation, outcome }) => operation + outcome).join();
}
