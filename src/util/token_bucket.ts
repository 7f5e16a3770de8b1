/**
 * A rate limit that allows bursts.
 *
 * @module
 */

/** The settings of a bucket. They can change while the bucket is in use. */
export interface Rate {
  /** Tokens added per second. Zero or less disables the limit. */
  readonly ratePerSecond: number;
  /** Capacity of the bucket. */
  readonly burst: number;
}

/** A token bucket. */
export class TokenBucket {
  #tokens: number;
  #at: number;

  /** `monotonic` returns the monotonic time in milliseconds. */
  constructor(private readonly rate: Rate, private readonly monotonic: () => number) {
    this.#tokens = rate.burst;
    this.#at = monotonic();
  }

  /** Takes a token. Returns `undefined` on success, or the number of seconds until a token is available. */
  take(): number | undefined {
    const { ratePerSecond: rate, burst } = this.rate;
    if (rate <= 0) return undefined;
    const now = this.monotonic();
    this.#tokens = Math.min(Math.max(1, burst), this.#tokens + (now - this.#at) / 1000 * rate);
    this.#at = now;
    if (this.#tokens < 1) return Math.max(1, Math.ceil((1 - this.#tokens) / rate));
    this.#tokens--;
    return undefined;
  }
}
