/**
 * The in-memory Kubernetes API behind the scenario tests and the simulation. `tests/contract/cluster/` checks
 * that it behaves like a real API server.
 *
 * @module
 */
import { PASSWORD_LABEL } from "../../../src/api/constants.ts";
import type { ObjectKey } from "../../../src/api/schema.ts";
import type { LeasePort } from "../../../src/kube/client/lease.ts";
import {
  type Cluster,
  KubeError,
  type ListPage,
  type ListRequest,
  type Source,
  type Watched,
  type WatchEvent,
  type WatchRequest,
} from "../../../src/kube/port.ts";
import type { Secrets } from "../../../src/kube/secrets_port.ts";
import type { Clock } from "../../../src/util/clock.ts";
import { sleep } from "../../../src/util/wait.ts";
import type { SimulatedLease } from "./lease.ts";
import type { ObjectStore } from "./object_store.ts";
import { isManaged, SecretStore } from "./secrets.ts";
import type { KubeStore } from "./store.ts";
import { Watch } from "./watch.ts";

/** The cluster's identity, as it appears in cloud tags. */
export const CLUSTER_ID = "cluster-1";

/** The kind of a request. */
export type KubeVerb = keyof Cluster | keyof Secrets | "lease";

/** A request to the API. */
export interface KubeRequest {
  readonly verb: KubeVerb;
  /** The plural name of the resource type, such as `secrets`. Not every request sets it. */
  readonly plural?: string;
  readonly key?: ObjectKey;
  readonly write?: boolean;
}

/** Runs before and after a request takes effect. It can throw to fail the request. */
export type FaultHook = (
  request: KubeRequest & { readonly phase: "before" | "after" },
) => void | Promise<void>;

type OpenWatch = Pick<Watch<Watched>, "fail" | "silence">;

/** An API server with scripted faults. */
export class FakeKube {
  /** The IDs of the clusters that this one has replaced. */
  readonly previousClusters: string[] = [];
  readonly secrets: SecretStore;
  latencyMs = 0;
  fault: FaultHook = () => {};
  /** Returns the delay of the next watch event, in milliseconds. */
  protected watchLag: (() => number) | undefined;
  readonly #watches = new Set<OpenWatch>();
  firstClusterId = CLUSTER_ID;
  readonly #namespaceUids = new Map<string, string>();

  constructor(readonly store: KubeStore, readonly clock: Clock) {
    this.secrets = new SecretStore(clock, (uid) => store.byUid(uid) !== undefined);
    store.listen((change) => {
      if (change.type === "DELETED") this.secrets.collectLater();
    });
  }

  /** Returns the current UID of a namespace. */
  namespaceUid(name: string): string {
    return this.#namespaceUids.get(name) ?? `uid-of-${name}`;
  }

  /** Deletes a namespace with its Secrets and creates it again. Does nothing while it has resources. */
  recreateNamespace(name: string): void {
    if (this.store.all().some((o) => o.metadata.namespace === name)) return;
    for (const { metadata } of this.secrets.all()) {
      if (metadata.namespace === name) this.secrets.delete(metadata, undefined, "user");
    }
    this.#namespaceUids.set(name, `${this.namespaceUid(name)}-new`);
  }

  get clusterId(): string {
    return this.firstClusterId + "-new".repeat(this.previousClusters.length);
  }

