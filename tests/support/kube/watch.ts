/**
 * A watch on the fake Kubernetes API. It delivers events in order, and can lag, fail or hang like a half-open
 * connection.
 *
 * @module
 */
import type { Watched, WatchEvent } from "../../../src/kube/port.ts";
import type { Clock, TimerId } from "../../../src/util/clock.ts";
import { type ObjectChange, type ObjectStore, selectChange } from "./object_store.ts";

/** API servers send a bookmark about once a minute. */
const BOOKMARK_MS = 60_000;

/** Options for {@linkcode Watch}. */
export interface WatchOptions<T extends Watched> {
  readonly store: ObjectStore<T>;
  readonly selects: (object: T) => boolean;
  readonly clock: Clock;
  readonly namespace: string | undefined;
  readonly from: number;
  readonly timeoutMs: number;
  /** Returns the delay of the next event in milliseconds. If omitted, events are delivered immediately. */
  readonly lag?: (() => number) | undefined;
}

type Item<T> = { readonly event: WatchEvent<T> } | { readonly error: unknown } | { readonly end: true };

/** An open watch. */
export class Watch<T extends Watched> implements AsyncIterator<WatchEvent<T>> {
  readonly #options: WatchOptions<T>;
  readonly #queue: Item<T>[] = [];
  #waiting: { resolve: (r: IteratorResult<WatchEvent<T>>) => void; reject: (e: unknown) => void } | undefined;
  #lastDue = 0;
  #sent: number;
  #silent = false;
  #closed = false;
  readonly #timers = new Set<TimerId>();
  readonly #unlisten: () => void;

  constructor(options: WatchOptions<T>) {
    this.#options = options;
    this.#sent = options.from;
    for (const change of options.store.since(options.from)) this.#schedule(change);
    this.#unlisten = options.store.listen((change) => this.#schedule(change));
    this.#after(options.timeoutMs, () => this.#push({ end: true }));
    this.#bookmark();
  }

  next(): Promise<IteratorResult<WatchEvent<T>>> {
    const item = this.#queue.shift();
    if (item === undefined) {
      if (this.#closed) return Promise.resolve({ done: true, value: undefined });
      return new Promise((resolve, reject) => this.#waiting = { resolve, reject });
    }
    if ("event" in item) return Promise.resolve({ done: false, value: item.event });
    this.close();
    return "error" in item ? Promise.reject(item.error) : Promise.resolve({ done: true, value: undefined });
  }

  return(): Promise<IteratorResult<WatchEvent<T>>> {
    this.close();
    return Promise.resolve({ done: true, value: undefined });
  }

  /** Breaks the connection. */
  fail(error: unknown): void {
    if (!this.#silent) this.#push({ error });
  }

  /** Stops delivering events without closing the connection. */
  silence(): void {
    this.#silent = true;
  }

  /** Closes the watch from the client side. */
  close(error?: unknown): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#unlisten();
    for (const timer of this.#timers) this.#options.clock.clearTimeout(timer);
    this.#timers.clear();
    const waiting = this.#waiting;
    this.#waiting = undefined;
    if (error === undefined) waiting?.resolve({ done: true, value: undefined });
    else waiting?.reject(error);
  }

  #schedule(unfiltered: ObjectChange<T>): void {
    const { clock, lag, selects } = this.#options;
    const change = selectChange(unfiltered, selects);
    if (change === undefined) return;
    if (lag === undefined) return this.#deliver(change);
    const now = clock.monotonic();
    this.#lastDue = Math.max(this.#lastDue, now + lag()); // Preserves the order of events.
    this.#after(this.#lastDue - now, () => this.#deliver(change));
  }

  #deliver({ rv, type, object }: ObjectChange<T>): void {
    // Skip a change whose resourceVersion is not higher than the last one sent. That happens after a cluster
    // restore, when the cluster reuses resourceVersions.
    if (this.#silent || rv <= this.#sent) return;
    this.#sent = rv;
    const { namespace } = this.#options;
    if (namespace === undefined || object.metadata.namespace === namespace) {
      this.#push({ event: { type, object } });
    }
  }

  #bookmark(): void {
    this.#after(BOOKMARK_MS, () => {
      // A cluster restore can move the cluster's resourceVersion below the last one that this watch sent.
      // Send no bookmark until the cluster has caught up.
      if (this.#options.store.rv >= this.#sent) {
        this.#push({ event: { type: "BOOKMARK", resourceVersion: String(this.#sent) } });
      }
      this.#bookmark();
    });
  }

  #after(ms: number, fn: () => void): void {
    const timer = this.#options.clock.setTimeout(() => {
      this.#timers.delete(timer);
      if (!this.#closed && !this.#silent) fn();
    }, ms);
    this.#timers.add(timer);
  }

  #push(item: Item<T>): void {
    const waiting = this.#waiting;
    if (waiting === undefined) {
      this.#queue.push(item);
      return;
    }
    this.#waiting = undefined;
    if ("event" in item) return waiting.resolve({ done: false, value: item.event });
    this.close();
    if ("error" in item) waiting.reject(item.error);
    else waiting.resolve({ done: true, value: undefined });
  }
}
