/**
 * Descriptions of the statechart's elements, shown in the dashboard and docs/statechart.md.
 *
 * The tables take their keys from the machine's types, so a missing description is a compile error.
 *
 * @module
 */
import type { StateMachine } from "xstate";
import type { DatabaseEvent } from "./events.ts";
import type { DatabaseMachine } from "./machine.ts";
import { OPERATION_MEANINGS, PASSIVE_MEANINGS, STATE_MEANINGS } from "./state_descriptions.ts";

export * from "./state_descriptions.ts";

/** Descriptions of the events that the supervisor and the poller send. */
export const EVENT_MEANINGS: Readonly<Record<DatabaseEvent["type"], string>> = {
  "object.changed": "The resource changed",
  "object.gone": "The resource was deleted, or replaced by one with the same name",
  "external.listed": "A poll returned the database's current state",
  "external.found": "A poll found tagged databases for a resource with no recorded ID",
  "external.unlisted": "A poll did not return the database, so it must be read by ID",
  "external.unreadable": "At least two consecutive polls failed",
  "binding.changed": "The connection Secret was changed or deleted",
  "world.changed": "A poll finished, or the account, its circuit breaker or the class changed",
};

type Machine<T> = T extends // deno-lint-ignore no-explicit-any
StateMachine<any, any, any, any, infer A, infer G, infer D, any, any, any, any, any, any, any>
  ? { readonly action: A; readonly guard: G; readonly delay: D }
  : never;
type Named<T> = T extends { readonly type: infer Name extends string } ? Name : never;
/** The names of the machine's guards. */
export type GuardName = Named<Machine<DatabaseMachine>["guard"]>;
/** The names of the machine's actions. */
export type ActionName = Named<Machine<DatabaseMachine>["action"]>;
/** The names of the machine's delays. */
export type DelayName = Machine<DatabaseMachine>["delay"];

/** Descriptions of the guards. */
export const GUARD_MEANINGS: Readonly<Record<GuardName, string>> = {
  belongsTo: "The next step belongs to this top-level state",
  chose: "This step was chosen",
  bringsDeletion: "The resource was just marked for deletion, so the current read is canceled",
  bringsEdit: "The spec changed, so the current read restarts at a higher priority",
};

/** Descriptions of the actions, which change only the actor's context. */
export const ACTION_MEANINGS: Readonly<Record<ActionName, string>> = {
  decide: "Chooses the next step and the conditions to report",
  learn: "Stores the event's data",
  succeed: "Stores the operation's result and resets its backoff",
  fail: "Stores the operation's error and schedules a retry",
};

/** Descriptions of the delays. */
export const DELAY_MEANINGS: Readonly<Record<DelayName, string>> = {
  rest: "The wait that the last decision chose, plus up to 10% jitter",
};

/** Descriptions of the state tags. */
export const TAG_MEANINGS: Readonly<Record<string, string>> = {
  rest: "No operation is running, and any event triggers a new decision",
  working: "An operation is running, and events are handled after it finishes",
  mutating: "The operation can change the database, so it always runs until it finishes or times out",
};

/** Returns the description of a state path such as `Drifted.modify`, or "" if the state is unknown. */
export function stateMeaning(path: string): string {
  const [top = "", inner] = path.split(".");
  const all: Readonly<Record<string, string>> = { ...PASSIVE_MEANINGS, ...OPERATION_MEANINGS };
  return (inner === undefined ? own(STATE_MEANINGS, top) : own(all, inner)) ?? "";
}

/** Returns the description of a guard label such as `chose(modify)`, or "" if the guard is unknown. */
export function guardMeaning(guard: string): string {
  const [, name = "", param] = /^([^()]+)(?:\((.*)\))?$/.exec(guard) ?? [];
  const meaning = own(GUARD_MEANINGS, name) ?? "";
  if (param === undefined || meaning === "") return meaning;
  const of = name === "belongsTo" ? own(STATE_MEANINGS, param) : stepMeaning(param);
  return of === undefined ? meaning : `${meaning}. ${param}: ${lowerFirst(of)}`;
}

/** Returns the description of a transition's trigger. */
export function triggerMeaning(trigger: { readonly kind: string; readonly name: string }): string {
  const { kind, name } = trigger;
  switch (kind) {
    case "event":
      return own(EVENT_MEANINGS, name) ?? "";
    case "after":
      return own(DELAY_MEANINGS, name) ?? "";
    case "always":
      return "Immediately after the state is entered";
    case "done":
      return `The ${name} operation succeeded`;
    case "error":
      return `The ${name} operation failed`;
    default:
      return "";
  }
}

function stepMeaning(step: string): string | undefined {
  if (step === "wait") return PASSIVE_MEANINGS.waiting;
  if (step === "backOff") return PASSIVE_MEANINGS.backingOff;
  return own(OPERATION_MEANINGS, step);
}

function own(table: Readonly<Record<string, string>>, key: string): string | undefined {
  return Object.hasOwn(table, key) ? table[key] : undefined;
}

function lowerFirst(text: string): string {
  return text.charAt(0).toLowerCase() + text.slice(1);
}
