/**
 * The provider for existing PostgreSQL servers, version 14 and later. Each resource gets a database and an
 * owner role. Reads are never stale, because only primaries are used.
 *
 * The provider reports `effectBoundSeconds`: how long after its start a call can still change the server.
 * Statements are sent only in the first half of the call timeout, and may run for at most the other half. A
 * stalled process can send a statement later, but only until the server closes its idle session. The bound is
 * therefore the call timeout plus the idle timeout.
 *
 * @module
 */
import { type CallVerb, printable } from "../classify.ts";
import type {
  CallOptions,
  Copier,
  Database,
  DatabaseProvider,
  ListOptions,
  Logins,
  Recovery,
  UnreadableDatabase,
} from "../provider.ts";
import { ProviderError } from "../provider.ts";
import type { Call } from "../sql/call.ts";
import { listPage, type ServerPage } from "../sql/list.ts";
import { unreadableRecord } from "../sql/record.ts";
import type { ModifyRequest } from "../sql/requests.ts";
import { ServerSet } from "../sql/servers.ts";
import type { ServerListOptions } from "../sql/server_list.ts";
import { createCopier, withProgress } from "./copy.ts";
import { checkCreate, create, repair } from "./create.ts";
import { asProviderError, loginRefusal } from "./errors.ts";
import { modify } from "./modify.ts";
import { type DatabaseId, parseId } from "../sql/names.ts";
import { tagFragment } from "./record.ts";
import { lock, purge, remove } from "./remove.ts";
import { DROPPED, idOfRow } from "./rows.ts";
import { POSTGRES_URL, type PostgresParameters, Server } from "./servers.ts";
import { IDLE_SECONDS, ServerPool } from "./session.ts";
import { PER_DATABASE } from "./settings.ts";

/** The default page size. One query must have time to measure the disk usage of this many databases. */
const PAGE = 250;

/** Options for {@linkcode createPostgresProvider}. */
export interface PostgresProviderOptions extends ServerListOptions, PostgresParameters {
  /** Timeout of each call. A single statement may take half of it. @default 30_000 */
  readonly timeoutMs?: number | undefined;
  /** A test hook, called synchronously before each statement is sent. */
  readonly onStatement?: ((text: string) => void) | undefined;
}

/** The provider, which holds connections until it is closed. */
export interface PostgresProvider extends DatabaseProvider {
  readonly logins: Required<Logins>;
  readonly recovery: Recovery;
  readonly copier: Copier;
  /** Closes all connections; a later call opens new ones. */
  close(): Promise<void>;
}

