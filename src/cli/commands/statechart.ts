/**
 * The `statechart` command, which prints the state machine.
 *
 * @module
 */
import { diagramStates } from "../../dashboard/chart/chart.ts";
import { layOut } from "../../dashboard/chart/layout.ts";
import { toMermaid } from "../../dashboard/chart/mermaid.ts";
import { toSvg } from "../../dashboard/chart/svg.tsx";
import type { StatechartOptions } from "../flags/statechart.ts";

/** The version of the JSON output. Raise it for incompatible changes. */
const JSON_FORMAT = 2;

/**
 * Renders the overview or one state in the requested format.
 *
 * @throws {Error} If the state has no diagram.
 */
export function drawStatechart({ format, state = "" }: StatechartOptions): string {
  const states = diagramStates();
  const root = states.find(({ path }) => path === state);
  if (root === undefined) {
    const names = states.flatMap(({ path }) => path || []).join(", ");
    throw new Error(`State "${state}" has no diagram. Set --state to one of: ${names}`);
  }
  switch (format) {
    case "mermaid":
      return toMermaid(root);
    case "svg":
      return toSvg(layOut(root));
    case "json":
      return `${JSON.stringify({ format: JSON_FORMAT, root }, null, 2)}\n`;
  }
}
