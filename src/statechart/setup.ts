/**
 * The machine's actions and guards, and helpers that define the three kinds of nested state. A state either
 * waits, runs an operation or chooses the next state.
 *
 * @module
 */
import { type AnyActorLogic, assign, raise, setup } from "xstate";
import * as creation from "./guards/creation.ts";
import * as deletion from "./guards/deletion.ts";
import * as drift from "./guards/drift.ts";
import * as transfer from "./guards/transfer.ts";
import type { ConditionValue } from "../resource/conditions/condition.ts";
import type { Context, Host } from "../resource/context.ts";
import { classifyDatabase, classifyResource, type DatabaseEvent } from "./events.ts";
import { operationActor } from "./operation_actor.ts";
import { isAbsenceConfirmed } from "../resource/queries/absence.ts";
import { isReadDue } from "../resource/queries/observation.ts";
import { secretMachine } from "./secret_machine.ts";
import type { Failure } from "../resource/stores/backoff.ts";
import type { TransferEventType } from "./transfer/events.ts";
import type { PollNeed } from "../resource/view.ts";
import { type Operation, READS, type Reason } from "../resource/vocabulary.ts";

const predicates = { ...creation, ...drift, ...transfer, ...deletion, isAbsenceConfirmed, isReadDue };

/** The name of a guard. */
export type Guard = keyof typeof predicates;

/** The conditions that a nested state reports, and its timers. Stored in the state's XState `meta`. */
export interface StateMeta {
  /** Returns the `Synced` condition. */
  readonly synced: (ctx: Context) => ConditionValue;
  /** Returns the `Ready` condition. By default, it equals `Synced`. */
  readonly ready?: (ctx: Context, synced: ConditionValue) => ConditionValue;
  /** Returns when to reevaluate the state even if nothing changes. Times in the past are ignored. */
  readonly wakeAt?: (ctx: Context) => number;
  /**
   * Returns the request that this state repeats, and how often. If many resources repeat such requests, the
   * operator lists all databases in the provider account instead.
   */
  readonly pollNeed?: (ctx: Context) => PollNeed | undefined;
  readonly operation?: Operation;
  /** Returns the reason to report if the operation fails, unless the error has a more specific one. */
  readonly failureReason?: (ctx: Context, failure: Failure) => Reason;
  /** Returns when to run the operation. By default, it runs at once. */
  readonly dueAt?: (ctx: Context) => number;
  /** For the diagrams: how often the state polls or how long it waits. Build it from the timers' constants. */
  readonly timing?: string;
  /** For the diagrams: the checks that must all pass before the state ends, in order. */
  readonly checks?: readonly string[];
  /** For the diagrams: the state that usually follows. It is not a transition, because a resync decides. */
  readonly next?: string;
}

/** The types, actors, actions and guards that the states share. */
export const chart = setup({
  types: {
    context: {} as Context,
    input: {} as Host,
    events: {} as DatabaseEvent | { readonly type: TransferEventType },
  },
  // The transfer machine is built from these same definitions, so `machine.ts` provides it.
  actors: { operation: operationActor, connectionSecret: secretMachine, transfer: {} as AnyActorLogic },
  actions: {
    readStores: assign(({ context }) => context.host.context()),
    classify: raise(({ context }) => ({ type: classifyResource(context) ?? classifyDatabase(context) })),
    classifyDatabase: raise(({ context }) => ({ type: classifyDatabase(context) })),
  },
  guards: {
    ...Object.fromEntries(
      Object.entries(predicates).map((
        [name, test],
      ) => [name, ({ context }: { context: Context }) => test(context)]),
    ) as Record<Guard, (args: { context: Context }) => boolean>,
    isNotDue: ({ context }, { dueAt }: Pick<StateMeta, "dueAt">) =>
      dueAt !== undefined && context.view.now < dueAt(context),
    isBackingOff: ({ context: { backoff, view } }, { operation }: { operation: Operation }) =>
      view.now < backoff.retryAt(operation, view),
  },
});

/** The definition of a state. */
export type StateConfig = Parameters<typeof chart.createStateConfig>[0];

/** The actions that refresh the context and raise the event that describes it, such as `database.drifted`. */
export const RESYNC = ["readStores", "classify"] as const;

/** A transition that explicitly ignores an event. */
export const IGNORE = {};

/** What defines a state that waits or runs an operation. */
export type StateOptions = StateMeta & Pick<StateConfig, "on"> & { readonly description: string };

/** A state that makes no requests. */
export function waiting({ description, on = {}, ...meta }: StateOptions): StateConfig {
  return { description, meta, on, tags: "waiting" };
}

/**
 * Defines a state that runs an operation once it is due and any retry delay has passed.
 *
 * After success or failure, the machine reevaluates the resource, so a retry must pass the same guards again.
 *
 * Events are ignored while a mutation runs. The reevaluation picks up whatever changed in the meantime.
 */
export function operation(name: Operation, { description, on = {}, ...meta }: StateOptions): StateConfig {
  const read = READS.has(name);
  // Most reads start as soon as their timer fires. A search by tag reevaluates the guards first: if an
  // earlier create request can no longer take effect by then, the search is unnecessary.
  const polls = read && name !== "lookup";
  return {
    description,
    on,
    meta: { ...meta, operation: name },
    initial: "starting",
    states: {
      starting: {
        always: [
          { guard: { type: "isNotDue", params: meta }, target: "waiting" },
          { guard: { type: "isBackingOff", params: { operation: name } }, target: "backoff" },
          { target: "running" },
        ],
      },
      waiting: { tags: "waiting", on: polls ? { "read.due": "running" } : {} },
      backoff: { tags: ["waiting", "backoff"] },
      running: {
        tags: read ? "reading" : "mutating",
        invoke: {
          src: "operation",
          input: ({ context }) => ({ host: context.host, name }),
          onDone: { target: "waiting", actions: RESYNC },
          onError: { target: "backoff", actions: RESYNC },
        },
        // A read can be canceled safely, so that a user's edit or deletion does not wait for a slow provider.
        on: { ...(read && { "resource.specChanged": { target: "waiting", actions: RESYNC } }), "*": IGNORE },
      },
    },
  };
}

/** A choice pseudostate: takes the first transition whose guard passes. */
export function choice(
  description: string,
  always: readonly { guard?: Guard; target: string }[],
): StateConfig {
  return { description, tags: "choice", always };
}

/**
 * Defines the initial nested state of a top-level state. On entry, it raises an event that describes the
 * resource, such as `database.drifted`, which selects the next state.
 */
export function classifying(
  description = "Raises the first event below that applies. The events are in order of priority.",
): StateConfig {
  return { description, tags: "choice", entry: "classify" };
}
