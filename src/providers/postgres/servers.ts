/**
 * Manages the servers of an account, each with its own connection pool and system identifier.
 *
 * @module
 */
import { createHash } from "node:crypto";
import type { Clock } from "../../util/clock.ts";
import { messageOf } from "../../util/text.ts";
import { ACTIONS, printable } from "../classify.ts";
import { readConfigFile } from "../files.ts";
import { ProviderError } from "../provider.ts";
import type { Call } from "./call.ts";
import { sqlState } from "./errors.ts";
import {
  type CatalogEntry,
  type CatalogRow,
  oneSql,
  pageSql,
  SERVER_INFO_SQL,
  type ServerInfoRow,
  toEntry,
} from "./rows.ts";
import { parseServers, type ServerAddress } from "./servers_file.ts";
import { ServerPool, type Session } from "./session.ts";
import { Sizes } from "./sizes.ts";
import { formatVersion, satisfies, type ServerVersion, versionOf } from "./versions.ts";

/** How long the server list is cached by default. */
const CACHE_MS = 60_000;

/** The identity and version that a server reported. */
export interface ServerInfo {
  /** The server part of database ids. */
  readonly identity: string;
  readonly version: ServerVersion;
}

/** A PostgreSQL server and its connection pool. */
export class Server {
  readonly #sizes: Sizes;
  #info: ServerInfo | undefined;
  #firstProbe: Promise<unknown> | undefined;

  constructor(
    readonly address: ServerAddress,
    readonly pool: Pick<ServerPool, "run" | "close">,
    clock: Pick<Clock, "monotonic">,
    /** Returns the other servers of the account. */
    private readonly peers: () => readonly Server[] = () => [],
  ) {
    this.#sizes = new Sizes(clock);
  }

  /** The details from the latest query, or `undefined` before the first. */
  get info(): ServerInfo | undefined {
    return this.#info;
  }

  /** `host:port`, for messages. */
  get label(): string {
    return `${this.address.host}:${this.address.port}`;
  }

  /** Runs `work` with a pooled session. */
  run<T>(call: Call, work: (session: Session) => Promise<T>): Promise<T> {
    return this.pool.run(call, work);
  }

  /** Queries the server's identity and version. */
  async probe(call: Call): Promise<ServerInfo> {
    return await this.run(call, async (session) => {
      const [row] = await session.query<ServerInfoRow>(SERVER_INFO_SQL);
      return this.#update(call, row);
    });
  }

  /** Tries once to identify the server. If it is down, a later list identifies it. */
  async identify(call: Call): Promise<void> {
    if (this.#info === undefined) await (this.#firstProbe ??= this.probe(call).catch(() => {}));
  }

  /** Converts a row. Throws if its record is invalid, or if it may be a physical copy from an unreachable server. */
  parse(row: CatalogRow, identity: string): CatalogEntry | undefined {
    const found = toEntry(row, { ...this.address, identity });
    const unidentified = this.peers().find(({ info }) => info === undefined);
    if (unidentified !== undefined && (found?.record?.address ?? this.label) !== this.label) {
      throw new Error(
        `${this.label} may be a copy of ${unidentified.label}, which is unavailable. Restore that server or remove it from the list`,
      );
    }
    return found;
  }

  /** Reads a database by name. Fails if the server at this address no longer has the given identity. */
  async read(
    call: Call,
    session: Session,
    name: string,
    identity: string,
  ): Promise<CatalogEntry | undefined> {
    const ask = (sizes: boolean) => session.query<CatalogRow>(oneSql(sizes), [name]);
    const [row] = await this.#sizes.rows(ask);
    const info = this.#update(call, row);
    if (info.identity !== identity) {
      throw new ProviderError(
        "retryable",
        `${ACTIONS[call.verb]}: the identity of server ${this.label} changed to "${info.identity}"`,
        { code: "ServerChanged" },
      );
    }
    const found = this.#found(call, row, identity);
    const unsized = found !== undefined && found.record === undefined && found.row.size === null;
    if (!unsized || !this.#sizes.paused) return found;
    // An unmanaged database reports its size on disk as `sizeGb`, so the measurement cannot be skipped.
    return this.#found(call, (await ask(true))[0], identity);
  }

  #found(call: Call, row: CatalogRow | undefined, identity: string): CatalogEntry | undefined {
    try {
      return this.parse(row!, identity);
    } catch (cause) {
      const why = cause instanceof Error ? cause.message : "unknown error";
      const name = printable(row?.name ?? "");
      throw new ProviderError("retryable", `${ACTIONS[call.verb]}: ${name}: ${printable(why)}`, {
        code: "InvalidResponse",
        cause,
      });
    }
  }

  /** Returns a page of rows and the server's identity. */
  async page(
    call: Call,
    after: string,
    limit: number,
    fragments: readonly string[],
  ): Promise<{ readonly rows: readonly CatalogRow[]; readonly identity: string }> {
    return await this.run(call, async (session) => {
      const rows = await this.#sizes.rows((sizes) =>
        session.query<CatalogRow>(pageSql(sizes), [after, limit, fragments])
      );
      const { identity } = this.#update(call, rows[0]);
      return { rows: rows.filter((row) => row.name !== null), identity };
    });
  }

