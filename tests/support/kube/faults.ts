/**
 * Adds seeded, random faults to the fake Kubernetes API. A write can take effect even if its caller receives
 * an error. Reads of one object are consistent, but lists and watches can lag.
 *
 * @module
 */
import { TAG } from "../../../src/api/constants.ts";
import { KubeError, type Watched } from "../../../src/kube/port.ts";
import type { Clock } from "../../../src/util/clock.ts";
import { sleep } from "../../../src/util/wait.ts";
import type { Rng } from "../../simulation/harness/random.ts";
import { CLUSTER_ID, FakeKube, type KubeRequest, type KubeVerb } from "./api.ts";
import type { ObjectStore } from "./object_store.ts";
import type { KubeStore } from "./store.ts";

/** Fault probabilities per request, and durations in milliseconds. */
export interface KubeFaults {
  /** Maximum duration of a request. */
  latencyMs: number;
  /** Maximum delay of a watch event. */
  watchLagMs: number;
  failBefore: number;
  failAfter: number;
  timeout: number;
  conflict: number;
  throttle: number;
  /** Probability that a list returns an earlier state. */
  staleList: number;
  /** Maximum age of a stale list. */
  staleMs: number;
  /** Probability that a request takes effect up to a minute late, even if its caller has timed out. */
  late?: number;
  /** Probability that a proxy sends a write twice and returns the second response. */
  replay?: number;
  /** Probability that an admission webhook rejects a write with 422. */
  invalid?: number;
  /** Probability that a list or watch fails with 410 Gone. */
  expired?: number;
  /** Requests beyond this rate fail with 429. Unlimited by default. */
  ratePerSecond?: number;
  /** Longest `Retry-After`. @default 5_000 */
  retryAfterMs?: number;
  /** Probability that a watch hangs at some point after it opens. */
  silentWatch: number;
}

/** A healthy cluster. */
export const HEALTHY_CLUSTER: KubeFaults = {
  latencyMs: 10,
  watchLagMs: 50,
  failBefore: 0,
  failAfter: 0,
  timeout: 0,
  conflict: 0,
  throttle: 0,
  staleList: 0,
  staleMs: 0,
  silentWatch: 0,
};

/** Returns whether cloud tags name a different cluster. */
export function belongsToAnotherCluster(tags: Readonly<Record<string, string>>): boolean {
  return tags[TAG.cluster]?.startsWith(CLUSTER_ID) === false;
}

/** The client's request timeout. */
const TIMEOUT_MS = 30_000;

/** How long the API server keeps processing a request after its caller disconnects. */
const SERVER_TIMEOUT_MS = 60_000;

/** A {@linkcode FakeKube} with random faults, shared by all simulated processes. */
export class SimulatedKube extends FakeKube {
  faults: KubeFaults = { ...HEALTHY_CLUSTER };

  /** Arrival times of the requests in the last second. Only tracked under a rate limit. */
  #recentRequests: number[] = [];
  /** While set, every request fails with this error. */
  outage: "unavailable" | "unauthorized" | "forbidden" | undefined;

  /** Verbs to refuse. Denying `patch` also denies `create` and `delete`. */
  readonly denied = new Map<KubeVerb, "unauthorized" | "forbidden">();

  constructor(store: KubeStore, clock: Clock, readonly rng: Rng) {
    super(store, clock);
    this.watchLag = () => rng.between(0, this.faults.watchLagMs);
  }

  protected override isExpired<T extends Watched>(store: ObjectStore<T>, rv: number | undefined): boolean {
    return this.rng.chance(this.faults.expired ?? 0) || super.isExpired(store, rv);
  }

  protected override listVersion<T extends Watched>(store: ObjectStore<T>): number {
    const { clock, rng, faults } = this;
    if (!rng.chance(faults.staleList)) return store.rv;
    return store.versionAt(clock.monotonic() - rng.between(0, faults.staleMs));
  }

