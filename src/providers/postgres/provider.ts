/**
 * The provider for existing PostgreSQL servers, version 14 and later. Each resource gets a database and an
 * owner role.
 *
 * Lists have no lag, because only primaries are used. Statements are sent in the first half of a call's
 * timeout and may run for at most the other half. A stalled process can send one later, but only until the
 * server closes its idle session. These limits add up to `effectBoundSeconds`.
 *
 * Operators that share a server must connect to the same maintenance database, because advisory locks are per
 * database.
 *
 * @module
 */
import { createHash } from "node:crypto";
import type { Clock } from "../../util/clock.ts";
import { withDeadline } from "../../util/wait.ts";
import { ACTIONS, type CallVerb, printable } from "../classify.ts";
import type { CallOptions, Database, DatabasePage, DatabaseProvider, ListOptions } from "../provider.ts";
import { ProviderError } from "../provider.ts";
import { Call } from "./call.ts";
import { create, finish } from "./create.ts";
import { absent, asProviderError } from "./errors.ts";
import { modify } from "./modify.ts";
import { type DatabaseId, formatId, parseId } from "./names.ts";
import { tagFragment } from "./record.ts";
import { remove } from "./remove.ts";
import { type CatalogRow, CREATE_INTERRUPTED } from "./rows.ts";
import { type Server, ServerSet } from "./servers.ts";
import { IDLE_SECONDS, statementMs } from "./session.ts";

/** The default page size. One query must have time to measure this many databases. */
const PAGE = 250;

/** Options for {@linkcode createPostgresProvider}. */
export interface PostgresProviderOptions {
  readonly clock: Clock;
  /** Path of a file with one connection URL per line. It is reread periodically and after a failed login. */
  readonly urlFile: string;
  /** Timeout of each call. A single statement may take half of it. @default 30_000 */
  readonly timeoutMs?: number | undefined;
  /** @default Deno.readTextFile */
  readonly readFile?: ((path: string) => Promise<string>) | undefined;
  /** How long the file's content is cached. @default 60_000 */
  readonly cacheMs?: number | undefined;
  /** A test hook, called in the tick that sends each statement. */
  readonly onStatement?: ((text: string) => void) | undefined;
}

/** The provider, which holds connections until it is closed. */
export interface PostgresProvider extends DatabaseProvider {
  /** Closes all connections; a later call opens new ones. */
  close(): Promise<void>;
}

/** Creates the provider. It performs no I/O until the first call. */
export function createPostgresProvider(options: PostgresProviderOptions): PostgresProvider {
  const { clock, timeoutMs = 30_000 } = options;
  const servers = new ServerSet({ ...options, timeoutMs });

  /** Runs a call with a timeout and classifies its errors. */
  async function perform<T>(
    verb: CallVerb,
    { signal, beforeSend }: CallOptions,
    work: (call: Call) => Promise<T>,
  ): Promise<T> {
    const latest = clock.monotonic() + timeoutMs - statementMs(timeoutMs);
    const isLate = () => clock.monotonic() > latest;
    let call = new Call(verb, signal, beforeSend, isLate);
    try {
      return await withDeadline({ clock, ms: timeoutMs, action: ACTIONS[verb], signal }, (inner) => {
        call = new Call(verb, inner, beforeSend, isLate);
        return work(call);
      });
    } catch (cause) {
      const error = asProviderError(call, cause);
      if (error instanceof ProviderError && error.errorClass === "unauthorized") servers.invalidate();
      throw error;
    }
  }

  async function serverOf(call: Call, id: DatabaseId): Promise<Server> {
    return await servers.byIdentity(call, id.server);
  }

  return {
    name: "postgres",
    async info(options) {
      return await perform("info", options, async (call) => {
        // The first server identifies the account, so appending servers does not change the account.
        const [first] = await servers.current(call);
        const { identity } = await first!.probe(call);
        return {
          account: `postgres/${identity}`,
          clientTokens: true,
          readLagSeconds: 0,
          effectBoundSeconds: Math.ceil(timeoutMs / 1_000) + IDLE_SECONDS,
          passwords: "always",
        };
      });
    },
    async get(id, options) {
      const parsed = idOf("get", id);
      return await perform("get", options, async (call): Promise<Database> => {
        const server = await serverOf(call, parsed);
        return await server.run(call, async (session) => {
          const found = await server.read(call, session, parsed.name, parsed.server);
          if (found === undefined) throw absent(parsed, ACTIONS.get);
          const { database } = found;
          if (database.providerState !== CREATE_INTERRUPTED) return database;
          return await finish(server, found, call, session);
        });
      });
    },
    async list(options) {
      return await perform("list", options, async (call) => {
        return await listPage(await servers.current(call), options, call);
      });
    },
    async create(request, options) {
      return await perform("create", options, (call) => create(servers, request, call));
    },
    async modify(id, request, options) {
      const parsed = idOf("modify", id);
      return await perform("modify", options, async (call) => {
        return await modify(await serverOf(call, parsed), parsed, request, call);
      });
    },
    async delete(id, options) {
      if (options.finalSnapshot !== undefined) {
        throw new ProviderError(
          "rejected",
          `${ACTIONS.delete}: this provider does not support snapshots. Back up with pg_dump, then change deletionPolicy`,
          { code: "SnapshotUnsupported" },
        );
      }
      const parsed = idOf("delete", id);
      await perform("delete", options, async (call) => {
        await remove(await serverOf(call, parsed), parsed, call);
      });
    },
    async close() {
      await servers.close();
    },
  };
}

