/**
 * A counter with a sliding one-minute window.
 *
 * @module
 */
import type { Clock } from "../../util/clock.ts";

/** Length of one slot, in milliseconds. */
const SLOT_MS = 5_000;
/** The number of slots in one minute. */
const SLOTS = 12;

/** Returns the current time slot for {@linkcode MinuteCount}. */
export function slotOf(clock: Clock): number {
  return Math.floor(clock.monotonic() / SLOT_MS);
}

/** Counts occurrences in total and over the last minute. */
export class MinuteCount {
  total = 0;
  readonly #counts = new Uint32Array(SLOTS);
  readonly #slots = new Int32Array(SLOTS).fill(-1);

  /** Counts one occurrence in a slot returned by {@linkcode slotOf}. */
  count(slot: number): void {
    const at = slot % SLOTS;
    if (this.#slots[at] !== slot) {
      this.#slots[at] = slot;
      this.#counts[at] = 0;
    }
    this.#counts[at]!++;
    this.total++;
  }

  /** Returns the count for the minute that ends with `slot`. */
  lastMinute(slot: number): number {
    let sum = 0;
    for (let i = 0; i < SLOTS; i++) {
      const of = this.#slots[i]!;
      if (of >= 0 && of > slot - SLOTS) sum += this.#counts[i]!;
    }
    return sum;
  }
}
