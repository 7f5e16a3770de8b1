/**
 * Authenticates requests for `/metrics` with TokenReview, and authorizes them with SubjectAccessReview.
 *
 * Results are cached briefly and reviews are rate limited. Tokens that were allowed before have their own
 * cache and rate limit, so a flood of invalid tokens cannot lock Prometheus out.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { LRUCache } from "lru-cache";
import type { Reviews } from "../../kube/client/reviews.ts";
import type { Logger } from "../../telemetry/log.ts";
import type { AccessOutcome } from "../../telemetry/metrics.ts";
import type { Clock } from "../../util/clock.ts";
import { messageOf } from "../../util/text.ts";
import { TokenBucket } from "../../util/token_bucket.ts";

/** How long an approval is cached, in milliseconds. */
export const ALLOW_TTL_MS = 60_000;
/** How long a denial is cached. This is short because permissions are often granted after a failed attempt. */
export const DENY_TTL_MS = 10_000;
/** How many tokens of one group are checked. A check costs up to two requests to the API server. */
const CHECK_RATE = { ratePerSecond: 5, burst: 20 };
const MAX_CACHED_TOKENS = 256;
/** A token longer than this is rejected without asking the API server. */
const MAX_TOKEN_LENGTH = 16_384;

/** Options for {@linkcode AccessGate}. */
export interface AccessOptions {
  readonly reviews: Reviews;
  readonly clock: Clock;
  readonly log: Logger;
  /** Cancels the TokenReview and SubjectAccessReview requests in flight. */
  readonly signal: AbortSignal;
  readonly onAccess?: ((access: AccessOutcome) => void) | undefined;
}

/** A pending or completed check of one token. */
interface Check {
  readonly outcome: Promise<AccessOutcome>;
  /** Expiry in monotonic milliseconds. Unset while the check is pending. */
  expiresAt?: number;
}

/** Tokens that share a cache and a rate limit. The keys are hashes, so that the cache holds no credentials. */
interface TokenGroup {
  readonly checks: LRUCache<string, Check>;
  readonly limit: TokenBucket;
}

/** Admits the Kubernetes users who may get the non-resource URL `/metrics`. */
export class AccessGate {
  readonly #options: AccessOptions;
  /** The tokens whose last answer from the API server was an approval, even if it has expired. */
  readonly #trusted: TokenGroup;
  readonly #untrusted: TokenGroup;
  /** The error of the last failed review. It is kept so that an outage is logged only once. */
  #lastError: string | undefined;

  constructor(options: AccessOptions) {
    const group = (): TokenGroup => ({
      checks: new LRUCache({ max: MAX_CACHED_TOKENS }),
      limit: new TokenBucket(CHECK_RATE, () => options.clock.monotonic()),
    });
    this.#options = options;
    this.#trusted = group();
    this.#untrusted = group();
  }

  /** Returns whether this `Authorization` header may read the metrics. A failed check is an outcome, not an error. */
  async authorize(header: string | undefined): Promise<AccessOutcome> {
    const token = /^Bearer +(\S+)$/i.exec(header ?? "")?.[1];
    const outcome = token === undefined || token.length > MAX_TOKEN_LENGTH
      ? "unauthenticated"
      : await this.#check(token);
    this.#options.onAccess?.(outcome);
    return outcome;
  }

  /** Reuses a cached or pending check, or starts one if the rate limit allows it. */
  async #check(token: string): Promise<AccessOutcome> {
    const key = createHash("sha256").update(token).digest("hex");
    const now = this.#options.clock.monotonic();
    const { checks, limit } = this.#trusted.checks.has(key) ? this.#trusted : this.#untrusted;
    const cached = checks.get(key);
    if (cached !== undefined && (cached.expiresAt === undefined || cached.expiresAt > now)) {
      return await cached.outcome;
    }
    if (limit.take() !== undefined) return "limited";

    const check: Check = { outcome: this.#review(token) };
    checks.set(key, check);
    const outcome = await check.outcome;
    if (outcome === "failed") {
      check.expiresAt = now; // An outage says nothing about the token, so it stays in its group.
    } else {
      check.expiresAt = now + (outcome === "allowed" ? ALLOW_TTL_MS : DENY_TTL_MS);
      checks.delete(key);
      (outcome === "allowed" ? this.#trusted : this.#untrusted).checks.set(key, check);
    }
    return outcome;
  }

  async #review(token: string): Promise<AccessOutcome> {
    const { reviews, signal, log } = this.#options;
    try {
      const identity = await reviews.identify(token, signal);
      if (identity === undefined) return "unauthenticated";
      const allowed = await reviews.mayGet(identity, "/metrics", signal);
      this.#lastError = undefined;
      return allowed ? "allowed" : "denied";
    } catch (cause) {
      // A proxy's error response can echo the request, including the token.
      const error = messageOf(cause).replaceAll(token, "***");
      if (error !== this.#lastError && !signal.aborted) {
        log.log("warn", "Access review failed; rejecting scrapes that have no cached authorization", {
          code: "AccessReviewFailed",
          error,
        });
      }
      this.#lastError = error;
      return "failed";
    }
  }
}
