/**
 * Caches access reviews per token.
 *
 * A caller is trusted for a while after an authorized request. Trusted callers have a separate cache and their own
 * rate limits, so that other tokens can neither evict them nor use up their reviews.
 *
 * @module
 */
import { LRUCache } from "lru-cache";
import type { Identity } from "../../kube/client/reviews.ts";
import type { Clock } from "../../util/clock.ts";
import { type Rate, TokenBucket } from "../../util/token_bucket.ts";

const MAX_CALLERS = 1_000;
const MAX_TRUSTED_PATHS = 64;
const MAX_UNTRUSTED_PATHS = 4;
const TRUSTED_RATE: Rate = { ratePerSecond: 5, burst: 100 };
const TRUST_TTL_MS = 600_000;

/** A pending or completed review. */
export interface CachedReview<T> {
  readonly result: Promise<T>;
  /** Expiry in monotonic milliseconds. It is infinite while the review is pending. */
  until: number;
}

/** The cached reviews of one token. */
export interface Caller {
  identity?: CachedReview<Identity | undefined> | undefined;
  /** Authorization results by path. */
  permissions: LRUCache<string, CachedReview<boolean>>;
  /** Set once the caller is trusted. */
  limit?: ReviewLimit;
}

/** Limits how quickly one caller, or a group of callers, can start reviews. */
export class ReviewLimit {
  /** Number of requests waiting for a review. */
  waiting = 0;
  readonly #bucket: TokenBucket;

  constructor(clock: Clock, rate: Rate) {
    this.#bucket = new TokenBucket(rate, () => clock.monotonic());
  }

  /** Reserves one review. Returns false if the rate is exceeded. */
  take(): boolean {
    return this.#bucket.take() === undefined;
  }
}

/** Recent callers, keyed by the hash of their token. */
export class CallerCache {
  readonly #clock: Clock;
  readonly #trusted: LRUCache<string, Caller>;
  readonly #untrusted = new LRUCache<string, Caller>({ max: MAX_CALLERS });

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#trusted = new LRUCache({
      max: MAX_CALLERS,
      ttl: TRUST_TTL_MS,
      ttlResolution: 0, // A higher value uses real timers instead of the injected clock.
      perf: { now: () => clock.monotonic() },
    });
  }

  /** Returns a caller, adding an untrusted one if none is cached. */
  get(key: string): Caller {
    let caller = this.#trusted.get(key) ?? this.#untrusted.get(key);
    if (caller === undefined) {
      caller = { permissions: new LRUCache({ max: MAX_UNTRUSTED_PATHS }) };
      this.#untrusted.set(key, caller);
    }
    return caller;
  }

  /** Starts or renews a caller's trust after an authorized request. */
  trust(key: string, caller: Caller): void {
    if (caller.limit === undefined) {
      caller.limit = new ReviewLimit(this.#clock, TRUSTED_RATE);
      const reviews = caller.permissions.dump();
      caller.permissions = new LRUCache({ max: MAX_TRUSTED_PATHS });
      caller.permissions.load(reviews);
    }
    this.#untrusted.delete(key);
    this.#trusted.set(key, caller);
  }
}
