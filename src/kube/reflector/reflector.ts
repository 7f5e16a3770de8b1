/**
 * Keeps a local cache in sync with the API server by listing and watching, and reports changes to a handler.
 *
 * Versions of an object are delivered in order. A relist detects missed deletions. If a name is reused, the
 * old object's deletion is reported first. Failures are retried with backoff until the signal aborts.
 *
 * The informer of client-node is not enough. It stops after most errors, and its relist compares names instead of UIDs,
 * so a resource that was deleted and created again would look like an update.
 *
 * @module
 */
import type { ExternalDatabase } from "../../api/schema.ts";
import { messageOf } from "../../util/text.ts";
import type { Watched } from "../port.ts";
import { ReflectorLoop } from "./loop.ts";
import { DEFAULT_TUNING, type ReflectorHandler, type ReflectorOptions } from "./options.ts";
import { ReflectorStore } from "./store.ts";

/** Runs one list-and-watch loop per namespace, or a single loop for the whole cluster. */
export class Reflector<T extends Watched = ExternalDatabase> {
  readonly #store = new ReflectorStore<T>();
  readonly #loops: readonly ReflectorLoop<T>[];
  readonly #handler: ReflectorHandler<T>;
  #synced = false;
  /** Whether the reflector was ever {@linkcode synced}. Its cache survives the loss of the CRD or a permission. */
  wasSynced = false;

  constructor(options: ReflectorOptions<T>) {
    const { handler, log, description = "ExternalDatabases" } = options;
    const guarded = <A>(what: string, callback: (argument: A) => void) => (argument: A) => {
      try {
        callback(argument);
      } catch (error) {
        log.log("error", `Failed to handle ${what}`, { code: "HandlerFailed", error: messageOf(error) });
      }
    };
    this.#handler = {
      onUpsert: guarded("a changed object", (object) => handler.onUpsert(object)),
      onGone: guarded("a deleted object", (object) => handler.onGone(object)),
      onListed: guarded("a completed list", (namespace) => handler.onListed?.(namespace)),
      onSynced: guarded<void>("a cache sync", () => handler.onSynced()),
    };
    const scopes = options.namespaces?.length ? [...new Set(options.namespaces)] : [undefined];
    this.#loops = scopes.map((namespace) =>
      new ReflectorLoop({
        ...DEFAULT_TUNING,
        ...options,
        description,
        store: this.#store,
        namespace,
        handler: this.#handler,
        onReadiness: () => this.#readiness(),
      })
    );
  }

  /** Runs until `signal` aborts or a restore of etcd is confirmed; then resolves. */
  async run(signal: AbortSignal): Promise<void> {
    await Promise.all(this.#loops.map((loop) => loop.run(signal)));
  }

  relist(): void {
    for (const loop of this.#loops) loop.relist();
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
    return this.failure ?? (this.#synced ? undefined : "waiting for the initial list");
  }

  /** The reason that the last request failed, if it did. */
  get failure(): string | undefined {
    return this.#loops.find((loop) => loop.reason !== undefined)?.reason;
  }

  /** Since when a loop has been failing, in monotonic milliseconds, or `NEVER`. */
  get failingSince(): number {
    return Math.min(...this.#loops.map((loop) => loop.failingSince));
  }

  get(uid: string): T | undefined {
    return this.#store.get(uid);
  }

  get size(): number {
    return this.#store.size;
  }

  values(): IterableIterator<T> {
    return this.#store.objects();
  }

  #readiness(): void {
    const synced = this.#loops.every((loop) => loop.synced);
    if (synced === this.#synced) return;
    this.#synced = synced;
    this.wasSynced ||= synced;
    if (synced) this.#handler.onSynced();
  }
}
