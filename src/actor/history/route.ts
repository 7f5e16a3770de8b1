/**
 * Records the routes that actors take through the statechart and counts each transition.
 *
 * Routes are stored in a trie shared by all actors, so recording a known route allocates no memory.
 *
 * @module
 */
import { shared } from "./intern.ts";
import { MinuteCount } from "./minute.ts";

/** Maximum states per route. A longer route is a loop, and only its first and last states are kept. */
const MAX_STATES = 16;

/** The counter for one transition. */
export class Edge extends MinuteCount {
  constructor(readonly from: string, readonly to: string) {
    super();
  }
}

/** The sequence of states that an actor passed through in one step. */
export interface Route {
  /** One or more dotted state paths. An empty string marks the start of the actor. */
  readonly states: readonly string[];
  /** The last state of the route. */
  readonly to: string;
}

interface Node extends Route {
  readonly edge: Edge | undefined;
  readonly next: Map<string, Node>;
}

/** The set of all routes taken so far. */
export class Routes {
  readonly #roots = new Map<string, Node>();
  readonly #edges = new Map<string, Map<string, Edge>>();

  /** Returns the route that contains only `state`. */
  from(state: string): Route {
    let node = this.#roots.get(state);
    if (node === undefined) {
      this.#roots.set(state, node = { states: [state], to: state, edge: undefined, next: new Map() });
    }
    return node;
  }

  /** Extends a route by one state and counts the transition. */
  step(route: Route, to: string, slot: number): Route {
    const node = route as Node;
    let next = node.next.get(to);
    if (next === undefined) {
      const long = node.states.length >= MAX_STATES;
      next = {
        states: long ? [node.states[0]!, to] : [...node.states, to],
        to,
        edge: this.#edge(node.to, to),
        next: new Map(),
      };
      // Truncated routes are not stored, which bounds the depth of the trie.
      if (!long) node.next.set(to, next);
    }
    next.edge?.count(slot);
    return next;
  }

  /** Every transition that was ever taken. */
  *edges(): Iterable<Edge> {
    for (const to of this.#edges.values()) yield* to.values();
  }

  #edge(from: string, to: string): Edge {
    let targets = this.#edges.get(from);
    if (targets === undefined) this.#edges.set(from, targets = new Map());
    let edge = targets.get(to);
    if (edge === undefined) targets.set(to, edge = new Edge(from, to));
    return edge;
  }
}

const inside = shared((top, leaf) => `${top}.${leaf}`);

/** Converts a state value such as `{ Available: "idle" }` to the interned path `Available.idle`. */
export function pathOf(value: unknown): string {
  if (typeof value === "string") return value;
  if (typeof value !== "object" || value === null) return "";
  for (const top in value) {
    const leaf = (value as Readonly<Record<string, unknown>>)[top];
    return typeof leaf === "string" ? inside(top, leaf) : `${top}.${pathOf(leaf)}`;
  }
  return "";
}
