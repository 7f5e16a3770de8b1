/**
 * This process's term as leader: whether it may send requests, and which earlier requests can still take effect.
 *
 * A create can take effect minutes after its sender has stopped. A new leader therefore waits (the *consistency
 * window*) before it believes that a database does not exist. The wait is shorter if the old leader notes on the Lease
 * that no request is in doubt. `isInDoubt` and `inheritsDoubt` keep this process from noting that wrongly.
 *
 * @module
 */
import type { ProviderAccount } from "../../account/account.ts";
import type { RewindGuard } from "../../kube/reflector/rewind.ts";
import { consistencyWindowMs } from "../../resource/view.ts";
import { LONG_AGO } from "../../util/clock.ts";
import type { OperatorDeps } from "../deps.ts";

/** Times are monotonic milliseconds. */
export class Term {
  /**
   * When this process became the leader. For a while after that, a database that the previous leader
   * requested may not be visible at the provider yet.
   */
  since: number;
  /** Whether the previous leader stated that none of its requests can take effect any more. */
  cleanLeaderChange = false;
  /** The end of the latest consistency window that started with an unknown outcome. Outlives a deleted class. */
  #unknownUntil = LONG_AGO;
  #draining = false;

  constructor(private readonly deps: Pick<OperatorDeps, "clock" | "fence">, readonly rewinds: RewindGuard) {
    this.since = deps.clock.monotonic();
  }

  begin(cleanLeaderChange: boolean): void {
    this.since = this.deps.clock.monotonic();
    this.cleanLeaderChange = cleanLeaderChange;
  }

  /** Refuses new provider calls. Writes to Kubernetes go on, so that the results of calls in flight are recorded. */
  drain(): void {
    this.#draining = true;
  }

  /** Throws unless this process may write to Kubernetes. */
  checkWrite(): void {
    this.deps.fence?.();
    this.rewinds.check();
  }

  /** Throws unless this process may start new work, such as a provider call. */
  checkActive(): void {
    if (this.#draining) throw new Error("The request was not sent because the operator is stopping");
    this.deps.fence?.();
  }

  recordUnknownOutcome(account: ProviderAccount): void {
    this.#unknownUntil = Math.max(this.#unknownUntil, this.deps.clock.monotonic() + windowMsOf(account));
  }

  /** Whether a request of this process can still take effect, or etcd may have been restored. */
  get isInDoubt(): boolean {
    return this.rewinds.suspected || this.deps.clock.monotonic() < this.#unknownUntil;
  }

  /** Returns whether a request of the previous leader can still take effect in this account. */
  inheritsDoubt(account: ProviderAccount): boolean {
    return !this.cleanLeaderChange && this.deps.clock.monotonic() - this.since < windowMsOf(account);
  }
}

/** Returns an account's consistency window in milliseconds, or Infinity if it is unknown. */
function windowMsOf(account: ProviderAccount): number {
  return account.identity.info === undefined ? Infinity : consistencyWindowMs(account.view(""));
}
