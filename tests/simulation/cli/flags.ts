/** The flags of `deno task simulate`. @module */
import { Command, InvalidArgumentError, Option } from "commander";
import { parseDuration } from "../../../src/api/duration.ts";
import { integerAtLeast } from "../../../tools/flags.ts";
import { parsePin, type Pins } from "../harness/plans/pins.ts";

export interface Flags {
  readonly seeds: number;
  readonly from: number;
  readonly seed?: number;
  readonly plan?: string;
  readonly workers: number;
  readonly shrink?: boolean;
  readonly exhaustive?: boolean;
  readonly timelines?: boolean;
  readonly sample: number;
  readonly coverage?: boolean;
  readonly strict?: boolean;
  readonly digests?: boolean;
  readonly pins: Pins;
}

/** Converts errors from `parse` into flag errors. */
function parsed<T>(parse: (text: string) => T): (text: string) => T {
  return (text) => {
    try {
      return parse(text);
    } catch (error) {
      throw new InvalidArgumentError(error instanceof Error ? error.message : String(error));
    }
  };
}

/** Parses the flags. Throws commander's errors, which carry an exit code. */
export function parseFlags(args: readonly string[]): Flags {
  const program = new Command("deno task simulate")
    .description("Runs the operator in seeded fault simulations and checks its invariants at every step.")
    .option("--seeds <n>", "how many seeds to run", integerAtLeast(1), 1_000)
    .option("--from <seed>", "first seed", integerAtLeast(0), 1)
    .option("--seed <seed>", "run one seed and print its trace", integerAtLeast(0))
    .option("--plan <file>", "run a plan from a JSON file (- for stdin) and print its trace")
    .addOption(
      new Option("--tokens <yes|no|drawn>", "whether the provider supports client tokens")
        .choices(["yes", "no", "drawn"]).default("drawn"),
    )
    .option("--read-lag <duration>", "how long a list may omit a new database", parsed(parseDuration))
    .option(
      "--pin <setting=value>",
      "override a setting of the simulated cloud (repeatable)",
      (text: string, pins: Pins) => ({ ...pins, ...parsed(parsePin)(text) }),
      {},
    )
    .option("--workers <n>", "how many threads run seeds", integerAtLeast(1), navigator.hardwareConcurrency)
    .option("--shrink", "with --seed: find and print a smaller plan with the same violation")
    .option(
      "--exhaustive",
      "instead of seeds, combine every crash point of short scripts with one other fault",
    )
    .option("--timelines", "let each seed play failovers and migrations between several clusters")
    .option("--sample <n>", "with --exhaustive: about one schedule in n", integerAtLeast(1), 1)
    .option("--coverage", "print the actions, states, transitions and reasons that occurred")
    .option(
      "--strict",
      "also fail if a top-level state, a common reason or an undelete step never occurred",
    )
    .option("--digests", "print a hash of each seed's trace")
    .exitOverride();
  const { tokens, readLag, pin, ...rest } = program.parse([...args], { from: "user" })
    .opts<Omit<Flags, "pins"> & { tokens: string; readLag?: number; pin: Pins }>();
  const pins: Pins = {
    ...(tokens === "drawn" ? {} : { clientTokens: tokens === "yes" }),
    ...(readLag === undefined ? {} : { readLagMs: readLag }),
    ...pin,
  };
  if (rest.exhaustive && Object.keys(pins).length > 0) {
    program.error("error: --exhaustive cannot be combined with --tokens, --read-lag or --pin");
  }
  return { ...rest, pins };
}
