/**
 * A copy-on-write view of a provider. Changes are recorded and visible to later reads, but are never sent.
 *
 * @module
 */
import { OPERATOR_NAME, TAG } from "../../api/constants.ts";
import {
  type CallOptions,
  type CreateRequest,
  type Database,
  type DatabasePage,
  type DatabaseProvider,
  isSameLogin,
  type ListOptions,
  type LockRequest,
  MAIN_LOGIN,
  type ModifyRequest,
  ProviderError,
  type ProviderInfo,
  type Snapshot,
} from "../../providers/provider.ts";
import { changedFields, changeOf, observedValue } from "../../statechart/model/drift.ts";
import { readOnlyProvider } from "./read_only.ts";
import type { FieldChange, PlannedAction } from "./types.ts";

/** The ID prefix of databases that do not exist yet. It contains a space, which no real ID does. */
const PLANNED_ID_PREFIX = "planned ";

/** Returns the ID to show in the plan, or `null` if the database does not exist yet. */
export function displayId(id: string): string | null {
  return id.startsWith(PLANNED_ID_PREFIX) ? null : id;
}

/** The maximum number of pages to prefetch. Any remaining databases are read individually. */
const MAX_PAGES = 1_000;

/** A provider account as it would be after the planned changes. */
export class ForecastProvider implements DatabaseProvider {
  readonly name: string;
  readonly #real: DatabaseProvider;
  readonly #record: (action: PlannedAction) => void;
  /** Responses from the real provider, by database ID. */
  readonly #responses = new Map<string, Promise<Database>>();
  readonly #changed = new Map<string, Database>();
  readonly #removed = new Set<string>();
  #createdCount = 0;

  constructor(real: DatabaseProvider, record: (action: PlannedAction) => void) {
    this.#real = readOnlyProvider(real);
    this.name = real.name;
    this.#record = record;
  }

