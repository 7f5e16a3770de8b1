/**
 * Decides when one list of the account is cheaper than the separate requests of the resources that are waiting
 * for the provider.
 *
 * @module
 */
import type { PollNeed } from "../statechart/view.ts";

/** Minimum interval between lists that come before the regular poll, in milliseconds. */
export const MIN_INTERVAL_MS = 2_000;

/** Fewer resources than this always make their own requests, which return sooner than a list. */
const MIN_WAITERS = 10;

/** Tracks the resources of one account that repeat a read or a search. */
export class PollDemand {
  /** Whether the poller lists the account often, so that waiting resources need no requests of their own. */
  active = false;
  #listCost = 1;
  readonly #needs = new Map<object, PollNeed>();
  #searches = 0;

  /** `onActive` is called when lists become cheaper. */
  constructor(private readonly onActive: () => void) {}

  /** The interval between lists that matches the average request rate of the waiters, in milliseconds. */
  get intervalMs(): number {
    let rate = 0;
    for (const { intervalMs } of this.#needs.values()) rate += 1 / Math.max(intervalMs, MIN_INTERVAL_MS);
    return this.#needs.size === 0 ? Infinity : Math.floor(this.#needs.size / rate);
  }

  /** Adds, updates or, without `need`, removes a waiter. */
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
   * Stops frequent lists if they no longer pay. Call this just before a list is delivered, because the delivery
   * makes the waiters resume their own requests. `listCost` is the number of provider calls that the list causes.
   */
  review(listCost: number): void {
    this.#listCost = listCost;
    this.active = this.#isListCheaper();
  }

  #isListCheaper(): boolean {
    // On providers that cannot filter by tag, each search costs as much as a list.
    return this.#searches >= MIN_WAITERS || this.#needs.size >= Math.max(MIN_WAITERS, this.#listCost);
  }
}
