/**
 * Properties of the state graph, which hold for every possible run.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import type { AnyStateNode, AnyTransitionDefinition } from "xstate";
import { EVENTS } from "../../../src/statechart/events.ts";
import { mayCreate } from "../../../src/statechart/guards/creation.ts";
import { databaseMachine } from "../../../src/statechart/machine.ts";
import { isWithin, topOf } from "../../../src/statechart/path.ts";
import { TRANSFER_EVENTS } from "../../../src/statechart/transfer/events.ts";
import { POINT_OF_NO_RETURN, transferMachine } from "../../../src/statechart/transfer/machine.ts";
import { READS } from "../../../src/resource/vocabulary.ts";
import { buildContext, buildResource } from "../../support/builders.ts";
import { nameOf, STATES, TRANSFER_STATES } from "./graph.ts";

const unique = (items: string[]) => [...new Set(items)].sort();

/** All transitions, including those to initial states. */
const EDGES = STATES.flatMap((state) => {
  const transitions: AnyTransitionDefinition[] = [...state.transitions.values(), state.always ?? []].flat();
  const from = nameOf(state);
  return [
    ...transitions.map(({ target, guard, eventType }) => ({
      from,
      to: nameOf(target?.[0] ?? state),
      cause: typeof guard === "object"
        ? guard.type
        : String(guard ?? eventType.replace(/^xstate\.(\w+).*/, "$1")),
    })),
    ...state.initial.target.map((to) => ({ from, to: nameOf(to), cause: "initial" })),
  ];
});

/** Returns each way into a state, as its source and its guard or event. */
function waysInto(state: string): string[] {
  return unique(
    EDGES.filter(({ from, to }) => isWithin(to, state) && !isWithin(from, state)).map(({ from, cause }) =>
      `${from}: ${cause}`
    ),
  );
}

/** Returns the transitions that can handle an event, in the order in which XState tries them. */
function handlers(state: AnyStateNode | undefined, event: string): AnyTransitionDefinition[] {
  if (state === undefined) return [];
  const { transitions } = state;
  const own = transitions.get(event) ??
    [event.replace(/\..*/, ".*"), "*"].flatMap((key) => transitions.get(key) ?? []);
  return [...own, ...handlers(state.parent, event)];
}

const statesRunning = (operation: string) =>
  STATES.filter((s) => s.meta?.operation === operation).map(nameOf);

Deno.test("only lifecycle transitions connect the top-level states", () => {
  const targets = (top: string) =>
    unique(EDGES.filter(({ from, to }) => topOf(from) === top && topOf(to) !== top).map(({ to }) => to));
  assertEquals(
    Object.fromEntries(["*", ...Object.keys(databaseMachine.states)].map((top) => [top, targets(top)])),
    {
      "*": ["Deleting", "Finalized", "Pending"],
      Pending: ["Available", "Creating", "Deleting", "Drifted"],
      Creating: ["Available", "Deleting", "Drifted", "Pending"],
      Available: ["Deleting", "Drifted"],
      Drifted: ["Available", "Creating", "Deleting", "Pending"],
      Deleting: ["Finalized"],
      Finalized: [],
    },
  );
  assertEquals(waysInto("Pending").filter((way) => way.startsWith("*")), ["*: initial"]);
});

Deno.test("every leaf state handles or explicitly ignores every event, whatever the guards return", () => {
  // Treat the guard wasAvailable as a fallback for events that occur only if the status has a database ID.
  // With an ID, it passes whenever the guards before it (wasCreating and wasDrifted) fail.
  const isFallback = (event: string, { guard }: AnyTransitionDefinition) =>
    guard === undefined || (guard === "wasAvailable" && /^(cache|database)\.(?!unrecorded)/.test(event));
  for (const state of STATES.filter((s) => s.type === "atomic")) {
    const unhandled = Object.keys(EVENTS).filter((event) =>
      !handlers(state, event).some((t) => isFallback(event, t))
    );
    assertEquals(unhandled, [], nameOf(state));
  }
});

Deno.test("no event interrupts a mutation", () => {
  // A transferring state also waits. The runner sends it no event while the transfer machine runs a mutation.
  const all = [...STATES, ...TRANSFER_STATES].filter((s) => s.invoke[0]?.src !== "transfer");
  const mutating = all.filter((s) => s.invoke.length > 0 && !READS.has(s.parent?.meta?.operation));
  assertEquals(mutating.map(nameOf), all.filter((s) => s.tags.includes("mutating")).map(nameOf));
  for (const state of mutating) {
    for (const event of Object.keys(EVENTS)) {
      const { guard, target, actions } = handlers(state, event)[0]!;
      assertEquals([guard, target, actions], [undefined, undefined, []], `${event} in ${nameOf(state)}`);
    }
  }
});

