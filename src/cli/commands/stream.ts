/**
 * The hidden `stream` command, which only Jobs run.
 *
 * @module
 */
import { runStreamer } from "../../backups/streamer/streamer.ts";
import { systemClock } from "../../util/clock.ts";
import { systemRandom } from "../../util/random.ts";

/** Runs the streamer and returns its exit code. */
export async function runStream(): Promise<number> {
  const config = JSON.parse(variable("STREAM_CONFIG"));
  const folder = variable("STREAM_DIR");
  const { exitCode, message = "" } = await runStreamer(config, folder, systemClock, systemRandom);
  await Deno.writeTextFile(variable("RESULT_FILE"), message);
  return exitCode;
}

function variable(name: string): string {
  const value = Deno.env.get(name);
  if (value === undefined) {
    throw new Error(`${name} is not set. Only the operator's Jobs can run this command.`);
  }
  return value;
}

if (import.meta.main) Deno.exit(await runStream());
