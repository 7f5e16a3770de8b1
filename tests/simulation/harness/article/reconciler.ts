/**
 * A faithful port, bugs included, of the reconciler in the article that inspired this project. Running it
 * shows that the simulation's invariant checks detect real bugs.
 *
 * @module
 */
import { FINALIZER } from "../../../../src/api/constants.ts";
import { type ExternalDatabase, keyText, type ObjectKey } from "../../../../src/api/schema.ts";
import type { Cluster, JsonPatchOperation } from "../../../../src/kube/port.ts";
import {
  type CreateRequest,
  type Database,
  type DatabaseProvider,
  ProviderError,
} from "../../../../src/providers/provider.ts";
import type { Clock } from "../../../../src/util/clock.ts";

/** Equivalent of controller-runtime's `ctrl.Result`, without `RequeueAfter`. */
export interface Result {
  readonly requeue?: boolean;
}

/** How long the reconciler caches a database. The value comes from the article that this file ports. */
const CACHE_TTL_MS = 300_000;

export interface ReconcilerOptions {
  readonly cluster: Cluster;
  readonly provider: DatabaseProvider;
  readonly clock: Clock;
  /** Returns the tags for a new database, so that the simulation can identify its owner. Defaults to none. */
  readonly tags?: ((object: ExternalDatabase) => Readonly<Record<string, string>>) | undefined;
}

export class Reconciler {
  readonly #o: ReconcilerOptions;
  readonly #cache = new Map<string, { readonly database: Database; readonly until: number }>();

  constructor(options: ReconcilerOptions) {
    this.#o = options;
  }

  /** Reconciles one cached object. Rejects where the article's code returns an error. */
  async reconcile(object: ExternalDatabase, signal: AbortSignal): Promise<Result> {
    const finalizers = object.metadata.finalizers ?? [];
    if (object.metadata.deletionTimestamp === undefined) {
      if (!finalizers.includes(FINALIZER)) {
        await this.#update(object, [...finalizers, FINALIZER], signal);
        return { requeue: true };
      }
    } else {
      if (finalizers.includes(FINALIZER)) {
        await this.#handleDelete(object, signal);
        await this.#update(object, finalizers.filter((f) => f !== FINALIZER), signal);
      }
      return {};
    }
    const database = await this.#getCached(object, signal);
    return database === undefined
      ? await this.#handleCreate(object, signal)
      : await this.#handleUpdate(object, database, signal);
  }

  async #getCached(object: ExternalDatabase, signal: AbortSignal): Promise<Database | undefined> {
    const { clock, provider } = this.#o;
    const key = keyText(object.metadata);
    const cached = this.#cache.get(key);
    if (cached !== undefined && clock.monotonic() < cached.until) return cached.database;
    const id = object.status?.providerId;
    if (id === undefined || id === "") return undefined;
    const database = await provider.get(id, { signal });
    this.#remember(key, database);
    return database;
  }

  async #handleCreate(object: ExternalDatabase, signal: AbortSignal): Promise<Result> {
    const { provider, tags } = this.#o;
    const { engine, version, sizeGb } = object.spec;
    // The original reconciler sends no client token (idempotency key), so this port omits it too.
    const request: Omit<CreateRequest, "clientToken"> = {
      name: object.metadata.name,
      engine,
      version,
      sizeGb,
      tags: tags?.(object) ?? {},
    };
    let made: Database;
    try {
      made = await provider.create(request as CreateRequest, { signal });
    } catch (error) {
      await this.#updateStatus(object, { ...object.status, state: "Failed" }, signal).catch(() => {}); // The original code also ignores a failed status update.
      throw error;
    }
    const status = { providerId: made.id, state: made.state, endpoint: made.endpoint };
    await this.#updateStatus(object, status, signal);
    this.#remember(keyText(object.metadata), made);
    return {};
  }

  async #handleUpdate(object: ExternalDatabase, seen: Database, signal: AbortSignal): Promise<Result> {
    let database = seen;
    const { sizeGb, version } = object.spec;
    if (database.sizeGb !== sizeGb || database.version !== version) {
      database = await this.#o.provider.modify(database.id, { sizeGb, version }, { signal });
      this.#remember(keyText(object.metadata), database);
    }
    const { status } = object;
    if (status?.state !== database.state || status?.endpoint !== database.endpoint) {
      const next = { ...status, state: database.state, endpoint: database.endpoint };
      await this.#updateStatus(object, next, signal);
    }
    return {};
  }

  async #handleDelete(object: ExternalDatabase, signal: AbortSignal): Promise<void> {
    const id = object.status?.providerId;
    if (id === undefined || id === "") return;
    try {
      await this.#o.provider.delete(id, { signal });
    } catch (error) {
      if (!(error instanceof ProviderError && error.errorClass === "absent")) throw error;
    }
    this.#cache.delete(keyText(object.metadata));
  }

  /** Equivalent of `r.Update`, which fails if the resourceVersion has changed. */
  async #update(
    object: ExternalDatabase,
    finalizers: readonly string[],
    signal: AbortSignal,
  ): Promise<void> {
    await this.#o.cluster.patch(keyOf(object), [
      testVersion(object),
      { op: "add", path: "/metadata/finalizers", value: finalizers },
    ], { signal });
  }

  /** Equivalent of `r.Status().Update`, which omits empty fields. */
  async #updateStatus(object: ExternalDatabase, status: object, signal: AbortSignal): Promise<void> {
    const value = Object.fromEntries(Object.entries(status).filter(([, v]) => v !== undefined));
    await this.#o.cluster.patchStatus(keyOf(object), [
      testVersion(object),
      { op: "add", path: "/status", value },
    ], { signal });
  }

  #remember(key: string, database: Database): void {
    this.#cache.set(key, { database, until: this.#o.clock.monotonic() + CACHE_TTL_MS });
  }
}

function testVersion({ metadata }: ExternalDatabase): JsonPatchOperation {
  return { op: "test", path: "/metadata/resourceVersion", value: metadata.resourceVersion };
}

function keyOf({ metadata }: ExternalDatabase): ObjectKey {
  return { namespace: metadata.namespace, name: metadata.name };
}
