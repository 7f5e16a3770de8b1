/**
 * Keeps a flood of HTTP requests from starving reconciliation.
 *
 * @module
 */
import type { Clock } from "../../util/clock.ts";
import { sleep } from "../../util/wait.ts";

/**
 * Limits `work` to half of the event loop's time: each run is followed by a pause as long as the run took.
 * All callers that arrive in the meantime share the next run, so no result is older than its call.
 */
export function throttled<T>(clock: Clock, work: () => Promise<T>): () => Promise<T> {
  let ready: Promise<void> = Promise.resolve();
  let next: Promise<T> | undefined;
  return () => {
    if (next !== undefined) return next;
    let startedAt = 0;
    next = ready.then(() => {
      next = undefined;
      startedAt = clock.monotonic();
      return work();
    });
    const pause = () => {
      const elapsedMs = clock.monotonic() - startedAt;
      return elapsedMs < 1 ? undefined : sleep(clock, elapsedMs);
    };
    ready = next.then(pause, pause);
    return next;
  };
}
