/**
 * Starts the program. It imports almost nothing, so that signals are handled before the rest is loaded.
 *
 * @module
 */
import { exitOnEarlySignal } from "./signals.ts";

/** Runs a command and returns its exit code. */
export async function main(args: readonly string[]): Promise<number> {
  exitOnEarlySignal();
  if (args[0] === "stream") return await (await import("./commands/stream.ts")).runStream();
  const { run } = await import("./run.ts");
  return await run(args);
}