  protected override onWatch(watch: { silence(): void }, timeoutMs: number): void {
    if (!this.rng.chance(this.faults.silentWatch)) return;
    this.clock.setTimeout(() => watch.silence(), this.rng.between(0, timeoutMs));
  }

  override async send<T>({ verb, write }: KubeRequest, signal: AbortSignal, apply: () => T): Promise<T> {
    const { clock, rng, faults } = this;
    signal.throwIfAborted();
    const sent = Promise.withResolvers<T>();
    const latency = rng.between(0.1, faults.latencyMs);
    const lost = this.#accessError(verb) ?? this.#rateLimitError();
    const before = lost !== undefined || rng.chance(faults.failBefore)
      ? lost ?? failure(rng)
      : rng.chance(faults.timeout)
      ? "stall"
      : write && rng.chance(faults.conflict)
      ? new KubeError("conflict", "the object has been modified", { status: 409 })
      : write && rng.chance(faults.invalid ?? 0)
      ? new KubeError("invalid", "the request was denied by an admission webhook", { status: 422 })
      : rng.chance(faults.throttle)
      ? throttled(rng, faults.retryAfterMs)
      : undefined;
    const after = rng.chance(faults.failAfter) ? rng.chance(0.3) ? "stall" : failure(rng) : undefined;
    const late = rng.chance(faults.late ?? 0);
    const twice = write && rng.chance(faults.replay ?? 0);
    // A stalled request may or may not have reached the server.
    const takesEffect = before === undefined || (before === "stall" && rng.chance(0.5));
    clock.setTimeout(() => {
      if (!takesEffect) {
        if (before instanceof Error) sent.reject(before);
        return;
      }
      try {
        if (twice) apply();
        const value = apply();
        if (before === "stall" || after === "stall") return;
        if (after === undefined) sent.resolve(value);
        else sent.reject(after);
      } catch (error) {
        sent.reject(error);
      }
    }, late ? rng.between(500, SERVER_TIMEOUT_MS) : latency / 2);
    if (late || before === "stall" || after === "stall") {
      sent.promise.catch(() => {}); // The caller may have timed out already.
      const timer = sleep(clock, TIMEOUT_MS, signal).then(() => {
        throw new KubeError("timeout", `no response within ${TIMEOUT_MS} ms`);
      });
      return await Promise.race([sent.promise, timer]);
    }
    const value = await sent.promise;
    await sleep(clock, latency / 2, signal);
    return value;
  }

  #rateLimitError(): KubeError | undefined {
    const { ratePerSecond } = this.faults;
    if (ratePerSecond === undefined) return undefined;
    const now = this.clock.monotonic();
    this.#recentRequests = this.#recentRequests.filter((at) => now - at < 1_000);
    if (this.#recentRequests.length >= ratePerSecond) {
      return new KubeError("throttled", "too many requests", { status: 429, retryAfterMs: 1_000 });
    }
    this.#recentRequests.push(now);
    return undefined;
  }

  #accessError(verb: KubeVerb): KubeError | undefined {
    switch (this.outage ?? this.denied.get(verb === "create" || verb === "delete" ? "patch" : verb)) {
      case undefined:
        return undefined;
      case "unavailable":
        return new KubeError("network", "connection refused");
      case "unauthorized":
        return new KubeError("unauthorized", "Unauthorized", { status: 401 });
      case "forbidden":
        return new KubeError("forbidden", "externaldatabases is forbidden", { status: 403 });
    }
  }
}

function throttled(rng: Rng, longestMs = 5_000): KubeError {
  const retryAfterMs = rng.int(1, longestMs / 1_000) * 1_000;
  return new KubeError("throttled", "too many requests", { status: 429, retryAfterMs });
}

function failure(rng: Rng): KubeError {
  switch (rng.int(0, 3)) {
    case 0:
      return new KubeError("server", "internal error", { status: 500 });
    case 1:
      return new KubeError("unavailable", "service unavailable", { status: 503 });
    case 2:
      return new KubeError("network", "the connection was reset");
    default:
      return new KubeError("network", "the connection was closed");
  }
}
