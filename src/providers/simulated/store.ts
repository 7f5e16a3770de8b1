/**
 * Stores, indexes and lists the simulated cloud's databases.
 *
 * @module
 */
import { type CloudCall, type DatabaseView, invalid, type PageView } from "../http/protocol.ts";
import type { Database } from "../provider.ts";
import type { CloudSettings } from "./settings.ts";
import type { CloudRecord } from "./types.ts";

/** The maximum page size. */
export const MAX_PAGE = 100;

/** Stores databases by ID in creation order, and indexes them by tag. */
export class Store {
  readonly #records = new Map<string, CloudRecord>();
  readonly #byTag = new Map<string, Set<CloudRecord>>();

  /** All databases, in creation order. */
  all(): IterableIterator<CloudRecord> {
    return this.#records.values();
  }

  get(id: string): CloudRecord | undefined {
    return this.#records.get(id);
  }

  add(record: CloudRecord): void {
    this.#records.set(record.id, record);
    for (const [key, value] of Object.entries(record.tags)) this.#index(key, value).add(record);
  }

  remove(record: CloudRecord): void {
    this.#records.delete(record.id);
    this.#unindex(record);
  }

  setTags(record: CloudRecord, tags: Record<string, string>): void {
    this.#unindex(record);
    record.tags = tags;
    for (const [key, value] of Object.entries(tags)) this.#index(key, value).add(record);
  }

  /** Databases that carry all of `tags`, in creation order. */
  find(tags: readonly (readonly [string, string])[]): CloudRecord[] {
    if (tags.length === 0) return [...this.#records.values()];
    let smallest: Set<CloudRecord> | undefined;
    for (const [key, value] of tags) {
      const set = this.#byTag.get(`${key}=${value}`);
      if (set === undefined) return [];
      if (smallest === undefined || set.size < smallest.size) smallest = set;
    }
    return [...smallest!]
      .filter((r) => tags.every(([key, value]) => r.tags[key] === value))
      .sort((a, b) => a.seq - b.seq);
  }

  #index(key: string, value: string): Set<CloudRecord> {
    const pair = `${key}=${value}`;
    let set = this.#byTag.get(pair);
    if (set === undefined) this.#byTag.set(pair, set = new Set());
    return set;
  }

  #unindex(record: CloudRecord): void {
    for (const [key, value] of Object.entries(record.tags)) {
      const pair = `${key}=${value}`;
      const set = this.#byTag.get(pair);
      set?.delete(record);
      if (set?.size === 0) this.#byTag.delete(pair);
    }
  }
}

/**
 * Returns a page of the databases visible at `now`. Throws {@linkcode CloudApiError} for an invalid token or
 * limit.
 */
export function listPage(
  store: Store,
  settings: CloudSettings,
  options: Extract<CloudCall, { verb: "list" }> & {
    readonly account: string;
    readonly now: number;
    /** `now` in epoch milliseconds. */
    readonly wall: number;
  },
): PageView {
  const limit = options.limit ?? MAX_PAGE;
  if (!Number.isInteger(limit) || limit < 1 || limit > MAX_PAGE) {
    throw invalid(`limit must be a whole number from 1 to ${MAX_PAGE}, not ${limit}`);
  }
  const token = options.pageToken;
  if (token !== undefined && !/^\d{1,15}$/.test(token)) throw invalid("pageToken is not valid");
  const start = Number(token ?? 0);
  const items: CloudRecord[] = [];
  let passed = 0;
  let more = false;
  for (const record of store.find(options.tags)) {
    if (record.account !== options.account || record.listedFrom > options.now) continue;
    // Skip the databases that earlier pages returned. `start` comes from the page token. With
    // `shiftingPages`, it is the number of databases to skip. Otherwise it is the `seq` of the last one
    // returned.
    if (settings.shiftingPages ? passed++ < start : record.seq <= start) continue;
    if (items.length === limit) {
      more = true;
      break;
    }
    items.push(record);
  }
  const next = settings.shiftingPages ? start + items.length : items.at(-1)?.seq;
  return {
    items: items.map((r) => view(r, settings, options.wall)),
    ...(more ? { nextPageToken: String(next) } : {}),
  };
}

/** Converts a stored database to its API representation. `now` is in epoch milliseconds. */
export function view(
  record: CloudRecord,
  settings: CloudSettings,
  now: number,
): DatabaseView & Pick<Database, "lock"> & Pick<CloudRecord, "conflict"> {
  const { purgeAt, otherLogins = [], conflict } = record;
  return {
    id: record.id,
    name: record.name,
    engine: record.engine,
    version: record.version,
    sizeGb: record.sizeGb,
    ...(record.usedGb === undefined ? {} : { usedGb: record.usedGb }),
    state: record.word ?? record.state,
    ...(record.endpoint === undefined ? {} : { endpoint: record.endpoint }),
    tags: { ...record.tags },
    createdAt: new Date(record.createdAt).toISOString(),
    updatedAt: new Date(record.updatedAt).toISOString(),
    ...(settings.clientTokens ? { clientToken: record.clientToken ?? null } : {}),
    ...(settings.showPending && record.pending !== undefined ? { pending: { ...record.pending } } : {}),
    ...(settings.protectable ? { deletionProtection: record.protected } : {}),
    ...(purgeAt === undefined ? {} : {
      lock: {
        purgeAt: new Date(purgeAt).toISOString(),
        remainingSeconds: (purgeAt - now) / 1000,
        otherLogins,
      },
    }),
    ...(conflict === undefined ? {} : { conflict }),
  };
}
