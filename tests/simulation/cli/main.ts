/**
 * `deno task simulate`: runs the operator in seeded simulations.
 *
 * Exits with 1 on a violation, after printing the command that replays it, and with 2 on invalid flags.
 *
 * @module
 */
import { exitCodeOf } from "../../../tools/flags.ts";
import { printLine } from "../../../tools/output.ts";
import { type Batch, planOf, replayCommand, Tally } from "../harness/batch.ts";
import { coverageGaps, formatCoverage } from "../harness/coverage.ts";
import { sampledGroups } from "../harness/exhaustive.ts";
import { pinned } from "../harness/plans/pins.ts";
import type { Plan } from "../harness/plans/plan.ts";
import { runAndCompare } from "../harness/run.ts";
import { shrink } from "../harness/shrink.ts";
import { type Flags, parseFlags } from "./flags.ts";
import type { Job } from "./job.ts";
import { runJobs } from "./pool.ts";
import { Progress } from "../../../tools/progress.ts";

/** Number of seeds that a worker thread runs in one job. */
const BATCH = 5;
/** Maximum number of failures to print. */
const SHOWN = 20;

async function main(args: readonly string[]): Promise<number> {
  let flags: Flags;
  try {
    flags = parseFlags(args);
  } catch (error) {
    return exitCodeOf(error);
  }
  const { plan, seed, pins } = flags;
  if (plan !== undefined) return await replay(pinned(JSON.parse(await readPlan(plan)), pins), flags);
  if (seed !== undefined) return await replay(planOf(seed, flags), flags);
  return await campaign(flags);
}

function readPlan(file: string): Promise<string> {
  return file === "-" ? new Response(Deno.stdin.readable).text() : Deno.readTextFile(file);
}

async function replay(plan: Plan, flags: Flags): Promise<number> {
  let shown = plan;
  if (flags.shrink) {
    const { violation } = await runAndCompare(plan, { digest: false });
    if (violation === undefined) printLine("The plan has no violation, so there is nothing to shrink");
    else shown = await shrink(plan, violation.oracle);
  }
  const result = await runAndCompare(shown, { trace: true });
  for (const line of result.trace) printLine(line);
  printLine(JSON.stringify(shown));
  printLine(
    `digest ${result.digest}, ${result.steps} steps, ${Math.round(result.ms / 1_000)} s of virtual time`,
  );
  if (result.violation === undefined) return 0;
  printLine(`VIOLATION of ${result.violation.oracle}: ${result.violation.what}`);
  if (flags.seed !== undefined) printLine(`  ${replayCommand(flags.seed, flags)}`);
  return 1;
}

function jobsOf({ exhaustive, sample, seeds, from, pins, digests = false, timelines = false }: Flags): Job[] {
  if (exhaustive) return sampledGroups(sample).map((group) => ({ kind: "schedules", group, sample }));
  return Array.from({ length: Math.ceil(seeds / BATCH) }, (_, n) => ({
    kind: "seeds",
    from: from + n * BATCH,
    count: Math.min(BATCH, seeds - n * BATCH),
    pins,
    digests,
    timelines,
  }));
}

async function campaign(flags: Flags): Promise<number> {
  const startedAt = performance.now();
  const jobs = jobsOf(flags);
  const progress = flags.exhaustive
    ? new Progress(jobs.length, "groups of schedules")
    : new Progress(flags.seeds, "seeds");
  const tally = new Tally();
  let failed = 0;
  const take = (batch: Batch) => {
    tally.add(batch);
    for (const { name, violation, replay } of batch.failures) {
      if (++failed > SHOWN) continue;
      progress.clear();
      printLine(`${name}: ${violation.oracle}: ${violation.what} (at ${Math.round(violation.at / 1_000)} s)`);
      printLine(`  ${replay}`);
    }
    progress.add(flags.exhaustive ? 1 : batch.count, failed);
  };
  try {
    await runJobs(jobs, flags.workers, take);
  } catch (error) {
    progress.clear();
    printLine(error instanceof Error ? error.message : String(error));
    return 1;
  }
  progress.clear();
  const { batch } = tally;
  const digests = Object.entries(batch.digests).toSorted(([a], [b]) =>
    a.localeCompare(b, "en", { numeric: true })
  );
  for (const [name, digest] of digests) printLine(`${name} ${digest}`);
  if (flags.coverage) formatCoverage(batch.coverage).forEach((line) => printLine(line));
  const uncovered = flags.strict ? coverageGaps(batch.coverage) : [];
  if (uncovered.length > 0) printLine(`Never reached: ${uncovered.join(", ")}`);
  printLine(
    summary(batch, flags.exhaustive ? "schedules" : "seeds", (performance.now() - startedAt) / 1_000),
  );
  return failed === 0 && uncovered.length === 0 ? 0 : 1;
}

function summary(
  { count, failures, virtualMs, convergedAfterMs: settledAfterMs }: Batch,
  unit: string,
  seconds: number,
): string {
  const speed = `${(count / seconds).toFixed(1)}/s, ${Math.round(virtualMs / 3_600_000)} h of virtual time`;
  const slowest = `slowest convergence ${Math.round(settledAfterMs / 1_000)} s`;
  const result = failures.length === 0 ? "no violation" : `${failures.length} violations`;
  return `${count} ${unit} in ${seconds.toFixed(1)} s (${speed}), ${slowest}: ${result}`;
}

if (import.meta.main) Deno.exit(await main(Deno.args));
