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
import { printable } from "../classify.ts";
import type { Database, DatabaseProvider, ListOptions, UnreadableDatabase } from "../provider.ts";
import { ProviderError } from "../provider.ts";
import type { Call } from "../sql/call.ts";
import { listPage, type ServerPage } from "../sql/list.ts";
import { unreadableRecord } from "../sql/record.ts";
import { ServerSet } from "../sql/servers.ts";
import type { ServerListOptions } from "../sql/server_list.ts";
import { createCopier, withProgress } from "./copy.ts";
import { checkCreate, create, finish } from "./create.ts";
import { asProviderError, loginRefusal } from "./errors.ts";
import { modify } from "./modify.ts";
import { type DatabaseId, parseId } from "../sql/names.ts";
import { tagFragment } from "./record.ts";
import { lock, purge, remove } from "./remove.ts";
import { CREATE_INTERRUPTED, DROPPED, idOfRow, OPEN_TO_ALL } from "./rows.ts";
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
  lock: NonNullable<DatabaseProvider["lock"]>;
  purge: NonNullable<DatabaseProvider["purge"]>;
  copier: NonNullable<DatabaseProvider["copier"]>;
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

  async function serverOf(call: Call, id: DatabaseId): Promise<Server> {
    return await servers.byIdentity(call, id.server);
  }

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
    async get(id, options) {
      const parsed = idOf(id);
      return await servers.perform("get", options, async (call): Promise<Database> => {
        const server = await serverOf(call, parsed);
        return await server.run(call, async (session) => {
          const { database } = await server.get(call, session, parsed);
          if (![CREATE_INTERRUPTED, OPEN_TO_ALL].includes(database.providerState)) {
            return await withProgress(session, database);
          }
          // If the lock is held, another session is completing the create.
          return await session.lock(parsed.name) ? await finish(server, parsed, call, session) : database;
        });
      });
    },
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
    async tryLogin(id, credentials, options) {
      const parsed = idOf(id);
      return await servers.perform("get", options, async (call) => {
        const { pool } = await serverOf(call, parsed);
        const target = { ...credentials, database: parsed.name };
        return await pool.runAs(call, target, undefined, () => Promise.resolve()).then(
          () => undefined,
          loginRefusal,
        );
      });
    },
    async checkCreate(request, callOptions) {
      await servers.perform("get", callOptions, (call) => checkCreate(servers, request, call, options));
    },
    async create(request, callOptions) {
      return await servers.perform("create", callOptions, (call) => create(servers, request, call, options));
    },
    async modify(id, request, options) {
      const parsed = idOf(id);
      return await servers.perform("modify", options, async (call) => {
        return await modify(await serverOf(call, parsed), parsed, request, call);
      });
    },
    async delete(id, options) {
      if (options.finalSnapshot !== undefined) {
        throw new ProviderError(
          "rejected",
          "This provider does not support snapshots. Back up with pg_dump, then change deletionPolicy",
          { code: "SnapshotUnsupported" },
        );
      }
      const parsed = idOf(id);
      await servers.perform("delete", options, async (call) => {
        await remove(await serverOf(call, parsed), parsed, call);
      });
    },
    async lock(id, request, options) {
      const parsed = idOf(id);
      return await servers.perform("delete", options, async (call) => {
        return await lock(await serverOf(call, parsed), parsed, request, call);
      });
    },
    async purge(id, request, options) {
      const parsed = idOf(id);
      await servers.perform("delete", options, async (call) => {
        await purge(await serverOf(call, parsed), parsed, request, call);
      });
    },
    copier: createCopier(async (id, options, work) => {
      const parsed = idOf(id);
      return await servers.perform("modify", options, async (call) => {
        return await work(await serverOf(call, parsed), parsed, call);
      });
    }),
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
