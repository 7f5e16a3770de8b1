/**
 * Fuzzing is deterministic by default. Set `FUZZ_SEED` and `FUZZ_RUNS` to try other inputs, and
 * `FUZZ_SHRINK=no` to see the first failure without shrinking. A failure prints its seed and path.
 *
 * @module
 */
import type { Parameters } from "fast-check";

/** Returns fast-check settings that try `runs` random inputs within `limitMs` milliseconds. */
export function parameters<T>(runs: number, limitMs: number): Parameters<T> {
  const override = Deno.env.get("FUZZ_RUNS");
  return {
    seed: seed(),
    numRuns: override === undefined ? runs : Number(override),
    // The time limit includes shrinking. If it expires, fast-check reports the smallest failing input so far.
    interruptAfterTimeLimit: override === undefined ? limitMs : limitMs * 100,
    endOnFailure: Deno.env.get("FUZZ_SHRINK") === "no",
  };
}

/** The seed of this run. */
export function seed(): number {
  const override = Deno.env.get("FUZZ_SEED");
  return override === undefined ? 20_261_129 : Number(override);
}