Deno.test("a mutation starts only on entry to its state, so a retry passes the same guards", () => {
  for (const name of STATES.filter((s) => s.meta?.operation && !READS.has(s.meta.operation)).map(nameOf)) {
    assertEquals(waysInto(`${name}.running`), [`${name}.starting: `]);
    assertEquals(waysInto(`${name}.starting`), [`${name}: initial`]);
  }
});

/** Returns the guards or events of the transitions that start an operation. */
function waysToRun(operation: string): string[] {
  return unique(EDGES.filter(({ to }) => statesRunning(operation).includes(to)).map(({ cause }) => cause));
}

Deno.test("a create runs only through mayCreate, which requires the finalizer", () => {
  assertEquals(waysToRun("create"), ["mayCreate"]);
  assert(mayCreate(buildContext()));
  assert(!mayCreate(buildContext(buildResource({ meta: { finalizers: ["example.com/other"] } }))));
});

Deno.test("a delete runs only through mayDelete, in Deleting", () => {
  assertEquals([statesRunning("delete"), waysToRun("delete")], [["Deleting.requesting"], ["mayDelete"]]);
});

Deno.test("a lock runs only through mayLock, and an undelete only through mayUndelete", () => {
  assertEquals([waysToRun("lock"), waysToRun("undelete")], [["mayLock"], ["mayUndelete"]]);
});

Deno.test("the finalizer is removed only after confirmed absence, retention or a lock, or with nothing to clean up", () => {
  assertEquals(statesRunning("removeFinalizer"), ["Deleting.removingFinalizer"]);
  assertEquals(waysToRun("removeFinalizer"), [
    "isAbsenceConfirmed",
    "isDatabaseRetained",
    "isLocked",
    "nothingToCleanUp",
  ]);
});

Deno.test("every state has a way in, and every choice has a default branch", () => {
  assertEquals(STATES.slice(1).map(nameOf).filter((name) => waysInto(name).length === 0), []);
  assertEquals(STATES.filter((s) => s.always?.at(-1)?.guard !== undefined).map(nameOf), []);
});

Deno.test("every guard is used by a transition or by another guard", () => {
  const unused = Object.keys(databaseMachine.implementations.guards).filter((name) =>
    !EDGES.some(({ cause }) => cause === name)
  );
  // These are exported with the guards because operations also call them.
  assertEquals(unused.sort(), ["isAbandoned", "keepsDatabase", "wasNeverCreated"]);
});

/** The transitions between the transfer machine's states. */
const TRANSFER_EDGES = Object.values(transferMachine.states).flatMap((state) =>
  [...state.transitions.values()].flat().map(({ target, eventType }) => ({
    from: state.key,
    to: target![0]!.key,
    event: eventType,
  }))
);

Deno.test("a transfer resumes in any of its states, and each event leads to one state", () => {
  const resumed = TRANSFER_EDGES.filter(({ from }) => from === "resuming");
  assertEquals(unique(resumed.map(({ event }) => event)), Object.keys(TRANSFER_EVENTS).sort());
  assertEquals(
    unique(["resuming", ...resumed.map(({ to }) => to)]),
    Object.keys(transferMachine.states).sort(),
  );
  const routes = (edges: typeof resumed) => unique(edges.map(({ event, to }) => `${event} ${to}`));
  assertEquals(routes(TRANSFER_EDGES), routes(resumed));
});

Deno.test("a transfer can be aborted from its first change up to the point of no return, and not after", () => {
  const steps = TRANSFER_EDGES.filter(({ from }) => from !== "resuming");
  const sourcesOf = (state: string) => steps.filter(({ to }) => to === state).map(({ from }) => from);
  assertEquals(sourcesOf("aborting"), [
    "preparing",
    "starting",
    "stoppingWriters",
    "filling",
    POINT_OF_NO_RETURN,
  ]);
  assertEquals(sourcesOf("finishing"), [POINT_OF_NO_RETURN, "aborting"]);
  assertEquals(steps.filter(({ from }) => from === "finishing").map(({ to }) => to), ["cleaningUp"]);
});
