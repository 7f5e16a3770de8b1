/**
 * Measures event loop lag on the injected monotonic clock.
 *
 * @module
 */
import type { Clock, TimerId } from "../util/clock.ts";

/** Interval between lag samples, in milliseconds. */
export const LOOP_TICK_MS = 500;

/** A running event loop monitor. */
export interface LoopMonitor {
  /** Returns the latest lag in milliseconds. The value grows while the next sample is overdue. */
  lagMs(): number;
  /** Sets the listener that receives each sample, in milliseconds. */
  onTick(onSample: (lagMs: number) => void): void;
  stop(): void;
}

/** Starts sampling event loop lag every {@linkcode LOOP_TICK_MS}. */
export function startLoopMonitor(clock: Clock): LoopMonitor {
  let last = 0;
  let onSample: (lagMs: number) => void = () => {};
  let due = clock.monotonic() + LOOP_TICK_MS;
  let timer: TimerId = clock.setTimeout(tick, LOOP_TICK_MS);

  function tick(): void {
    last = Math.max(0, clock.monotonic() - due);
    onSample(last);
    due = clock.monotonic() + LOOP_TICK_MS;
    timer = clock.setTimeout(tick, LOOP_TICK_MS);
  }

  return {
    lagMs: () => Math.max(last, clock.monotonic() - due),
    onTick: (listener) => void (onSample = listener),
    stop: () => clock.clearTimeout(timer),
  };
}
