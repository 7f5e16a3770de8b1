/**
 * Initializes, starts and stops a PostgreSQL server.
 *
 * The server runs detached, so it survives an operator crash. The next operator finds it through
 * postmaster.pid.
 *
 * @module
 */
import type { Clock } from "../../util/clock.ts";
import type { Random } from "../../util/random.ts";
import { DeadlineError, sleep, withDeadline } from "../../util/wait.ts";
import { pathExists } from "../files.ts";
import {
  asServer,
  chownToServer,
  processesOf,
  signalServer,
  usesDataFolder,
  waitForExit,
} from "./processes.ts";
import { SUPERUSER } from "./sql.ts";

/** Timeouts for startup, fast shutdown and immediate shutdown. */
const START_MS = 60_000;
const FAST_MS = 10_000;
const IMMEDIATE_MS = 5_000;
const POLL_MS = 20;
/**
 * The range of ports for PostgreSQL servers. It is below the ephemeral ports, so that an outgoing connection
 * cannot occupy the port of a stopped server.
 */
const PORTS = { from: 20_000, count: 12_000 };

/** Settings for a small, loopback-only server, so that many fit on one machine. */
const SETTINGS: Readonly<Record<string, string | number>> = {
  listen_addresses: "127.0.0.1",
  unix_socket_directories: "",
  password_encryption: "scram-sha-256",
  shared_buffers: "16MB",
  max_connections: 50,
  wal_level: "minimal",
  max_wal_senders: 0,
  min_wal_size: "32MB",
  max_wal_size: "256MB",
  jit: "off",
  dynamic_shared_memory_type: "mmap", // Keeps shared memory in the data folder, so a delete frees it.
  logging_collector: "on",
  log_filename: "postgres-%a.log", // One file per weekday, which keeps a week of logs.
  log_truncate_on_rotation: "on",
  log_rotation_size: 0,
};

/** Options for {@linkcode LocalServer}. */
export interface LocalServerOptions {
  readonly clock: Clock;
  readonly random: Random;
  /** The server's own folder, which {@linkcode LocalServer.initialize} creates. */
  readonly folder: string;
  /** Returns the folder that contains the PostgreSQL executables. */
  readonly binaries: () => Promise<string>;
}

/** A server's process. */
export interface RunningServer {
  readonly pid: number;
  readonly port: number;
  /** Resolves once the process is gone, for whatever reason. */
  readonly ended: Promise<void>;
}

/** A PostgreSQL server. Its methods must not be called concurrently. */
export class LocalServer {
  readonly #data: string;
  #running: Omit<RunningServer, "port"> | undefined;

  constructor(private readonly options: LocalServerOptions) {
    this.#data = `${options.folder}/data`;
  }

