/**
 * Converts the local provider's stored database records to the types of the provider interface.
 *
 * @module
 */
import { clientTokenOf } from "../../api/constants.ts";
import type { Database, DatabasePage, ListOptions, ProviderInfo } from "../provider.ts";
import type { LocalRecord } from "./record.ts";
import { idOf } from "./requests.ts";

/** Combines a database's stored settings and its server's state into a {@linkcode Database}. */
export function databaseOf(
  record: LocalRecord,
  state: Pick<Database, "state" | "providerState" | "unknownState">,
): Database {
  const { id, name, engine, version, sizeGb, tags, createdAt, port, phase, database, username } = record;
  const provisioned = phase === "ready" || phase === "deleting";
  return {
    id,
    name,
    engine,
    version,
    sizeGb,
    tags,
    createdAt,
    original: id === idOf(clientTokenOf(tags)),
    ...state,
    ...(provisioned && port !== undefined ? { endpoint: `127.0.0.1:${port}` } : {}),
    access: { type: "postgresql", database, username },
    deletionProtection: record.protected,
  };
}

/** Returns one page of the matching databases, sorted by id. */
export function pageOf(
  databases: Iterable<Database>,
  { tags, pageToken = "", limit = 100 }: ListOptions,
): DatabasePage {
  const wanted = Object.entries(tags);
  const found = [...databases]
    .filter((d) => d.id > pageToken && wanted.every(([key, value]) => d.tags[key] === value))
    .toSorted((a, b) => a.id < b.id ? -1 : 1);
  const items = found.slice(0, Math.min(100, Math.max(1, Math.trunc(limit))));
  const last = items.at(-1);
  return { items, ...(items.length < found.length && last ? { nextPageToken: last.id } : {}) };
}

/** Returns the local provider's capabilities. */
export function localInfo(account: string, timeoutMs: number): ProviderInfo {
  return {
    account: `local/${account}`,
    clientTokens: true,
    readLagSeconds: 0,
    effectBoundSeconds: Math.ceil(timeoutMs / 1_000),
    passwords: "always",
    deletionProtection: true,
  };
}
