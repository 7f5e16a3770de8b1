/**
 * Leader election with a Lease, following client-go.
 *
 * {@linkcode LeaderElector.check} succeeds for at most one process at a time, provided that the
 * machines' clocks run at similar rates. A process can still be paused after that check, and send its
 * provider request when it is no longer the leader. Idempotency tokens and deterministic database names keep
 * such a late request from creating a duplicate database.
 *
 * Expiry is measured on the local monotonic clock, from when the Lease was last seen to change or disappear.
 * The timestamps in the Lease are not trusted, because wall clocks differ between machines.
 *
 * @module
 */
import type { Services } from "../telemetry/services.ts";
import { backoffMs } from "../util/backoff.ts";
import { LONG_AGO } from "../util/clock.ts";
import { jitter } from "../util/random.ts";
import { messageOf } from "../util/text.ts";
import { pause, withDeadline } from "../util/wait.ts";
import type { LeasePort, LeaseRecord, LeaseWrite } from "./client/lease.ts";
import { KubeError } from "./port.ts";

/** A request was not sent because this process does not hold a valid lease. */
export class FencedError extends Error {
  override readonly name = "FencedError";
}

/** Options for a {@linkcode LeaderElector}. The default times match client-go. */
export interface LeaderElectorOptions extends Services {
  readonly lease: LeasePort;
  /** The `holderIdentity` that this process writes to the Lease. It must be unique to the process. */
  readonly identity: string;
  /** How long a standby waits after the Lease last changed before taking over. @default 15_000 */
  readonly leaseDurationMs?: number;
  /** How long leadership lasts after a successful renewal was sent. @default 10_000 */
  readonly renewDeadlineMs?: number;
  /** Interval between attempts to acquire or renew. @default 2_000 */
  readonly retryPeriodMs?: number;
}

/** A point in both monotonic and wall time, in milliseconds. */
export interface Deadline {
  readonly monotonic: number;
  readonly wall: number;
}

/** Callbacks for leadership changes. */
export interface LeaderCallbacks {
  onStartedLeading(): void;
  /** Called when the lease expires or another process takes it. The process should exit. */
  onStoppedLeading(reason: string): void;
}

/**
 * A lease with less than this time left counts as expired. Otherwise, a timer that fires slightly early would
 * cause a tight loop of renewals.
 */
const MIN_REMAINING_MS = 1;
/** Maximum of `spec.leaseTransitions`, which is an int32. */
const MAX_TRANSITIONS = 2 ** 31 - 1;
/** An older clean release is ignored, because a restore of etcd could have brought it back after it was used. */
const MAX_RELEASE_AGE_MS = 60_000;

/** Acquires and renews a Lease. */
export class LeaderElector {
  readonly #o: LeaderElectorOptions;
  readonly #duration: number;
  readonly #deadline: number;
  readonly #retry: number;
  readonly #released = new AbortController();
  #record: LeaseRecord | undefined;
  /** Monotonic time at which this process last saw the Lease change. */
  #observedAt = LONG_AGO;
  /** Monotonic time at which the Lease was first seen to be deleted. */
  #goneAt: number | undefined;
  #acquiredAt = 0;
  #transitions = 0;
  #held: Deadline | undefined;
  #lastRequest: Promise<unknown> = Promise.resolve();
  /** The error message, if the last attempt to acquire or renew failed. */
  problem: string | undefined;
  /** Whether this process took the Lease directly from a holder that released it cleanly. */
  cleanLeaderChange = false;
  /** The highest `leaseTransitions` that this process has seen. */
  #latestTerm = 0;

