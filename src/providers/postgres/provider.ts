/**
 * The provider for existing PostgreSQL servers, version 14 and later. Each resource gets a database and an
 * owner role.
 *
 * @module
 */
import { POSTGRES_URL } from "../../api/server_list.ts";
import type { Database, DatabaseProvider, Transfers, UnreadableDatabase } from "../provider.ts";
import type { Call } from "../sql/call.ts";
import { type SqlProvider, sqlProvider } from "../sql/provider.ts";
import { unreadableRecord } from "../sql/record.ts";
import { ServerSet } from "../sql/servers.ts";
import type { ServerListOptions } from "../sql/server_list.ts";
import { checkUsername } from "../sql/usernames.ts";
import { DROPPED } from "./catalog/state.ts";
import { checkName, create } from "./lifecycle/create.ts";
import { asProviderError, loginRefusal } from "./errors.ts";
import { disable, postpone, setPassword, tag, unlock, update } from "./lifecycle/changes.ts";
import { inspectImport } from "./users/import/inspection.ts";
import { finishCreate, grant, restrictAccess } from "./lifecycle/repairs.ts";
import { tagFragment } from "./record.ts";
import { lock, purge, remove } from "./lifecycle/remove.ts";
import { idOfRow } from "./catalog/rows.ts";
import { type PostgresParameters, Server } from "./server/server.ts";
import { ServerPool } from "./session.ts";
import { PER_DATABASE } from "./settings.ts";
import { createTransfers } from "./transfers.ts";

/** Options for {@linkcode createPostgresProvider}. */
export interface PostgresProviderOptions extends ServerListOptions, PostgresParameters {
  /** Timeout of each call. A single statement may take half of it. @default 30_000 */
  readonly timeoutMs?: number | undefined;
  /** Whether to keep connections open for the time when a server is full. @default false */
  readonly keepsConnections?: boolean | undefined;
  /** A test hook, called synchronously before each statement is sent. */
  readonly onStatement?: ((text: string) => void) | undefined;
}

/** A SQL provider that can also copy, restore and move databases, and control who connects to them. */
export type PostgresProvider =
  & SqlProvider
  & Required<Pick<DatabaseProvider, "restrictAccess" | "grant">>
  & { readonly transfers: Transfers };

/** Creates the provider. It performs no I/O until the first call. */
export function createPostgresProvider(options: PostgresProviderOptions): PostgresProvider {
  const { clock, onStatement, timeoutMs = 30_000 } = options;
  const servers = new ServerSet({
    ...options,
    timeoutMs,
    format: POSTGRES_URL,
    classify: asProviderError,
    open(address, peers) {
      const settings = { address, clock, timeoutMs, onStatement };
      const pool = options.keepsConnections
        ? ServerPool.keeping(settings, options.recordDatabase)
        : new ServerPool(settings);
      return new Server(address, pool, clock, peers, options);
    },
  });
  const { provider, method } = sqlProvider(servers, {
    name: "postgres",
    fields: ["extensions", "restoreFrom.database", "restoreFrom.point"],
    settings: PER_DATABASE,
    page: readPage,
    checkName: (name) => checkName(name, options.template),
    checkUsername: (chosen) => checkUsername(chosen, options),
    create: (request, call) => create(servers, request, call, options),
    get: (server, id, call) =>
      server.run(call, async (session) => (await server.get(call, session, id)).database),
    named: (server, id, call) =>
      server.run(call, async (session) => (await server.named(call, session, id)).database),
    update,
    tag,
    setPassword,
    disable,
    unlock,
    postpone,
    finishCreate,
    remove,
    lock,
    purge,
    inspectImport,
    testLogin: ({ pool }, { name: database }, call, credentials) =>
      pool.runAs(call, { ...credentials, database }, undefined, () => Promise.resolve())
        .then(() => undefined, loginRefusal),
  });
  return {
    ...provider,
    restrictAccess: (id, call) => method("modify", restrictAccess)(id, undefined, call),
    grant: (id, call) => method("modify", grant)(id, undefined, call),
    transfers: createTransfers((verb, id, call, work) => method(verb, work)(id, undefined, call)),
  };
}

async function readPage(
  server: Server,
  call: Call,
  after: string,
  limit: number,
  wanted: [string, string][],
) {
  const page = await server.page(call, after, limit, wanted.map(([key, value]) => tagFragment(key, value)));
  const items: Database[] = [];
  const unreadable: UnreadableDatabase[] = [];
  for (const row of page.rows) {
    try {
      const database = server.parse(row, page.identity)?.database;
      // The record of a dropped database stays, but the database must look absent.
      if (database === undefined || database.providerState === DROPPED) continue;
      if (wanted.every(([key, value]) => database.tags[key] === value)) items.push(database);
    } catch (error) {
      // One invalid record must neither fail the whole list nor make its database look deleted.
      unreadable.push(unreadableRecord(idOfRow(row, page.identity), row.record!, error));
    }
  }
  const last = page.rows.length === limit ? page.rows.at(-1)?.key : undefined;
  return { items, ...(unreadable.length === 0 ? {} : { unreadable }), last };
}
