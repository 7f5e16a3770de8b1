/**
 * Authenticates requests with TokenReview and authorizes them with SubjectAccessReview.
 *
 * Access is denied unless both reviews succeed. Probes are exempt, because the kubelet sends no token.
 * Results are cached briefly and reviews are rate limited. Recently authorized callers have their own limits,
 * so a flood of invalid tokens cannot lock them out.
 *
 * @module
 */
import type { Clock } from "../../util/clock.ts";
import type { Logger } from "../../telemetry/log.ts";
import type { AccessOutcome } from "../../telemetry/metrics.ts";
import { messageOf } from "../../util/text.ts";
import type { Reviews } from "../../kube/client/reviews.ts";
import { type CachedReview, type Caller, CallerCache, ReviewLimit } from "./caller_cache.ts";

/** How long a successful TokenReview or SubjectAccessReview is cached, in milliseconds. */
export const ALLOW_TTL_MS = 60_000;
/**
 * How long a denial is cached. This is short because permissions are often granted after a first failed
 * attempt.
 */
export const DENY_TTL_MS = 10_000;
/** Maximum lifetime of an event stream. The client then reconnects and is authorized again. */
export const STREAM_LIFETIME_MS = 300_000;
/**
 * How many HTTP requests from one recently authorized caller may wait for an access review at a time. For all
 * other callers, the limit applies to their combined requests.
 */
const MAX_WAITING = 64;
/**
 * The rate limit on access reviews, shared by all callers that were not recently authorized. A caller's first
 * request costs two: a TokenReview and a SubjectAccessReview.
 */
const UNTRUSTED_RATE = { ratePerSecond: 10, burst: 40 };
/** A token longer than this is rejected without asking the API server. */
const MAX_TOKEN_LENGTH = 16_384;
/** A URL path longer than this is denied outright. Paths become cache keys, so this limits memory use. */
const MAX_PATH_LENGTH = 512;

/** The prefix of the non-resource URLs in RBAC rules. See {@linkcode reviewedPath}. */
const PATH_PREFIX = "/externaldatabases";

/** Paths that need no authentication. */
const PUBLIC_PATHS: ReadonlySet<string> = new Set(["/healthz", "/readyz"]);

/**
 * Returns the non-resource URL to authorize. Every path except `/metrics` gets a prefix, because the default
 * `system:discovery` role lets all authenticated users get `/api/*`.
 */
function reviewedPath(pathname: string): string {
  return pathname === "/metrics" ? pathname : `${PATH_PREFIX}${pathname}`;
}

/** Options for {@linkcode AccessGate}. */
export interface AccessOptions {
  readonly reviews: Reviews;
  readonly clock: Clock;
  readonly log: Logger;
  /** Cancels the TokenReview and SubjectAccessReview requests in flight. */
  readonly signal: AbortSignal;
  /** Receives the outcome of every request except probes. */
  readonly onAccess?: ((access: AccessOutcome) => void) | undefined;
}

/** Thrown when a caller's requests need more access reviews than its rate limit allows. */
class RateLimitedError extends Error {
  override readonly name = "RateLimitedError";
}

/** Middleware that restricts an HTTP handler to authorized Kubernetes users. */
export class AccessGate {
  readonly #options: AccessOptions;
  readonly #callers: CallerCache;
  readonly #untrustedLimit: ReviewLimit;
  #waiting = 0;
  /** The error of the last failed access review. It is kept so that an outage is logged only once. */
  #lastError: string | undefined;

  constructor(options: AccessOptions) {
    this.#options = options;
    this.#callers = new CallerCache(options.clock);
    this.#untrustedLimit = new ReviewLimit(options.clock, UNTRUSTED_RATE);
  }

  /** The number of HTTP requests that are waiting for the API server to review their access. */
  get waiting(): number {
    return this.#waiting;
  }

  /** Wraps `handle` so that it receives only probes and authorized requests. */
  guard(handle: (request: Request) => Promise<Response>): (request: Request) => Promise<Response> {
    return async (request) => {
      const { pathname } = new URL(request.url);
      if (PUBLIC_PATHS.has(pathname)) return await handle(request);
      const access = await this.#authorize(request, pathname);
      this.#options.onAccess?.(access);
      return access === "allowed" ? this.#limitStream(await handle(request)) : rejection(access);
    };
  }

