/**
 * Generates docs/reference/flags.md from the flag definitions.
 *
 * @module
 */
import { CLOUD_FLAGS } from "../../src/cli/flags/cloud.ts";
import { envName, type Flag } from "../../src/cli/flags/flag.ts";
import { EXIT_USAGE, parseCommandLine } from "../../src/cli/flags/parse.ts";
import { DEMO_FLAGS, START_FLAGS } from "../../src/cli/flags/start.ts";
import { STATECHART_FLAGS } from "../../src/cli/flags/statechart.ts";
import { code, generatedFrom, page, table } from "./markdown.ts";

/** The flags of each command. */
const COMMAND_FLAGS: Readonly<Record<string, readonly Flag[]>> = {
  start: START_FLAGS,
  demo: DEMO_FLAGS,
  statechart: STATECHART_FLAGS,
  cloud: CLOUD_FLAGS,
};

/** Returns the `--help` output of a command. */
async function helpOf(command: string): Promise<string> {
  const help = await parseCommandLine([command, "--help"], { inPod: false, version: "0.0.0" });
  if (help.command !== "help") throw new Error(`"${command} --help" did not print help`);
  return help.text;
}

/** Returns the command-line reference. */
export async function flagsPage(): Promise<string> {
  const sections = await Promise.all(
    Object.entries(COMMAND_FLAGS).map(async ([name, flags]) => {
      const about = /^Usage: .*\n\n([^]*?)\n\n/m.exec(await helpOf(name))?.[1] ?? "";
      return [
        `## ${name}`,
        `\`deno task ${name}\`: ${about.replaceAll("\n", " ")}.`,
        table(["Flag", "Environment variable", "Default", "Description"], flags.map(row)),
      ];
    }),
  );
  return page(
    generatedFrom("src/cli/"),
    "# Commands and flags",
    "Flags take precedence over environment variables. Write durations as in a resource, such as `30s`, `1h30m` or `7d`. Flags also accept `ms` and fractions. " +
      "Disable a Boolean flag with `--no-NAME` or `--NAME=false`.",
    `Commands exit with 0 on success, 1 on failure and ${EXIT_USAGE} for an invalid command line.`,
    ...sections.flat(),
  );
}

function row(flag: Flag): string[] {
  const value = flag.value === undefined ? "" : ` ${flag.choices?.join("|") ?? flag.value.toUpperCase()}`;
  // If the description ends in "(default: ...)", move that part to the table's default column.
  const [, meaning = flag.description, computedDefault] =
    /^(.*) \(default: ([^()]*)\)$/.exec(flag.description) ?? [];
  return [
    code(`--${flag.name}${value}`),
    code(envName(flag.name)),
    flag.default === undefined ? computedDefault ?? "" : code(flag.default),
    `${meaning}${flag.repeatable && !meaning.includes("repeated") ? "; can be repeated" : ""}`,
  ];
}
