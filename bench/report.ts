/**
 * Formats the benchmark's results as Markdown tables.
 *
 * @module
 */
import type { Measurement } from "./rig.ts";
import type { Run } from "./workload.ts";

/** Returns the cost of each phase of one run. */
export function phaseTable({ subject, phases }: Run, count: number): string {
  const row = (
    label: string,
    cell: (m: Measurement) => string,
  ) => [label, ...Object.values(phases).map(cell)];
  const keys = new Set(Object.values(phases).flatMap((m) => [...m.requests.keys()]));
  return table([
    [`${subject}, ${count} resources`, ...Object.keys(phases)],
    row("Time, s", (m) => m.seconds.toFixed(1)),
    row("CPU, s", (m) => m.cpuSeconds.toFixed(1)),
    row("Peak RSS, MiB", (m) => m.peakMiB.toFixed(0)),
    row("Requests per resource", (m) => (requestCount(m) / count).toFixed(2)),
    ...[...keys].sort().map((key) => row(key, (m) => `${m.requests.get(key) ?? ""}`)),
  ]);
}

/** Returns the main figures of each run. With two runs, it includes the ratio of the first to the second. */
export function summaryTable(runs: readonly Run[], count: number): string {
  const row = (label: string, digits: number, figure: (phases: Run["phases"], run: Run) => number) => {
    const values = runs.map((run) => figure(run.phases, run));
    const ratio = values[1] ? (values[0]! / values[1]).toFixed(2) : "";
    return [label, ...values.map((value) => value.toFixed(digits)), ratio];
  };
  return table([
    [`${count} resources`, ...runs.map((run) => run.subject), "ratio"],
    row("Time to all Available, s", 1, (p) => p.create.seconds),
    row("Time to delete all, s", 1, (p) => p.delete.seconds),
    row("CPU to create and delete, s", 1, (p) => p.create.cpuSeconds + p.delete.cpuSeconds),
    row("Peak RSS, MiB", 0, (p) => Math.max(...Object.values(p).map((m) => m.peakMiB))),
    row("Requests per resource", 2, (p) => (requestCount(p.create) + requestCount(p.delete)) / count),
    row("Writes after a restart", 0, (p) => requestCount(p.restart, / (create|update|patch|modify|delete)/)),
    row("Cloud list pages after a restart", 0, (p) => requestCount(p.restart, /^cloud list/)),
    row("Edit latency during creation, p99, s", 2, (_, run) => p99(run.editLatencies) / 1_000),
  ]);
}

function requestCount({ requests }: Measurement, pattern = /./): number {
  return [...requests].reduce((sum, [key, count]) => sum + (pattern.test(key) ? count : 0), 0);
}

function p99(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.ceil(0.99 * values.length) - 1] ?? NaN;
}

/** Returns a Markdown table whose first row is the header. */
export function table([header = [], ...body]: readonly (readonly string[])[]): string {
  const widths = header.map((_, i) => Math.max(...[header, ...body].map((row) => row[i]!.length)));
  const pad = (cell: string, i: number) => i === 0 ? cell.padEnd(widths[i]!) : cell.padStart(widths[i]!);
  return [header, widths.map((width) => "-".repeat(width)), ...body]
    .map((row) => `| ${row.map(pad).join(" | ")} |\n`).join("");
}
