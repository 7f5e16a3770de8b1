/**
 * The fake clock for all tests. Timers fire in order of due time, then in order of creation.
 *
 * @module
 */
import { setImmediate } from "node:timers";
import { type Clock, MAX_TIMER_MS, type TimerId } from "../../src/util/clock.ts";

interface Timer {
  readonly due: number;
  /** Unset once the timer has fired or been canceled. */
  fn: (() => void) | undefined;
}

/** Yields for one turn of the event loop, so that microtasks and completed I/O callbacks run. */
export function settle(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/** A {@linkcode Clock} that only moves when a test advances it. */
export class ManualClock implements Clock {
  #monotonic: number;
  #wallOffset: number;
  #pending = 0;
  /** Sorted by due time, latest first, so that the next timer to fire is at the end. */
  readonly #timers: Timer[] = [];

  /** Takes the initial wall and monotonic times, in milliseconds. */
  constructor({ now = 1_760_000_000_000, monotonic = 1_000 } = {}) {
    this.#monotonic = monotonic;
    this.#wallOffset = now - monotonic;
  }

  now(): number {
    return this.#monotonic + this.#wallOffset;
  }

  monotonic(): number {
    return this.#monotonic;
  }

  /** The number of pending timers. */
  get pending(): number {
    return this.#pending;
  }

  setTimeout(fn: () => void, ms: number): TimerId {
    const wait = Math.min(Math.max(0, Number.isNaN(ms) ? 0 : ms), MAX_TIMER_MS);
    const timer: Timer = { due: this.#monotonic + wait, fn };
    this.#timers.splice(this.#indexFor(timer.due), 0, timer);
    this.#pending++;
    return timer;
  }

  clearTimeout(id: TimerId): void {
    const timer = id as Timer | undefined;
    if (timer?.fn === undefined) return;
    timer.fn = undefined;
    this.#pending--;
  }

  /** Moves only the wall clock, forward or backward, like an NTP step. */
  jumpWall(ms: number): void {
    this.#wallOffset += ms;
  }

  /** Moves time without firing timers, as if the process were suspended. */
  freeze(ms: number): void {
    this.#monotonic += ms;
  }

  /** Fires the next timer due by monotonic time `limit`. If there is none, moves to `limit` and returns false. */
  fireNext(limit: number): boolean {
    const next = this.#peek();
    this.#monotonic = Math.max(this.#monotonic, Math.min(next?.due ?? limit, limit));
    if (next?.fn === undefined || next.due > limit) return false;
    const { fn } = next;
    this.clearTimeout(next);
    fn();
    return true;
  }

  /** Advances by `ms`. Microtasks run after each timer, so chained timers fire too. */
  async advance(ms: number): Promise<void> {
    const end = this.#monotonic + ms;
    do await settle(); while (this.fireNext(end));
  }

  /** Advances in steps of `stepMs` until `condition` holds. Throws after `limitMs`. */
  async until(what: string, condition: () => boolean, limitMs = 600_000, stepMs = 100): Promise<void> {
    const end = this.#monotonic + limitMs;
    await settle();
    while (!condition()) {
      if (this.#monotonic >= end) throw timeout(what, limitMs);
      await this.advance(stepMs);
    }
  }

  /** Advances until `promise` settles and returns its result. Throws after `limitMs`. */
  async resolve<T>(promise: Promise<T>, limitMs = 3_600_000): Promise<T> {
    const end = this.#monotonic + limitMs;
    let settled = false;
    Promise.allSettled([promise]).then(() => settled = true);
    do await settle(); while (!settled && this.fireNext(end));
    if (!settled) throw timeout("a promise", limitMs);
    return await promise;
  }

  #peek(): Timer | undefined {
    while (this.#timers.length > 0 && this.#timers.at(-1)!.fn === undefined) this.#timers.pop();
    return this.#timers.at(-1);
  }

  /** Returns where to insert a new timer, so that it fires after all timers that are due by `due`. */
  #indexFor(due: number): number {
    let [low, high] = [0, this.#timers.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#timers[middle]!.due > due) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

function timeout(what: string, limitMs: number): Error {
  return new Error(`Timed out after ${limitMs} ms of virtual time waiting for: ${what}`);
}
