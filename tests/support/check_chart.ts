/**
 * Fails if no scenario or simulation reaches a state or takes a transition of the statecharts. It reads what
 * `CHART_COVERAGE=FOLDER deno task test --all` recorded, and takes that folder as its argument.
 *
 * @module
 */
import type { AnyStateNode, AnyTransitionDefinition } from "xstate";
import { databaseMachine } from "../../src/statechart/machine.ts";
import { secretMachine } from "../../src/statechart/secret_machine.ts";
import { transferMachine } from "../../src/statechart/transfer/machine.ts";
import { stateName, transitionName } from "./chart_coverage.ts";
import { SUITES } from "./suites.ts";

/** The transitions that no test takes, and why each stays. */
const EXCEPTIONS: Readonly<Record<string, string>> = {
  "Deleting: resource.removed [holdsUnrecordedId] -> Deleting.recordingId":
    "A removed resource goes through the same list of branches as a terminating one, which takes this branch.",
  "Drifted: secret.outdated [isRepointing]":
    "The runner sends this event only if the state would act on it, so this branch keeps it from being sent.",
  "connectionSecret.checking: always -> connectionSecret.done":
    "The machine starts only when a step is due. Every choice has a default branch, so that it cannot hang.",
};

/** Returns a state and its descendants. As in the diagrams, an operation's phases count as one state. */
function statesOf(state: AnyStateNode): AnyStateNode[] {
  return [state, ...state.meta?.operation ? [] : Object.values(state.states).flatMap(statesOf)];
}

/** Returns the transitions of a state, except those that only ignore an event in every case. */
function transitionsOf(state: AnyStateNode): AnyTransitionDefinition[] {
  return [...state.transitions.values(), state.always ?? []].flat()
    .filter(({ target, guard, actions }) => target || guard || actions.length > 0);
}

/** Returns the states that become active when a transition targets `state`. */
function entered(state: AnyStateNode): AnyStateNode[] {
  const ancestors = ({ parent }: AnyStateNode): AnyStateNode[] =>
    parent ? [parent, ...ancestors(parent)] : [];
  return [state, ...ancestors(state), ...state.initial.target.flatMap(entered)];
}

const taken = new Set<string>(
  Object.keys(SUITES).flatMap((suite) => JSON.parse(Deno.readTextFileSync(`${Deno.args[0]}/${suite}.json`))),
);
const roots: AnyStateNode[] = [databaseMachine.root, secretMachine.root, transferMachine.root];
const states = roots.flatMap(statesOf);
const transitions = states.flatMap(transitionsOf);
const targets = transitions.filter((each) => taken.has(transitionName(each))).flatMap((t) => t.target ?? []);
const reached = new Set([...roots, ...targets].flatMap(entered));
const missed = transitions.map(transitionName).filter((name) => !taken.has(name));

const problems = [
  ...states.filter((state) => !reached.has(state)).map((state) => `No test reaches ${stateName(state)}`),
  ...missed.filter((name) => !(name in EXCEPTIONS)).map((name) => `No test takes ${name}`),
  ...Object.keys(EXCEPTIONS).filter((name) => !missed.includes(name)).map((name) =>
    `Remove the exception for ${name}`
  ),
];
console.log(`The tests take ${transitions.length - missed.length} of ${transitions.length} transitions.`);
for (const problem of problems) console.error(problem);
Deno.exitCode = problems.length > 0 ? 1 : 0;