  /** Lists and caches all managed databases, which avoids one read per resource. */
  async prefetch(options: CallOptions): Promise<Database[]> {
    const tags = { [TAG.managedBy]: OPERATOR_NAME };
    let pageToken: string | undefined;
    for (let n = 0; n < MAX_PAGES; n++) {
      const page = await this.#real.list({
        ...options,
        tags,
        ...(pageToken === undefined ? {} : { pageToken }),
      });
      for (const database of page.items) this.#responses.set(database.id, Promise.resolve(database));
      pageToken = page.nextPageToken;
      if (pageToken === undefined) break;
    }
    return await Promise.all(this.#responses.values());
  }

  info(options: CallOptions): Promise<ProviderInfo> {
    return this.#real.info(options);
  }

  async get(id: string, options: CallOptions): Promise<Database> {
    if (this.#removed.has(id)) {
      throw new ProviderError("absent", `Database "${id}" would be deleted by this plan`);
    }
    const changed = this.#changed.get(id);
    if (changed !== undefined) return changed;
    let response = this.#responses.get(id);
    if (response === undefined) {
      response = this.#real.get(id, options);
      this.#responses.set(id, response);
      // Avoid an unhandled rejection. The `await` below still throws.
      response.catch(() => {});
    }
    return await response;
  }

  async list(options: ListOptions): Promise<DatabasePage> {
    const page = await this.#real.list(options);
    const items = page.items.filter((d) => !this.#removed.has(d.id)).map((d) => this.#changed.get(d.id) ?? d);
    const listed = new Set(items.map((d) => d.id));
    const matches = (d: Database) =>
      Object.entries(options.tags).every(([key, value]) => d.tags[key] === value);
    const planned = page.nextPageToken === undefined
      ? [...this.#changed.values()].filter((d) => !listed.has(d.id) && matches(d))
      : [];
    return { ...page, items: [...items.filter(matches), ...planned] };
  }

  async snapshot(name: string, options: CallOptions): Promise<Snapshot | undefined> {
    return await this.#real.snapshot?.(name, options);
  }

  async create(request: CreateRequest, options: CallOptions): Promise<Database> {
    await this.#real.checkCreate?.(request, { signal: options.signal, tokenUnused: true });
    options.beforeSend?.();
    const { name, engine, version, sizeGb, tags, databaseName, extensions, userTags, restoreFrom } = request;
    const { instanceClass, ...parameters } = request.settings ?? {};
    const database: Database = {
      id: `${PLANNED_ID_PREFIX}${++this.#createdCount}`,
      name,
      engine,
      version,
      sizeGb,
      state: "Provisioning",
      providerState: "Provisioning",
      tags,
      createdAt: "1970-01-01T00:00:00Z",
    };
    this.#changed.set(database.id, database);
    const optional = {
      ...(databaseName && { databaseName }),
      ...(extensions && { extensions }),
      ...(instanceClass && { instanceClass }),
      ...(Object.keys(parameters).length > 0 && { parameters }),
      ...(userTags && { tags: userTags }),
      ...(restoreFrom && { snapshot: restoreFrom.id }),
      ...(request.copyFrom && { copyOf: tags[TAG.restoredFrom]! }),
    };
    this.#record({ action: "create", id: null, engine, version, sizeGb, ...optional, why: "" });
    return database;
  }

  async modify(id: string, request: ModifyRequest, options: CallOptions): Promise<Database> {
    const before = await this.get(id, options);
    options.beforeSend?.();
    const { version, sizeGb, deletionProtection, password, extensions, userTags } = request;
    const changes = changesOf(before, request);
    const tags: Record<string, string> = { ...before.tags, ...userTags };
    for (const [key, value] of Object.entries(request.tags ?? {})) {
      if (value === null) delete tags[key];
      else tags[key] = value;
    }
    const { access } = before;
    const { login = MAIN_LOGIN, disableLogins = [] } = request;
    const disabled = access?.logins?.filter((a) => disableLogins.some((b) => isSameLogin(a, b))) ?? [];
    const logins = access?.logins?.filter((each) => !disabled.includes(each));
    if (password !== undefined && !logins?.some((each) => isSameLogin(each, login))) {
      logins?.push({ ...login, username: "(not created yet)" });
    }
    const takesTime = changes.some(({ field }) =>
      !["deletionProtection", "tags", "extensions"].includes(field)
    );
    const after: Database = {
      ...before,
      tags,
      ...(request.unlock && { state: "Available", providerState: "Available", lock: undefined }),
      ...(userTags && { userTags }),
      ...(access && logins &&
        { access: { ...access, logins } }),
      ...(deletionProtection === undefined ? {} : { deletionProtection }),
      ...(extensions && { extensions }),
      ...(takesTime
        ? {
          state: "Modifying",
          providerState: "Modifying",
          pending: {
            ...(version === undefined ? {} : { version }),
            ...(sizeGb === undefined ? {} : { sizeGb }),
          },
        }
        : {}),
    };
    this.#changed.set(id, after);
    const databaseId = displayId(id);
    if (request.tags?.[TAG.uid] !== undefined) {
      const recovers = request.unlock !== undefined && tags[TAG.adopted] === undefined;
      this.#record({ action: recovers ? "recover" : "adopt", id: databaseId, why: "" });
    }
    if (request.tags?.[TAG.retained]) this.#record({ action: "retain", id: databaseId, why: "" });
    if (changes.length > 0) this.#record({ action: "modify", id: databaseId, changes, why: "" });
    if (password !== undefined) this.#record({ action: "password", id: databaseId, why: "" });
    const usernames = disabled.map(({ username }) => username);
    if (usernames.length > 0) this.#record({ action: "disable", id: databaseId, usernames, why: "" });
    return after;
  }

  async lock(id: string, { windowSeconds }: LockRequest, options: CallOptions): Promise<Database> {
    const locked: Database = { ...await this.get(id, options), state: "Locked" };
    options.beforeSend?.();
    this.#changed.set(id, locked);
    this.#record({ action: "lock", id: displayId(id), windowSeconds, why: "" });
    return locked;
  }

  /** Only removes the logins of a missing database, which a plan does not show. */
  purge(): Promise<void> {
    return Promise.resolve();
  }

  async delete(
    id: string,
    options: CallOptions & { readonly finalSnapshot?: string | undefined },
  ): Promise<void> {
    await this.get(id, options);
    options.beforeSend?.();
    this.#removed.add(id);
    this.#changed.delete(id);
    this.#record({
      action: "delete",
      id: displayId(id),
      finalSnapshot: options.finalSnapshot ?? null,
      why: "",
    });
  }
}

function changesOf(before: Database, request: ModifyRequest): FieldChange[] {
  return changedFields(changeOf(request)).map(([field, to]) => ({
    field,
    from: observedValue(field, before) ?? null,
    to,
  }));
}
