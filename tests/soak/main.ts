/**
 * Runs a soak test: `deno task tool tests/soak/main.ts`. Exits with 1 on a violation and 2 on invalid flags.
 *
 * The seed determines the order of faults and user actions, but real processes make the timing vary.
 *
 * @module
 */
import { Command, InvalidArgumentError } from "commander";
import { exitCodeOf } from "../../tools/flags.ts";
import { printLine } from "../../tools/output.ts";
import { runSoak, type SoakReport } from "./soak.ts";

function number(min: number, max: number): (text: string) => number {
  return (text) => {
    const n = Number(text);
    if (text.trim() === "" || !(n >= min && n <= max)) {
      throw new InvalidArgumentError(`it must be a number from ${min} to ${max}.`);
    }
    return n;
  };
}

interface Flags {
  readonly minutes: number;
  readonly databases: number;
  readonly rate: number;
  readonly seed?: number;
  readonly clientTokens: boolean;
  readonly leaderElect: boolean;
}

function parseFlags(args: readonly string[]): Flags {
  const program = new Command("deno task tool tests/soak/main.ts")
    .description(
      "Kills the operator, API server, etcd and cloud at random under load, and checks the invariants.",
    )
    .option("--minutes <n>", "length of the fault phase", number(0.1, 10_000), 5)
    .option("--databases <n>", "number of resources", number(1, 20_000), 1_000)
    .option("--rate <n>", "user actions per second", number(0.1, 500), 20)
    .option(
      "--seed <n>",
      "seed for faults and user actions (default: random)",
      number(0, 2 ** 31),
    )
    .option("--no-client-tokens", "use a cloud without client tokens")
    .option("--leader-elect", "run two operators with leader election", false);
  program.exitOverride();
  try {
    return program.parse([...args], { from: "user" }).opts<Flags>();
  } catch (error) {
    Deno.exit(exitCodeOf(error));
  }
}

export function reportLines({ stats, ...r }: SoakReport): string[] {
  const { hits } = stats;
  return [
    `resources ${r.resources}, databases ${r.databases} (including retained databases)`,
    `orphans reported after a DELETE raced with the finalizer: ${r.left}`,
    `faults (${stats.faults.total}): ${stats.faults}`,
    `kills of the operator: ${hits.kills}, ${hits.withCalls} with mutating calls in flight (${hits.callsInFlight} calls)`,
    ...(r.leases === undefined
      ? []
      : [`Leases lost by a running operator: ${r.leases.lost}; leaders: ${r.leases.leaders}`]),
    `user actions (${stats.actions.total}): ${stats.actions}`,
    `API server responses (0 means none): ${stats.responses}`,
    `observed cloud calls (${stats.calls.total}): ${stats.calls}`,
    `observed cloud changes (${stats.effects.total}): ${stats.effects}`,
    `time to converge: ${r.convergedAfter === undefined ? "never" : `${r.convergedAfter.toFixed(1)} s`}`,
    `memory of the operator: ${r.peakMiB.toFixed(0)} MiB at most, ${r.endMiB.toFixed(0)} MiB at the end`,
    `warnings logged: ${r.warnings}`,
  ];
}

if (import.meta.main) {
  const { minutes, databases, rate, clientTokens, leaderElect, seed = Math.floor(Math.random() * 2 ** 31) } =
    parseFlags(
      Deno.args,
    );
  const stop = new AbortController();
  const onSignal = () => {
    printLine("stopping");
    stop.abort(new Error("Interrupted"));
  };
  Deno.addSignalListener("SIGINT", onSignal);
  Deno.addSignalListener("SIGTERM", onSignal);
  printLine(`seed ${seed}: ${minutes} minutes, ${databases} resources`);
  const report = await runSoak({
    ...{ minutes, databases, rate, seed, clientTokens, leaderElect, say: printLine, signal: stop.signal },
  });
  for (const line of reportLines(report)) printLine(line);
  for (const violation of report.violations) printLine(`VIOLATION ${violation}`);
  const again = [`--minutes ${minutes} --databases ${databases} --rate ${rate} --seed ${seed}`];
  if (!clientTokens) again.push("--no-client-tokens");
  if (leaderElect) again.push("--leader-elect");
  printLine(
    stop.signal.aborted
      ? "interrupted before the final checks"
      : report.violations.length === 0
      ? "0 violations"
      : `${report.violations.length} violations; to repeat: deno task tool tests/soak/main.ts ${
        again.join(" ")
      }`,
  );
  Deno.exit(report.violations.length > 0 || stop.signal.aborted ? 1 : 0);
}
