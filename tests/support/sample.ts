/**
 * Thins out generated tables for `deno task test`. CI and every other way to run a test omit nothing.
 *
 * @module
 */
import { shortChecksum } from "../../src/util/checksum.ts";
import { isSwitchedOn } from "./long.ts";

/** The distance between the rows that run. Multiply the step of a sweep over calls or times by it. */
export const STRIDE: number = isSwitchedOn("SAMPLE_TESTS") ? 7 : 1;

/**
 * Returns the rows that run: at least one, and the same each time. In nested loops, sample the innermost, and pass
 * the values of the others as `outer`, so that each combination starts at its own row.
 */
export function sample<T>(rows: readonly T[], ...outer: (string | number | boolean)[]): T[] {
  const offset = outer.length === 0 ? 0 : parseInt(shortChecksum(outer.join()), 16);
  const first = offset % Math.min(STRIDE, rows.length);
  return rows.filter((_, index) => index % STRIDE === first);
}