  /** Resets the connection of every open watch. */
  breakWatches(): void {
    for (const watch of [...this.#watches]) watch.fail(new KubeError("network", "the connection was reset"));
  }

  /** Makes every open watch hang. */
  silenceWatches(): void {
    for (const watch of this.#watches) watch.silence();
  }

  /** Returns the ExternalDatabase client of the process named `by`. */
  port(by: string): Cluster {
    const { store } = this;
    const patch = (verb: "patch" | "patchStatus"): Cluster["patch"] => (key, operations, { signal }) =>
      this.send(
        { verb, plural: store.plural, key, write: true },
        signal,
        () => store[verb](key, operations, by),
      );
    return {
      ...this.source(store, () => true, () => store.requireCrd()),
      patch: patch("patch"),
      patchStatus: patch("patchStatus"),
      crdState: ({ signal }) => this.send({ verb: "crdState" }, signal, () => store.crd),
      clusterId: ({ signal }) => this.send({ verb: "clusterId" }, signal, () => this.clusterId),
      namespace: (name, { signal }) =>
        this.send(
          { verb: "namespace" },
          signal,
          () => ({ uid: this.namespaceUid(name), labels: { "kubernetes.io/metadata.name": name } }),
        ),
    };
  }

  /** Returns the Secret client of the process named `by`. */
  secretsPort(by: string): Secrets {
    const { secrets } = this;
    const write = <T>(verb: KubeVerb, key: ObjectKey, signal: AbortSignal, apply: () => T) =>
      this.send({ verb, plural: secrets.plural, key, write: true }, signal, apply);
    return {
      ...this.source(secrets, isManaged),
      passwordSources: this.source(secrets, ({ metadata }) => metadata.labels?.[PASSWORD_LABEL] === "true"),
      create: (secret, { signal }) =>
        write("create", secret.metadata, signal, () => secrets.create(secret, by)),
      patch: (key, operations, { signal }) =>
        write("patch", key, signal, () => secrets.patch(key, operations, by)),
      delete: (key, uid, { signal }) => write("delete", key, signal, () => secrets.delete(key, uid, by)),
    };
  }

  /** Returns a client for `lease`. */
  leasePort(lease: SimulatedLease): LeasePort {
    return lease.client((verb, apply, signal) =>
      this.send({ verb: "lease", write: verb !== "get" }, signal, apply)
    );
  }

  /**
   * Returns a client that gets, lists and watches the objects in `store`. Lists and watches include only
   * objects for which `selects` returns true. `check` runs before each list or watch, and can throw to fail
   * it.
   */
  source<T extends Watched>(
    store: ObjectStore<T>,
    selects: (object: T) => boolean,
    check = () => {},
  ): Source<T> {
    const { plural } = store;
    return {
      get: (key, { signal }) => this.send({ verb: "get", plural, key }, signal, () => store.get(key)),
      list: (request) =>
        this.send({ verb: "list", plural }, request.signal, () => {
          check();
          return this.#list(store, selects, request);
        }),
      watch: (request) => this.#watch(store, selects, request, check),
    };
  }

  /** Runs a request with latency and faults. */
  async send<T>(request: KubeRequest, signal: AbortSignal, apply: () => T): Promise<T> {
    signal.throwIfAborted();
    if (this.latencyMs > 0) await sleep(this.clock, this.latencyMs / 2, signal);
    await this.fault({ ...request, phase: "before" });
    const value = apply();
    await this.fault({ ...request, phase: "after" });
    if (this.latencyMs > 0) await sleep(this.clock, this.latencyMs / 2, signal);
    return value;
  }

  /** Returns whether a list or watch that continues from `rv` fails with 410. */
  protected isExpired<T extends Watched>(store: ObjectStore<T>, rv: number | undefined): boolean {
    return rv !== undefined && rv < store.compactedTo;
  }

  /** Returns the version that a new list is served from. */
  protected listVersion<T extends Watched>(store: ObjectStore<T>): number {
    return store.rv;
  }

  /** Lets a subclass interfere with a new watch. */
  protected onWatch(_watch: OpenWatch, _timeoutMs: number): void {}

  #list<T extends Watched>(
    store: ObjectStore<T>,
    selects: (object: T) => boolean,
    { namespace, limit, continueToken }: ListRequest,
  ): ListPage<T> {
    const [version, offset = 0] = continueToken?.split(":").map(Number) ?? [];
    if (this.isExpired(store, version)) throw expired();
    const rv = version ?? this.listVersion(store);
    const all = store.asOf(rv).filter(selects)
      .filter((o) => namespace === undefined || o.metadata.namespace === namespace);
    const items = all.slice(offset, limit === undefined ? undefined : offset + limit);
    const next = offset + items.length;
    return {
      items,
      resourceVersion: String(rv),
      ...(next < all.length ? { continueToken: `${rv}:${next}` } : {}),
    };
  }

  async *#watch<T extends Watched>(
    store: ObjectStore<T>,
    selects: (object: T) => boolean,
    { signal, namespace, resourceVersion, timeoutSeconds, onOpen }: WatchRequest,
    check: () => void,
  ): AsyncGenerator<WatchEvent<T>> {
    const from = Number(resourceVersion);
    await this.send({ verb: "watch", plural: store.plural }, signal, () => {
      check();
      if (this.isExpired(store, from)) throw expired();
    });
    signal.throwIfAborted();
    const { clock, watchLag: lag } = this;
    const timeoutMs = timeoutSeconds * 1_000;
    const watch = new Watch({ store, selects, clock, namespace, from, timeoutMs, lag });
    this.#watches.add(watch);
    signal.addEventListener("abort", () => watch.close(signal.reason), { once: true });
    this.onWatch(watch, timeoutMs);
    onOpen?.();
    try {
      yield* { [Symbol.asyncIterator]: () => watch };
    } finally {
      this.#watches.delete(watch);
    }
  }
}

function expired(): KubeError {
  return new KubeError("expired", "too old resource version", { status: 410 });
}
