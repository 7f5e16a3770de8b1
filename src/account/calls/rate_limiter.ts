/**
 * Limits the concurrency and rate of calls to one provider account.
 *
 * Calls start in priority order. To prevent starvation, each waiting priority gets at least one of every ten
 * calls. When the provider throttles a call, all calls pause, and the concurrency and the rate drop. Both then
 * recover gradually, which avoids a burst after the pause.
 *
 * @module
 */
import { type BackoffPolicy, exponentialMs } from "../../util/backoff.ts";
import { type Clock, LONG_AGO, type TimerId } from "../../util/clock.ts";
import type { CallContext } from "./call_context.ts";

/** Call priorities, highest first. */
export const PRIORITIES = ["urgent", "create", "followUp", "poll"] as const;
/**
 * The priority of a provider call: `urgent` for deletes and user edits, `create` for new databases,
 * `followUp` for checking on databases that are changing, and `poll` for everything else.
 */
export type Priority = (typeof PRIORITIES)[number];

/**
 * How many times a waiting queue can be passed over before it is served first. With this value, each priority
 * gets at least one of every ten calls.
 */
const MAX_SKIPS = 10 - PRIORITIES.length;

/** Throttling divides the current concurrency by this factor. */
const THROTTLE_DIVISOR = 4;

/**
 * Throttling halves the measured call rate, but not below `minPerSecond`. The rate then doubles every `doublingMs`,
 * and the reduction ends after `durationMs` without throttling.
 */
const SLOWDOWN = { minPerSecond: 5, doublingMs: 15_000, durationMs: 180_000 };

/** Backoff for throttling responses that have no `Retry-After`. */
const PAUSE: BackoffPolicy = { baseMs: 1_000, capMs: 60_000 };

/** The queue is full. */
export class QueueFullError extends Error {
  override readonly name = "QueueFullError";
}

/** Options for a {@linkcode RateLimiter}. */
export interface RateLimiterOptions {
  readonly clock: Clock;
  /** Maximum number of concurrent calls. @default 64 */
  readonly concurrency?: number;
  /** Maximum calls per second, or 0 for no limit. @default 0 */
  readonly ratePerSecond?: number;
  /** Maximum number of queued calls. @default 100_000 */
  readonly limit?: number;
  /** Called when a call starts, with its time in the queue. */
  readonly onStart?: (priority: Priority, waitedMs: number) => void;
}

type Job = () => void;

