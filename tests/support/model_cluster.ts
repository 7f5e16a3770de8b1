/**
 * A model of the Kubernetes API at the operator's port: the simulation's store, at once or after a latency, with faults
 * where a test asks for them.
 *
 * @module
 */
import type {
  ExternalDatabase,
  ExternalDatabaseSpec,
  ExternalDatabaseStatus,
  ObjectKey,
} from "../../src/api/schema.ts";
import type { Clock } from "../../src/util/clock.ts";
import { sleep } from "../../src/util/wait.ts";
import {
  type Cluster,
  type CrdState,
  type JsonPatchOperation,
  KubeError,
  type ListPage,
  type ListRequest,
  type NamespaceInfo,
  type RequestOptions,
  type WatchEvent,
  type WatchRequest,
} from "../../src/kube/port.ts";
import { KubeStore } from "./kube/store.ts";

/** One request, for faults and counts. */
export interface ModelCall {
  readonly verb: "get" | "list" | "watch" | "patch" | "patchStatus" | "crdState" | "clusterId" | "namespace";
  readonly key?: ObjectKey;
  readonly phase: "before" | "after";
}

/** The model. What users do is called directly; what the operator does comes through the port. */
export class ModelCluster implements Cluster {
  readonly #store: KubeStore;
  readonly #wakers = new Set<() => void>();
  #broken = 0;
  crd: CrdState = "established";
  /** May throw to fail a call, before or after its effect; may wait. */
  fault: (call: ModelCall) => void | Promise<void> = () => {};
  latencyMs = 0;
  /** Overrides the default UID and labels of a namespace. */
  readonly namespaces = new Map<string, NamespaceInfo>();
  /** Writes of the operator, by verb. */
  readonly writes: { verb: "patch" | "patchStatus"; key: ObjectKey; object: ExternalDatabase }[] = [];
  /** Patches that were refused. */
  conflicts = 0;

  constructor(private readonly clock: Clock) {
    this.#store = new KubeStore(clock);
    this.#store.listen(() => this.#wake());
  }

  // What users do.

  create(
    namespace: string,
    name: string,
    spec: Partial<ExternalDatabaseSpec> = {},
    more: Partial<ExternalDatabase["metadata"]> = {},
  ): ExternalDatabase {
    const whole = { engine: "postgres", version: "14.2", sizeGb: 20, ...spec };
    return this.#store.create({ namespace, name }, whole, more);
  }

  edit(namespace: string, name: string, spec: Partial<ExternalDatabaseSpec>): ExternalDatabase {
    return this.#store.edit({ namespace, name }, spec);
  }

  /** Stores a spec that no schema and no rule checked, as an older or loosened CRD may have left it behind. */
  replaceSpec(namespace: string, name: string, spec: unknown): ExternalDatabase {
    return this.#store.replaceSpec({ namespace, name }, spec);
  }

  /** Changes metadata as `kubectl annotate`, `label` or `replace` do. */
  meta(namespace: string, name: string, change: Partial<ExternalDatabase["metadata"]>): ExternalDatabase {
    return this.#store.meta({ namespace, name }, change);
  }

  annotate(namespace: string, name: string, annotations: Record<string, string>): ExternalDatabase {
    return this.#store.annotate({ namespace, name }, annotations);
  }

  /** Changes the status past the operator. */
  setStatus(namespace: string, name: string, status: ExternalDatabaseStatus): ExternalDatabase {
    return this.#store.setStatus({ namespace, name }, status);
  }

  delete(namespace: string, name: string): void {
    this.#store.delete({ namespace, name });
  }

  /**
   * Removes an object whatever its finalizers: what a real API server does with one whose finalizer was written while
   * a DELETE was under way. As there, the event shows it as it was.
   */
  vanish(namespace: string, name: string): void {
    this.#store.vanish({ namespace, name });
  }

  read(namespace: string, name: string): ExternalDatabase | undefined {
    return this.#store.find({ namespace, name });
  }

  all(): ExternalDatabase[] {
    return this.#store.all();
  }

  /** Breaks every open watch. */
  breakWatches(): void {
    this.#broken++;
    this.#wake();
  }

  /** Forgets the history: a watch from before answers 410. */
  compact(): void {
    this.#store.compact();
    this.breakWatches();
  }

