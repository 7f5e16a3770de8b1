/**
 * Lays out the diagram of one state's children as a tree with three columns: event, guard and target.
 *
 * Each transition has its own row, so guards read from top to bottom in evaluation order.
 *
 * @module
 */
import { EVENTS, type EventType } from "../../statechart/events.ts";
import { topOf } from "../../statechart/path.ts";
import { type Branch, type ChartState, diagramStates } from "./chart.ts";
import { type Arrow, type Box, type Diagram, LINE, WIDTH, wrap } from "./diagram.ts";
import { activityLabel, entryOf, eventLabel, guardLabel } from "./labels.ts";
import { layOutOverview } from "./overview.ts";

const TRUNK_X = 58;
const EVENT_WIDTH = 216;
const GUARD_WIDTH = 206;
const BOX_WIDTH = 348;
const GAP = 8;
/** The distance from the top of a box to its incoming arrow. */
const PORT = 13;
const LOWER_PORT = 36;

/** Returns every diagram, starting with the overview. */
export function allDiagrams(): Diagram[] {
  return diagramStates().map(layOut);
}

/** Returns the diagram of a state's children. For the root state, this is the overview. */
export function layOut(state: ChartState): Diagram {
  return state.path === "" ? layOutOverview(state) : new TreeLayout(state).diagram();
}

class TreeLayout {
  readonly #boxes: Box[] = [];
  readonly #arrows: Arrow[] = [];
  readonly #placed = new Map<string, Box>();
  readonly #entry: ChartState;
  /** The transitions out of the initial state, as diagram rows. Events with equal transitions share a row. */
  readonly #rows: { events: string[]; branches: readonly Branch[] }[];
  /**
   * Transitions that point to a small "see below" or "see above" box, so that their target is not drawn
   * twice. If both a `resource.*` event and a `database.*` event lead to a state, the state is drawn in full
   * only next to the database event.
   */
  readonly #deferred: Branch[];
  readonly #targetX: number;
  #y = 12;