  async #authorize(request: Request, pathname: string): Promise<AccessOutcome> {
    const token = parseToken(request.headers.get("authorization"));
    if (token === undefined) return "unauthenticated";
    const key = await digest(token);
    const path = reviewedPath(pathname);
    const caller = this.#callers.get(key);
    const limit = caller.limit ?? this.#untrustedLimit;
    if (limit.waiting >= MAX_WAITING && !this.#isCached(caller, path)) return "limited";
    limit.waiting++;
    this.#waiting++;
    try {
      const { reviews, signal } = this.#options;
      const identity = await this.#review(
        caller.identity,
        (review) => caller.identity = review,
        limit,
        () => reviews.identify(token, signal),
        (found) => found === undefined ? DENY_TTL_MS : ALLOW_TTL_MS,
      );
      if (identity === undefined) return "unauthenticated";
      if (path.length > MAX_PATH_LENGTH) return "denied";
      const allowed = await this.#review(
        caller.permissions.get(path),
        (review) => caller.permissions.set(path, review),
        limit,
        () => reviews.mayGet(identity, path, signal),
        (allowed) => allowed ? ALLOW_TTL_MS : DENY_TTL_MS,
      );
      this.#lastError = undefined;
      if (!allowed) return "denied";
      this.#callers.trust(key, caller);
      return "allowed";
    } catch (error) {
      if (error instanceof RateLimitedError) return "limited";
      // A proxy's error response can echo the request, including the token.
      const message = messageOf(error).replaceAll(token, "***");
      if (message !== this.#lastError && !this.#options.signal.aborted) {
        this.#options.log.log(
          "warn",
          "Access review failed; rejecting HTTP requests that have no cached authorization",
          {
            code: "AccessReviewFailed",
            error: message,
          },
        );
      }
      this.#lastError = message;
      return "failed";
    } finally {
      limit.waiting--;
      this.#waiting--;
    }
  }

  /**
   * Whether the caller's identity and its permission for `path` are both cached, so no API call is needed.
   */
  #isCached({ identity, permissions }: Caller, path: string): boolean {
    const now = this.#options.clock.monotonic();
    return [identity, permissions.get(path)].every((review) =>
      review !== undefined && review.until > now && review.until < Number.POSITIVE_INFINITY
    );
  }

  /** Reuses a cached or pending access review, or requests a new one. Errors are not cached. */
  #review<T>(
    cached: CachedReview<T> | undefined,
    store: (review: CachedReview<T> | undefined) => void,
    limit: ReviewLimit,
    request: () => Promise<T>,
    ttlOf: (result: T) => number,
  ): Promise<T> {
    const { clock } = this.#options;
    const startedAt = clock.monotonic();
    if (cached !== undefined && cached.until > startedAt) return cached.result;
    if (!limit.take()) return Promise.reject(new RateLimitedError());
    const fresh: CachedReview<T> = { result: request(), until: Number.POSITIVE_INFINITY };
    fresh.result.then(
      (result) => fresh.until = startedAt + ttlOf(result),
      () => {
        fresh.until = Number.NEGATIVE_INFINITY;
        store(undefined);
      },
    );
    store(fresh);
    return fresh.result;
  }

  #limitStream(response: Response): Response {
    if (!response.body || !response.headers.get("content-type")?.startsWith("text/event-stream")) {
      return response;
    }
    return new Response(withLifetime(response.body, this.#options.clock, STREAM_LIFETIME_MS), response);
  }
}

/** Extracts a bearer token, or the password of Basic credentials, which browsers can prompt for. */
export function parseToken(authorization: string | null): string | undefined {
  const [, scheme = "", rest = ""] = /^(\S+) +(\S+)$/.exec(authorization ?? "") ?? [];
  if (rest.length > MAX_TOKEN_LENGTH) return undefined;
  switch (scheme.toLowerCase()) {
    case "bearer":
      return rest;
    case "basic":
      try {
        const text = atob(rest);
        const token = text.slice(text.indexOf(":") + 1);
        return text.includes(":") && token !== "" ? token : undefined;
      } catch {
        return undefined; // Invalid base64.
      }
    default:
      return undefined;
  }
}

/** Hashes a token, so that the cache contains no usable credentials. */
async function digest(token: string): Promise<string> {
  const bytes = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(token));
  return new Uint8Array(bytes).toHex();
}

const REJECTIONS: Readonly<
  Record<Exclude<AccessOutcome, "allowed">, readonly [status: number, text: string]>
> = {
  unauthenticated: [
    401,
    "Authentication required. Send a Kubernetes token as a bearer token, or as the password with any user name.",
  ],
  denied: [
    403,
    "Forbidden. The user needs RBAC permission to get the non-resource URL /externaldatabases/* (or /metrics for metrics).",
  ],
  limited: [429, "Too many requests need authorization. Try again."],
  failed: [503, "Cannot verify access with the Kubernetes API. Try again."],
};

function rejection(access: Exclude<AccessOutcome, "allowed">): Response {
  const [status, text] = REJECTIONS[access];
  const headers = new Headers({ "content-type": "text/plain; charset=utf-8" });
  if (status === 401) {
    headers.append("www-authenticate", 'Bearer realm="externaldatabase-operator"');
    headers.append(
      "www-authenticate",
      'Basic realm="externaldatabase-operator: enter a Kubernetes token as the password"',
    );
  }
  if (status === 503 || status === 429) headers.set("retry-after", "5");
  return new Response(`${text}\n`, { status, headers });
}

/** Returns a copy of `body` that ends after at most `ms`. */
function withLifetime(
  body: ReadableStream<Uint8Array>,
  clock: Clock,
  ms: number,
): ReadableStream<Uint8Array> {
  const reader = body.getReader();
  let ended = false;
  let timer: ReturnType<Clock["setTimeout"]> | undefined;
  const end = () => {
    ended = true;
    clock.clearTimeout(timer!);
  };
  return new ReadableStream<Uint8Array>({
    start(controller) {
      timer = clock.setTimeout(() => {
        if (ended) return;
        ended = true;
        controller.close();
        reader.cancel().catch(() => {}); // The response has already ended, so errors no longer matter.
      }, ms);
    },
    async pull(controller) {
      const { done, value } = await reader.read().catch((error: unknown) => {
        end(); // Cancel the lifetime timer. It would otherwise try to close the failed stream, and throw.
        throw error;
      });
      if (ended) return;
      if (!done) return controller.enqueue(value);
      end();
      controller.close();
    },
    async cancel(reason) {
      end();
      await reader.cancel(reason);
    },
  }, { highWaterMark: 0 });
}
