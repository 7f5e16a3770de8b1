/**
 * One of the Leases that a shard holds or waits for.
 *
 * @module
 */
import { LeaderElector, type LeaderElectorOptions } from "../../kube/leader_election.ts";

/**
 * After waiting this many milliseconds for a Lease, assume that another holder is still renewing it. An
 * abandoned Lease would have expired after 15 seconds.
 */
const CONTESTED_AFTER_MS = 20_000;

/** Acquires a Lease, and acquires it again if it is lost. Times are monotonic milliseconds. */
export class Claim {
  readonly #o: LeaderElectorOptions;
  readonly #elector: LeaderElector;
  /** When the Lease was last acquired, or `undefined` if it is not held. */
  heldSince: number | undefined;
  #waitingSince: number;
  released = false;

  constructor(options: LeaderElectorOptions) {
    this.#o = options;
    this.#elector = new LeaderElector(options);
    this.#waitingSince = options.clock.monotonic();
  }

  /** Whether the Lease is held and has not expired. Check this immediately before sending a request. */
  get valid(): boolean {
    return this.heldSince !== undefined && this.#elector.leading;
  }

  /**
   * The identity of the other shard that holds the Lease. Set only after `CONTESTED_AFTER_MS` of waiting, so
   * that a normal handover between shards is not reported as a conflict.
   */
  get rival(): string | undefined {
    const { clock, identity } = this.#o;
    const { holder } = this.#elector;
    const contested = this.heldSince === undefined &&
      clock.monotonic() - this.#waitingSince >= CONTESTED_AFTER_MS;
    return contested && holder !== identity ? holder : undefined;
  }

  /** Runs until the claim is released or the signal aborts. Calls `onChange` when the Lease is acquired or lost. */
  async run(signal: AbortSignal, onChange: () => void): Promise<void> {
    const { clock } = this.#o;
    while (!signal.aborted && !this.released) {
      await this.#elector.run(signal, {
        onStartedLeading: () => {
          this.heldSince = clock.monotonic();
          onChange();
        },
        onStoppedLeading: () => {
          this.heldSince = undefined;
          this.#waitingSince = clock.monotonic();
          onChange();
        },
      });
    }
  }

  /** Gives up the Lease. Never rejects: if the request fails, the Lease expires. */
  release(signal: AbortSignal): Promise<void> {
    this.released = true;
    this.heldSince = undefined;
    return this.#elector.release(signal);
  }
}