  // The port.

  async get(key: ObjectKey, { signal }: RequestOptions): Promise<ExternalDatabase> {
    return await this.#call({ verb: "get", key }, signal, () => this.#store.get(key));
  }

  async list({ namespace, signal }: ListRequest): Promise<ListPage> {
    return await this.#call({ verb: "list" }, signal, () => ({
      items: this.all().filter((o) => namespace === undefined || o.metadata.namespace === namespace),
      resourceVersion: String(this.#store.rv),
    }));
  }

  async *watch(
    { namespace, resourceVersion, signal, timeoutSeconds }: WatchRequest,
  ): AsyncGenerator<WatchEvent> {
    await this.#call({ verb: "watch" }, signal, () => {});
    let at = Number(resourceVersion);
    if (at < this.#store.compactedTo) {
      throw new KubeError("expired", "too old resource version", { status: 410 });
    }
    const broken = this.#broken;
    const until = this.clock.monotonic() + timeoutSeconds * 1_000;
    while (this.clock.monotonic() < until) {
      if (broken !== this.#broken) throw new KubeError("network", "the connection was reset");
      for (const { rv, type, object } of this.#store.since(at)) {
        at = rv;
        if (namespace === undefined || object.metadata.namespace === namespace) yield { type, object };
      }
      if (this.#store.rv > at) continue;
      await this.#next(signal, Math.min(60_000, until - this.clock.monotonic()));
      if (broken === this.#broken) yield { type: "BOOKMARK", resourceVersion: String(at) };
    }
  }

  async patch(
    key: ObjectKey,
    operations: readonly JsonPatchOperation[],
    { signal }: RequestOptions,
  ): Promise<ExternalDatabase> {
    return await this.#call({ verb: "patch", key }, signal, () => {
      const object = this.#counted(() => this.#store.patch(key, operations, "operator"));
      this.writes.push({ verb: "patch", key, object });
      return object;
    });
  }

  async patchStatus(
    key: ObjectKey,
    operations: readonly JsonPatchOperation[],
    { signal }: RequestOptions,
  ): Promise<ExternalDatabase> {
    return await this.#call({ verb: "patchStatus", key }, signal, () => {
      const object = this.#counted(() => this.#store.patchStatus(key, operations, "operator"));
      this.writes.push({ verb: "patchStatus", key, object });
      return object;
    });
  }

  async crdState({ signal }: RequestOptions): Promise<CrdState> {
    return await this.#call({ verb: "crdState" }, signal, () => this.crd);
  }

  async clusterId({ signal }: RequestOptions): Promise<string> {
    return await this.#call({ verb: "clusterId" }, signal, () => "cluster-1");
  }

  async namespace(name: string, { signal }: RequestOptions): Promise<NamespaceInfo> {
    return await this.#call(
      { verb: "namespace" },
      signal,
      () => this.namespaces.get(name) ?? { uid: `uid-of-${name}`, labels: {} },
    );
  }

  async #call<T>(call: Omit<ModelCall, "phase">, signal: AbortSignal, effect: () => T): Promise<T> {
    signal.throwIfAborted();
    if (this.latencyMs > 0) await sleep(this.clock, this.latencyMs / 2, signal);
    await this.fault({ ...call, phase: "before" });
    const value = effect();
    await this.fault({ ...call, phase: "after" });
    if (this.latencyMs > 0) await sleep(this.clock, this.latencyMs / 2, signal);
    return value;
  }

  #counted<T>(write: () => T): T {
    try {
      return write();
    } catch (error) {
      if (error instanceof KubeError && error.kind === "invalid") this.conflicts++;
      throw error;
    }
  }

  #wake(): void {
    for (const wake of this.#wakers) wake();
  }

  /** Waits for news, the signal, or `ms`. */
  #next(signal: AbortSignal, ms: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const end = (settle: () => void) => {
        this.#wakers.delete(wake);
        signal.removeEventListener("abort", abort);
        this.clock.clearTimeout(timer);
        settle();
      };
      const wake = () => end(resolve);
      const abort = () => end(() => reject(signal.reason));
      const timer = this.clock.setTimeout(wake, ms);
      this.#wakers.add(wake);
      if (signal.aborted) return abort();
      signal.addEventListener("abort", abort, { once: true });
    });
  }
}
