/**
 * Finds and signals PostgreSQL processes. Pids can be reused, so a process is signaled only if its command
 * line names the expected data folder.
 *
 * @module
 */
import process from "node:process";
import type { Clock } from "../../util/clock.ts";
import { sleep } from "../../util/wait.ts";

/** The ID of the user `nobody`. It is used instead of root, because PostgreSQL refuses to run as root. */
const NOBODY = 65_534;
const POLL_MS = 200;
const POLLS_PER_VERIFICATION = 10;

/** Returns the user to run servers as, or `undefined` to use the current user. */
export function serverUser(): { readonly uid: number; readonly gid: number } | undefined {
  return Deno.uid() === 0 ? { uid: NOBODY, gid: NOBODY } : undefined;
}

/** Returns the options that run a command as the same user as PostgreSQL. */
export function asServer(): Pick<Deno.CommandOptions, "uid" | "gid" | "cwd" | "env" | "stdin"> {
  const user = serverUser();
  return { ...user, ...(user === undefined ? {} : { cwd: "/" }), env: { LC_ALL: "C" }, stdin: "null" };
}

/** Gives a file or folder to the user who runs PostgreSQL. */
export async function chownToServer(path: string): Promise<void> {
  const user = serverUser();
  if (user !== undefined) await Deno.chown(path, user.uid, user.gid);
}

/** Returns true if the process exists, even as a zombie. */
function exists(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as { code?: string }).code === "EPERM";
  }
}

/** Returns true if `pid` is a live PostgreSQL process that uses the data folder `data`. */
export async function usesDataFolder(pid: number, data: string): Promise<boolean> {
  if (!exists(pid)) return false;
  if (Deno.build.os === "linux") {
    // Use a subprocess, because Deno can read /proc only with --allow-all.
    const [command = "", option, folder] = (await outputOf("cat", [`/proc/${pid}/cmdline`])).split("\0");
    return COMMAND.test(command) && option === "-D" && folder === data;
  }
  const line = await outputOf("ps", ["-ww", "-o", "command=", "-p", `${pid}`]);
  return COMMAND.test(line.slice(0, line.indexOf(" -D "))) && line.includes(` -D ${data} -`);
}

const COMMAND = /\/bin\/(postgres|initdb)$/;

/** Pids of all PostgreSQL processes that were started on the data folder `data`. */
export async function processesOf(data: string): Promise<number[]> {
  const pids = Deno.build.os === "linux"
    ? (await outputOf("sh", ["-c", 'grep -alsF -- "$1" /proc/[0-9]*/cmdline', "sh", data])).match(/\d+/g) ??
      []
    : (await outputOf("ps", ["-axo", "pid="])).trim().split(/\s+/);
  const found: number[] = [];
  for (const pid of pids.map(Number)) if (await usesDataFolder(pid, data)) found.push(pid);
  return found;
}

/** The standard output of a command, whatever its exit code. */
async function outputOf(command: string, args: string[]): Promise<string> {
  const options = { args, stdin: "null", stderr: "null" } as const;
  return new TextDecoder().decode((await new Deno.Command(command, options).output()).stdout);
}

/** Signals a process if it is still a PostgreSQL process that uses the data folder `data`. */
export async function signalServer(pid: number, data: string, signal: Deno.Signal): Promise<void> {
  if (!await usesDataFolder(pid, data)) return;
  try {
    Deno.kill(pid, signal);
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  }
}

/** Waits for a process that is not a child of this one to exit. */
export async function waitForExit(
  clock: Clock,
  pid: number,
  data: string,
  signal?: AbortSignal,
): Promise<void> {
  for (let polls = 0; exists(pid); polls++) {
    // Occasionally check that the PID is still this server. It could be a zombie, or reused by another
    // process.
    if (polls % POLLS_PER_VERIFICATION === 0 && !await usesDataFolder(pid, data)) return;
    await sleep(clock, POLL_MS, signal);
  }
}
