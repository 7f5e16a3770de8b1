/**
 * The `cloud` command, which serves a mock cloud API over HTTP.
 *
 * @module
 */
import type { Clock } from "../../util/clock.ts";
import type { Logger } from "../../telemetry/log.ts";
import { type Random, seededRandom } from "../../util/random.ts";
import { messageOf } from "../../util/text.ts";
import { aborted } from "../../util/wait.ts";
import { SimulatedCloud } from "../../providers/simulated/cloud.ts";
import { loadFile, saveFile, StateFile } from "../../providers/simulated/disk.ts";
import { serveCloud } from "../../providers/simulated/server.ts";
import { listenOn } from "../runtime/listen.ts";
import type { CloudOptions } from "../flags/cloud.ts";

/** Dependencies of {@linkcode runCloud}. */
export interface CloudEnvironment {
  readonly log: Logger;
  /** Stops the server. */
  readonly signal: AbortSignal;
  readonly clock: Clock;
  /** The simulation's source of randomness. It is ignored if `--seed` is set. */
  readonly random: Random;
  /** Called with the base URL once the server is listening. */
  readonly onListen?: (url: string, cloud: SimulatedCloud) => void;
}

/**
 * Serves the mock cloud API until the signal aborts. Rejects if the state or token file cannot be read or the
 * port is taken.
 */
export async function runCloud(options: CloudOptions, environment: CloudEnvironment): Promise<void> {
  const { log, signal, clock, onListen } = environment;
  const { tokenFile, provisionMs } = options;
  if (tokenFile !== undefined) readTokens(tokenFile); // Report an unreadable file at startup.
  const tokens = tokenFile === undefined ? undefined : () => readTokens(tokenFile);
  const onError = (error: unknown) =>
    log.log("error", messageOf(error), { code: "CloudRequestFailed", ...causeOf(error) });
  const random = options.seed === undefined ? environment.random : seededRandom(options.seed);
  const cloud = new SimulatedCloud({ clock, random });
  if (options.state !== undefined) await loadFile(cloud, options.state);
  if (provisionMs !== undefined) cloud.configure({ provisionMs });
  const file = options.state === undefined ? undefined : new StateFile(cloud, options.state, clock);
  const durable = file && (() => file.durable());
  const serve = () =>
    serveCloud(cloud, { ...options.listen, admin: options.admin, tokens, durable, onError });
  const server = await listenOn(options.listen, "listen", serve);
  try {
    log.log("info", "The simulated cloud is listening", {
      code: "CloudListening",
      url: server.url,
      account: cloud.settings.account,
    });
    onListen?.(server.url, cloud);
    await (file === undefined ? aborted(signal) : file.keep(signal, onError));
  } finally {
    await server.close();
    if (options.state !== undefined) await saveFile(cloud, options.state);
  }
}

function readTokens(path: string): string[] {
  try {
    return Deno.readTextFileSync(path).split("\n").map((line) => line.trim()).filter((line) => line !== "");
  } catch (cause) {
    throw new Error(`Cannot read the bearer tokens from "${path}"`, { cause });
  }
}

function causeOf(error: unknown): { cause?: string } {
  return error instanceof Error && error.cause instanceof Error ? { cause: error.cause.message } : {};
}