/** Parses an id. A malformed id cannot exist, so it fails as `absent`. */
function idOf(verb: CallVerb, id: string): DatabaseId {
  const parsed = parseId(id);
  if (parsed !== undefined) return parsed;
  throw new ProviderError(
    "absent",
    `${ACTIONS[verb]}: id "${printable(id, 253)}" does not have the form server/database`,
    { code: "NotFound" },
  );
}

/**
 * Returns a page from one server. An unreachable server is reported as unreadable, so that its databases do
 * not look deleted and the other servers are still listed.
 */
async function listPage(
  servers: readonly Server[],
  options: ListOptions,
  call: Call,
): Promise<DatabasePage> {
  const limit = options.limit === undefined ? PAGE : Math.min(100, Math.max(1, Math.trunc(options.limit)));
  const wanted = Object.entries(options.tags);
  const at = readToken(options.pageToken, servers);
  const server = servers[at.index]!;
  const next = (index: number, after: string) =>
    index < servers.length ? { nextPageToken: writeToken({ index, after }, servers) } : {};
  let page: { readonly rows: readonly CatalogRow[]; readonly identity: string };
  try {
    page = await server.page(call, at.after, limit, wanted.map(([key, value]) => tagFragment(key, value)));
  } catch (cause) {
    if (servers.length === 1 || call.signal.aborted) throw cause;
    const error = asProviderError(call, cause);
    const why = error instanceof Error ? error.message : "no response";
    const message = `the server ${server.label} cannot be read: ${why}`;
    return { items: [], unreadable: [{ message }], ...next(at.index + 1, "") };
  }
  const items: Database[] = [];
  const unreadable: { id: string; message: string }[] = [];
  for (const row of page.rows) {
    try {
      const database = server.parse(row, page.identity)?.database;
      if (database === undefined) continue;
      if (wanted.every(([key, value]) => database.tags[key] === value)) items.push(database);
    } catch (error) {
      const id = formatId({ server: page.identity, name: row.name ?? "" });
      const why = error instanceof Error ? error.message : "unknown error";
      unreadable.push({ id, message: `the record of "${id}" is not valid (${printable(why)})` });
    }
  }
  const last = page.rows.length === limit ? page.rows.at(-1)?.name : undefined;
  return {
    items,
    ...(unreadable.length === 0 ? {} : { unreadable }),
    ...(last === undefined || last === null ? next(at.index + 1, "") : next(at.index, last)),
  };
}

interface Cursor {
  readonly index: number;
  /** The last name on the previous page. */
  readonly after: string;
}

function generation(servers: readonly Server[]): string {
  return createHash("sha256").update(servers.map(({ label }) => label).join("\n")).digest("hex").slice(0, 8);
}

function writeToken({ index, after }: Cursor, servers: readonly Server[]): string {
  return `${generation(servers)}.${index}.${encodeURIComponent(after)}`;
}

/** Parses a page token. Fails if the server list has changed, because continuing could skip databases. */
function readToken(token: string | undefined, servers: readonly Server[]): Cursor {
  if (token === undefined) return { index: 0, after: "" };
  const match = /^([0-9a-f]{8})\.(\d{1,4})\.(.*)$/.exec(token);
  if (match?.[1] === generation(servers) && servers[Number(match[2])] !== undefined) {
    return { index: Number(match[2]), after: decodeURIComponent(match[3]!) };
  }
  throw new ProviderError("retryable", `${ACTIONS.list}: the server list changed between pages`, {
    code: "InvalidPageToken",
  });
}
