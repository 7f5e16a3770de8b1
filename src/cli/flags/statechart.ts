/**
 * Flags of the `statechart` command.
 *
 * @module
 */
import type { Flag } from "./flag.ts";

/** Parsed options of the `statechart` command. */
export interface StatechartOptions {
  readonly format: "mermaid" | "svg" | "json" | "stately";
  /** The state whose nested states to draw, such as `Drifted.missing`. Defaults to the top-level states. */
  readonly state?: string | undefined;
}

/** Flags of `statechart`. */
export const STATECHART_FLAGS: readonly Flag[] = [
  {
    name: "format",
    value: "format",
    choices: ["mermaid", "svg", "json", "stately"],
    default: "mermaid",
    description:
      "output format; json is the XState configuration of the whole machine, and stately is code for Stately's editor",
  },
  {
    name: "state",
    value: "path",
    description: "open one state, such as Deleting, Drifted.missing, transfer or connectionSecret",
  },
];
