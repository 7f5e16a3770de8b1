/**
 * Connection pooling for one server. The `pg` driver is loaded on first use.
 *
 * The server enforces statement and idle timeouts. If the operator stalls long enough to lose leadership, its
 * session is closed by the time it resumes, so it cannot make changes that conflict with the new leader's.
 *
 * @module
 */
// @ts-types="@types/pg"
import type { Pool, PoolClient } from "pg";
import { abortable } from "@std/async";
import type { Clock } from "../../util/clock.ts";
import { Semaphore } from "../../util/semaphore.ts";
import { withDeadline } from "../../util/wait.ts";
import { type LoginCredentials, ProviderError } from "../provider.ts";
import { type Call, statementMs } from "../sql/call.ts";
import { isStatementError, sqlState } from "./errors.ts";
import type { ServerAddress } from "../sql/servers_file.ts";
import { tlsOptions } from "../sql/tls.ts";
import { identifier } from "./statements.ts";

/** The server closes a session that is idle for this long. */
export const IDLE_SECONDS = 10;
/** The pool closes idle connections well before the server would. */
const POOL_IDLE_MS = 4_000;
/** Maximum number of connections to each server. */
export const MAX_CONNECTIONS = 8;
/**
 * How many of `MAX_CONNECTIONS` are reserved for connecting to the managed databases, for example to install
 * extensions. The rest connect to the database in the server's URL.
 */
const TENANT_CONNECTIONS = 2;

/**
 * The first key of the operator's advisory locks: "EDB" and a version byte. The second key is a hash of the
 * database's name.
 */
export const LOCK_CLASS = 0x45444201;

/**
 * A SQL condition that is true only on a direct connection to the server. It checks for a setting that the
 * operator sends when it connects, and that connection poolers do not forward. Through a pooler, the
 * operator's timeouts would not apply, and its advisory locks would stay held after it disconnects.
 */
export const IS_DIRECT =
  "EXISTS (SELECT 1 FROM pg_settings WHERE name = 'idle_session_timeout' AND source = 'client')";

/** Options for {@linkcode ServerPool}. */
export interface PoolOptions {
  readonly clock: Clock;
  readonly address: ServerAddress;
  /** Timeout of each call. */
  readonly timeoutMs: number;
  /** A test hook, called synchronously before each statement is sent. */
  readonly onStatement?: ((text: string) => void) | undefined;
}

/**
 * Session settings that the server applies on connection. They override `ALTER DATABASE … SET`, which a tenant
 * can run on its own database.
 */
const SETTINGS = [
  `idle_session_timeout=${IDLE_SECONDS * 1_000}`,
  "search_path=pg_catalog",
  "role=none",
];

type Work<T> = (session: Session) => Promise<T>;

/** A connection reserved for one provider call. */
export class Session {
  #lock: string | undefined;

  constructor(
    private readonly client: PoolClient,
    private readonly call: Call,
    private readonly onStatement: ((text: string) => void) | undefined,
    /**
     * Runs `work` on a second, short-lived connection to the given database, as the operator's role. Do not
     * nest calls. Never run code that a tenant can define, such as a query on its tables: even after `SET
     * ROLE`, that code could switch back to the operator's role. The first connection is idle meanwhile, so
     * the server closes it if `work` takes longer than {@linkcode IDLE_SECONDS}.
     */
    readonly inDatabase: <T>(database: string, work: Work<T>) => Promise<T>,
  ) {}

  /** Runs a read-only query and returns its rows. */
  async query<Row extends object>(text: string, values?: readonly unknown[]): Promise<Row[]> {
    this.onStatement?.(text);
    const config = { text, ...(values === undefined ? {} : { values: [...values] }) };
    return (await this.client.query<Row>(config)).rows;
  }

  /** Runs mutating SQL as one transaction, after the deadline and leadership checks of `Call.send`. */
  async mutate(text: string): Promise<void> {
    this.call.send(); // No await between this check and the query: leadership could be lost meanwhile.
    this.onStatement?.(text);
    await this.client.query(text);
  }

  /**
   * Runs a statement as `role`. Use it for statements that cannot run in a transaction, like DROP DATABASE.
   */
  async mutateAs(role: string, text: string): Promise<void> {
    await this.query(`SET ROLE ${identifier(role)}`);
    try {
      await this.mutate(text);
    } finally {
      // If the reset fails, throw a non-SQL error, so that the pool discards the connection instead of
      // reusing it.
      await this.query("RESET ROLE").catch((cause: unknown) =>
        Promise.reject(new Error("cannot reset the role", { cause }))
      );
    }
  }

  /**
   * Tries to take the advisory lock for a database name. If the operator crashes, the server keeps the lock
   * until the running statement ends, so a retry cannot overlap with that statement.
   */
  async lock(name: string): Promise<boolean> {
    const [row] = await this.query<{ locked: boolean }>(
      `SELECT pg_try_advisory_lock($1, hashtext($2)) AS locked WHERE ${IS_DIRECT}`,
      [LOCK_CLASS, name],
    );
    if (row?.locked !== true) return false;
    this.#lock = name;
    return true;
  }

