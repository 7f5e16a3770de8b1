/**
 * Tracks the resources that are waiting for a consistency window.
 *
 * @module
 */
import type { ProviderAccount } from "../account/account.ts";
import type { ExternalDatabase } from "../api/schema.ts";
import type { ActorRunner } from "./runner.ts";

/** Counts waiting resources per account. */
export class ConsistencyWaiters {
  readonly #waiting = new Map<ProviderAccount, number>();
  /**
   * The account in which each runner was counted, because its resource's class can change during the wait.
   */
  readonly #countedAt = new WeakMap<ActorRunner, ProviderAccount>();

  /** Returns the number of waiting resources in an account. */
  of(account: ProviderAccount): number {
    return this.#waiting.get(account) ?? 0;
  }

  /** Records that a runner started (1) or stopped (-1) waiting. */
  follow(runner: ActorRunner, delta: 1 | -1, accountOf: (object: ExternalDatabase) => ProviderAccount): void {
    const account = this.#countedAt.get(runner) ?? accountOf(runner.object);
    if (delta === 1) this.#countedAt.set(runner, account);
    else this.#countedAt.delete(runner);
    this.#waiting.set(account, this.of(account) + delta);
  }
}
