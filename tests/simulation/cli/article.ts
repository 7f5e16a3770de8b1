/** `--subject article`: simulates the published reconciler that inspired this project. @module */
import { printLine } from "../../../tools/output.ts";
import { runArticle, tallyArticle } from "../harness/article/tally.ts";
import type { Flags } from "./flags.ts";

/** Runs many seeds, or one seed with its trace. Returns exit code 1 if an invariant was violated. */
export async function article({ seed, seeds, from }: Flags): Promise<number> {
  if (seed !== undefined) {
    const { trace, violations } = await runArticle(seed, { trace: true });
    for (const line of trace) printLine(line);
    for (const { oracle, what, at } of violations) {
      printLine(`VIOLATION of ${oracle}: ${what} (at ${Math.round(at / 1_000)} s)`);
    }
    return violations.length === 0 ? 0 : 1;
  }
  const tally = await tallyArticle(from, seeds);
  for (const { oracle, seeds: failed, what } of tally) {
    printLine(`${oracle}: ${failed.length} of ${seeds} seeds, first ${failed[0]}: ${what}`);
    printLine(`  deno task simulate --subject article --seed ${failed[0]}`);
  }
  if (tally.length === 0) printLine(`${seeds} seeds: no violation`);
  return tally.length === 0 ? 0 : 1;
}
