/**
 * Counters with a sliding one-minute window.
 *
 * @module
 */
import type { Clock } from "../../util/clock.ts";

const INTERVAL_MS = 5_000;
const INTERVALS_PER_MINUTE = 12;

/** Counts occurrences by name, in total and over the last minute. */
export class Counts {
  readonly total: Record<string, number> = {};
  readonly #intervals: { readonly interval: number; readonly counts: Record<string, number> }[] = [];

  constructor(private readonly clock: Clock) {}

  add(name: string): void {
    const interval = this.#interval;
    if (this.#intervals.at(-1)?.interval !== interval) this.#intervals.push({ interval, counts: {} });
    if (this.#intervals.length > INTERVALS_PER_MINUTE) this.#intervals.shift();
    for (const counts of [this.total, this.#intervals.at(-1)!.counts]) counts[name] = (counts[name] ?? 0) + 1;
  }

  /** Returns the counts of the names that occurred in the last minute. */
  lastMinute(): Record<string, number> {
    const sums: Record<string, number> = {};
    for (
      const { counts } of this.#intervals.filter(({ interval }) =>
        interval > this.#interval - INTERVALS_PER_MINUTE
      )
    ) {
      for (const [name, count] of Object.entries(counts)) sums[name] = (sums[name] ?? 0) + count;
    }
    return sums;
  }

  get #interval(): number {
    return Math.floor(this.clock.monotonic() / INTERVAL_MS);
  }
}
