/**
 * Keeps connections open, with which the operator can limit or lock a tenant that has filled a server.
 *
 * A call uses one only after the server has refused a new connection. At other times, calls use young connections,
 * so that they notice a changed password, privilege or address.
 *
 * PostgreSQL's smart shutdown waits for every session, and tells only new connections about it. MySQL and MariaDB
 * end the sessions themselves.
 *
 * @module
 */
import type { ServerAddress } from "../../api/server_list.ts";
import type { Clock } from "../../util/clock.ts";
import { Semaphore } from "../../util/semaphore.ts";
import { sleep, withDeadline } from "../../util/wait.ts";
import { Call, POOL_IDLE_MS } from "./call.ts";

/** The time between two logins that check whether the server is shutting down. */
const WATCH_MS = 4_000;

/** Logs in on a new connection, and returns a value that identifies the server's process, such as its start time. */
type LogIn = (call: Call) => Promise<string>;

interface Session {
  query(text: string): Promise<unknown>;
}

/** Options for {@linkcode KeptConnection.hold}. */
export interface KeptOptions<S> {
  readonly clock: Clock;
  readonly timeoutMs: number;
  readonly address: ServerAddress;
  /** Tells apart the kept connections to one server. */
  readonly purpose: string;
  /** Returns whether an error says that the server has no free connection. */
  readonly isFull: (error: unknown) => boolean;
  /** Set this if the server's shutdown waits for its sessions. */
  readonly logIn?: LogIn | undefined;
  /** Creates the pool that holds the connection, without connecting. */
  readonly open: () => {
    run<T>(call: Call, work: (session: S) => Promise<T>): Promise<T>;
    close(): Promise<void>;
  };
}

/** One connection, which calls use in turn. */
export class KeptConnection<S extends Session> {
  /**
   * All providers of the process share these. An edit of a class's `connectionLimit` replaces its provider, and the
   * new one cannot connect to a full server.
   */
  static readonly #all = new Map<string, unknown>();

  /** Called when the server may be shutting down. The holders must then close their own connections too. */
  readonly onLetGo = new Set<() => void>();

  #pool: ReturnType<KeptOptions<S>["open"]>;
  readonly #turn = new Semaphore(1);
  readonly #closed = new AbortController();
  #holders = 0;
  #pinging: AbortController | undefined;
  #isWatching = false;

  private constructor(private readonly key: string, private readonly options: KeptOptions<S>) {
    this.#pool = options.open();
  }

  /** Returns the connection for this address and purpose, without connecting. The caller must release it once. */
  static hold<S extends Session>(options: KeptOptions<S>): KeptConnection<S> {
    const { host, port, user, password, sslmode, caCert } = options.address;
    const key = JSON.stringify([options.purpose, host, port, user, password, sslmode, caCert]);
    const kept = this.#all.get(key) as KeptConnection<S> | undefined ?? new KeptConnection(key, options);
    this.#all.set(key, kept);
    kept.#holders++;
    return kept;
  }

  /** Closes the connection, unless it has another holder. */
  async release(): Promise<void> {
    this.#holders--;
    if (this.#holders > 0) return;
    KeptConnection.#all.delete(this.key);
    this.#closed.abort(new Error("The provider was closed"));
    await this.#pool.close();
  }

  /** Runs `work` with the session that `connect` gives it, or on the kept connection if the server is full. */
  async backUp<T>(
    call: Call,
    work: (session: S) => Promise<T>,
    connect: (work: (session: S) => Promise<T>) => Promise<T>,
  ): Promise<T> {
    let hasConnected = false;
    try {
      return await connect((session) => {
        hasConnected = true;
        return work(session);
      });
    } catch (error) {
      // Fall back only if `work` has not started, so that it never runs twice.
      if (hasConnected || !this.options.isFull(error)) throw error;
      return await this.#turn.run(() => this.#pool.run(call, work), call.signal);
    }
  }

  /** Opens the connection in the background, unless it is open. Call it whenever the server has accepted a login. */
  keepOpen(): void {
    const { logIn } = this.options;
    if (logIn !== undefined && !this.#isWatching) {
      this.#isWatching = true;
      void this.#watch(logIn);
    }
    if (this.#pinging?.signal.aborted === false) return;
    const pinging = new AbortController();
    this.#pinging = pinging;
    // The probes report a server that is down or refuses the operator. Retries could get its account blocked.
    this.#ping(AbortSignal.any([this.#closed.signal, pinging.signal])).catch(() => pinging.abort());
  }

  async #ping(signal: AbortSignal): Promise<void> {
    const select = (call: Call) => this.#pool.run(call, (session) => session.query("SELECT 1"));
    while (!signal.aborted) {
      await this.#turn.run(() => this.#unlessFull(select, signal), signal);
      await sleep(this.options.clock, POOL_IDLE_MS / 2, signal);
    }
  }

  /**
   * Closes the connections once a new login no longer reaches the server. Any failure counts, because a proxy or a
   * Service hides the refusal of a server that is shutting down.
   */
  async #watch(logIn: LogIn): Promise<void> {
    const { signal } = this.#closed;
    const boots = new Set<string>();
    try {
      while (true) {
        const boot = await this.#unlessFull(logIn, signal);
        if (boot !== undefined) boots.add(boot);
        // The address now leads to another process, such as the next primary. The former may be waiting to shut down.
        if (boots.size > 1) break;
        await sleep(this.options.clock, WATCH_MS, signal);
      }
    } catch {
      if (signal.aborted) return; // The probes report every other error.
    }
    this.#isWatching = false;
    await this.#letGo();
    if (boots.size > 1) this.keepOpen();
  }

  async #letGo(): Promise<void> {
    this.#pinging?.abort();
    for (const listener of this.onLetGo) listener();
    await this.#turn.run(async () => {
      await this.#pool.close();
      if (!this.#closed.signal.aborted) this.#pool = this.options.open();
    });
  }

  /** Runs `work` with a deadline. Returns `undefined` if the server is full. */
  #unlessFull<T>(work: (call: Call) => Promise<T>, signal: AbortSignal): Promise<T | undefined> {
    const { clock, timeoutMs: ms, isFull } = this.options;
    return withDeadline({ clock, ms, action: "The query", signal }, (inner) => work(new Call("info", inner)))
      .catch((error) => isFull(error) ? undefined : Promise.reject(error));
  }
}
