/**
 * The `statechart` command, which prints the state machine.
 *
 * @module
 */
import { CHILD_MACHINES, diagramStates } from "../../dashboard/chart/chart.ts";
import { layOut } from "../../dashboard/chart/layout.ts";
import { toMermaid } from "../../dashboard/chart/mermaid.ts";
import { toSvg } from "../../dashboard/chart/svg.tsx";
import { databaseMachine } from "../../statechart/machine.ts";
import type { StateConfig } from "../../statechart/setup.ts";
import type { StatechartOptions } from "../flags/statechart.ts";

/**
 * Renders the overview or one state in the requested format. The formats `json` and `stately` hold the whole
 * machine that has the state, because transitions lead out of it.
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
  // Guards, actions and actors are referred to by name, so the configuration loads without its functions.
  const { config } = CHILD_MACHINES.find(({ id }) => id === state) ?? databaseMachine;
  switch (format) {
    case "mermaid":
      return toMermaid(root);
    case "svg":
      return toSvg(layOut(root));
    case "json":
      return `${JSON.stringify(config, null, 2)}\n`;
    case "stately":
      return 'import { createMachine } from "xstate";\n\n' +
        `export const machine = createMachine(${JSON.stringify(config, collapseOperations, 2)});\n`;
  }
}

/**
 * A replacer for `JSON.stringify` that turns each operation into one state, and omits the internal `meta`.
 * Every operation has the same four substates, which would make the chart more than three times as large.
 */
function collapseOperations(key: string, value: StateConfig | undefined): unknown {
  if (key === "meta") return undefined;
  const operation = value?.meta?.operation;
  if (operation === undefined) return value;
  return { ...value, initial: undefined, states: undefined, invoke: { src: operation } };
}
