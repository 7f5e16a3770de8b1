/** Waits for what holds only once the operator has caught up and the servers are back. @module */
import { delay } from "@std/async";

/** Covers several faults in a row, on an overloaded machine. */
const DEADLINE_MS = 300_000;
const INTERVAL_MS = 250;

/** Repeats `attempt` until it does not throw. Throws its last error after the deadline. */
export async function retry<T>(signal: AbortSignal, attempt: () => T | Promise<T>): Promise<T> {
  const end = performance.now() + DEADLINE_MS;
  while (true) {
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > end) throw error;
    }
    await delay(INTERVAL_MS, { signal });
  }
}
