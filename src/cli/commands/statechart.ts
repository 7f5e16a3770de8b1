/**
 * The `statechart` command, which prints the state machine.
 *
 * @module
 */
import { databaseMachine } from "../../statechart/machine.ts";
import type { StatechartOptions } from "../flags/statechart.ts";

/** Renders the statechart in the requested format. */
export async function drawStatechart(options: StatechartOptions): Promise<string> {
  switch (options.format) {
    case "mermaid":
      return (await import("../../dashboard/chart/mermaid.ts")).toMermaid(databaseMachine);
    case "svg":
      return await (await import("../../dashboard/chart/svg.ts")).toSvg(databaseMachine);
    case "json":
      return (await import("../../dashboard/chart/json.ts")).toJson(databaseMachine);
  }
}
