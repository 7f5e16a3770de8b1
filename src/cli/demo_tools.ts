/**
 * The demo's subcommands. Neither this module nor a subcommand imports the operator or a package from JSR.
 *
 * @module
 */
import type { Output } from "./output.ts";

/** Where a running demo keeps its files. */
export const DEMO_DIRECTORY = ".demo";

const DEMO_TOOLS = {
  kubectl: () => import("../demo/tools/kubectl.ts"),
  edb: () => import("../demo/tools/edb.ts"),
  crash: () => import("../demo/tools/crash.ts"),
  "lose-server": () => import("../demo/tools/lose_server.ts"),
  psql: () => import("../demo/tools/psql.ts"),
  console: () => import("../demo/tools/console.ts"),
};

/** A subcommand and its arguments. */
export interface DemoTool {
  readonly command: "demo-tool";
  readonly tool: keyof typeof DEMO_TOOLS;
  readonly args: readonly string[];
}

/** The demo's subcommands parse their own arguments, so those are passed on unchanged. Only the plugin has its own help. */
export function parseDemoTool([command, name, ...args]: readonly string[]): DemoTool | undefined {
  const tool = (Object.keys(DEMO_TOOLS) as DemoTool["tool"][]).find((each) => each === name);
  if (command !== "demo" || tool === undefined) return undefined;
  if (tool === "kubectl" && args[0] === "edb") return parseDemoTool([command, ...args]);
  const wantsHelp = args.includes("--help") || args.includes("-h");
  return wantsHelp && tool !== "edb" ? undefined : { command: "demo-tool", tool, args };
}

/** Runs a subcommand, and returns its exit code. */
export async function runDemoTool({ tool, args }: DemoTool, print: Output["stdout"]): Promise<number> {
  const { runTool } = await DEMO_TOOLS[tool]();
  return await runTool(args, { directory: DEMO_DIRECTORY, print }) ?? 0;
}
