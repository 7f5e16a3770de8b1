/**
 * A diagram with its coordinates, in pixels. The documentation and the dashboard render the same data.
 *
 * @module
 */
import type { ChartState } from "./chart.ts";

/** The width of every diagram, which fits a README. */
export const WIDTH = 900;
/** The height of a line of text. */
export const LINE = 14;

/** One diagram: either the overview of the top-level states, or the inside of one state. */
export interface Diagram {
  /** The path of the state whose children are shown, such as `Drifted.spec`. Empty for the overview. */
  readonly path: string;
  readonly description: string;
  /** The caption that explains the bold arrows. */
  readonly normalPath?: string;
  readonly height: number;
  readonly boxes: readonly Box[];
  readonly arrows: readonly Arrow[];
  readonly boundary?: Boundary;
}

/** A labeled horizontal line, which the arrows cross in one direction only. */
export interface Boundary extends Omit<Rect, "height"> {
  readonly title: string;
  readonly note: string;
}

/** A rectangle. */
export interface Rect {
  readonly x: number;
  readonly y: number;
  readonly width: number;
  readonly height: number;
}

/** A box in a diagram: a state, a link to a state that is drawn elsewhere, or a frame around states. */
export interface Box extends Rect {
  readonly kind: ChartState["kind"] | "reference" | "exit" | "group";
  readonly path: string;
  readonly title: string;
  readonly note: string;
  readonly lines: readonly string[];
  /** Lines below the description that say how long the state lasts, and what follows. */
  readonly details?: readonly string[];
  readonly opens?: string | undefined;
  /** For a choice with its own diagram, the paths of the states that are drawn only there. */
  readonly covers?: readonly string[];
}

/** A line with a label. */
export interface Arrow {
  /** The paths of the source states. The initial arrow has none. */
  readonly from: readonly string[];
  /** The path of the target state. Unset for a shared line segment that forks into several arrows. */
  readonly to?: string;
  readonly points: readonly (readonly [x: number, y: number])[];
  /** Whether the arrow is on the normal path or, if one actor is shown, led to its state. */
  readonly bold?: boolean;
  readonly label?: {
    readonly x: number;
    readonly y: number;
    readonly lines: readonly string[];
    readonly notes?: readonly string[];
  };
}

/** Breaks text into lines, estimating their width from the average character. */
export function wrap(text: string, width: number): string[] {
  const line = new RegExp(`\\S.{0,${Math.floor(width / 5.6) - 1}}(?= |$)|\\S+`, "g");
  return text.match(line) ?? [];
}
