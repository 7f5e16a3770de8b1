/**
 * Runs the operator under leader election and shuts it down gracefully.
 *
 * Shutdown stops new work, waits a limited time for calls in flight, and releases the lease. If a mutation is
 * still in flight, the lease is left to expire instead. A process that loses the lease or detects a
 * restore of etcd also shuts down, because its state may be stale.
 *
 * @module
 */
import type { Services } from "../telemetry/services.ts";
import { messageOf } from "../util/text.ts";
import { aborted } from "../util/wait.ts";
import { LeaderElector } from "../kube/leader_election.ts";
import type { LeasePort } from "../kube/client/lease.ts";
import { ClusterRewoundError } from "../kube/reflector/rewind.ts";

/** This process was the leader and lost its lease. */
export class LeaseLostError extends Error {
  override readonly name = "LeaseLostError";
}

/** The lifecycle phase of the process. */
export type Phase = "standby" | "working" | "stopping";

/** The part of the operator that {@linkcode LeaderRunner} uses. */
export interface Runnable {
  /** `cleanLeaderChange` means that no request of an earlier leader can still take effect. */
  run(signal: AbortSignal, cleanLeaderChange?: boolean): Promise<void>;
  drain(graceMs: number): Promise<void>;
  readonly mutationsInFlight: number;
  /** Whether the operator has drained, and no request that it sent or inherited can still take effect. */
  readonly settled?: boolean;
}

/** Options for a {@linkcode LeaderRunner}. */
export interface LeaderRunnerOptions<O extends Runnable> extends Services {
  /**
   * Creates the operator. `fence` throws unless this process is the leader, and is undefined without leader
   * election.
   */
  readonly operator: (fence: (() => void) | undefined) => O;
  /** The lease holder identity, unique to this process. */
  readonly identity: string;
  /** If omitted, leader election is disabled. */
  readonly lease?: LeasePort | undefined;
  /** Timeout of one provider call, in milliseconds. */
  readonly callTimeoutMs: number;
}

/**
 * Time that shutdown waits beyond the provider call timeout, so that the result of the last call can be
 * written to its resource, in milliseconds.
 */
const DRAIN_EXTRA_MS = 5_000;
/** Maximum shutdown time in milliseconds. It must fit in the pod's 60-second termination grace period. */
const DRAIN_CAP_MS = 50_000;

/** Runs an operator while this process is the leader. */
export class LeaderRunner<O extends Runnable> {
  readonly operator: O;
  readonly elector: Readonly<LeaderElector> | undefined;
  readonly #o: LeaderRunnerOptions<O>;
  phase: Phase;

  constructor(options: LeaderRunnerOptions<O>) {
    this.#o = options;
    const { lease, clock, random, log, identity } = options;
    const elector = lease && new LeaderElector({ lease, clock, random, log, identity });
    this.elector = elector;
    this.operator = options.operator(elector && (() => elector.check()));
    this.phase = elector === undefined ? "working" : "standby";
  }

  /** Runs until the signal aborts, then shuts down. After a lost lease or a restore, shuts down and rejects. */
  async run(signal: AbortSignal): Promise<void> {
    try {
      if (this.elector === undefined) await this.operator.run(signal);
      else await this.#elect(this.elector, signal);
    } finally {
      await this.#end();
    }
  }

  async #elect(elector: Readonly<LeaderElector>, signal: AbortSignal): Promise<void> {
    const { log } = this.#o;
    const leading = Promise.withResolvers<void>();
    const lost = Promise.withResolvers<never>();
    lost.promise.catch(() => {}); // avoids an unhandled rejection if the lease is lost during shutdown
    // Use a separate signal so that renewals continue during shutdown, until `release` stops them.
    elector.run(new AbortController().signal, {
      onStartedLeading: () => leading.resolve(),
      onStoppedLeading: (reason) =>
        lost.reject(new LeaseLostError(`Lost the leader election lease: ${reason}`)),
    }).catch((error: unknown) => lost.reject(error));
    await Promise.race([leading.promise, lost.promise, aborted(signal)]);
    if (signal.aborted) return;
    this.phase = "working";
    const work = this.operator.run(signal, elector.cleanLeaderChange);
    work.catch((error: unknown) => {
      if (error instanceof ClusterRewoundError) return; // already logged
      log.log("error", "The operator failed", { code: "OperatorFailed", error: messageOf(error) });
    });
    await Promise.race([work, lost.promise]);
  }

  async #end(): Promise<void> {
    const { log, callTimeoutMs } = this.#o;
    this.phase = "stopping";
    log.log("info", "The operator is stopping", { code: "OperatorStopping" });
    await this.operator.drain(Math.min(callTimeoutMs + DRAIN_EXTRA_MS, DRAIN_CAP_MS));
    const open = this.operator.mutationsInFlight;
    if (open === 0) await this.elector?.release(new AbortController().signal, this.operator.settled);
    else {
      log.log(
        "warn",
        "Database changes are still in flight at shutdown; the leader election Lease will expire instead of being released",
        { code: "DrainTimedOut", open },
      );
    }
  }
}
