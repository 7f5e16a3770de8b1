/** Runs the operator and the cloud as processes that the soak test can kill and restart. @module */
import { usageOf } from "./process_usage.ts";
import { startBackground, stopBackground } from "../e2e/support/process.ts";
import { eventually } from "../support/eventually.ts";
import { denoArgs } from "../unit/cli/support.ts";

/** Returns whether a process is running. A zombie is not. */
export function isRunning(pid: number): boolean {
  try {
    if (!/^\d+ \(.*\) [ZX] /s.test(Deno.readTextFileSync(`/proc/${pid}/stat`))) return true;
    // The main thread has exited. Count the process as running while other threads remain, because they can
    // keep its ports open.
    return [...Deno.readDirSync(`/proc/${pid}/task`)].length > 1;
  } catch {
    return false;
  }
}

export interface ComponentOptions {
  readonly name: string;
  /** Directory for the log and pid files. */
  readonly dir: string;
  readonly env?: Readonly<Record<string, string>>;
  /** Returns the arguments for `main.ts`, given the number of earlier starts. */
  readonly args: (starts: number) => readonly string[];
  readonly permissions: readonly string[];
  readonly ready: () => Promise<boolean>;
}

export class Component {
  #pid: number | undefined;
  #starts = 0;
  #logOffset = 0;
  /** Peak memory use across restarts. */
  peakMiB = 0;

  constructor(private readonly options: ComponentOptions) {}

  get name(): string {
    return this.options.name;
  }

  get starts(): number {
    return this.#starts;
  }

  /** Starts the process and waits until it is ready. */
  async start(): Promise<void> {
    const { name, dir, env = {}, args, permissions, ready } = this.options;
    this.#logOffset = (await this.tail(Infinity)).length;
    this.#pid = await startBackground({
      name,
      dir,
      command: "env", // `env` execs the command, so the pid stays the same.
      args: [
        ...Object.entries(env).map(([key, value]) => `${key}=${value}`),
        ...[Deno.execPath(), ...denoArgs(args(this.#starts++), permissions)],
      ],
    });
    await eventually(
      `the ${name} is ready`,
      async () => {
        if (!this.alive) throw new Error(`Starting the ${name} failed: ${await this.tail()}`);
        return await ready().catch(() => false);
      },
      60_000,
      50,
    );
  }

  get alive(): boolean {
    return this.#pid !== undefined && isRunning(this.#pid);
  }

  /** Updates the peak and returns the current memory use in MiB, or 0 if the process is not running. */
  measure(): number {
    if (this.#pid === undefined || !this.alive) return 0;
    try {
      const usage = usageOf(this.#pid);
      if (usage.peakMiB > this.peakMiB) this.peakMiB = usage.peakMiB;
      return usage.rssMiB;
    } catch {
      return 0; // The process has just exited.
    }
  }

  /** Sends SIGKILL and waits for the process to exit. */
  async kill(): Promise<void> {
    this.measure();
    this.#pid = undefined;
    await stopBackground(this.options.dir, this.options.name);
  }

  signal(signal: "SIGSTOP" | "SIGCONT"): void {
    if (this.#pid !== undefined && this.alive) Deno.kill(this.#pid, signal);
  }

  /** Returns the log since the latest start. */
  async currentLog(): Promise<string> {
    return (await this.tail(Infinity)).slice(this.#logOffset);
  }

  /** Returns the last lines of the log. */
  async tail(lines = 10): Promise<string> {
    const log = await Deno.readTextFile(`${this.options.dir}/${this.options.name}.log`).catch(() => "");
    return log.trimEnd().split("\n").slice(-lines).join("\n");
  }
}
