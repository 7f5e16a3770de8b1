/**
 * `demo lose-server [NAME]` destroys one of the demo's PostgreSQL servers.
 *
 * @module
 */
import { askDemo, type ToolEnvironment } from "./tool.ts";

/** Runs `demo lose-server` with the given arguments. */
export async function runTool(args: readonly string[], { directory, print }: ToolEnvironment): Promise<void> {
  if (args.length > 1) throw new Error("Usage: demo lose-server [[NAMESPACE/]NAME | HOST:PORT]");
  await print(await askDemo(directory, "lose-server", args[0]));
}
