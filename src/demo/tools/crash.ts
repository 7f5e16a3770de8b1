/**
 * `demo crash NAME` crashes the actor of a resource.
 *
 * @module
 */
import { askDemo, type ToolEnvironment } from "./tool.ts";

/** Runs `demo crash` with the given arguments. */
export async function runTool(args: readonly string[], { directory, print }: ToolEnvironment): Promise<void> {
  if (args.length !== 1) throw new Error("Usage: demo crash [NAMESPACE/]NAME");
  await print(await askDemo(directory, "crash", args[0]));
}
