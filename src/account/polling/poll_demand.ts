/**
 * Decides when listing all databases of a provider account is cheaper than letting each waiting resource poll
 * its own database.
 *
 * @module
 */
import type { PollNeed } from "../../resource/view.ts";

/** Minimum interval between database lists when an early poll is requested, in milliseconds. */
export const MIN_INTERVAL_MS = 2_000;

/**
 * If fewer resources than this are waiting, each polls its own database, which is faster than a full list.
 */
const MIN_WAITERS = 10;

/** Tracks the resources that repeatedly read or search for their database in one provider account. */
export class PollDemand {
  /** True while the poller lists all databases so often that waiting resources need not poll their own. */
  active = false;
  #listCost = 1;
  readonly #needs = new Map<object, PollNeed>();
  #searches = 0;

  /** `onActive` is called when listing all databases becomes cheaper than polling each one. */
  constructor(private readonly onActive: () => void) {}

  /**
   * How often to list all databases while `active`, in milliseconds. On average, the waiting resources then
   * get new data as often as if each polled its own database.
   */
  get intervalMs(): number {
    let rate = 0;
    for (const { intervalMs } of this.#needs.values()) rate += 1 / Math.max(intervalMs, MIN_INTERVAL_MS);
    return this.#needs.size === 0 ? Infinity : Math.floor(this.#needs.size / rate);
  }

  /**
   * Records how a waiting resource would poll for its own database. Pass `undefined` as `need` when the
   * resource stops waiting.
   */
  set(waiter: object, need: PollNeed | undefined): void {
    if (this.#needs.get(waiter)?.kind === "search") this.#searches--;
    if (need?.kind === "search") this.#searches++;
    if (need === undefined) this.#needs.delete(waiter);
    else this.#needs.set(waiter, need);
    if (this.#needs.size === 0) this.active = false;
    if (this.active || !this.#isListCheaper()) return;
    this.active = true;
    this.onActive();
  }

  /**
   * Decides again whether frequent lists are cheaper than polling each database, and updates `active`.
   * `listCost` is the number of provider calls that one list causes. Call this just before delivering a list,
   * because that is when resources check `active` and can resume their own polling.
   */
  review(listCost: number): void {
    this.#listCost = listCost;
    this.active = this.#isListCheaper();
  }

  #isListCheaper(): boolean {
    // If the provider cannot filter by tag, each search for a database by tag costs as much as a full list.
    // Searches are therefore not compared with `#listCost`.
    return this.#searches >= MIN_WAITERS || this.#needs.size >= Math.max(MIN_WAITERS, this.#listCost);
  }
}
