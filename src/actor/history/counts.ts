/**
 * Counters with a sliding one-minute window.
 *
 * @module
 */
import type { Clock } from "../../util/clock.ts";

const SLOT_MS = 5_000;
const SLOTS_PER_MINUTE = 12;

/** Counts occurrences by name, in total and over the last minute. */
export class Counts {
  readonly total: Record<string, number> = {};
  readonly #slots: { readonly slot: number; readonly counts: Record<string, number> }[] = [];

  constructor(private readonly clock: Clock) {}

  add(name: string): void {
    const slot = this.#slot;
    if (this.#slots.at(-1)?.slot !== slot) this.#slots.push({ slot, counts: {} });
    if (this.#slots.length > SLOTS_PER_MINUTE) this.#slots.shift();
    for (const counts of [this.total, this.#slots.at(-1)!.counts]) counts[name] = (counts[name] ?? 0) + 1;
  }

  /** Returns the counts of the names that occurred in the last minute. */
  lastMinute(): Record<string, number> {
    const sums: Record<string, number> = {};
    for (const { counts } of this.#slots.filter(({ slot }) => slot > this.#slot - SLOTS_PER_MINUTE)) {
      for (const [name, count] of Object.entries(counts)) sums[name] = (sums[name] ?? 0) + count;
    }
    return sums;
  }

  get #slot(): number {
    return Math.floor(this.clock.monotonic() / SLOT_MS);
  }
}
