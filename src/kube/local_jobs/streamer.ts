/**
 * Prepares the streamer of a local Job.
 *
 * @module
 */
import { fileURLToPath } from "node:url";
import { streamerFlags } from "../streamer_flags.ts";
import KEEPER from "./folder_keeper.sh" with { type: "text" };

/** The variables with which Deno finds the packages that it has cached for the operator. */
const INHERITED = ["HOME", "XDG_CACHE_HOME", "DENO_DIR", "NPM_CONFIG_REGISTRY"];

/** Creates the folder that a Job's programs share. It is removed when `signal` aborts or the operator ends. */
export async function createSharedFolder(path: string, signal: AbortSignal): Promise<void> {
  signal.throwIfAborted();
  const keeper = new Deno.Command("bash", {
    args: ["--norc", "-c", KEEPER, "externaldatabase-stream", path],
    clearEnv: true,
    env: { PATH: "/usr/bin:/bin" },
    detached: true,
    stdin: "piped",
    stdout: "null",
    stderr: "piped",
  }).spawn();
  const input = keeper.stdin.getWriter();
  signal.addEventListener("abort", () => input.abort());
  const { success, stderr } = await keeper.output();
  if (!success) throw new Error(new TextDecoder().decode(stderr).trim());
}

/** Returns the program that runs the streamer from the operator's own code. */
export function streamerProgram(env: Readonly<Record<string, string>>, writable: readonly string[]) {
  const inherited = Object.entries(Deno.env.toObject()).filter(([name]) => INHERITED.includes(name));
  // A file:// URL can name any folder, and its store uses a shell.
  const flags = [...streamerFlags(writable), "--allow-read", "--allow-run=/bin/sh"];
  return {
    command: [Deno.execPath(), "run", ...flags, ...entryPoint()],
    env: { ...Object.fromEntries(inherited), DENO_NO_UPDATE_CHECK: "1", ...env },
  };
}

function entryPoint(): string[] {
  const isBundled = import.meta.url.endsWith(".js");
  if (isBundled) return [fileURLToPath(Deno.mainModule), "stream"];
  // For main.ts, Deno would resolve every module of the operator. The streamer's need nothing from JSR.
  return [fileURLToPath(new URL("../../cli/commands/stream.ts", import.meta.url))];
}