  constructor(options: LeaderElectorOptions) {
    this.#o = options;
    this.#duration = options.leaseDurationMs ?? 15_000;
    this.#deadline = options.renewDeadlineMs ?? 10_000;
    this.#retry = options.retryPeriodMs ?? 2_000;
    if (!(this.#duration > this.#deadline && this.#deadline > this.#retry * 1.2 && this.#retry > 0)) {
      throw new RangeError(
        "The lease duration must exceed the renew deadline, which must exceed 1.2 times the retry period",
      );
    }
  }

  /** When leadership expires, in both monotonic and wall time. Undefined if the lease is not held. */
  get heldUntil(): Deadline | undefined {
    return this.#held;
  }

  /** Identity of the process that held the Lease when it was last read or written. */
  get holder(): string | undefined {
    return this.#record?.holderIdentity || undefined;
  }

  get leading(): boolean {
    const { clock } = this.#o;
    return this.#held !== undefined && clock.monotonic() < this.#held.monotonic &&
      clock.now() < this.#held.wall;
  }

  /**
   * Verifies leadership. Call immediately before sending a mutation.
   * @throws {FencedError} If the lease is not held or has expired on either clock.
   */
  check(): void {
    if (this.leading) return;
    const why = this.#held
      ? "the leader election lease was not renewed in time"
      : "this process is not the leader";
    throw new FencedError(`Request not sent: ${why}`);
  }

  /**
   * Acquires the lease and renews it until the signal aborts or the lease is released or lost. Aborting does
   * not release the lease; see {@linkcode release}.
   */
  async run(signal: AbortSignal, callbacks: LeaderCallbacks): Promise<void> {
    const ended = AbortSignal.any([signal, this.#released.signal]);
    if (!await this.#acquire(ended, signal) || ended.aborted) return;
    this.#o.log.log("info", "Acquired the lease", {
      code: "LeaseAcquired",
      identity: this.#o.identity,
    });
    callbacks.onStartedLeading();
    const lost = await this.#renew(ended, signal);
    if (lost === undefined) return;
    this.#held = undefined;
    this.#o.log.log("error", "Lost the lease", { code: "LeaseLost", reason: lost });
    callbacks.onStoppedLeading(lost);
  }

  /**
   * Releases the lease so that a standby can take over immediately. Call only when no mutation is in flight.
   * `clean` tells the next holder that no earlier request can still take effect.
   * Never rejects: if the request fails, the lease expires normally.
   */
  async release(signal: AbortSignal, clean = false): Promise<void> {
    const wasLeading = this.leading;
    this.#held = undefined;
    this.#released.abort();
    if (!wasLeading) return;
    const { lease, clock, log } = this.#o;
    const deadline = { clock, ms: this.#retry * 2, action: "Releasing the lease", signal };
    const request = async (inner: AbortSignal) => {
      // Read first, because a renewal whose response was dropped may have changed the resourceVersion.
      const record = await lease.get(inner);
      // A restore of etcd can bring back an earlier release. Replace it, because it may be a clean one.
      if (record === undefined || ![this.#o.identity, ""].includes(record.holderIdentity)) return;
      const write = {
        ...this.#write(),
        holderIdentity: "",
        leaseDurationSeconds: 1,
        ...(clean && { cleanReleaseAt: clock.now() }),
      };
      await lease.update(record.resourceVersion, write, inner);
    };
    try {
      await this.#exclusive(() => withDeadline(deadline, request));
    } catch (error) {
      log.log("warn", "Failed to release the lease; leaving it to expire", {
        code: "LeaseReleaseFailed",
        error: messageOf(error),
      });
    }
    this.#held = undefined;
  }

  // Retries until the lease is acquired. `ended` stops the retries, but lets a request in flight finish. The
  // API server could still apply an aborted request later, and so undo this process's release of the Lease.
  async #acquire(ended: AbortSignal, signal: AbortSignal): Promise<boolean> {
    const { clock, log, random } = this.#o;
    let failures = 0;
    while (!ended.aborted) {
      try {
        const taken = await this.#try(signal, this.#deadline);
        this.problem = undefined;
        if (taken) return true;
        failures = 0;
      } catch (error) {
        if (ended.aborted) return false;
        const lostRace = isConflict(error); // another standby was faster
        if (!lostRace) {
          failures++;
          this.problem = messageOf(error);
        }
        log.log(failures === 1 && !lostRace ? "warn" : "debug", "Failed to acquire the lease", {
          code: "LeaseAcquireFailed",
          error: messageOf(error),
        });
      }
      // Back off after repeated errors, up to the lease duration.
      const slow = failures > 1
        ? backoffMs({ baseMs: this.#retry, capMs: this.#duration }, failures, random)
        : 0;
      await pause(clock, Math.max(slow, jitter(random, this.#retry * 1.1)), ended);
    }
    return false;
  }

  /** Renews the lease. Returns the reason when it is lost, or `undefined` when `ended` aborts. */
  async #renew(ended: AbortSignal, signal: AbortSignal): Promise<string | undefined> {
    const { clock, log, random } = this.#o;
    while (!ended.aborted) {
      const until = this.#held?.monotonic ?? LONG_AGO;
      const left = until - clock.monotonic();
      if (left < MIN_REMAINING_MS) return "the lease was not renewed within its deadline";
      await pause(clock, Math.min(left, jitter(random, this.#retry)), ended);
      if (ended.aborted) return undefined;
      const time = until - clock.monotonic();
      // Check again, because the process may have been paused for much longer than the sleep.
      if (time < MIN_REMAINING_MS) return "the lease was not renewed within its deadline";
      try {
        if (!await this.#try(signal, time)) {
          if (ended.aborted) return undefined; // released during the renewal
          return `the lease is now held by "${this.#record?.holderIdentity ?? ""}"`;
        }
        this.problem = undefined;
      } catch (error) {
        if (ended.aborted) return undefined;
        this.problem = messageOf(error);
        log.log("warn", "Failed to renew the lease; retrying", {
          code: "LeaseRenewFailed",
          error: messageOf(error),
        });
      }
    }
    return undefined;
  }

  /** Attempts to acquire or renew once. Returns false if another process holds the lease. */
  #try(signal: AbortSignal, ms: number): Promise<boolean> {
    const { clock } = this.#o;
    // Use at most half of the renew deadline, which leaves time to retry if the response is lost.
    const limit = Math.min(ms, this.#deadline / 2);
    const deadline = { clock, ms: limit, action: "Renewing the lease", signal };
    return this.#exclusive(() => withDeadline(deadline, (inner) => this.#acquireOrRenew(inner)));
  }

  async #acquireOrRenew(signal: AbortSignal): Promise<boolean> {
    const { lease, identity } = this.#o;
    if (this.#record?.holderIdentity === identity && this.#held) {
      // The leader can renew without reading first, because the resourceVersion detects conflicts.
      const { resourceVersion } = this.#record;
      try {
        return await this.#store((write) => lease.update(resourceVersion, write, signal), signal);
      } catch (error) {
        if (!(error instanceof KubeError) || (error.kind !== "conflict" && error.kind !== "notFound")) {
          throw error;
        }
      }
    }
    return await this.#readAndAcquire(signal);
  }

  /** Reads the Lease, and takes it unless another process holds it. */
  async #readAndAcquire(signal: AbortSignal): Promise<boolean> {
    const { lease, identity } = this.#o;
    const record = await lease.get(signal);
    signal.throwIfAborted();
    if (!record) {
      if (this.#mayBeHeld()) return false;
      this.#begin(0);
      return await this.#store((write) => lease.create(write, signal), signal);
    }
    const latestTerm = this.#latestTerm;
    this.#observe(record);
    const ours = record.holderIdentity === identity;
    const free = record.holderIdentity === "";
    if (!ours && !free && !this.#hasExpired(record, this.#observedAt)) return false;
    if (!ours) this.#begin(Math.min(record.leaseTransitions + 1, MAX_TRANSITIONS));
    else if (!this.#held) this.#begin(record.leaseTransitions);
    await this.#store((write) => lease.update(record.resourceVersion, write, signal), signal);
    // Only the process whose write replaced the release gets here, and only if it received the response.
    const releasedMsAgo = Math.abs(this.#o.clock.now() - (record.cleanReleaseAt ?? LONG_AGO));
    this.cleanLeaderChange = free && releasedMsAgo <= MAX_RELEASE_AGE_MS &&
      record.leaseTransitions >= latestTerm;
    return true;
  }

  /**
   * Returns whether the holder of a deleted Lease may still be leading. That process detects the deletion
   * only at its next renewal.
   */
  #mayBeHeld(): boolean {
    const known = this.#record;
    // There is no other holder to wait for if this process never saw the Lease or held it itself.
    if (known === undefined || this.#held) return false;
    this.#goneAt ??= this.#o.clock.monotonic();
    return !this.#hasExpired(known, this.#goneAt);
  }

  /** Returns whether a lease that last changed at the monotonic time `since` has expired. */
  #hasExpired(record: LeaseRecord, since: number): boolean {
    return this.#o.clock.monotonic() - since >= Math.max(this.#duration, record.leaseDurationSeconds * 1_000);
  }

  /** Writes the Lease. On success, leadership lasts for `renewDeadlineMs` from when the request was sent. */
  async #store(send: (write: LeaseWrite) => Promise<LeaseRecord>, signal: AbortSignal): Promise<boolean> {
    const { clock } = this.#o;
    const sent = { monotonic: clock.monotonic() + this.#deadline, wall: clock.now() + this.#deadline };
    const record = await send(this.#write());
    signal.throwIfAborted(); // ignore a response that arrives after the deadline
    this.#observe(record);
    if (!this.#released.signal.aborted) this.#held = sent;
    return true;
  }

  #begin(transitions: number): void {
    this.#acquiredAt = this.#o.clock.now();
    this.#transitions = transitions;
  }

  #write(): LeaseWrite {
    return {
      holderIdentity: this.#o.identity,
      leaseDurationSeconds: Math.ceil(this.#duration / 1_000),
      acquireTime: this.#acquiredAt,
      renewTime: this.#o.clock.now(),
      leaseTransitions: this.#transitions,
    };
  }

  #observe(record: LeaseRecord): void {
    const known = this.#record;
    this.#record = record;
    this.#latestTerm = Math.max(this.#latestTerm, record.leaseTransitions);
    this.#goneAt = undefined;
    if (
      known && known.resourceVersion === record.resourceVersion && known.renewTime === record.renewTime &&
      known.holderIdentity === record.holderIdentity
    ) return;
    this.#observedAt = this.#o.clock.monotonic();
  }

  /** Serializes requests, so that a release cannot overtake a renewal. */
  #exclusive<T>(work: () => Promise<T>): Promise<T> {
    const request = this.#lastRequest.then(work);
    this.#lastRequest = request.catch(() => {});
    return request;
  }
}

function isConflict(error: unknown): boolean {
  return error instanceof KubeError && error.kind === "conflict";
}
