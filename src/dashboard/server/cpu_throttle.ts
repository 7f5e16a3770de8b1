/**
 * Keeps HTTP handlers from starving reconciliation. Tasks run one at a time, and each is followed by a pause
 * as long as the task took.
 *
 * @module
 */
import type { Clock } from "../../util/clock.ts";
import { sleep } from "../../util/wait.ts";

/** A queue whose tasks use at most half of the event loop's time. */
export class CpuThrottle {
  readonly #clock: Clock;
  #ready: Promise<void> = Promise.resolve();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Queues `work` and returns its result. */
  run<T>(work: () => T | Promise<T>): Promise<T> {
    let elapsedMs = 0;
    const result = this.#ready.then(async () => {
      const startedAt = this.#clock.monotonic();
      try {
        return await work();
      } finally {
        elapsedMs = this.#clock.monotonic() - startedAt;
      }
    });
    const pause = () => elapsedMs < 1 ? undefined : sleep(this.#clock, elapsedMs);
    this.#ready = result.then(pause, pause);
    return result;
  }
}
