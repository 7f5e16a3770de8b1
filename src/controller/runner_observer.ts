/**
 * How other parts of the operator follow the supervisor's runners.
 *
 * @module
 */
import type { ProviderAccount } from "../account/account.ts";
import type { ActorRunner } from "../actor/runner.ts";
import type { ExternalDatabase } from "../api/schema.ts";
import type { Context } from "../resource/context.ts";

/** An observer can wake a runner with `resync`. Only the supervisor starts and stops one. */
export interface RunnerObserver {
  /** A resource has appeared, changed, been finalized or disappeared. */
  onResourceChanged(object: ExternalDatabase): void;
  /** A runner has received a version of its resource, or has started or ended an operation. */
  onProgress(runner: ActorRunner): void;
  /** An actor has nothing left to do for now. */
  onWaiting(runner: ActorRunner, ctx: Context): void;
  onCrash(runner: ActorRunner): void;
  onRemoved(runner: ActorRunner): void;
  onAccountChanged(): void;
  /** An account's actors have received its list of databases. `runners` are those of all accounts. */
  onList(account: ProviderAccount, runners: Iterable<ActorRunner>): void;
  /** Called every few seconds. */
  onSweep(): void;
  /** All actors have stopped. */
  onStopped(): void;
}
