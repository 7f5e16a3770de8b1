/**
 * Keeps a local cache in sync with the API server by listing and watching, and reports changes to a handler.
 *
 * Versions of an object are delivered in order. A relist detects missed deletions. If a name is reused, the
 * old object's deletion is reported first. Failures are retried with backoff until the signal aborts.
 *
 * @module
 */
import type { ExternalDatabase, ObjectKey } from "../../api/schema.ts";
import type { Clock } from "../../util/clock.ts";
import type { Logger } from "../../telemetry/log.ts";
import type { Metrics } from "../../telemetry/metrics.ts";
import type { Random } from "../../util/random.ts";
import { messageOf } from "../../util/text.ts";
import type { Source, Watched } from "../port.ts";
import { ReflectorLoop } from "./loop.ts";
import type { ReflectorTimes } from "./options.ts";
import type { RestoreGuard } from "./restore.ts";
import { ReflectorStore } from "./store.ts";

/** Receives changes from a reflector. Errors that it throws are logged and ignored. */
export interface ReflectorHandler<T = ExternalDatabase> {
  /** Called when an object is added or updated. */
  onUpsert(object: T): void;
  /** Called with the last known state of a deleted object. */
  onGone(lastKnown: T): void;
  /**
   * Called when all namespaces have been listed, and again after recovering from a missing CRD or permission.
   */
  onSynced(): void;
  /** Called after each complete list of one namespace, or of all namespaces if `namespace` is undefined. */
  onListed?(namespace: string | undefined): void;
}

/** Options for a {@linkcode Reflector}. */
export interface ReflectorOptions<T extends Watched = ExternalDatabase> extends Partial<ReflectorTimes> {
  readonly cluster: Source<T>;
  /** Names the watched objects in logs. @default "ExternalDatabases" */
  readonly description?: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly metrics: Metrics;
  /** Namespaces to watch. @default all */
  readonly namespaces?: readonly string[] | undefined;
  readonly handler: ReflectorHandler<T>;
  /**
   * Returns the handler's own copy of an object, if it has one. That copy can be newer than the reflector's,
   * because the handler receives the responses to its writes before the watch delivers them.
   */
  readonly latest?: (uid: string) => T | undefined;
  /** Decides whether a response that contradicts the cache is stale, or etcd was restored. */
  readonly restores: RestoreGuard;
  /** Objects per list page. @default 500 */
  readonly pageSize?: number;
}

/** Runs one list-and-watch loop per namespace, or a single loop for the whole cluster. */
export class Reflector<T extends Watched = ExternalDatabase> {
  readonly #store = new ReflectorStore<T>();
  readonly #loops: readonly ReflectorLoop<T>[];
  readonly #options: ReflectorOptions<T>;
  #synced = false;

  constructor(options: ReflectorOptions<T>) {
    this.#options = options;
    const { handler, log } = options;
    const notify = (description: string, callback: () => void) => {
      try {
        callback();
      } catch (error) {
        log.log("error", `Failed to handle ${description}`, {
          code: "HandlerFailed",
          error: messageOf(error),
        });
      }
    };
    const scopes = options.namespaces?.length ? [...new Set(options.namespaces)] : [undefined];
    this.#loops = scopes.map((namespace) =>
      new ReflectorLoop({
        cluster: options.cluster,
        description: options.description ?? "ExternalDatabases",
        clock: options.clock,
        random: options.random,
        log,
        metrics: options.metrics,
        store: this.#store,
        namespace,
        pageSize: options.pageSize ?? 500,
        times: {
          watchTimeoutSeconds: options.watchTimeoutSeconds ?? 290, // some proxies close connections after 300 s
          idleMarginMs: options.idleMarginMs ?? 5_000,
          bookmarkLimitMs: options.bookmarkLimitMs ?? 150_000, // API servers send a bookmark every minute
          backoffBaseMs: options.backoffBaseMs ?? 800, // the backoff defaults match client-go
          backoffCapMs: options.backoffCapMs ?? 30_000,
          healthyMs: options.healthyMs ?? 120_000,
          relistMs: options.relistMs ?? 1_800_000,
        },
        latest: options.latest,
        restores: options.restores,
        onUpsert: (object) => notify("a changed object", () => handler.onUpsert(object)),
        onGone: (object) => notify("a deleted object", () => handler.onGone(object)),
        onListed: () => notify("a completed list", () => handler.onListed?.(namespace)),
        onReadiness: () => this.#readiness(notify),
      })
    );
  }

  /** Runs until `signal` aborts or a restore of etcd is confirmed; then resolves. */
  async run(signal: AbortSignal): Promise<void> {
    await Promise.all(this.#loops.map((loop) => loop.run(signal)));
  }

  /** Forces a new list. */
  relist(): void {
    for (const loop of this.#loops) loop.relist();
  }

  /** Whether a list is requested or has not completed. */
  get listing(): boolean {
    return this.#loops.some((loop) => loop.listing);
  }

  /**
   * Drops an object from the cache without reporting a deletion. The handler receives the object again when
   * it changes or at the next list.
   */
  forget(uid: string): void {
    this.#store.remove(uid);
  }

  /**
   * Whether all namespaces have been listed. Network failures do not reset this; see {@linkcode lastContact}.
   */
  get synced(): boolean {
    return this.#synced;
  }

  /**
   * When the least recently active list-and-watch loop last received a response or event, in monotonic
   * milliseconds.
   */
  get lastContact(): number {
    return Math.min(...this.#loops.map((loop) => loop.lastContact));
  }

  /**
   * When the least recently active list-and-watch loop last started a request, in monotonic milliseconds.
   * Used by the liveness probe.
   */
  get lastAttempt(): number {
    return Math.min(...this.#loops.map((loop) => loop.lastAttempt));
  }

  /** The reason that the reflector is not ready, if any. */
  get reason(): string | undefined {
    for (const loop of this.#loops) if (loop.reason !== undefined) return loop.reason;
    return this.#synced ? undefined : "waiting for the initial list";
  }

  /** The reason that the last request failed, if it did. */
  get failure(): string | undefined {
    return this.#loops.find((loop) => loop.reason !== undefined)?.reason;
  }

  /** Returns the cached object with this UID. */
  get(uid: string): T | undefined {
    return this.#store.get(uid);
  }

  /** Returns the cached object with this namespace and name. */
  find(key: ObjectKey): T | undefined {
    return this.#store.find(key);
  }

  /** Number of cached objects. */
  get size(): number {
    return this.#store.size;
  }

  /** Returns the UIDs of all cached objects. */
  keys(): IterableIterator<string> {
    return this.#store.uids();
  }

  /** Returns all cached objects. */
  values(): IterableIterator<T> {
    return this.#store.objects();
  }

  #readiness(notify: (description: string, callback: () => void) => void): void {
    const synced = this.#loops.every((loop) => loop.synced);
    if (synced === this.#synced) return;
    this.#synced = synced;
    if (synced) notify("a cache sync", () => this.#options.handler.onSynced());
  }
}
