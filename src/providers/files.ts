/**
 * Reads the files that hold tokens and CA bundles.
 *
 * @module
 */
import type { Clock } from "../util/clock.ts";
import { messageOf } from "../util/text.ts";
import { DeadlineError, withDeadline } from "../util/wait.ts";
import { ProviderError } from "./provider.ts";

/** The timeout for reading a configuration file, which may be on a network volume that hangs. */
const READ_TIMEOUT_MS = 5_000;

/** Reads a configuration file with a timeout. `subject` names the file in error messages. */
export async function readConfigFile(
  path: string,
  subject: string,
  { clock, readFile = Deno.readTextFile }: {
    readonly clock: Clock;
    readonly readFile?: ((path: string) => Promise<string>) | undefined;
  },
  signal?: AbortSignal,
): Promise<string> {
  try {
    const action = `Reading ${subject}`;
    return await withDeadline({ clock, ms: READ_TIMEOUT_MS, action, signal }, () => readFile(path));
  } catch (cause) {
    if (cause instanceof DeadlineError || cause instanceof ProviderError || signal?.aborted) throw cause;
    // Deno's message ends with the path, which `subject` already names.
    throw new Error(`${subject} cannot be read: ${messageOf(cause).replace(/: readfile '.*'$/s, "")}`, {
      cause,
    });
  }
}
