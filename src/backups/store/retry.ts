/**
 * Retries failed requests, so that one transient error does not restart a long Job or a list with many pages.
 *
 * @module
 */
import { backoffMs } from "../../util/backoff.ts";
import type { Clock } from "../../util/clock.ts";
import type { Random } from "../../util/random.ts";
import { sleep } from "../../util/wait.ts";

/** How long a request is repeated after its first failure, in milliseconds: a minute's outage, and a margin. */
const PATIENCE_MS = 90_000;
const BACKOFF = { baseMs: 200, capMs: 5_000 };

/** Runs `work`, and may repeat it after a transient error. Rejects with the last error. */
export type Retry = <T>(work: () => Promise<T>, isTransient: (error: unknown) => boolean) => Promise<T>;

/** The waits between the operator's attempts, in milliseconds. It has its own backoffs for an outage. */
const BRIEF_WAITS_MS = [100, 400];

/** Returns a {@linkcode Retry} that outlasts a single error, but not an outage. */
export function retryBriefly(clock: Clock): Retry {
  return async (work, isTransient) => {
    for (const ms of BRIEF_WAITS_MS) {
      try {
        return await work();
      } catch (error) {
        if (!isTransient(error)) throw error;
        await sleep(clock, ms);
      }
    }
    return await work();
  };
}

/** Returns a {@linkcode Retry} that gives up after {@linkcode PATIENCE_MS}. */
export function retryThroughOutage(clock: Clock, random: Random): Retry {
  return async (work, isTransient) => {
    let deadline: number | undefined;
    for (let attempt = 0;; attempt++) {
      try {
        return await work();
      } catch (error) {
        deadline ??= clock.monotonic() + PATIENCE_MS;
        if (!isTransient(error) || clock.monotonic() >= deadline) throw error;
        await sleep(clock, backoffMs(BACKOFF, attempt, random));
      }
    }
  };
}
