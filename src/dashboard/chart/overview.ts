/**
 * Lays out the top-level states. Only their positions are fixed; arrows and text come from the machine.
 *
 * @module
 */
import type { TopState } from "../../statechart/vocabulary.ts";
import type { ChartState, Handler } from "./chart.ts";
import { type Arrow, type Box, type Diagram, LINE, type Rect, wrap } from "./diagram.ts";
import { exitLabels } from "./labels.ts";

/** The position of each top-level state, chosen so that all arrows are straight and none cross. */
const POSITIONS: Record<TopState, Rect> = {
  Pending: { x: 44, y: 32, width: 456, height: 92 },
  Creating: { x: 166, y: 222, width: 334, height: 92 },
  Available: { x: 44, y: 378, width: 456, height: 92 },
  Drifted: { x: 734, y: 32, width: 140, height: 438 },
  Deleting: { x: 44, y: 556, width: 320, height: 92 },
  Finalized: { x: 606, y: 556, width: 268, height: 92 },
};

/** The dashed frame around the states before deletion. An arrow from the frame applies to all of them. */
const FRAME: Rect = { x: 12, y: 12, width: 876, height: 478 };

/** Returns the overview diagram, which shows the top-level states. */
export function layOutOverview(root: ChartState): Diagram {
  const rectOf = (path: string) => POSITIONS[path as TopState];
  const live = root.states.filter(({ path }) => rectOf(path).y < FRAME.height);
  const isShared = (handler: Handler) =>
    live.every(({ handlers }) => handlers.some((other) => JSON.stringify(other) === JSON.stringify(handler)));
  const arrowsFrom = (from: string[], rect: Rect, handlers: Handler[]) =>
    [...exitLabels(root, handlers)].map(([to, lines]) => ({ from, to, ...connect(rect, rectOf(to), lines) }));

  const { x, y } = rectOf(root.initial!);
  const arrows: Arrow[] = [
    { from: [], to: root.initial!, points: [[x - 22, y + 24], [x, y + 24]] },
    ...arrowsFrom(live.map(({ path }) => path), FRAME, [
      ...live[0]!.handlers.filter(isShared),
      ...root.handlers,
    ]),
    ...root.states.flatMap(({ path, handlers }) =>
      arrowsFrom([path], rectOf(path), handlers.filter((handler) => !isShared(handler)))
    ),
  ];
  const boxes = root.states.map(({ path, kind, opens, description }): Box => {
    const rect = rectOf(path);
    return { ...rect, path, kind, opens, title: path, note: "", lines: wrap(description, rect.width - 24) };
  });
  return {
    path: "",
    description:
      "Each line of an arrow's label is an event and the [guard] that must be true. An arrow from the dashed frame applies to every state inside it.",
    height: Math.max(...boxes.map(({ y, height }) => y + height)) + 12,
    boxes: [{ ...FRAME, kind: "group", path: "", title: "", note: "", lines: [] }, ...boxes],
    arrows,
  };
}

/** Draws a straight arrow from box `a` to box `b`, leaving room for an arrow in the opposite direction. */
function connect(a: Rect, b: Rect, lines: string[]): Pick<Arrow, "points" | "label"> {
  const left = Math.max(a.x, b.x);
  const right = Math.min(a.x + a.width, b.x + b.width);
  const top = Math.max(a.y, b.y);
  const bottom = Math.min(a.y + a.height, b.y + b.height);
  const middle = (top + bottom) / 2;
  const textHeight = lines.length * LINE;
  if (left < right) {
    const [x, start, end] = a.y < b.y ? [left + 18, bottom, top] : [right - 18, top, bottom];
    return { points: [[x, start], [x, end]], label: { x: x + 8, y: middle - textHeight / 2 + 16, lines } };
  }
  const [y, start, end] = a.x < b.x ? [middle - 12, right, left] : [middle + 2, left, right];
  const label = { x: right + 14, y: a.x < b.x ? y - textHeight + 6 : y + 19, lines };
  return { points: [[start, y], [end, y]], label };
}