/** Creates the provider. It performs no I/O until the first call. */
export function createPostgresProvider(options: PostgresProviderOptions): PostgresProvider {
  const { clock, onStatement, timeoutMs = 30_000 } = options;
  const servers = new ServerSet({
    ...options,
    timeoutMs,
    format: POSTGRES_URL,
    classify: asProviderError,
    open: (address, peers) =>
      new Server(address, new ServerPool({ address, clock, timeoutMs, onStatement }), clock, peers, options),
  });

  /** Runs a call on the server that holds a database. */
  async function on<T>(
    verb: CallVerb,
    id: string,
    options: CallOptions,
    work: (server: Server, id: DatabaseId, call: Call) => Promise<T>,
  ): Promise<T> {
    const parsed = idOf(id);
    return await servers.perform(
      verb,
      options,
      async (call) => await work(await servers.byIdentity(call, parsed.server), parsed, call),
    );
  }

  const change = (id: string, request: ModifyRequest, options: CallOptions) =>
    on("modify", id, options, (server, id, call) => modify(server, id, request, call));

  return {
    name: "postgres",
    async info(options) {
      return await servers.perform("info", options, async (call) => {
        return {
          ...await servers.account(call, "postgres"),
          clientTokens: true,
          readLagSeconds: 0,
          effectBoundSeconds: Math.ceil(timeoutMs / 1_000) + IDLE_SECONDS,
          passwords: "always",
          fields: [
            "databaseName",
            "extensions",
            "users",
            "rotation.overlap",
            "recoveryWindow",
            "restoreFrom.database",
          ],
          defaultOnMissing: "Report",
          settings: PER_DATABASE,
        };
      });
    },
    get: (id, options) =>
      on(
        "get",
        id,
        options,
        (server, id, call) =>
          server.run(
            call,
            async (session) => await withProgress(session, (await server.get(call, session, id)).database),
          ),
      ),
    async list(options) {
      return await servers.perform("list", options, async (call) => {
        return await listPage(
          servers,
          call,
          options.pageToken,
          (server, after) => readPage(server, after, options, call),
        );
      });
    },
    async checkCreate(request, callOptions) {
      await servers.perform("get", callOptions, (call) => checkCreate(servers, request, call, options));
    },
    async create(request, callOptions) {
      return await servers.perform("create", callOptions, (call) => create(servers, request, call, options));
    },
    update: change,
    tag: (id, tags, options) => change(id, { tags }, options),
    repair: (id, options) => on("modify", id, options, repair),
    async delete(id, options) {
      if (options.finalSnapshot !== undefined) {
        throw new ProviderError(
          "rejected",
          "This provider does not support snapshots. Back up with pg_dump, then change deletionPolicy",
          { code: "SnapshotUnsupported" },
        );
      }
      await on("delete", id, options, remove);
    },
    logins: {
      setPassword: change,
      disable: (id, disable, options) => change(id, { disable }, options),
      test: (id, credentials, options) =>
        on(
          "get",
          id,
          options,
          ({ pool }, { name: database }, call) =>
            pool.runAs(call, { ...credentials, database }, undefined, () => Promise.resolve())
              .then(() => undefined, loginRefusal),
        ),
    },
    recovery: {
      lock: (id, request, options) =>
        on("delete", id, options, (server, id, call) => lock(server, id, request, call)),
      unlock: (id, { lock, tags }, options) => change(id, { unlock: lock, tags }, options),
      postpone: (id, seconds, options) => change(id, { postponePurgeSeconds: seconds }, options),
      purge: (id, request, options) =>
        on("delete", id, options, (server, id, call) => purge(server, id, request, call)),
    },
    copier: createCopier((id, options, work) => on("modify", id, options, work)),
    async close() {
      await servers.close();
    },
  };
}

/** Parses an id. A malformed id cannot exist, so it fails as `absent`. */
function idOf(id: string): DatabaseId {
  const parsed = parseId(id);
  if (parsed !== undefined) return parsed;
  throw new ProviderError(
    "absent",
    `The ID "${printable(id, 253)}" does not have the form server/database`,
    { code: "NotFound" },
  );
}

/** Returns a page of one server's databases whose names sort after `after`. */
async function readPage(
  server: Server,
  after: string,
  options: ListOptions,
  call: Call,
): Promise<ServerPage> {
  const limit = options.limit === undefined ? PAGE : Math.min(100, Math.max(1, Math.trunc(options.limit)));
  const wanted = Object.entries(options.tags);
  const page = await server.page(call, after, limit, wanted.map(([key, value]) => tagFragment(key, value)));
  const items: Database[] = [];
  const unreadable: UnreadableDatabase[] = [];
  for (const row of page.rows) {
    try {
      const database = server.parse(row, page.identity)?.database;
      if (database === undefined || database.providerState === DROPPED) continue;
      if (wanted.every(([key, value]) => database.tags[key] === value)) items.push(database);
    } catch (error) {
      unreadable.push(unreadableRecord(idOfRow(row, page.identity), row.record!, error));
    }
  }
  const last = page.rows.length === limit ? page.rows.at(-1)?.key : undefined;
  return {
    items,
    ...(unreadable.length === 0 ? {} : { unreadable }),
    last,
  };
}
