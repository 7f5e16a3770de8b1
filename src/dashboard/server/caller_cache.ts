/**
 * Caches the TokenReview and SubjectAccessReview results of each bearer token.
 *
 * A caller counts as trusted for a while after an authorized request. Trusted callers have a separate cache
 * and their own rate limits, so a flood of invalid tokens cannot lock them out.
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

/** A pending or completed TokenReview or SubjectAccessReview. */
export interface CachedReview<T> {
  readonly result: Promise<T>;
  /** Expiry in monotonic milliseconds. It is infinite while the review is pending. */
  until: number;
}

/** The cached identity and permissions of one bearer token. */
export interface Caller {
  identity?: CachedReview<Identity | undefined> | undefined;
  /** Authorization results by path. */
  permissions: LRUCache<string, CachedReview<boolean>>;
  /** The caller's own rate limit for access reviews. It is set after the first authorized request. */
  limit?: ReviewLimit;
}

/** Limits how many access reviews a caller, or a group of callers, can trigger at the API server. */
export class ReviewLimit {
  /** The number of HTTP requests that are waiting for an access review under this limit. */
  waiting = 0;
  readonly #bucket: TokenBucket;

  constructor(clock: Clock, rate: Rate) {
    this.#bucket = new TokenBucket(rate, () => clock.monotonic());
  }

  /** Counts one access review against the rate limit. Returns false if the limit is exceeded. */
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
      ttlResolution: 0, // Above 0, lru-cache would use real timers and bypass the injected clock.
      perf: { now: () => clock.monotonic() },
    });
  }

  /** Returns the cache entry for a token hash. An unknown token gets a new, untrusted entry. */
  get(key: string): Caller {
    let caller = this.#trusted.get(key) ?? this.#untrusted.get(key);
    if (caller === undefined) {
      caller = { permissions: new LRUCache({ max: MAX_UNTRUSTED_PATHS }) };
      this.#untrusted.set(key, caller);
    }
    return caller;
  }

  /** Marks a caller as trusted after an authorized request, which gives the caller its own rate limit. */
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
