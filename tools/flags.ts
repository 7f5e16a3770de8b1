/**
 * Flag parsing for the simulation and workload commands.
 *
 * @module
 */
import { InvalidArgumentError } from "commander";

/** Returns a parser that accepts integers of at least `min`. */
export function integerAtLeast(min: number): (text: string) => number {
  return (text) => {
    const n = Number(text);
    if (!Number.isInteger(n) || n < min) {
      throw new InvalidArgumentError(`Use a whole number of at least ${min}.`);
    }
    return n;
  };
}

/** Returns the exit code for a Commander error: 0 for `--help`, and 2 for invalid usage. */
export function exitCodeOf(error: unknown): 0 | 2 {
  return (error as { readonly exitCode?: number }).exitCode === 0 ? 0 : 2;
}
