/**
 * The result type of `decide`.
 *
 * @module
 */
import type { Change } from "./model/drift.ts";
import type { ExternalState } from "./knowledge.ts";
import type { Operation, Reason, TopState } from "./vocabulary.ts";

/** The status, reason and message of a condition. */
export interface ConditionValue {
  readonly status: "True" | "False" | "Unknown";
  readonly reason: Reason;
  /** Describes the problem and how to fix it. */
  readonly message: string;
  /** The message includes a provider error, so IDs and times in it are ignored when comparing statuses. */
  readonly fromProvider?: true | undefined;
}

/** A step that runs no operation: wait for a timer, an event or a retry, or stop the actor. */
export type Rest = "wait" | "idle" | "backOff" | "end";

/** Why the finalizer is removed. */
export type ReleaseCause = "deleted" | "neverCreated" | "retain" | "abandon" | "crdDeleted" | "observeOnly";

/** The next step, and the conditions to report during it. */
export interface Decision {
  readonly state: TopState;
  readonly step: Operation | Rest;
  /** For `wait`, `idle` and `backOff`: decide again after this many milliseconds; absent means on the next event. */
  readonly waitMs?: number | undefined;
  readonly ready: ConditionValue;
  readonly synced: ConditionValue;
  /** The actor is waiting for the consistency window. A poll that finds the database ends the wait early. */
  readonly settling?: boolean | undefined;
  /** The wait is expected to be short, so no status is written. */
  readonly quiet?: boolean | undefined;
  /** For `adopt`: the ID of the database. Defaults to `spec.providerId`. */
  readonly target?: string | undefined;
  /** For `modify`: the fields to update. */
  readonly change?: Change | undefined;
  /** For `record`: the database to record; for `remove`, `discard` and `retain`: the one to act on, when known. */
  readonly database?: ExternalState | undefined;
  /** For the `report` before a `remove` or `discard`: the database that is about to be deleted. */
  readonly removing?: string | undefined;
  /** For the `report` before a `remove`: the name of the final snapshot. */
  readonly finalSnapshot?: string | undefined;
  /** For `release`: why the finalizer is removed. */
  readonly cause?: ReleaseCause | undefined;
}

/** Returns whether a step runs an operation. */
export function isOperation(step: Operation | Rest): step is Operation {
  return step !== "wait" && step !== "idle" && step !== "backOff" && step !== "end";
}
