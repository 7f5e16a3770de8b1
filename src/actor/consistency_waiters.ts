/**
 * Counts the resources that are waiting to see whether an earlier request created their database. When there
 * are many, the poller lists the account once for all of them.
 *
 * @module
 */
import type { ProviderAccount } from "../account/account.ts";
import type { ExternalDatabase } from "../api/schema.ts";
import type { ActorRunner } from "./runner.ts";

/** Counts, per account, the resources that are waiting for an earlier request to show up at the provider. */
export class ConsistencyWaiters {
  readonly #waiting = new Map<ProviderAccount, number>();
  /**
   * The account in which each runner was counted, because its resource's class can change during the wait.
   */
  readonly #countedAt = new WeakMap<ActorRunner, ProviderAccount>();

  /**
   * Returns how many of the account's resources are waiting for an earlier request to show up at the
   * provider.
   */
  of(account: ProviderAccount): number {
    return this.#waiting.get(account) ?? 0;
  }

  /** Adds a resource to its account's count (`delta` is 1) or removes it (`delta` is -1). */
  follow(runner: ActorRunner, delta: 1 | -1, accountOf: (object: ExternalDatabase) => ProviderAccount): void {
    const account = this.#countedAt.get(runner) ?? accountOf(runner.object);
    if (delta === 1) this.#countedAt.set(runner, account);
    else this.#countedAt.delete(runner);
    this.#waiting.set(account, this.of(account) + delta);
  }
}
