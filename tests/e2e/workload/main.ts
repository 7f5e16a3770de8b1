/** Runs the workload for a given time. Exits with 1 if a check fails. @module */
import { Command } from "commander";
import { integerAtLeast } from "../../../tools/flags.ts";
import { printLine } from "../../../tools/output.ts";
import { runWorkload, type WorkloadOptions } from "./workload.ts";

const options = new Command("deno task tool tests/e2e/workload/main.ts")
  .option("--minutes <number>", "how long to inject faults", integerAtLeast(0), 5)
  .option("--seed <number>", "the seed of the steps", integerAtLeast(0), Math.floor(Math.random() * 1e6))
  .parse(Deno.args, { from: "user" })
  .opts<WorkloadOptions>();

printLine(`Running seed ${options.seed} for ${options.minutes} minutes`);
printLine(await runWorkload(options));
