/**
 * Keeps one local PostgreSQL server in the state that its record, a JSON file, describes.
 *
 * Provider calls only update the record. A background loop does the work in idempotent steps, so it can
 * resume after any failure or crash.
 *
 * @module
 */
import { backoffMs } from "../../util/backoff.ts";
import type { Clock } from "../../util/clock.ts";
import type { Logger } from "../../telemetry/log.ts";
import type { Random } from "../../util/random.ts";
import { messageOf } from "../../util/text.ts";
import { sleep } from "../../util/wait.ts";
import type { Database } from "../provider.ts";
import type { LocalFolder } from "./folder.ts";
import type { LocalRecord } from "./record.ts";
import { LocalServer, type RunningServer } from "./server.ts";
import { changePassword, setUp } from "./sql.ts";
import { databaseOf } from "./view.ts";

/** The backoff before retrying failed work, such as initdb, or restarting a server that exited. */
const RETRY = { baseMs: 500, capMs: 30_000 };
/** If a server ran for at least this long before it exited, its earlier failures no longer count. */
const HEALTHY_MS = 60_000;
/** After this many consecutive failures the database is reported as `Failed`. Retries continue. */
const MAX_FAILURES = 5;

/** Options for {@linkcode Instance}. */
export interface InstanceOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly folder: LocalFolder;
  /** Returns the `bin` folder of a PostgreSQL version. */
  readonly binaries: (version: string) => Promise<string>;
  /** Limits the concurrency of expensive work such as initdb. */
  readonly limited: <T>(work: () => Promise<T>) => Promise<T>;
  /** Returns the ports assigned to all databases. */
  readonly ports: () => ReadonlySet<number>;
}

/** A local database, with the background loop that creates, runs and deletes its PostgreSQL server. */
export class Instance {
  #record: LocalRecord;
  #running: RunningServer | undefined;
  #failures = 0;
  /** Wakes the background loop when the database's record changes or the provider closes. */
  #wake: () => void = () => {};
  #awake = false;
  #writing: Promise<unknown> = Promise.resolve();
  readonly #closing = new AbortController();
  readonly #server: LocalServer;
  readonly #loop: Promise<void>;

