/**
 * Emulates a controller-runtime controller with default settings: an informer, a deduplicating work queue,
 * one worker and rate-limited retries. The ten-hour resync is omitted because no run lasts that long.
 *
 * The emulation is lenient toward the reconciler that it runs: lists are never stale, a relist requeues every
 * object, and SIGTERM does not cancel the current reconcile.
 *
 * @module
 */
import { type ExternalDatabase, keyText } from "../../../../src/api/schema.ts";
import { exponentialMs } from "../../../../src/util/backoff.ts";
import { sleep } from "../../../../src/util/wait.ts";
import { Reconciler, type ReconcilerOptions } from "./reconciler.ts";

/** Defaults of client-go's `ItemExponentialFailureRateLimiter`. */
const RETRY = { baseMs: 5, capMs: 1_000_000 };
/** Defaults of client-go's `BucketRateLimiter`. */
const RATE = { perSecond: 10, burst: 100 };
/** client-go's initial delay before a relist. */
const RELIST_MS = 800;
/** client-go uses a watch timeout of 5 to 10 minutes. */
const WATCH_SECONDS = 600;

export class ArticleController {
  readonly #o: ReconcilerOptions;
  readonly #reconciler: Reconciler;
  readonly #informer = new Map<string, ExternalDatabase>();
  readonly #queue = new Set<string>();
  readonly #failures = new Map<string, number>();
  readonly #bucket: { tokens: number; at: number };
  readonly #stopping = new AbortController();
  /** Cancels the calls of the current reconcile. */
  readonly #calls = new AbortController();
  #seen = 0;
  #wake: () => void = () => {};
  #working: Promise<void> = Promise.resolve();

  constructor(options: ReconcilerOptions) {
    this.#o = options;
    this.#reconciler = new Reconciler(options);
    this.#bucket = { tokens: RATE.burst, at: options.clock.monotonic() };
  }

  /** The objects in the informer's cache. */
  get objects(): ReadonlyMap<string, ExternalDatabase> {
    return this.#informer;
  }

  /** Processes the queue until the signal aborts. The current reconcile continues until {@linkcode drain}. */
  async run(signal: AbortSignal): Promise<void> {
    const running = AbortSignal.any([signal, this.#stopping.signal]);
    this.#working = this.#work(running);
    await Promise.race([
      Promise.all([this.#watch(running), this.#working]),
      new Promise<void>((resolve) => running.addEventListener("abort", () => resolve())),
    ]);
  }

  /** Stops taking work and waits up to `graceMs` for the current reconcile. */
  async drain(graceMs: number): Promise<void> {
    this.#stopping.abort(new Error("The manager is stopping"));
    const over = new AbortController();
    await Promise.race([this.#working, sleep(this.#o.clock, graceMs, over.signal).catch(() => {})]);
    over.abort();
    this.#calls.abort(new Error("The manager has stopped"));
  }

  async #watch(signal: AbortSignal): Promise<void> {
    const { cluster, clock } = this.#o;
    while (!signal.aborted) {
      try {
        const { items, resourceVersion } = await cluster.list({ signal });
        if (Number(resourceVersion) < this.#seen) throw new Error("The list is stale");
        this.#replace(items);
        this.#seen = Number(resourceVersion);
        // As in client-go, a watch that the server closes resumes without a relist.
        while (!signal.aborted) await this.#follow(signal);
      } catch {
        await sleep(clock, RELIST_MS, signal).catch(() => {});
      }
    }
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const from = { resourceVersion: String(this.#seen), timeoutSeconds: WATCH_SECONDS };
    for await (const event of this.#o.cluster.watch({ ...from, signal })) {
      this.#seen = Number(
        event.type === "BOOKMARK" ? event.resourceVersion : event.object.metadata.resourceVersion,
      );
      if (event.type === "BOOKMARK") continue;
      const key = keyText(event.object.metadata);
      if (event.type === "DELETED") this.#informer.delete(key);
      else this.#informer.set(key, event.object);
      this.#add(key);
    }
  }

  #replace(items: readonly ExternalDatabase[]): void {
    const keys = new Set(this.#informer.keys());
    this.#informer.clear();
    for (const object of items) {
      const key = keyText(object.metadata);
      this.#informer.set(key, object);
      keys.add(key);
    }
    for (const key of keys) this.#add(key);
  }

  #add(key: string): void {
    this.#queue.add(key);
    this.#wake();
  }

  async #work(running: AbortSignal): Promise<void> {
    const ended = new Promise<void>((resolve) => running.addEventListener("abort", () => resolve()));
    while (!running.aborted) {
      const [key] = this.#queue;
      if (key === undefined) {
        await Promise.race([ended, new Promise<void>((resolve) => this.#wake = resolve)]);
        continue;
      }
      this.#queue.delete(key);
      const object = this.#informer.get(key);
      const again = object !== undefined && await this.#reconcile(object);
      if (running.aborted) return;
      if (again) this.#addRateLimited(key);
      else this.#failures.delete(key);
    }
  }

  /** Returns whether the object must be requeued. */
  #reconcile(object: ExternalDatabase): Promise<boolean> {
    const { signal } = this.#calls;
    return this.#reconciler.reconcile(object, signal).then((r) => r.requeue ?? false, () => true);
  }

  #addRateLimited(key: string): void {
    const { clock } = this.#o;
    const n = this.#failures.get(key) ?? 0;
    this.#failures.set(key, n + 1);
    const ms = Math.max(exponentialMs(RETRY, n), this.#reserve());
    clock.setTimeout(() => this.#add(key), ms);
  }

  /**
   * Reserves a token from the rate limiter's bucket. Returns how many milliseconds to wait before using it.
   */
  #reserve(): number {
    const now = this.#o.clock.monotonic();
    const { tokens, at } = this.#bucket;
    const left = Math.min(RATE.burst, tokens + (now - at) / 1_000 * RATE.perSecond) - 1;
    this.#bucket.tokens = left;
    this.#bucket.at = now;
    return left >= 0 ? 0 : -left / RATE.perSecond * 1_000;
  }
}
