/**
 * Parses the command line into a command and its typed options. Printing and exiting are left to the caller.
 *
 * @module
 */
import { Command, CommanderError } from "commander";
import { messageOf } from "../../util/text.ts";
import { maskUrls } from "../../telemetry/mask.ts";
import { type DemoTool, parseDemoTool } from "../demo_tools.ts";
import { CLOUD_FLAGS, type CloudOptions } from "./cloud.ts";
import type { Flag } from "./flag.ts";
import { addFlags, readFlags } from "./flag.ts";
import { type DemoOptions, type StartFlags, type StartOptions, type Surroundings } from "./start.ts";
import { DEMO_FLAGS, START_FLAGS, toStartOptions } from "./start.ts";
import { STATECHART_FLAGS, type StatechartOptions } from "./statechart.ts";

/** The exit code for an invalid command line. */
export const EXIT_USAGE = 2;

const START_EXAMPLE = `Example: run with mock databases, against the cluster in your kubeconfig
  deno task start --provider simulated --missing-grace-period 5s
`;

const DEMO_TOOLS_HELP = `
While the demo is running, use these commands in another terminal:
  demo kubectl COMMAND ...                      run get, describe, apply, patch, annotate, label, delete or wait
  demo edb COMMAND ...                          run the kubectl plugin; "demo edb --help" lists its commands
  demo crash NAME                               crash the actor of a resource
  demo lose-server [NAME]                       destroy the server of a resource (default: of the newest one)
  demo psql NAME [SQL]                          run SQL in a database
  demo console show|snapshots                   list the databases or snapshots in the cloud
  demo console create|edit NAME FIELD=VALUE...  change the simulated cloud, bypassing the operator
  demo console delete NAME                      delete a database, bypassing the operator`;

/** The result of parsing the command line. */
export type Invocation =
  | { readonly command: "start"; readonly options: StartOptions }
  | { readonly command: "demo"; readonly options: DemoOptions }
  | DemoTool
  | { readonly command: "cloud"; readonly options: CloudOptions }
  | { readonly command: "statechart"; readonly options: StatechartOptions }
  /** The output of `--help` or `--version`. */
  | { readonly command: "help"; readonly text: string }
  /** The error message for an invalid command line. */
  | { readonly command: "usage"; readonly text: string };

/** Options of {@linkcode parseCommandLine}. */
export interface CommandLineOptions extends Surroundings {
  /** Shown by `--version`. */
  readonly version: string;
}

/** Parses the arguments and the `EDB_*` environment variables. */
export async function parseCommandLine(
  args: readonly string[],
  options: CommandLineOptions,
): Promise<Invocation> {
  const demoTool = parseDemoTool(args);
  if (demoTool !== undefined) return demoTool;

  let out = "";
  let result: Invocation | undefined;
  const program = new Command("externaldatabase-operator")
    .description(
      "A Kubernetes operator that creates, updates and deletes databases to match ExternalDatabase resources.",
    )
    .version(options.version, "-V, --version", "print the version")
    .helpOption("-h, --help", "print this help")
    .helpCommand(false)
    .exitOverride()
    .configureOutput({
      writeOut: (text) => out += text,
      writeErr: (text) => out += text,
      getOutHelpWidth: () => 110,
      getErrHelpWidth: () => 110,
      getOutHasColors: () => false,
      getErrHasColors: () => false,
    })
    .showHelpAfterError("Run with --help to see the commands and flags.");

  const define = <F>(
    name: Invocation["command"],
    description: string,
    flags: readonly Flag[],
    convert?: (values: F) => object,
  ) => {
    const command = program.command(name).description(description).helpOption("-h, --help", "print this help")
      .showHelpAfterError(`Run ${name} --help to see the flags.`)
      .action(() => {
        try {
          const values = readFlags<F>(command, flags);
          result = { command: name, options: convert?.(values) ?? values } as Invocation;
        } catch (error) {
          command.error(`error: ${messageOf(error)}`);
        }
      });
    addFlags(command, flags);
    return command;
  };

  const toOptions = (values: StartFlags) => toStartOptions(values, options);
  define("start", "run the operator against a cluster", START_FLAGS, toOptions)
    .addHelpText("before", START_EXAMPLE);
  define("demo", "run the operator locally with an embedded Kubernetes API and sample databases", DEMO_FLAGS)
    .addHelpText("after", DEMO_TOOLS_HELP)
    .showHelpAfterError(`Run demo --help to see the flags.\n${DEMO_TOOLS_HELP}`);
  define("cloud", "serve a mock cloud API for --provider http", CLOUD_FLAGS);
  define("statechart", "print the operator's statechart", STATECHART_FLAGS);

  try {
    await program.parseAsync([...args], { from: "user" });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    return error.exitCode === 0
      ? { command: "help", text: out }
      // The message may quote a URL that contains a password.
      : { command: "usage", text: maskUrls(out) };
  }
  return result ?? { command: "usage", text: out };
}
