/**
 * Runs commands and background servers. Servers are detached so that they can outlive a test file. Each
 * has a log file and a PID file.
 */
import { delay } from "@std/async";

export interface Output {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export interface RunOptions {
  readonly cwd?: string;
  readonly env?: Record<string, string>;
  readonly stdin?: string;
  /** @default 60000 */
  readonly timeoutMs?: number;
}

/** Runs a command and returns its output. Throws if it cannot start or times out. */
export async function run(
  command: string,
  args: readonly string[],
  options: RunOptions = {},
): Promise<Output> {
  const timeoutMs = options.timeoutMs ?? 60_000;
  let child: Deno.ChildProcess;
  try {
    child = new Deno.Command(command, {
      args: [...args],
      stdin: options.stdin === undefined ? "null" : "piped",
      stdout: "piped",
      stderr: "piped",
      ...(options.cwd === undefined ? {} : { cwd: options.cwd }),
      ...(options.env === undefined ? {} : { env: options.env }),
    }).spawn();
  } catch (cause) {
    throw new Error(`Starting "${command}" failed: is it installed and on PATH?`, { cause });
  }
  let timedOut = false;
  const timer = setTimeout(() => {
    timedOut = true;
    child.kill("SIGKILL");
  }, timeoutMs);
  try {
    const writing = options.stdin === undefined ? undefined : writeStdin(child, options.stdin);
    const output = await child.output();
    await writing;
    if (timedOut) throw new Error(`Running "${command} ${args.join(" ")}" took longer than ${timeoutMs} ms`);
    const text = new TextDecoder();
    return { code: output.code, stdout: text.decode(output.stdout), stderr: text.decode(output.stderr) };
  } finally {
    clearTimeout(timer);
  }
}

async function writeStdin(child: Deno.ChildProcess, text: string): Promise<void> {
  const writer = child.stdin.getWriter();
  try {
    await writer.write(new TextEncoder().encode(text));
    await writer.close();
  } catch (error) {
    // If the command exits before reading its input, its own output explains the failure.
    if (!(error instanceof Deno.errors.BrokenPipe)) throw error;
  }
}

/** Runs a command and returns its standard output. Throws if the exit code is not 0. */
export async function runOrThrow(
  command: string,
  args: readonly string[],
  options: RunOptions = {},
): Promise<string> {
  const output = await run(command, args, options);
  if (output.code !== 0) {
    throw new Error(
      `Running "${command} ${args.join(" ")}" failed with exit code ${output.code}: ${
        (output.stderr || output.stdout).trim()
      }`,
    );
  }
  return output.stdout;
}

export interface BackgroundCommand {
  /** The base name of the log and PID files in `dir`. */
  readonly name: string;
  readonly dir: string;
  readonly command: string;
  readonly args: readonly string[];
  readonly env?: Record<string, string>;
}

/** Starts a detached process and returns its PID. */
export async function startBackground(process: BackgroundCommand): Promise<number> {
  const { dir, name, command, args, env = {} } = process;
  const script = 'log=$1; shift; "$@" >> "$log" 2>&1 < /dev/null & echo $!';
  const pid = Number(
    (await runOrThrow("sh", ["-c", script, "sh", `${dir}/${name}.log`, command, ...args], { cwd: dir, env }))
      .trim(),
  );
  await Deno.writeTextFile(`${dir}/${name}.pid`, `${pid}\n`);
  return pid;
}

/** Returns the PID of a background process, or `undefined` if it has no PID file. */
export async function backgroundPid(dir: string, name: string): Promise<number | undefined> {
  try {
    return Number((await Deno.readTextFile(`${dir}/${name}.pid`)).trim());
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return undefined;
    throw error;
  }
}

/** Checks whether a process is running. A zombie counts until its last thread exits and frees its ports. */
export async function isRunning(pid: number): Promise<boolean> {
  const probe = await run("sh", [
    "-c",
    'kill -0 "$1" 2> /dev/null || exit 1; ls "/proc/$1/task" 2> /dev/null | wc -l; cat "/proc/$1/stat" 2> /dev/null || true',
    "sh",
    `${pid}`,
  ]);
  if (probe.code !== 0) return false;
  const [, threads, dead] = /^\s*(\d+)\s+\d+ \(.*\) ([ZX])? ?/s.exec(probe.stdout) ?? [];
  return dead === undefined || Number(threads) > 1;
}

/** Signals a background process and waits for it to exit. Sends SIGKILL after 10 seconds. */
export async function stopBackground(
  dir: string,
  name: string,
  signal: Deno.Signal = "SIGKILL",
): Promise<void> {
  const pid = await backgroundPid(dir, name);
  if (pid === undefined) return;
  kill(pid, signal);
  if (!await waitForExit(pid, 10_000)) {
    kill(pid, "SIGKILL");
    if (!await waitForExit(pid, 10_000)) {
      throw new Error(`${name} (PID ${pid}) is still running after SIGKILL`);
    }
  }
  await Deno.remove(`${dir}/${name}.pid`);
}

async function waitForExit(pid: number, withinMs: number): Promise<boolean> {
  const end = performance.now() + withinMs;
  while (await isRunning(pid)) {
    if (performance.now() > end) return false;
    await delay(50);
  }
  return true;
}

function kill(pid: number, signal: Deno.Signal): void {
  try {
    Deno.kill(pid, signal);
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error; // The process has already exited.
  }
}

/**
 * Starts a watchdog that kills the background processes of `dir` and removes `dir` when the test process
 * exits, even by SIGKILL. The watchdog exits early if `dir` is removed.
 */
export async function cleanUpOnExit(dir: string): Promise<void> {
  // Reading from an empty pipe waits like `sleep`, but starts no process.
  const script = `mkfifo "$2.pipe" && exec <> "$2.pipe" && rm "$2.pipe" || exit
    (
      while kill -0 "$1" && [ -d "$2" ]; do read -t 1; done
      for f in "$2"/*.pid; do [ -f "$f" ] && kill -9 "$(cat "$f")"; done
      rm -rf "$2"
    ) <&0 > /dev/null 2>&1 &`;
  await runOrThrow("bash", ["-c", script, "bash", `${Deno.pid}`, dir]);
}

/** Returns unused loopback ports below the ephemeral range. */
export function freePorts(count: number): number[] {
  const held: Deno.Listener[] = [];
  try {
    for (let tries = 0; held.length < count; tries++) {
      if (tries > 1_000) throw new Error(`Finding ${count} free ports failed after ${tries} tries`);
      try {
        held.push(Deno.listen({ hostname: "127.0.0.1", port: 20_000 + Math.floor(Math.random() * 12_000) }));
      } catch (error) {
        if (!(error instanceof Deno.errors.AddrInUse)) throw error;
      }
    }
    return held.map((listener) => (listener.addr as Deno.NetAddr).port);
  } finally {
    for (const listener of held) listener.close();
  }
}