  /** Runs initdb, after removing anything left by an earlier attempt. */
  async initialize(superuserPassword: string): Promise<void> {
    await this.remove();
    const { folder, binaries } = this.options;
    const bin = await binaries();
    await Deno.mkdir(folder, { recursive: true, mode: 0o700 });
    const passwordFile = `${folder}/password`;
    await Deno.writeTextFile(passwordFile, superuserPassword, { mode: 0o600 });
    await chownToServer(passwordFile);
    await chownToServer(folder);
    const output = await new Deno.Command(`${bin}/initdb`, {
      args: [
        ...["-D", this.#data, "-U", SUPERUSER, "-A", "scram-sha-256", `--pwfile=${passwordFile}`],
        ...["--no-locale", "-E", "UTF8", "--no-sync", "--no-instructions"],
      ],
      ...asServer(),
    }).output();
    if (!output.success) {
      const why = new TextDecoder().decode(output.stderr).trim().slice(-400);
      throw new Error(`initdb exited with code ${output.code}: ${why}`);
    }
    await Deno.remove(passwordFile);
  }

  /** Reattaches to a server that an earlier operator process started, if it is still running. */
  async adopt(signal: AbortSignal): Promise<RunningServer | undefined> {
    const { pid } = await this.#pidFile();
    if (pid === undefined || !await usesDataFolder(pid, this.#data)) return undefined;
    const running = this.#track({ pid, ended: waitForExit(this.options.clock, pid, this.#data) });
    const port = await this.#ready(running, signal);
    return port === undefined ? undefined : { ...running, port };
  }

  /** Starts the server and waits until it accepts connections. On failure, the error includes its stderr. */
  async start(port: number, signal: AbortSignal): Promise<RunningServer> {
    const bin = await this.options.binaries();
    const settings = Object.entries({ ...SETTINGS, port });
    const child = new Deno.Command(`${bin}/postgres`, {
      args: ["-D", this.#data, ...settings.flatMap(([key, value]) => ["-c", `${key}=${value}`])],
      ...asServer(),
      stdout: "null",
      stderr: "piped", // Only startup errors appear here. Later output goes to the log files.
      detached: true,
    }).spawn();
    const stderr = new OutputCapture(child.stderr);
    const running = this.#track({ pid: child.pid, ended: child.status.then(() => {}) });
    const ready = await this.#ready(running, signal) !== undefined;
    if (!ready) await this.#end(running);
    await stderr.stop();
    if (!ready) {
      signal.throwIfAborted();
      throw new Error(
        `Starting PostgreSQL on port ${port} failed: ${stderr.text.trim().slice(-400) || "no output"}`,
      );
    }
    return { ...running, port };
  }

  /** Stops the server, disconnecting clients and keeping the data. */
  async stop(): Promise<void> {
    if (this.#running !== undefined) return await this.#end(this.#running);
    const { pid } = await this.#pidFile();
    if (pid !== undefined) await this.#stopOrphan(pid);
  }

  /** Stops all processes that use the server's folder, and removes the folder. */
  async remove(): Promise<void> {
    await this.stop();
    if (!await pathExists(this.options.folder)) return;
    // `stop` finds only the process in postmaster.pid. Also kill a leftover initdb or a server that has not
    // written that file yet.
    for (const pid of await processesOf(this.#data)) await this.#stopOrphan(pid, "SIGKILL");
    await Deno.remove(this.options.folder, { recursive: true });
  }

  /** Returns a free loopback port that is not in `taken`. */
  freePort(taken: ReadonlySet<number>): number {
    for (let tries = 0; tries < 1_000; tries++) {
      const port = PORTS.from + Math.floor(this.options.random.next() * PORTS.count);
      if (taken.has(port)) continue;
      try {
        Deno.listen({ hostname: "127.0.0.1", port }).close();
        return port;
      } catch (error) {
        if (!(error instanceof Deno.errors.AddrInUse)) throw error;
      }
    }
    throw new Error("Cannot find a free port for the PostgreSQL server after 1000 attempts");
  }

  #track(running: Omit<RunningServer, "port">): Omit<RunningServer, "port"> {
    this.#running = running;
    running.ended.then(() => {
      if (this.#running === running) this.#running = undefined;
    });
    return running;
  }

  /** Stops a process that is not a child of this one. */
  async #stopOrphan(pid: number, first?: Deno.Signal): Promise<void> {
    const over = new AbortController();
    const ended = waitForExit(this.options.clock, pid, this.#data, over.signal);
    ended.catch(() => {}); // Avoid an unhandled rejection when `over` is aborted below.
    try {
      await this.#end({ pid, ended }, first);
    } finally {
      over.abort();
    }
  }

  async #end({ pid, ended }: Omit<RunningServer, "port">, first: Deno.Signal = "SIGINT"): Promise<void> {
    const { clock } = this.options;
    const steps = [[first, FAST_MS], ["SIGQUIT", IMMEDIATE_MS], ["SIGKILL", IMMEDIATE_MS]] as const;
    const action = `Stopping PostgreSQL (pid ${pid})`;
    for (const [signal, ms] of steps) {
      await signalServer(pid, this.#data, signal);
      const over = withDeadline({ clock, ms, action }, () => ended).then(() => true, (error: unknown) => {
        if (error instanceof DeadlineError) return false;
        throw error;
      });
      if (await over) return;
    }
    throw new Error(`${action} failed: still running after SIGKILL`);
  }

  /** Returns the port once the server accepts connections, or `undefined` if it exits or times out. */
  async #ready(
    { pid, ended }: Omit<RunningServer, "port">,
    signal: AbortSignal,
  ): Promise<number | undefined> {
    const { clock } = this.options;
    const end = clock.monotonic() + START_MS;
    let over = false;
    ended.then(() => {
      over = true;
    });
    while (clock.monotonic() < end && !over && !signal.aborted) {
      const file = await this.#pidFile();
      if (file.pid === pid && file.status === "ready") return file.port;
      await sleep(clock, POLL_MS);
    }
    return undefined;
  }

  async #pidFile(): Promise<{ pid?: number; port?: number; status?: string }> {
    let text: string;
    try {
      text = await Deno.readTextFile(`${this.#data}/postmaster.pid`);
    } catch (error) {
      if (error instanceof Deno.errors.NotFound || error instanceof Deno.errors.NotADirectory) return {};
      throw error;
    }
    const [pid, _data, _start, port, _sockets, _address, _memory, status] = text.split("\n");
    if (!/^\d+$/.test(pid ?? "")) return {};
    return { pid: Number(pid), port: Number(port), status: status?.trim() ?? "" };
  }
}

/** Captures the beginning of a process's output. */
class OutputCapture {
  text = "";
  readonly #reader: ReadableStreamDefaultReader<Uint8Array>;
  readonly #reading: Promise<void>;

  constructor(stream: ReadableStream<Uint8Array>) {
    this.#reader = stream.getReader();
    this.#reading = this.#read().catch(() => {});
  }

  async #read(): Promise<void> {
    const decoder = new TextDecoder();
    while (this.text.length < 10_000) {
      const { value, done } = await this.#reader.read();
      if (done) return;
      this.text += decoder.decode(value, { stream: true });
    }
  }

  async stop(): Promise<void> {
    await this.#reader.cancel().catch(() => {});
    await this.#reading;
  }
}
