/**
 * Lays out the top-level states. Their positions and the wording of the arrows are fixed, but which arrows exist
 * comes from the machine.
 *
 * @module
 */
import type { TopState } from "../../resource/vocabulary.ts";
import { type ChartState, targetsOf } from "./chart.ts";
import { type Arrow, type Box, type Diagram, LINE, type Rect } from "./diagram.ts";

/** The position of each top-level state, chosen so that all arrows are straight and none cross. */
const POSITIONS: Record<TopState, Rect> = {
  Pending: { x: 38, y: 18, width: 462, height: 64 },
  Creating: { x: 176, y: 126, width: 324, height: 54 },
  Available: { x: 38, y: 216, width: 462, height: 58 },
  Drifted: { x: 704, y: 18, width: 176, height: 256 },
  Deleting: { x: 38, y: 324, width: 462, height: 54 },
  Finalized: { x: 704, y: 324, width: 176, height: 54 },
};

/** The one line in each box. The state's own diagram has its description. */
const SUMMARIES: Record<TopState, string> = {
  Pending: "Every actor starts here, and looks for its database.",
  Creating: "Creates the database exactly once.",
  Available: "The database matches the spec.",
  Drifted: "Differs from the spec.",
  Deleting: "Locks, deletes or retains the database.",
  Finalized: "The actor stops.",
};

/** The dashed frame around the states before deletion. An arrow from the frame applies to all of them. */
const FRAME: Rect = { x: 6, y: 4, width: 888, height: 284 };

/** The states that a resource normally passes through, and the position of the vertical arrows between them. */
const NORMAL_PATH = ["Pending", "Creating", "Available", "Deleting", "Finalized"];
const NORMAL_X = 194;

/** The label of each arrow, by source and target. The source `*` is the frame. */
export const ARROW_WORDS: Readonly<Record<string, string>> = {
  "Pending Creating": "needs a database, or\nrestarted while Creating",
  "Pending Available": "restarted\nwhile Available",
  "Pending Drifted": "restarted while Drifted,\nor spec.providerId changed",
  "Creating Pending": "create unanswered,\nor must start over",
  "Creating Available": "database is ready",
  "Creating Drifted": "differs or went missing",
  "Available Drifted": "spec edited, or database\nchanged, failed or missing",
  "Drifted Pending": "lost and to be replaced,\nor finalizer removed",
  "Drifted Creating": "still being provisioned",
  "Drifted Available": "matches the spec again",
  "* Deleting": "resource deleted",
  "* Finalized": "resource already gone",
  "Deleting Finalized": "finalizer removed",
};

/** Returns the overview diagram, which shows the top-level states. */
export function layOutOverview(root: ChartState): Diagram {
  const rectOf = (path: string) => POSITIONS[path as TopState];
  const exitsOf = (state: ChartState) => new Set(targetsOf(state).filter(rectOf));
  const live = root.states.filter(({ path }) => rectOf(path).y < FRAME.height);
  const shared = live.map(exitsOf).reduce((a, b) => a.intersection(b)).union(exitsOf(root));
  const arrow = (source: string, from: string[], to: string): Arrow => {
    const words = ARROW_WORDS[`${source} ${to}`];
    if (words === undefined) {
      throw new Error(`The arrow from ${source} to ${to} needs a label in ARROW_WORDS`);
    }
    const bold = from.includes(NORMAL_PATH[NORMAL_PATH.indexOf(to) - 1] ?? "");
    return { from, to, bold, ...connect(rectOf(source) ?? FRAME, rectOf(to), words.split("\n"), bold) };
  };

  const { x, y } = rectOf(root.initial!);
  const arrows: Arrow[] = [
    { from: [], to: root.initial!, points: [[x - 20, y + 22], [x, y + 22]] },
    ...[...shared].map((to) => arrow("*", live.map(({ path }) => path), to)),
    ...root.states.flatMap((state) =>
      [...exitsOf(state)].filter((to) => !live.includes(state) || !shared.has(to))
        .map((to) => arrow(state.path, [state.path], to))
    ),
  ];
  const boxes = root.states.map(({ path, kind, opens }): Box => (
    { ...rectOf(path), path, kind, opens, title: path, note: "", lines: [SUMMARIES[path as TopState]] }
  ));
  return {
    path: "",
    description: "An arrow from the dashed frame applies to every state inside it.",
    normalPath: "The bold arrows are the normal path.",
    height: Math.max(...boxes.map(({ y, height }) => y + height)) + 8,
    boxes: [{ ...FRAME, kind: "group", path: "", title: "", note: "", lines: [] }, ...boxes],
    arrows,
  };
}

/** Draws a straight arrow from box `a` to box `b`, leaving room for an arrow in the opposite direction. */
function connect(a: Rect, b: Rect, lines: string[], bold: boolean): Pick<Arrow, "points" | "label"> {
  const left = Math.max(a.x, b.x);
  const right = Math.min(a.x + a.width, b.x + b.width);
  const top = Math.max(a.y, b.y);
  const bottom = Math.min(a.y + a.height, b.y + b.height);
  const middle = (top + bottom) / 2;
  const textHeight = lines.length * LINE;
  if (left < right) {
    const [x, start, end] = a.y < b.y
      ? [bold ? NORMAL_X : left + 16, bottom, top]
      : [right - 122, top, bottom];
    return { points: [[x, start], [x, end]], label: { x: x + 12, y: middle - textHeight / 2 + 11, lines } };
  }
  const [y, start, end] = a.x < b.x ? [middle - 8, right, left] : [middle + 8, left, right];
  const label = { x: right + 18, y: a.x < b.x ? y - textHeight + 6 : y + 18, lines };
  return { points: [[start, y], [end, y]], label };
}
