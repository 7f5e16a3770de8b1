/**
 * An interval timer that can be paused while the tab is hidden.
 *
 * @module
 */

/** The clock functions that {@linkcode PausableInterval} uses. */
export interface IntervalClock {
  /** Returns the current time in milliseconds. */
  readonly now: () => number;
  /** Runs `work` after `ms` and returns a function that cancels it. */
  readonly later: (work: () => void, ms: number) => () => void;
}

/** Runs `work` periodically. It starts paused, and `work` must not throw. */
export class PausableInterval {
  readonly #clock: IntervalClock;
  readonly #work: () => void;
  readonly #everyMs: number;
  #last = -Infinity;
  #cancel: (() => void) | undefined;

  constructor(clock: IntervalClock, work: () => void, everyMs: number) {
    this.#clock = clock;
    this.#work = work;
    this.#everyMs = everyMs;
  }

  /** Resumes the timer, running `work` immediately if it is overdue. */
  resume(): void {
    if (this.#cancel !== undefined) return;
    const wait = this.#last + this.#everyMs - this.#clock.now();
    if (wait > 0) this.#schedule(wait);
    else this.#run();
  }

  /** Pauses the timer. */
  pause(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  #run(): void {
    this.#last = this.#clock.now();
    this.#schedule(this.#everyMs);
    this.#work();
  }

  #schedule(ms: number): void {
    this.#cancel = this.#clock.later(() => this.#run(), ms);
  }
}