  /** Starts managing the database that `record` describes. Calls `onGone` once the database is deleted. */
  constructor(record: LocalRecord, private readonly options: InstanceOptions, onGone: () => void) {
    this.#record = record;
    const { clock, random, folder, binaries } = options;
    this.#server = new LocalServer({
      clock,
      random,
      folder: folder.serverFolder(record.id),
      binaries: () => binaries(record.version),
    });
    this.#loop = this.#run().then((gone) => {
      if (gone) onGone();
    });
  }

  /** The database's settings and lifecycle phase, as last saved to disk. */
  get record(): LocalRecord {
    return this.#record;
  }

  /** Pid of the server, while it runs. */
  get pid(): number | undefined {
    return this.#running?.pid;
  }

  /** The current state of the database. */
  get database(): Database {
    return databaseOf(this.#record, this.#state());
  }

  #state(): Pick<Database, "state" | "providerState" | "unknownState"> {
    const { phase, stale } = this.#record;
    const failed = this.#failures >= MAX_FAILURES;
    if (phase === "deleting") return { state: "Deleting", providerState: "Deleting" };
    if (phase !== "ready") {
      return failed
        ? { state: "Failed", providerState: "CreateFailed" }
        : { state: "Provisioning", providerState: "Provisioning" };
    }
    if (this.#running === undefined) {
      return failed
        ? { state: "Failed", providerState: "CrashLoop" }
        : { state: "Modifying", providerState: "Restarting", unknownState: true };
    }
    const state = stale === true ? "Modifying" : "Available";
    return { state, providerState: state };
  }

  /**
   * Updates the database's record on disk and wakes the background loop to apply it. `change` runs
   * immediately before the write, and returns the new record or `undefined` to skip the write.
   */
  async update(change: (record: LocalRecord) => LocalRecord | undefined): Promise<void> {
    await this.#save(change);
    this.#awake = true;
    this.#wake();
  }

  #save(change: (record: LocalRecord) => LocalRecord | undefined): Promise<void> {
    const write = this.#writing.then(async () => {
      const next = change(this.#record);
      if (next === undefined) return;
      await this.options.folder.save(next);
      this.#record = next;
    });
    this.#writing = write.catch(() => {}); // A failed write must not block the next. The caller gets the error.
    return write;
  }

  /** Stops the background loop and the PostgreSQL server. */
  async close(): Promise<void> {
    this.#closing.abort(new Error("The provider is closing"));
    this.#wake();
    await this.#loop;
    await this.#server.stop();
    this.#running = undefined;
  }

  /** Runs the background loop. Returns true once the database is deleted, or false if the provider closes. */
  async #run(): Promise<boolean> {
    const { signal } = this.#closing;
    const { random, log } = this.options;
    while (!signal.aborted) {
      this.#awake = false;
      try {
        if (await this.#step()) return true;
      } catch (error) {
        if (signal.aborted) return false;
        const why = messageOf(error);
        log.log("warn", "A local database operation failed and will be retried", {
          code: "LocalDatabaseFailed",
          id: this.#record.id,
          error: why,
        });
        await this.#pause(backoffMs(RETRY, this.#failures++, random));
      }
    }
    return false;
  }

  /**
   * Does the work of the current lifecycle phase, such as initdb. Returns true once the database is deleted.
   */
  async #step(): Promise<boolean> {
    const { folder, limited, log } = this.options;
    const { id, phase, superuserPassword, username, verifier, database } = this.#record;
    switch (phase) {
      case "deleting":
        await this.#server.remove();
        this.#running = undefined;
        await folder.forget(id);
        log.log("info", "Deleted a local database", { code: "LocalDatabaseDeleted", id });
        return true;
      case "new":
        await limited(() => this.#server.initialize(superuserPassword));
        await this.#advance("new", { phase: "initialized" });
        return false;
      case "initialized": {
        const { port } = await this.#start();
        await setUp({ port, password: superuserPassword }, { database, username, verifier });
        this.#failures = 0;
        await this.#advance("initialized", { phase: "ready" });
        return false;
      }
      case "ready": {
        const running = await this.#start();
        await this.#renewPassword(running.port);
        await this.#waitForChange(running);
        return false;
      }
    }
  }

  /**
   * Saves `change` if the database is still in phase `from`. A concurrent delete may have changed the phase.
   */
  async #advance(from: LocalRecord["phase"], change: Partial<LocalRecord>): Promise<void> {
    await this.#save((record) => record.phase === from ? { ...record, ...change } : undefined);
  }

  /** Returns the running server. Reattaches to a server left by an earlier process, or starts a new one. */
  async #start(): Promise<RunningServer> {
    if (this.#running !== undefined) return this.#running;
    const { limited, log, ports } = this.options;
    const { id, version } = this.#record;
    const { signal } = this.#closing;
    const adopted = await this.#server.adopt(signal);
    const running = adopted ?? await limited(() => {
      const { port } = this.#record;
      // After a failure, choose a new port if another process now listens on this database's saved port.
      const wanted = port === undefined || this.#failures > 0 && isTaken(port)
        ? this.#server.freePort(ports())
        : port;
      return this.#server.start(wanted, signal);
    });
    const { clock } = this.options;
    const since = clock.monotonic();
    this.#running = running;
    running.ended.then(() => {
      this.#running = undefined;
      if (clock.monotonic() - since > HEALTHY_MS) this.#failures = 0;
    });
    if (this.#record.port !== running.port) await this.#save((record) => ({ ...record, port: running.port }));
    log.log(
      "info",
      adopted === undefined ? "Started a local database server" : "Reattached to a local database server",
      {
        code: "LocalDatabaseRunning",
        id,
        version,
        port: running.port,
        pid: running.pid,
      },
    );
    return running;
  }

  async #renewPassword(port: number): Promise<void> {
    const { stale, verifier, username, superuserPassword } = this.#record;
    if (stale !== true || verifier === undefined) return;
    await changePassword({ port, password: superuserPassword }, username, verifier);
    await this.#save(({ stale: _done, ...record }) => record);
  }

  /** Waits until the database is modified or deleted, or the provider closes. Rejects if the server exits. */
  async #waitForChange(running: RunningServer): Promise<void> {
    const ended = running.ended.then(() => true);
    const awake = this.#waiting().then(() => false);
    if (!await Promise.race([ended, awake])) return;
    throw new Error(`the server (pid ${running.pid}) exited unexpectedly`);
  }

  /** Resolves when the background loop has a new change to apply, or the provider closes. */
  #waiting(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#awake || this.#closing.signal.aborted) return resolve();
      this.#wake = resolve;
    });
  }

  async #pause(ms: number): Promise<void> {
    const over = new AbortController();
    const signal = AbortSignal.any([this.#closing.signal, over.signal]);
    try {
      // Retry early if a provider call changes the database in the meantime.
      await Promise.race([sleep(this.options.clock, ms, signal).catch(() => {}), this.#waiting()]);
    } finally {
      over.abort();
    }
  }
}

function isTaken(port: number): boolean {
  try {
    Deno.listen({ hostname: "127.0.0.1", port }).close();
    return false;
  } catch {
    return true;
  }
}
