/**
 * The plugin's command line.
 *
 * @module
 */
import { parseArgs } from "node:util";
import { parseDuration } from "../api/duration.ts";
import type { Clock } from "../util/clock.ts";
import { quote } from "../util/text.ts";
import type { Kubectl } from "./kubectl.ts";

/** The output of `kubectl edb --help`. */
export const USAGE = `Work with an ExternalDatabase.

Usage:
  kubectl edb status NAME                 Show its health, usage, users and recent Events
  kubectl edb connect NAME [-- ARGS...]   Run psql or mysql with the credentials in its Secret
  kubectl edb rotate NAME                 Change the passwords of all its users, and wait
  kubectl edb reconcile NAME              Retry now, and wait until it is ready and synced

Options:
  --db-user=USER   Connect as this entry of spec.users instead of the main user
  --timeout=2m     How long to wait for the operator, and for each request

The options of kubectl that select a cluster, a user or a namespace also apply, such as -n and --context.`;

const VERBS = ["status", "connect", "rotate", "reconcile"] as const;

/** The flags of `kubectl options` that take a value, apart from those for logging and profiling. */
const KUBECTL_FLAGS = [
  ...["kubeconfig", "context", "cluster", "user", "token", "as", "as-group", "as-uid", "request-timeout"],
  ...["certificate-authority", "client-certificate", "client-key", "tls-server-name", "cache-dir"],
];

const OPTIONS = {
  ...Object.fromEntries(KUBECTL_FLAGS.map((name) => [name, { type: "string" } as const])),
  "namespace": { type: "string", short: "n" },
  "server": { type: "string", short: "s" },
  "insecure-skip-tls-verify": { type: "boolean" },
  "db-user": { type: "string" },
  "timeout": { type: "string", default: "2m" },
  "help": { type: "boolean", short: "h" },
} as const;

/** A parsed command line. */
export interface Command {
  readonly verb: typeof VERBS[number];
  readonly name: string;
  /** A name in `spec.users`. */
  readonly user: string | undefined;
  readonly timeoutMs: number;
  readonly kubectlFlags: readonly string[];
  /** The arguments after `--`. */
  readonly clientArgs: readonly string[];
}

/** A command line and the means to carry it out. */
export interface Invocation extends Command {
  readonly kubectl: Kubectl;
  readonly clock: Clock;
  /** Prints one line, with control characters escaped. */
  readonly print: (line: string) => void;
}

/** Returns `undefined` if the arguments ask for help, and throws if they are invalid. */
export function parseCommand(args: readonly string[]): Command | undefined {
  const end = args.includes("--") ? args.indexOf("--") : args.length;
  const { values, positionals, tokens } = parseArgs({
    args: args.slice(0, end).map((arg) => arg.replace(/^(-[ns])=/, "$1")),
    options: OPTIONS,
    allowPositionals: true,
    strict: false, // Its errors would advise moving an unknown flag after `--`.
    tokens: true,
  });
  const [word = "help", name, ...extra] = positionals;
  if (values.help || word === "help") return undefined;

  const kubectlFlags = tokens.flatMap((token) => {
    if (token.kind !== "option") return [];
    if (!Object.hasOwn(OPTIONS, token.name)) throw usageError(`Unknown flag ${token.rawName}`);
    const value = token.value ?? (token.name === "insecure-skip-tls-verify" ? "true" : undefined);
    if (value === undefined) throw usageError(`The flag ${token.rawName} needs a value`);
    return token.name === "db-user" || token.name === "timeout" ? [] : `--${token.name}=${value}`;
  });
  const verb = VERBS.find((verb) => verb === word);
  if (verb === undefined) throw usageError(`Unknown command ${quote(word)}`);
  if (!name || extra.length > 0) throw usageError(`${verb} takes the name of one ExternalDatabase`);
  const [user, clientArgs] = [values["db-user"] as string | undefined, args.slice(end + 1)];
  if (verb !== "connect" && (user !== undefined || clientArgs.length > 0)) {
    throw usageError("Only connect takes --db-user and arguments after --");
  }
  return {
    verb,
    // Accept the output of `kubectl get -o name`.
    name: name.replace(/^(edb|externaldatabases?)(\.[\w.]+)?\//, ""),
    user,
    timeoutMs: parseDuration(String(values.timeout)),
    kubectlFlags,
    clientArgs,
  };
}

function usageError(problem: string): Error {
  return new Error(`${problem}. See "kubectl edb --help".`);
}
