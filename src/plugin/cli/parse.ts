/**
 * Turns the plugin's arguments into a command.
 *
 * @module
 */
import { parseDuration } from "../../api/duration.ts";
import type { Command } from "../invocation.ts";
import { CommanderError, type Parser } from "../libraries.ts";
import { DetailedError } from "../terminal/detailed_error.ts";
import { examplesOf, newProgram } from "./program.ts";

/** Returns the command or, if the arguments ask for the help or the version, that text. Throws if they are invalid. */
export function parseCommand(args: readonly string[]): Command | string {
  const end = args.includes("--") ? args.indexOf("--") : args.length;
  let text = "";
  const { root, verbs, kubectlFlags } = newProgram((part) => text += part);
  let command: Command | undefined;
  for (const [verb, parser] of verbs) {
    parser.exitOverride((error) => {
      throw isHelp(error) ? error : usageError(error, examplesOf(verb));
    });
    parser.action(() => {
      command = {
        verb,
        ...operandsOf(parser),
        ...flagsOf(parser),
        kubectlFlags,
        clientArgs: args.slice(end + 1),
      };
      const problem = problemIn(command);
      if (problem !== undefined) parser.error(problem);
    });
  }
  try {
    root.parse(args.slice(0, end).map(normalize), { from: "user" });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    if (!isHelp(error)) throw usageError(error, ['See "kubectl edb --help".']);
  }
  return command ?? text.trimEnd();
}

/** Accepts two spellings that kubectl has and Commander lacks: `-n=shop` and `--yes=true`. */
export function normalize(arg: string): string {
  return arg.replace(/^(-[nso])=(?=.)/, "$1")
    .replace(
      /^(--(?:yes|undo|restart|replace|lost|verbose|allow-owner-change|insecure-skip-tls-verify))=true$/,
      "$1",
    );
}

function isHelp({ code }: CommanderError): boolean {
  return code === "commander.help" || code === "commander.helpDisplayed";
}

function usageError({ message }: CommanderError, advice: readonly string[]): Error {
  refuseUrl(message);
  // The value of a mistyped flag can be a token.
  const [problem = "", ...suggestion] = message.replace(/^error: /, "").replace(/=.*'/, "'").split("\n");
  return new DetailedError(problem, [...suggestion, "", ...advice]);
}

/** Throws if the text looks like a URL, before another error message can print the password in it. */
function refuseUrl(text: string): void {
  if (!/:\/\/|:\S*@/.test(text)) return;
  throw new Error("Other users can see a URL in an argument. server add reads it from the standard input.");
}

function operandsOf({ args, registeredArguments }: Parser) {
  args.forEach(refuseUrl);
  const named = (name: string) => args[registeredArguments.findIndex((each) => each.name() === name)];
  const copy = named("COPY");
  return {
    name: bare(args[0]!),
    copy: copy && bare(copy),
    server: named("SERVER"),
    database: named("DATABASE"),
  };
}

function flagsOf(parser: Parser) {
  const flags = parser.opts();
  return {
    version: flags.version,
    user: flags.dbUser,
    className: flags.class,
    from: flags.from && bare(flags.from),
    withoutRoles: flags.withoutRole ?? [],
    ignoredClusters: flags.ignoreCluster ?? [],
    confirmedAddress: flags.confirm,
    output: flags.output,
    undo: flags.undo === true,
    verbose: flags.verbose === true,
    yes: flags.yes === true,
    allowOwnerChange: flags.allowOwnerChange === true,
    restart: flags.restart === true,
    replace: flags.replace === true,
    lost: flags.lost === true,
    timeoutMs: parseDuration(flags.timeout),
  };
}

function problemIn({ verb, name, copy, server, database, from, clientArgs }: Command): string | undefined {
  if ([name, copy, server, database].includes("")) return "a name cannot be empty";
  if (verb !== "connect" && clientArgs.length > 0) return "only connect takes arguments after --";
  if (verb === "restore" && from === name) {
    return "--from must name a restore point, and not the database itself";
  }
  return copy?.includes("/") ? "the name of a copy cannot contain a slash" : undefined;
}

/** Accepts the output of `kubectl get -o name`. */
export function bare(name: string): string {
  return name.replace(/^(edb|externaldatabases?)(\.[\w.]+)?\//, "");
}