  #update(call: Call, row: ServerInfoRow | undefined): ServerInfo {
    if (row === undefined) throw new Error("the server returned no rows");
    if (row.standby) {
      // A standby can lag, so an existing database could look deleted.
      throw new ProviderError("retryable", `${ACTIONS[call.verb]}: ${this.label} is a standby`, {
        code: "Standby",
      });
    }
    const identity = this.address.identity ?? row.identity;
    this.#info = { identity, version: versionOf(row.version) };
    const duplicate = this.peers().find(({ info }) => info?.identity === identity);
    if (duplicate !== undefined) {
      throw new ProviderError(
        "retryable",
        `${
          ACTIONS[call.verb]
        }: ${this.label} and ${duplicate.label} are two primaries with the identity ${identity}. ` +
          "Remove the copy from the list of servers",
        { code: "DuplicateServer" },
      );
    }
    return this.#info;
  }
}

/** Options for {@linkcode ServerSet}. */
export interface ServerSetOptions {
  readonly clock: Clock;
  /** Path of the server list. */
  readonly urlFile: string;
  readonly timeoutMs: number;
  /** @default Deno.readTextFile */
  readonly readFile?: ((path: string) => Promise<string>) | undefined;
  readonly onStatement?: ((text: string) => void) | undefined;
  /** How long the file's content is cached. @default 60_000 */
  readonly cacheMs?: number | undefined;
}

/** The configured servers, kept in sync with the server list. */
export class ServerSet {
  #servers: readonly Server[] = [];
  #readAt = Number.NEGATIVE_INFINITY;
  #reading: Promise<readonly Server[]> | undefined;
  #closing: Promise<unknown>[] = [];

  constructor(private readonly options: ServerSetOptions) {}

  /** Returns the servers in listed order. Fails as `unauthorized` if the list cannot be loaded. */
  async current(call: Call): Promise<readonly Server[]> {
    const servers = await this.#listed(call);
    // A new server may be a physical copy of another, so identify all of them before using any.
    if (servers.length > 1) await Promise.all(servers.map((server) => server.identify(call)));
    return servers;
  }

