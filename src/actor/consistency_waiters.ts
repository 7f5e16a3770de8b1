/**
 * Counts, for each site, the resources that wait for their settle window (rule 5).
 *
 * @module
 */
import type { ExternalDatabase } from "../api/schema.ts";
import type { ActorRunner } from "./runner.ts";
import type { ProviderAccount } from "../account/account.ts";

/** Who waits, by site. */
export class ConsistencyWaiters {
  readonly #waiting = new Map<ProviderAccount, number>();
  /** At which site each that waits was counted: its resource may name another since. */
  readonly #countedAt = new WeakMap<ActorRunner, ProviderAccount>();

  /** How many wait at a site. */
  of(site: ProviderAccount): number {
    return this.#waiting.get(site) ?? 0;
  }

  /** One more (1) or one less (−1) waits. */
  follow(keeper: ActorRunner, delta: 1 | -1, siteOf: (object: ExternalDatabase) => ProviderAccount): void {
    const site = this.#countedAt.get(keeper) ?? siteOf(keeper.object);
    if (delta === 1) this.#countedAt.set(keeper, site);
    else this.#countedAt.delete(keeper);
    this.#waiting.set(site, this.of(site) + delta);
  }
}
