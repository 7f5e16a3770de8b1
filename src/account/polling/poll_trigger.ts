/**
 * A wait between polls that callers can cut short.
 *
 * @module
 */
import type { Clock } from "../../util/clock.ts";
import { sleep } from "../../util/wait.ts";

/** Combines requests for an early poll and enforces a minimum interval between polls. */
export class PollTrigger {
  #requested = false;
  #wake: (() => void) | undefined;

  constructor(private readonly clock: Clock, private readonly minIntervalMs: number) {}

  get requested(): boolean {
    return this.#requested;
  }

  request(): void {
    this.#requested = true;
    this.#wake?.();
  }

  /** Clears pending requests. Call when a poll starts. */
  reset(): void {
    this.#requested = false;
  }

  /**
   * Waits `ms` milliseconds, or until the signal aborts. A call to `request` ends the wait early, but never
   * before the minimum interval has passed.
   */
  async wait(ms: number, signal: AbortSignal): Promise<void> {
    try {
      await sleep(this.clock, Math.min(ms, this.minIntervalMs), signal);
    } catch {
      return; // the caller checks the signal
    }
    if (ms > this.minIntervalMs && !this.#requested && !signal.aborted) {
      await this.#waitForRequest(ms - this.minIntervalMs, signal);
    }
  }

  #waitForRequest(ms: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const end = () => {
        this.clock.clearTimeout(timer);
        signal.removeEventListener("abort", end);
        this.#wake = undefined;
        resolve();
      };
      const timer = this.clock.setTimeout(end, ms);
      signal.addEventListener("abort", end, { once: true });
      this.#wake = end;
    });
  }
}