  constructor(readonly parent: ChartState) {
    this.#entry = entryOf(parent);
    this.#rows = [...Map.groupBy(this.#entry.handlers, ({ branches }) => JSON.stringify(branches)).values()]
      .map((group) => ({ events: group.flatMap(({ event }) => event || []), branches: group[0]!.branches }));
    const branchesOn = (prefix: string) =>
      parent.handlers.filter(({ event }) => event.startsWith(prefix)).flatMap(({ branches }) => branches);
    this.#deferred = branchesOn("resource.").filter((a) =>
      branchesOn("database.").some((b) => a.target === b.target)
    );
    this.#targetX = TRUNK_X + GUARD_WIDTH + (this.#rows[0]!.events.length > 0 ? EVENT_WIDTH : 0);
  }

  diagram(): Diagram {
    const { path, description, states } = this.parent;
    const entry = this.#addState(this.#entry, TRUNK_X - 18);
    this.#arrows.push({
      from: [],
      to: entry.path,
      points: [[16, entry.y + PORT], [entry.x, entry.y + PORT]],
    });
    const start = [TRUNK_X, entry.y + entry.height] as const;
    for (const { events, branches } of this.#rows) {
      this.#y += GAP;
      if (events.length > 0) this.#addEvents(events, branches, start);
      else this.#addBranches(entry.path, branches, [start]);
    }
    for (const state of states) if (!this.#placed.has(state.path)) this.#addState(state);
    this.#addResults();
    const resync = path.includes(".")
      ? ` Each resync goes through ${topOf(path)} again, and can leave this state.`
      : "";
    return {
      path,
      description: description + resync,
      height: this.#y + GAP,
      boxes: this.#boxes,
      arrows: this.#arrows,
    };
  }

  #addEvents(events: string[], branches: readonly Branch[], start: Arrow["points"][number]): void {
    const top = this.#y + PORT;
    this.#y += (events.length - 1) * LINE;
    const y = this.#y + PORT;
    const fork = [TRUNK_X + EVENT_WIDTH, y] as const;
    const notes = wrap(this.#explain(events), EVENT_WIDTH + (branches.length > 1 ? 0 : GUARD_WIDTH));
    const label = { x: TRUNK_X + 10, y: top - 5, lines: events.map(eventLabel), notes };
    this.#arrows.push({ from: [this.#entry.path], points: [start, [TRUNK_X, y], fork], label });
    this.#addBranches(this.#entry.path, branches, [fork]);
    this.#y = Math.max(this.#y, y + notes.length * LINE + GAP);
  }

  /** Returns the note under an event label: the event's description, or the events that a wildcard covers. */
  #explain(events: string[]): string {
    if (!events.includes("database.*")) return events.length > 1 ? "" : EVENTS[events[0] as EventType] ?? "";
    return Object.keys(EVENTS)
      .filter((type) =>
        type.startsWith("database.") && !this.#entry.handlers.some(({ event }) => event === type)
      )
      .map((type) => type.replace("database.", ""))
      .join(", ");
  }

  #addBranches(from: string, branches: readonly Branch[], stem: Arrow["points"]): void {
    const [x] = stem.at(-1)!;
    for (const [index, branch] of branches.entries()) {
      const y = this.#y + PORT;
      this.#arrows.push({
        from: [from],
        to: branch.target ?? "",
        points: [...stem, [x, y], [this.#targetX, y]],
        label: { x: x + 8, y: y - 5, lines: [guardLabel(branch, index)] },
      });
      this.#addTarget(branch);
    }
  }

  #addTarget(branch: Branch): void {
    const state = this.parent.states.find(({ path }) => path === branch.target);
    if (state === undefined || this.#placed.has(state.path) || this.#deferred.includes(branch)) {
      this.#addBox({ ...this.#reference(branch), path: branch.target ?? "", lines: [] }, 2 * PORT);
      return;
    }
    const box = this.#addState(state);
    if (state.kind !== "choice") return this.#addSuccessor(state);
    const y = this.#y + 2;
    this.#y += 2 * GAP;
    const stem = [[box.x + 18, box.y + box.height], [box.x + 18, y], [box.x - GUARD_WIDTH + 10, y]] as const;
    this.#addBranches(state.path, state.handlers[0]!.branches, stem);
  }

  /**
   * Draws the state that the machine enters when the operation of `state` ends, directly below `state`. If a
   * choice also leads to that next state, it is drawn beside the choice instead.
   */
  #addSuccessor(state: ChartState): void {
    const { states } = this.parent;
    const next = states.find(({ path }) => path === resultsOf(state)[0]?.to);
    const branches = [this.#entry, ...states].filter(({ kind }) => kind === "choice").flatMap((
      { handlers },
    ) => handlers).flatMap(({ branches }) => branches);
    if (next && !branches.some(({ target }) => target === next.path)) this.#addState(next);
  }

  #reference({ target, actions }: Branch): Pick<Box, "kind" | "title" | "note" | "opens"> {
    if (target === undefined) {
      const note = actions.length > 0 ? "raises a database or cache event" : "";
      return { kind: "reference", title: actions.join(", ") || "ignored", note };
    }
    if (!target.includes(".")) {
      return { kind: "exit", title: target, note: `leaves ${this.parent.key}`, opens: target };
    }
    const title = target.replace(`${this.parent.path}.`, "");
    const place = title.includes(".") ? topOf(title) : this.#placed.has(target) ? "above" : "below";
    return { kind: "reference", title, note: `see ${place}` };
  }

  #addState(state: ChartState, x?: number): Box {
    const { path, kind, key, opens, description } = state;
    const lines = wrap(description, BOX_WIDTH - 24);
    const note = opens ? `see ${opens} ›` : activityLabel(state);
    const height = 29 + Math.max(lines.length, resultsOf(state).length) * LINE;
    const box = this.#addBox({ path, kind, title: key, note, lines, opens }, height, x);
    this.#placed.set(path, box);
    return box;
  }

  #addBox(content: Omit<Box, "x" | "y" | "width" | "height">, height: number, x = this.#targetX): Box {
    const box = { ...content, x, y: this.#y, width: BOX_WIDTH, height };
    this.#boxes.push(box);
    this.#y += height + GAP;
    return box;
  }

  /**
   * Draws the `done` and `error` arrows to the right of the boxes. Arrows to one target share a vertical
   * line.
   */
  #addResults(): void {
    const results = this.parent.states.flatMap(resultsOf);
    const lanes = this.parent.states.map(({ path }) => path).filter((path) =>
      results.some(({ to }) => to === path)
    );
    const x = this.#targetX + BOX_WIDTH;
    const labelWidth = Math.max(...results.map(({ text }) => text.length)) * 6 + 18;
    const yOf = (path: string) => this.#placed.get(path)!.y;
    // Arrows normally enter a box near its top and leave lower down. If all of a box's arrows point upward,
    // swap those two points so that the arrows do not cross.
    const rises = (path: string) =>
      results.every(({ from, to }) => (from !== path && to !== path) || yOf(to) < yOf(from));
    for (const { from, to, text, index } of results) {
      const start = yOf(from) + (rises(from) ? PORT : LOWER_PORT) + index * LINE;
      const end = yOf(to) + (rises(to) ? LOWER_PORT : PORT);
      const lane = x + labelWidth + lanes.indexOf(to) * Math.min(24, (WIDTH - x - labelWidth) / lanes.length);
      const label = { x: x + 7, y: start - 4, lines: [text] };
      this.#arrows.push({
        from: [from],
        to,
        points: [[x, start], [lane, start], [lane, end], [x, end]],
        label,
      });
    }
  }
}

function resultsOf({ path, operation, handlers }: ChartState) {
  return (operation ? handlers : [])
    .flatMap(({ event, branches }) =>
      branches.map(({ guard, target }) => ({ to: target!, text: guard ? `${event} [${guard}]` : event }))
    )
    .map((result, index) => ({ ...result, from: path, index }));
}