  /** Releases the lock, if held. */
  async unlock(): Promise<void> {
    if (this.#lock === undefined) return;
    await this.query("SELECT pg_advisory_unlock($1, hashtext($2))", [LOCK_CLASS, this.#lock]);
    this.#lock = undefined;
  }
}

/** The connections to one server. */
export class ServerPool {
  /** A TLS pool, a plaintext pool or both, in the order in which `sslmode` tries them. */
  #pools: Promise<Pool[]> | undefined;
  readonly #slots = new Semaphore(MAX_CONNECTIONS - TENANT_CONNECTIONS);
  /**
   * Limits the second connections that `inDatabase` and `connectAs` open. If they shared `#slots`, sessions
   * could use up every slot and then deadlock, each waiting for its second connection.
   */
  readonly #tenantSlots = new Semaphore(TENANT_CONNECTIONS);
  #encrypted = false;
  #closed = false;

  constructor(private readonly options: PoolOptions) {}

  /**
   * Whether any connection has used TLS. It stays true, so that one failed handshake cannot remove
   * `sslmode=require` from connection Secrets.
   */
  get encrypted(): boolean {
    return this.#encrypted;
  }

  /**
   * Runs `work` with its own session. After a cancellation or connection error, the connection is closed
   * instead of reused.
   */
  run<T>(call: Call, work: Work<T>): Promise<T> {
    return this.#slots.run(() => this.#run(call, work), call.signal);
  }

  /** Opens and closes a connection to a database as another user. Rejects if that fails. */
  connectAs(call: Call, database: string, credentials: LoginCredentials): Promise<void> {
    return this.#runWith(call, { database, ...credentials }, () => Promise.resolve());
  }

  #runWith<T>(call: Call, changes: Partial<ServerAddress>, work: Work<T>): Promise<T> {
    return this.#tenantSlots.run(async () => {
      const pool = new ServerPool({ ...this.options, address: { ...this.options.address, ...changes } });
      try {
        return await pool.run(call, work);
      } finally {
        await pool.close();
      }
    }, call.signal);
  }

  async #run<T>(call: Call, work: Work<T>): Promise<T> {
    const client = await this.#acquire(call.signal);
    let held = true;
    const release = (clean: boolean) => {
      if (held) client.release(!clean);
      held = false;
    };
    const onAbort = () => release(false);
    call.signal.addEventListener("abort", onAbort, { once: true });
    const session = new Session(
      client,
      call,
      this.options.onStatement,
      (database, work) => this.#runWith(call, { database }, work),
    );
    let clean = false;
    try {
      const result = await work(session);
      clean = true;
      return result;
    } catch (error) {
      clean = isStatementError(error) || error instanceof ProviderError || call.isFence(error);
      throw error;
    } finally {
      // Unlock before returning, so that the caller's next call can take the lock.
      if (held && clean) clean = await session.unlock().then(() => true, () => false);
      call.signal.removeEventListener("abort", onAbort);
      release(clean);
    }
  }

  /** Closes all connections, waiting for those in use. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    const pools = await this.#pools?.catch(() => undefined) ?? [];
    await Promise.all(pools.map((pool) => pool.end()));
  }

  async #acquire(signal: AbortSignal): Promise<PoolClient> {
    const { address: { sslmode, connectMs }, clock, timeoutMs } = this.options;
    const transports = sslmode === "prefer"
      ? [true, false]
      : sslmode === "allow"
      ? [false, true]
      : [sslmode !== "disable"];
    this.#pools ??= Promise.all(transports.map((tls) => this.#open(tls))).catch((error: unknown) => {
      this.#pools = undefined; // Let the next call retry.
      throw error;
    });
    const [preferred, fallback] = await this.#pools;
    const deadline = {
      clock,
      ms: Math.min(connectMs, timeoutMs),
      action: "Connecting to the server",
      signal,
    };
    return await withDeadline(deadline, async (signal) => {
      if (fallback !== undefined && fallback.idleCount > fallback.waitingCount) {
        return await connect(fallback, signal);
      }
      try {
        return await connect(preferred!, signal);
      } catch (error) {
        // Switching between TLS and plaintext can fix only a connection error or a pg_hba.conf refusal
        // (28000).
        const state = sqlState(error);
        if (fallback === undefined || (state !== undefined && state !== "28000")) throw error;
        return await connect(fallback, signal).catch((second: unknown) => {
          throw state !== undefined && sqlState(second) === undefined ? error : second;
        });
      }
    });
  }

  async #open(tls: boolean): Promise<Pool> {
    const { address, timeoutMs } = this.options;
    // @ts-types="@types/pg"
    const { default: pg } = await import("pg");
    const pool = new pg.Pool({
      host: address.host,
      port: address.port,
      user: address.user,
      ...(address.password === undefined ? {} : { password: address.password }),
      database: address.database,
      ssl: tls && tlsOptions(address),
      max: MAX_CONNECTIONS - TENANT_CONNECTIONS,
      idleTimeoutMillis: POOL_IDLE_MS,
      connectionTimeoutMillis: Math.min(address.connectMs, timeoutMs) + 1_000, // Closes an abandoned attempt.
      query_timeout: timeoutMs + 1_000, // Let the call's timeout fire first.
      statement_timeout: statementMs(timeoutMs),
      idle_in_transaction_session_timeout: IDLE_SECONDS * 1_000,
      options: SETTINGS.map((setting) => `-c ${setting}`).join(" "),
      application_name: "externaldatabase-operator",
      keepAlive: true,
      allowExitOnIdle: true,
    });
    // An unhandled error event would crash the process. The pool replaces broken connections.
    pool.on("error", () => {});
    pool.on("connect", (client) => {
      client.on("error", () => {});
      this.#encrypted ||= tls;
    });
    return pool;
  }
}

async function connect(pool: Pool, signal: AbortSignal): Promise<PoolClient> {
  signal.throwIfAborted();
  const connecting = pool.connect();
  try {
    return await abortable(connecting, signal);
  } catch (error) {
    connecting.then((late) => late.release(), () => {}); // Release a connection that arrives after the abort.
    throw error;
  }
}