  async #listed(call: Call): Promise<readonly Server[]> {
    const { clock, cacheMs = CACHE_MS } = this.options;
    if (clock.monotonic() - this.#readAt < cacheMs) return this.#servers;
    // Concurrent callers share one read. Otherwise each would create its own pools.
    this.#reading ??= this.#read().finally(() => {
      this.#reading = undefined;
    });
    try {
      return await this.#reading;
    } catch (cause) {
      const why = printable(messageOf(cause), 400);
      throw new ProviderError("unauthorized", `${ACTIONS[call.verb]}: ${why}`, { cause });
    }
  }

  async #read(): Promise<readonly Server[]> {
    const { clock, timeoutMs, onStatement } = this.options;
    const at = clock.monotonic();
    const addresses = await readServersFile(this.options);
    const previous = new Map(this.#servers.map((server) => [JSON.stringify(server.address), server]));
    this.#servers = addresses.map((address) => {
      const key = JSON.stringify(address);
      const known = previous.get(key);
      previous.delete(key);
      const peers = () => this.#servers.filter(({ label }) => label !== `${address.host}:${address.port}`);
      return known ?? new Server(address, new ServerPool({ address, timeoutMs, onStatement }), clock, peers);
    });
    this.#readAt = at;
    for (const gone of previous.values()) this.#closing.push(gone.pool.close().catch(() => {}));
    return this.#servers;
  }

  /** Makes the next call reload the server list, for example after a failed login. */
  invalidate(): void {
    this.#readAt = Number.NEGATIVE_INFINITY;
  }

  /**
   * Returns the server with this identity. An unlisted or unreachable server is a retryable error, because
   * its databases may still exist.
   */
  async byIdentity(call: Call, identity: string): Promise<Server> {
    const servers = await this.current(call);
    const known = () => servers.find((server) => server.info?.identity === identity);
    const found = known();
    if (found !== undefined) return found;
    const failure = await probeAll(call, servers);
    const now = known();
    if (now !== undefined) return now;
    if (failure !== undefined) throw failure.error;
    throw new ProviderError(
      "retryable",
      `${ACTIONS[call.verb]}: the server "${printable(identity)}" is not in the server list. ` +
        "Add its URL. After pg_upgrade, set the URL's identity parameter to this value",
      { code: "UnknownServer" },
    );
  }

  /**
   * Chooses a server of the requested version by hashing the token, so that a repeated create goes to the
   * same server. Fails until every server has been identified, because the choice depends on all of them.
   */
  async choose(call: Call, version: string, token: string): Promise<Server> {
    const servers = await this.current(call);
    const failure = await probeAll(call, servers.filter((server) => server.info === undefined));
    if (failure !== undefined) throw failure.error;
    const rank = ({ info }: Server) =>
      createHash("sha256").update(`${info?.identity}\n${token}`).digest("hex");
    const fit = servers.filter(({ info }) => info !== undefined && satisfies(info.version, version));
    const [first] = fit.toSorted((a, b) => rank(a) < rank(b) ? -1 : 1);
    if (first !== undefined) return first;
    const have = [
      ...new Set(servers.flatMap(({ info }) => info === undefined ? [] : [formatVersion(info.version)])),
    ];
    throw new ProviderError(
      "rejected",
      `${ACTIONS[call.verb]}: no server has version "${printable(version, 63)}". Available versions: ${
        have.toSorted().join(", ")
      }`,
      { code: "InvalidParameter" },
    );
  }

  /** Closes all pools. */
  async close(): Promise<void> {
    const servers = this.#servers;
    this.#servers = [];
    this.#readAt = Number.NEGATIVE_INFINITY;
    await Promise.all([...this.#closing.splice(0), ...servers.map((server) => server.pool.close())]);
  }
}

async function probeAll(
  call: Call,
  servers: readonly Server[],
): Promise<{ readonly error: unknown } | undefined> {
  const results = await Promise.allSettled(servers.map((server) => server.probe(call)));
  const failures = results.filter((result) => result.status === "rejected");
  const first = failures.find(({ reason }) => /^28/.test(sqlState(reason) ?? "")) ?? failures[0];
  return first === undefined ? undefined : { error: first.reason };
}

/** Reads and parses the server list. Errors name the file but never include its content. */
export async function readServersFile(
  options: Pick<ServerSetOptions, "clock" | "urlFile" | "readFile">,
): Promise<readonly ServerAddress[]> {
  const action = `Reading the server list "${options.urlFile}"`;
  const text = await readConfigFile(options.urlFile, action, options);
  try {
    return parseServers(text);
  } catch (cause) {
    throw new Error(`${action}: ${messageOf(cause)}`, { cause });
  }
}