/** A priority queue of provider calls with concurrency and rate limits. */
export class RateLimiter {
  readonly #clock: Clock;
  concurrency: number;
  /** Maximum calls per second, or 0 for no limit. */
  ratePerSecond: number;
  /** The reduced rate limit that applies when the latest throttling pause ends, in calls per second. */
  #reducedRate = Infinity;
  /** A moving average of the calls per second, and the time of its last update. */
  #measured = { perSecond: 0, at: 0 };
  readonly #limit: number;
  readonly #onStart: (priority: Priority, waitedMs: number) => void;
  readonly #queues: Record<Priority, Queue> = {
    urgent: new Queue(),
    create: new Queue(),
    followUp: new Queue(),
    poll: new Queue(),
  };
  /** Current concurrency limit, which is below the configured one after throttling. */
  #window: number;
  /** How many times throttling has paused the limiter since the last successful call. */
  pauses = 0;
  /**
   * Queued calls that do not count toward the concurrency limit, usually because their operation already does
   * (see `withPermit`). They start before all other calls.
   */
  readonly #withPermits = new Queue();
  #permits = 0;
  running = 0;
  #tokens: number;
  #refilledAt: number;
  /** End of the latest pause, in monotonic milliseconds. */
  pausedUntil: number = LONG_AGO;
  /** Total length of all pauses, including the remainder of the current one. */
  #pausedMs = 0;
  #timer: TimerId | undefined;

  constructor(options: RateLimiterOptions) {
    this.#clock = options.clock;
    this.concurrency = options.concurrency ?? 64;
    this.#window = this.concurrency;
    this.ratePerSecond = options.ratePerSecond ?? 0;
    this.#limit = options.limit ?? 100_000;
    this.#onStart = options.onStart ?? (() => {});
    this.#tokens = Math.max(1, this.#rate);
    this.#refilledAt = this.#clock.monotonic();
  }

  /** Changes the limits. Running calls are unaffected. */
  limit({ concurrency, ratePerSecond }: Pick<RateLimiter, "concurrency" | "ratePerSecond">): void {
    if (concurrency === this.concurrency && ratePerSecond === this.ratePerSecond) return;
    this.concurrency = concurrency;
    this.#window = concurrency;
    this.ratePerSecond = ratePerSecond;
    this.#tokens = Math.max(1, ratePerSecond);
    this.#refilledAt = this.#clock.monotonic();
    this.#pump();
  }

  get depth(): number {
    return PRIORITIES.reduce((sum, each) => sum + this.#queues[each].jobs.size, this.#withPermits.jobs.size);
  }

  get queue(): Readonly<Record<Priority, number>> {
    const sizes = PRIORITIES.map((priority) => [priority, this.#queues[priority].jobs.size]);
    return Object.fromEntries(sizes);
  }

  /** The current limit in calls per second, or 0 for no limit. */
  get #rate(): number {
    const elapsedMs = Math.max(0, this.#clock.monotonic() - this.pausedUntil);
    if (elapsedMs >= SLOWDOWN.durationMs) return this.ratePerSecond;
    const recovered = this.#reducedRate * 2 ** (elapsedMs / SLOWDOWN.doublingMs);
    return Math.min(this.ratePerSecond || Infinity, recovered);
  }

  /** Adds calls to the moving average, whose time constant is one second, and returns the average. */
  #measure(calls: number): number {
    const at = this.#clock.monotonic();
    const decay = Math.exp(Math.min(0, this.#measured.at - at) / 1_000);
    this.#measured = { perSecond: this.#measured.perSecond * decay + calls, at };
    return this.#measured.perSecond;
  }

  /** Total time spent paused so far, in milliseconds. */
  get pausedMs(): number {
    return this.#pausedMs - Math.max(0, this.pausedUntil - this.#clock.monotonic());
  }

  /**
   * Starts no calls for `ms` milliseconds. This never shortens a current pause. Without `ms`, the pause
   * starts at one second and doubles up to a minute until a call succeeds.
   */
  pause(ms?: number): void {
    const now = this.#clock.monotonic();
    // One episode of throttling fails many concurrent calls. Reduce the limits only for the first of them.
    if (now >= this.pausedUntil) {
      this.#window = Math.max(1, Math.floor(this.#window / THROTTLE_DIVISOR));
      const measured = this.#measure(0);
      // If the operator was making few calls, the throttling has another cause, such as other clients of the
      // provider account. Keep the current rate in that case.
      if (measured >= SLOWDOWN.minPerSecond) {
        this.#reducedRate = Math.max(SLOWDOWN.minPerSecond, measured / 2);
      } else this.#reducedRate = this.#rate || Infinity;
      this.pauses++;
    }
    const from = Math.max(this.pausedUntil, now);
    this.pausedUntil = Math.max(this.pausedUntil, now + (ms ?? exponentialMs(PAUSE, this.pauses - 1)));
    this.#pausedMs += Math.max(0, this.pausedUntil - from);
  }

  /**
   * Queues `work` and returns its result. Rejects with the signal's reason if it aborts before `work` starts.
   * @throws {QueueFullError} If the queue is full.
   */
  run<T>(
    priority: Priority,
    { signal, permit }: CallContext,
    work: () => Promise<T>,
    { needsPermit = true } = {},
  ): Promise<T> {
    const call = async () => {
      this.running++;
      this.#measure(1);
      try {
        const value = await work();
        this.pauses = 0;
        // After throttling, the concurrency grows back by about one for each full window of successful calls.
        this.#window = Math.min(this.concurrency, this.#window + 1 / this.#window);
        return value;
      } finally {
        this.running--;
      }
    };
    // Taking the permit has already cost a token, so the operation's first call gets that token back.
    if (permit?.prepaid && this.#rate > 0) this.#tokens += 1;
    if (permit) permit.prepaid = false;
    return this.#enqueue(needsPermit && !permit ? priority : undefined, signal, call);
  }

  /**
   * Holds one concurrency permit while `work` runs. Calls made with `context` share it, but are still rate
   * limited.
   */
  withPermit<T>(priority: Priority, context: CallContext, work: () => Promise<T>): Promise<T> {
    return this.#enqueue(priority, context.signal, async () => {
      context.permit = { prepaid: true };
      try {
        return await work();
      } finally {
        context.permit = undefined;
      }
    });
  }

  /** Queues `work`. Without a priority, it goes ahead of the other queues and takes no concurrency permit. */
  #enqueue<T>(priority: Priority | undefined, signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    const queue = priority ? this.#queues[priority] : this.#withPermits;
    return new Promise<T>((resolve, reject) => {
      if (signal.aborted) return reject(signal.reason);
      if (this.depth >= this.#limit) {
        return reject(
          new QueueFullError(`The provider call queue is full (${this.#limit} calls are waiting)`),
        );
      }
      const onAbort = () => {
        queue.jobs.delete(job);
        if (this.depth === 0) this.#clearTimer();
        reject(signal.reason);
      };
      const queuedAt = this.#clock.monotonic();
      const job: Job = () => {
        signal.removeEventListener("abort", onAbort);
        if (priority) {
          this.#onStart(priority, this.#clock.monotonic() - queuedAt);
          this.#permits++;
        }
        work().then(resolve, reject).finally(() => {
          if (priority) this.#permits--;
          this.#pump();
        });
      };
      signal.addEventListener("abort", onAbort, { once: true });
      queue.push(job);
      this.#pump();
    });
  }

  #pump(): void {
    while (this.running < Math.floor(this.#window) && this.depth > 0) {
      const wait = this.#notBefore() - this.#clock.monotonic();
      if (wait > 0) return this.#wakeIn(wait);
      const job = this.#withPermits.shift() ??
        (this.#permits < Math.floor(this.#window) ? this.#next() : undefined);
      if (job === undefined) return;
      if (this.#rate > 0) this.#tokens -= 1;
      if (this.depth === 0) this.#clearTimer();
      job();
    }
  }

  #notBefore(): number {
    const now = this.#clock.monotonic();
    if (this.#rate > 0) {
      const refill = (now - this.#refilledAt) / 1_000 * this.#rate;
      this.#tokens = Math.min(Math.max(1, this.#rate), this.#tokens + refill);
      this.#refilledAt = now;
    }
    // Tolerate rounding errors, which would otherwise cause a loop of zero-length timers.
    const byRate = this.#rate > 0 && this.#tokens < 1 - 1e-6
      ? now + (1 - this.#tokens) / this.#rate * 1_000
      : now;
    return Math.max(byRate, this.pausedUntil);
  }

  #wakeIn(ms: number): void {
    this.#clearTimer();
    this.#timer = this.#clock.setTimeout(() => {
      this.#timer = undefined;
      this.#pump();
    }, Math.ceil(ms));
  }

  #clearTimer(): void {
    if (this.#timer !== undefined) this.#clock.clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  #next(): Job | undefined {
    for (const priority of this.#order()) {
      const job = this.#queues[priority].shift();
      if (job !== undefined) {
        for (const other of PRIORITIES) if (other !== priority) this.#queues[other].skips++;
        this.#queues[priority].skips = 0;
        return job;
      }
    }
    return undefined;
  }

  /** Returns the order in which to try the queues: starved queues first, then by priority. */
  #order(): readonly Priority[] {
    const starved = PRIORITIES.filter((priority) => this.#queues[priority].skips >= MAX_SKIPS);
    if (starved.length === 0) return PRIORITIES;
    starved.sort((a, b) => this.#queues[b].skips - this.#queues[a].skips);
    return [...starved, ...PRIORITIES];
  }
}

/** A FIFO queue. It is a set, so that a canceled job can leave from any position. */
class Queue {
  readonly jobs = new Set<Job>();
  /** Number of calls that other queues started while this queue was waiting. */
  skips = 0;

  push(job: Job): void {
    if (this.jobs.size === 0) this.skips = 0;
    this.jobs.add(job);
  }

  shift(): Job | undefined {
    const [job] = this.jobs;
    if (job !== undefined) this.jobs.delete(job);
    return job;
  }
}
