/**
 * Runs a Job's program in a process group that cannot outlive the operator.
 *
 * @module
 */
import { join } from "node:path";
import type { ProgramExit } from "../job_outcome.ts";
import type { JobRequest } from "../jobs_port.ts";
import SUPERVISOR from "./supervisor.sh" with { type: "text" };

/** The size of a pod's termination message, in characters. */
const RESULT_LIMIT = 4_096;

/** Returns whether the program that runs in `folder` has created its `READY_FILE`. */
export async function isReady(folder: string): Promise<boolean> {
  return await readIfPresent(join(folder, "ready")) !== undefined;
}

/**
 * Runs a program with no other variables than `env` and those that name its files, and returns how it ended.
 * `folder` must not exist, and is removed afterward. Aborting `signal` kills the program.
 */
export async function runProgram(
  { command, env }: Pick<JobRequest, "command" | "env">,
  folder: string,
  signal: AbortSignal,
): Promise<ProgramExit> {
  signal.throwIfAborted();
  const files = { TMPDIR: folder, READY_FILE: join(folder, "ready"), RESULT_FILE: join(folder, "result") };
  const supervisor = new Deno.Command("bash", {
    args: ["--norc", "-c", SUPERVISOR, "externaldatabase-job", ...command],
    clearEnv: true,
    env: { ...env, ...files },
    // A signal to the operator's process group, such as Ctrl-C, must not end the supervisor before it cleans up.
    detached: true,
    stdin: "piped",
    stdout: "null",
    stderr: "piped",
  }).spawn();
  const input = supervisor.stdin.getWriter();
  const stop = () => input.abort();
  signal.addEventListener("abort", stop);
  try {
    const { code, stderr } = await supervisor.output();
    const result = (await readIfPresent(files.RESULT_FILE))?.slice(0, RESULT_LIMIT);
    return { exitCode: code, message: result ?? (code === 0 ? "" : new TextDecoder().decode(stderr)) };
  } finally {
    signal.removeEventListener("abort", stop);
    await stop();
  }
}

async function readIfPresent(path: string): Promise<string | undefined> {
  try {
    return await Deno.readTextFile(path);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return undefined;
    throw error;
  }
}
