/**
 * The per-resource data of the history recorder.
 *
 * @module
 */
import type { DatabaseContext } from "../../statechart/context.ts";
import type { Call } from "./calls.ts";
import type { Before } from "./cause.ts";
import type { Route } from "./route.ts";
import type { Step } from "./steps.ts";

/** The history of one resource. */
export interface ActorLog {
  readonly uid: string;
  readonly namespace: string;
  readonly name: string;
  readonly steps: readonly Step[];
  /** The number of old steps that were evicted. */
  readonly dropped: number;
  /** The current state, as a dotted path. */
  readonly at: string;
  /** When the resource was deleted, in milliseconds since the epoch. */
  readonly goneAt?: number | undefined;
}

/** A step that is still being recorded. */
export interface OpenStep {
  readonly event: { readonly type: string; readonly output?: unknown; readonly error?: unknown };
  readonly calls: readonly Call[] | undefined;
  readonly from: string;
  route: Route;
  /** The actor exited its state, even if it then reentered it. */
  left: boolean;
}

/** The recorder's mutable form of {@linkcode ActorLog}. */
export interface MutableActorLog extends ActorLog {
  steps: Step[];
  dropped: number;
  at: string;
  goneAt: number | undefined;
  count: number;
  /** When `at` was entered, monotonic milliseconds. */
  since: number;
  before: Before;
  /** The calls of the running operation. */
  running: readonly Call[] | undefined;
  open: OpenStep | undefined;
}

/** The snapshot fields that the recorder reads. */
export interface InspectedSnapshot {
  readonly status: string;
  readonly value: unknown;
  readonly context?: Partial<DatabaseContext>;
}

/** The baseline for a resource with no earlier step. */
export const NOTHING: Before = { object: undefined, database: undefined };

/** The statechart's first state, in which every actor makes its first decision. */
export const INITIAL = "Pending.deciding";
