/**
 * The context and input types of the state machine.
 *
 * @module
 */
import type { ExternalDatabase } from "../api/schema.ts";
import type { Random } from "../util/random.ts";
import type { Decision } from "./decision.ts";
import type { Kept, Knowledge } from "./knowledge.ts";
import type { View } from "./view.ts";

/** The machine's external dependencies. */
export interface World {
  /** Returns the current time and the state of the resource's account and class. */
  view(object: ExternalDatabase): View;
  readonly random: Random;
}

/** The machine's context. */
export interface DatabaseContext {
  readonly knowledge: Knowledge;
  readonly decision: Decision;
  readonly world: World;
  /** Number of operations started in the current second. Used to throttle a hot loop. */
  readonly spin: { readonly count: number; readonly since: number };
  /** Duration and monotonic end time of the current wait, in milliseconds. */
  readonly rest?: { readonly ms: number; readonly until: number } | undefined;
  /** Type of the event that led to the last decision. */
  readonly decidedOn: string;
  /** `knowledge.stimuli` at the last decision. */
  readonly begunAt: number;
}

/** The machine's input. */
export interface DatabaseInput {
  readonly object: ExternalDatabase;
  readonly world: World;
  /** In-memory state carried over from a hibernated or crashed actor. */
  readonly kept?: Kept;
}

/** The input of an operation. */
export interface OperationInput {
  readonly knowledge: Knowledge;
  readonly decision: Decision;
  readonly world: World;
  /** Returns the actor's current data, including changes received since the operation started. */
  readonly latest: () => Knowledge;
}
