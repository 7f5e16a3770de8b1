/**
 * Converts a machine to the plain data that the diagrams are drawn from.
 *
 * @module
 */
import type { AnyStateMachine, AnyStateNode, AnyTransitionDefinition } from "xstate";
import { EVENTS } from "../../statechart/events.ts";
import { databaseMachine } from "../../statechart/machine.ts";
import { secretMachine } from "../../statechart/secret_machine.ts";
import type { StateMeta } from "../../statechart/setup.ts";

/** A state as the diagrams show it. A state that runs an operation is one box, without its substates. */
export interface ChartState extends Pick<StateMeta, "timing" | "checks" | "next"> {
  readonly key: string;
  /** The dotted path, such as `Drifted.spec.updating`. It is empty for the root. */
  readonly path: string;
  readonly kind: "compound" | "choice" | "mutating" | "reading" | "waiting" | "final";
  readonly description: string;
  readonly operation: string | undefined;
  /**
   * The path of the diagram that opens when the state is clicked. That diagram shows the state's children, the
   * branches of a choice, or the child machine that the state runs.
   */
  readonly opens: string | undefined;
  readonly initial: string | undefined;
  /** In order of priority. Events that the state always ignores are omitted. */
  readonly handlers: readonly Handler[];
  readonly states: readonly ChartState[];
}

/** The transitions for one event, in evaluation order. */
export interface Handler {
  /**
   * The event type. It is `done` or `error` for an operation's result, and `""` for eventless transitions.
   */
  readonly event: string;
  readonly branches: readonly Branch[];
}

/** One possible transition for an event. If it has no target and no actions, the event is ignored. */
export interface Branch {
  /** A guard's name, or `else` for the fallback after guarded transitions. */
  readonly guard: string | undefined;
  readonly target: string | undefined;
  readonly actions: readonly string[];
}

/** Returns the state tree of a machine. */
export function toChart(machine: AnyStateMachine): { readonly root: ChartState } {
  return { root: toState(machine.root) };
}

/** Returns a state and all its descendants. */
export function flatten(state: ChartState): ChartState[] {
  return [state, ...state.states.flatMap(flatten)];
}

/**
 * Returns the states that have a diagram, starting with the root. A choice has its own diagram unless it is an
 * initial state. It is returned as a compound state that contains the choice and its targets.
 */
export function diagramStates(): ChartState[] {
  const all = [databaseMachine, secretMachine].flatMap((machine) => flatten(toChart(machine).root));
  return all.filter(({ path, opens }) => opens === path).map((state) => {
    if (state.kind !== "choice") return state;
    const targets = all.filter(({ path }) => targetsOf(state).includes(path));
    const choice = { ...state, opens: undefined, description: "Takes the first branch whose guard is true." };
    return { ...state, kind: "compound", initial: state.path, handlers: [], states: [choice, ...targets] };
  });
}

/** Returns the paths of the states that a state's transitions lead to. */
export function targetsOf({ handlers }: ChartState): string[] {
  return handlers.flatMap(({ branches }) => branches).flatMap(({ target }) => target ?? []);
}

/** Returns the events that a state's handler receives. A wildcard gets those without their own handler. */
export function eventsOf(event: string, handlers: readonly Handler[]): string[] {
  if (!event.endsWith("*")) return [event];
  return Object.keys(EVENTS)
    .filter((type) => type.startsWith(event.slice(0, -1)) && !handlers.some((other) => other.event === type));
}

/** Sorts handlers in the order in which the classifiers try their events. */
function byPriority(handlers: readonly Handler[]): Handler[] {
  const rank = ({ event }: Handler) => Object.keys(EVENTS).indexOf(eventsOf(event, handlers).at(-1)!);
  return handlers.toSorted((a, b) => rank(a) - rank(b));
}

function toState(node: AnyStateNode): ChartState {
  const running = node.meta?.operation ? node.states.running! : node;
  const states = running === node ? Object.values(node.states).map(toState) : [];
  const [invoke] = running.invoke;
  const input = invoke?.src === "operation" ? invoke.input as (args: object) => { name: string } : undefined;
  const tag = (["choice", "mutating", "reading"] as const).find((tag) => running.tags.includes(tag));
  const path = pathOf(node);
  const events = [...node.transitions].filter(([event]) => !event.startsWith("xstate."))
    .map(([event, transitions]) => toHandler(event, transitions))
    .filter(({ branches }) => branches.some(({ target, actions }) => target || actions.length > 0));
  // Draw an operation's `done` or `error` transition only if it leads to another state. The others just
  // reevaluate the resource, which the legend explains once for all operations.
  const results = [...running.transitions]
    .filter(([event]) => input && event.startsWith("xstate."))
    .map(([event, transitions]) => toHandler(event.split(".")[1]!, transitions))
    .filter(({ branches }) => branches.some(({ target }) => target !== path));
  const hasDiagram = states.length > 0 || (tag === "choice" && node.key !== node.parent?.config.initial);
  const { timing, checks, next }: Partial<StateMeta> = node.meta ?? {};
  return {
    key: node.key,
    path,
    kind: states.length > 0 ? "compound" : node.type === "final" ? "final" : tag ?? "waiting",
    description: node.description ?? "",
    ...timing && { timing },
    ...checks && { checks },
    ...next && { next: next.replace(/^#/, "") },
    operation: input?.({ context: {} }).name,
    opens: hasDiagram ? path : input ? undefined : invoke?.src as string | undefined,
    initial: states.find(({ key }) => key === node.config.initial)?.path,
    handlers: [...node.always ? [toHandler("", node.always)] : [], ...byPriority(events), ...results],
    states,
  };
}

function toHandler(event: string, transitions: readonly AnyTransitionDefinition[]): Handler {
  const branches = transitions.map(({ guard, target, actions }, index) => ({
    guard: guard as string | undefined ?? (index > 0 ? "else" : undefined),
    target: target?.[0] && pathOf(target[0]),
    actions: actions.filter((action) => typeof action === "string"),
  }));
  return { event, branches };
}

function pathOf({ parent, machine, path }: AnyStateNode): string {
  if (parent?.meta?.operation) return pathOf(parent);
  return (machine.id === databaseMachine.id ? path : [machine.id, ...path]).join(".");
}
