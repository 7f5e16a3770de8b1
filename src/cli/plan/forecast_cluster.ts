/**
 * A copy-on-write view of the cluster. Writes are recorded and visible to later reads, but are never sent.
 *
 * @module
 */
import { applyPatch } from "../../kube/apply_patch.ts";
import { FINALIZER } from "../../api/constants.ts";
import { type ExternalDatabase, keyText, type ObjectKey } from "../../api/schema.ts";
import { type Cluster, type JsonPatchOperation, KubeError } from "../../kube/port.ts";
import type { Secrets, StoredSecret } from "../../kube/secrets_port.ts";
import { readOnlyCluster, readOnlySecrets } from "./read_only.ts";
import type { PlannedAction } from "./types.ts";

/** Options of {@linkcode ForecastCluster}. */
export interface ForecastClusterOptions {
  /** Undefined when planning without a cluster. */
  readonly cluster?: Cluster | undefined;
  readonly secrets?: Secrets | undefined;
  /** The value of `--cluster-id`. If it is unset, the ID is read from the cluster. */
  readonly clusterId?: string | undefined;
  readonly record: (action: PlannedAction) => void;
}

function missing(key: ObjectKey): KubeError {
  return new KubeError("notFound", `"${keyText(key)}" not found`, { status: 404 });
}

function reject(what: string): never {
  throw new Error(`The plan command cannot ${what}`);
}

/** Returns a patched copy with a new resource version. Throws a `KubeError` if the patch does not apply. */
function patched<T extends { readonly metadata: { readonly resourceVersion: string } }>(
  before: T,
  operations: readonly JsonPatchOperation[],
): T {
  let after: T;
  try {
    const document = structuredClone(before);
    after = applyPatch(document, structuredClone(operations));
  } catch (cause) {
    throw new KubeError("invalid", "the patch does not apply", { status: 422, cause });
  }
  return {
    ...after,
    metadata: { ...after.metadata, resourceVersion: next(before.metadata.resourceVersion) },
  };
}

function next(resourceVersion: string): string {
  return /^\d+$/.test(resourceVersion) ? String(BigInt(resourceVersion) + 1n) : `${resourceVersion}+`;
}

/** The cluster as it would be after the planned writes. */
export class ForecastCluster {
  readonly cluster: Cluster;
  readonly secrets: Secrets;
  readonly #options: ForecastClusterOptions;
  readonly #real: Cluster | undefined;
  readonly #objects = new Map<string, ExternalDatabase | undefined>();
  readonly #secretCache = new Map<string, StoredSecret | undefined>();

  constructor(options: ForecastClusterOptions) {
    this.#options = options;
    this.#real = options.cluster && readOnlyCluster(options.cluster);
    this.cluster = {
      get: (key, { signal }) => this.#get(key, signal),
      list: () => reject("list"),
      watch: () => reject("watch"),
      crdState: (o) => this.#real?.crdState(o) ?? Promise.resolve("established"),
      clusterId: (o) => {
        if (options.clusterId !== undefined) return Promise.resolve(options.clusterId);
        return this.#real?.clusterId(o) ?? Promise.resolve("no cluster");
      },
      namespace: async (name, o) => {
        // The manifests may belong to a namespace that does not exist yet.
        const found = await this.#real?.namespace(name, o).catch((error: unknown) => {
          if (!(error instanceof KubeError) || error.kind !== "notFound") throw error;
        });
        return found ?? { uid: "planned", labels: {} };
      },
      patch: (key, operations, { signal }) => this.#patch(key, operations, signal, false),
      patchStatus: (key, operations, { signal }) => this.#patch(key, operations, signal, true),
    };
    this.secrets = this.#secretsPort();
  }

  /** Stores a resource in memory, so that later reads return it instead of the cluster's copy. */
  put(object: ExternalDatabase): void {
    this.#objects.set(keyText(object.metadata), object);
  }

  async #get(key: ObjectKey, signal: AbortSignal): Promise<ExternalDatabase> {
    const id = keyText(key);
    if (!this.#objects.has(id)) {
      if (this.#real === undefined) {
        throw new KubeError(
          "unavailable",
          "reading another resource needs a cluster; set --kubeconfig",
        );
      }
      this.#objects.set(id, await this.#real.get(key, { signal }));
    }
    const object = this.#objects.get(id);
    if (object === undefined) throw missing(key);
    return object;
  }

  async #patch(
    key: ObjectKey,
    operations: readonly JsonPatchOperation[],
    signal: AbortSignal,
    status: boolean,
  ): Promise<ExternalDatabase> {
    const before = await this.#get(key, signal);
    const after = patched({ ...before, status: before.status ?? {} }, operations);
    const { metadata } = after;
    const object = status
      ? {
        ...before,
        metadata: { ...before.metadata, resourceVersion: metadata.resourceVersion },
        status: after.status,
      }
      : { ...after, status: before.status };
    const had = before.metadata.finalizers?.includes(FINALIZER) ?? false;
    const has = object.metadata.finalizers?.includes(FINALIZER) ?? false;
    if (had && !has) this.#options.record({ action: "release", why: "" });
    const gone = object.metadata.deletionTimestamp !== undefined && !object.metadata.finalizers?.length;
    this.#objects.set(keyText(key), gone ? undefined : object);
    return object;
  }

  #secretsPort(): Secrets {
    const { secrets, record } = this.#options;
    const real = secrets && readOnlySecrets(secrets);
    const cache = this.#secretCache;
    const get: Secrets["get"] = async (key, options) => {
      const id = keyText(key);
      if (!cache.has(id)) {
        if (real === undefined) throw missing(key);
        cache.set(id, await real.get(key, options));
      }
      const secret = cache.get(id);
      if (secret === undefined) throw missing(key);
      return secret;
    };
    return {
      get,
      list: () => Promise.resolve({ items: [], resourceVersion: "1" }),
      watch: () => reject("watch Secrets"),
      create: (secret) => {
        const { name } = secret.metadata;
        const stored: StoredSecret = {
          ...secret,
          metadata: { ...secret.metadata, uid: `new ${name}`, resourceVersion: "1" },
        };
        cache.set(keyText(secret.metadata), stored);
        record({ action: "secret", name, why: "" });
        return Promise.resolve(stored);
      },
      patch: async (key, operations, options) => {
        const after = patched(await get(key, options), operations);
        cache.set(keyText(key), after);
        record({ action: "secret", name: key.name, why: "" });
        return after;
      },
      delete: (key) => {
        cache.set(keyText(key), undefined);
        record({ action: "removeSecret", name: key.name, why: "" });
        return Promise.resolve();
      },
    };
  }
}
