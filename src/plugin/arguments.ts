/**
 * The plugin's command line.
 *
 * @module
 */
import { parseArgs } from "node:util";
import { parseDuration } from "../api/duration.ts";
import type { Clock } from "../util/clock.ts";
import { messageOf, quote } from "../util/text.ts";
import type { ClusterAccess } from "./kubectl.ts";
import { corrections, type Layout } from "./likely_command.ts";
import { pluginCommand } from "./shell.ts";

/** The output of `kubectl edb --help`. */
export const USAGE = `Work with an ExternalDatabase.

Usage:
  kubectl edb status NAME                 Show its health, usage, users, restore points, transfers and recent Events
  kubectl edb connect NAME [-- ARGS...]   Run psql or mysql with the credentials in its Secret
  kubectl edb rotate NAME                 Change the passwords of all its users, and wait
  kubectl edb reconcile NAME              Retry now, and wait until it is ready and synced
  kubectl edb backup NAME                 Back it up to the bucket of its class now, and wait
  kubectl edb copy NAME [COPY]            Copy its PostgreSQL database to a new resource, and wait
  kubectl edb restore NAME --from=POINT   Replace its data with a restore point, such as a copy or backup/ID, and wait
  kubectl edb restore NAME --undo         Go back to the data that the last restore replaced
  kubectl edb move NAME                   Move it to another server of its class. It is down meanwhile
  kubectl edb drain CLASS SERVER          Move all databases off a cordoned server, one at a time
  kubectl edb recover CLASS               Rebuild all databases whose server is gone. For one, use restore
  kubectl edb cancel NAME                 Cancel its restore, move, recovery or requested backup, and wait for the result

For administrators:
  kubectl edb server list CLASS               Show its PostgreSQL or MySQL servers
  kubectl edb server add CLASS                Add the server whose URL is on the standard input, and check it
  kubectl edb server cordon CLASS SERVER      Give the server no new databases
  kubectl edb server uncordon CLASS SERVER    Give it new databases again
  kubectl edb server remove CLASS SERVER      Remove a server on which the operator keeps no data
  kubectl edb import CLASS DATABASE [SERVER]  Grant an existing database to the namespace, and print its SQL and manifest

Options:
  --db-user=USER   Connect as this entry of spec.users instead of the main user
  --class=CLASS    Put the copy in this class, such as one on another server
  --from=POINT     Copy this backup or left-behind database. In a restore too, backup/latest is the newest backup
  --version=MAJOR  Move or recover to this major version instead of the running one
  --restart        After a restore, a move or a recovery, restart the workloads that use its Secrets
  --yes            Restore, move or recover without asking
  --replace        In server add, change the login or the options of a listed server
  --lost           Remove a server even if it has data, or cannot be read
  --timeout=2m     How long to wait for the operator. For a backup, a copy, a restore and each move, the default is 12h

The options of kubectl that select a cluster, a user or a namespace also apply, such as -n and --context.`;

const VERBS = [
  "status",
  "connect",
  "rotate",
  "reconcile",
  "backup",
  "copy",
  "restore",
  "move",
  "drain",
  "recover",
  "cancel",
  "server list",
  "server add",
  "server cordon",
  "server uncordon",
  "server remove",
  "import",
] as const;

/** The operands of the commands that take more than the name of a resource. Brackets mark an optional one. */
const OPERANDS: Partial<Record<Command["verb"], readonly string[]>> = {
  "copy": ["NAME", "[COPY]"],
  "drain": ["CLASS", "SERVER"],
  "recover": ["CLASS"],
  "server list": ["CLASS"],
  "server add": ["CLASS"],
  "server cordon": ["CLASS", "SERVER"],
  "server uncordon": ["CLASS", "SERVER"],
  "server remove": ["CLASS", "SERVER"],
  "import": ["CLASS", "DATABASE", "[SERVER]"],
};

/** The flags that belong to certain commands. */
const VERBS_OF = new Map(Object.entries({
  "db-user": ["connect"],
  "class": ["copy"],
  "from": ["restore", "copy"],
  "undo": ["restore"],
  "version": ["restore", "move", "drain", "recover"],
  "yes": ["restore", "move", "drain", "recover"],
  "restart": ["restore", "move", "drain", "recover"],
  "replace": ["server add"],
  "lost": ["server remove"],
}));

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
  "class": { type: "string" },
  "from": { type: "string" },
  "version": { type: "string" },
  "undo": { type: "boolean" },
  "yes": { type: "boolean" },
  "restart": { type: "boolean" },
  "replace": { type: "boolean" },
  "lost": { type: "boolean" },
  "timeout": { type: "string" },
  "help": { type: "boolean", short: "h" },
} as const;

/** A parsed command line. */
export interface Command {
  readonly verb: typeof VERBS[number];
  /** The name of the resource or, for an administrator's command, of the class. */
  readonly name: string;
  /** The name or ID of the database to import. */
  readonly database: string | undefined;
  /** The address, host name or identity of a server. */
  readonly server: string | undefined;
  /** The major version to move to. */
  readonly version: string | undefined;
  /** A name in `spec.users`. */
  readonly user: string | undefined;
  /** The name of the copy to make. */
  readonly copy: string | undefined;
  /** The point to restore, or the backup to copy. A restore without one is an undo. */
  readonly from: string | undefined;
  /** The class of the copy to make. */
  readonly className: string | undefined;
  readonly yes: boolean;
  /** Whether to restart the workloads that use the Secrets. */
  readonly restart: boolean;
  /** Whether an added server replaces the listed one with its address. */
  readonly replace: boolean;
  /** Whether to remove a server that may have data. */
  readonly lost: boolean;
  readonly timeoutMs: number;
  readonly kubectlFlags: readonly string[];
  /** The arguments after `--`. */
  readonly clientArgs: readonly string[];
}

/** A command line and the means to carry it out. */
export interface Invocation extends Command {
  readonly kubectl: ClusterAccess;
  readonly clock: Clock;
  /** Prints one line, with control characters escaped. */
  readonly print: (line: string) => void;
  /** Sets what the user is told if, from now on, a signal or a failure of kubectl ends the command. */
  readonly ifStopped: (note: string) => void;
}

/** Returns `undefined` if the arguments ask for help, and throws if they are invalid. */
export function parseCommand(args: readonly string[]): Command | undefined {
  try {
    return parse(args);
  } catch (cause) {
    const likely = corrections(args, layoutOf(args)).find(isCommand);
    if (likely === undefined) throw cause;
    throw new Error(`${messageOf(cause)} Did you mean: ${pluginCommand(likely)}`, { cause });
  }
}

function isCommand(args: readonly string[]): boolean {
  try {
    return parse(args) !== undefined;
  } catch {
    return false; // The user sees the error of the command that they typed.
  }
}

function layoutOf(args: readonly string[]): Layout {
  const { tokens } = tokenize(args);
  const flags = tokens.filter((token) => token.kind === "option");
  // A group such as `-Atc` has several tokens with one index.
  const unknown = flags.filter(({ name }) => !Object.hasOwn(OPTIONS, name)).map(({ index }) => index);
  return {
    positionals: tokens.filter(({ kind }) => kind === "positional").map(({ index }) => index),
    knownFlags: flags.filter(({ index }) => !unknown.includes(index))
      .flatMap(({ index, inlineValue }) => inlineValue === false ? [index, index + 1] : [index]),
  };
}

function tokenize(args: readonly string[]) {
  const end = args.includes("--") ? args.indexOf("--") : args.length;
  const parsed = parseArgs({
    args: args.slice(0, end).map((arg) => arg.replace(/^(-[ns])=/, "$1")),
    options: OPTIONS,
    allowPositionals: true,
    strict: false, // Its errors would advise moving an unknown flag after `--`.
    tokens: true,
  });
  return { ...parsed, end };
}

function parse(args: readonly string[]): Command | undefined {
  const { values, positionals, tokens, end } = tokenize(args);
  const [word, operands] = splitVerb(positionals);
  if (values.help || word === "help") return undefined;

  const kubectlFlags = tokens.flatMap((token) => {
    if (token.kind !== "option") return [];
    if (!Object.hasOwn(OPTIONS, token.name)) throw unknownFlag(word, token.rawName);
    const owners = VERBS_OF.get(token.name);
    if (owners?.includes(word) === false) {
      throw usageError(`Only ${owners.join(" or ")} takes ${token.rawName}`);
    }
    const value = token.value ??
      (["insecure-skip-tls-verify", "undo", "yes", "restart", "replace", "lost"].includes(token.name)
        ? "true"
        : undefined);
    if (value === undefined) throw usageError(`The flag ${token.rawName} needs a value`);
    return owners || token.name === "timeout" ? [] : `--${token.name}=${value}`;
  });
  const verb = VERBS.find((verb) => verb === word);
  if (verb === undefined) throw usageError(`Unknown command ${quote(word)}`);
  const { "db-user": user, class: className, from, timeout, version } = values as Record<
    string,
    string | undefined
  >;
  const { name, copy, server, database } = nameOperands(verb, operands);
  const clientArgs = args.slice(end + 1);
  if (verb !== "connect" && clientArgs.length > 0) throw usageError("Only connect takes arguments after --");
  if (verb === "restore") checkRestoreSource(name, from, String(values.undo) === "true");
  return {
    verb,
    name: bare(name),
    database,
    server,
    version: parseMajor(version),
    user,
    className,
    copy: copy && copyName(copy),
    from: from && bare(from),
    yes: String(values.yes) === "true",
    restart: String(values.restart) === "true",
    replace: String(values.replace) === "true",
    lost: String(values.lost) === "true",
    timeoutMs: parseDuration(timeout ?? defaultTimeout(verb)),
    kubectlFlags,
    clientArgs,
  };
}

function unknownFlag(verb: string, flag: string): Error {
  const advice = verb === "connect" ? ". Put the options of psql or mysql last, after --" : "";
  return usageError(`Unknown flag ${flag}${advice}`);
}

function splitVerb(words: readonly string[]): [verb: string, operands: string[]] {
  // Later errors, and those of kubectl, would repeat the password.
  if (words.some((word) => /:\/\/|:.*@/.test(word))) {
    throw usageError("Other users can see a URL in an argument. server add reads it from the standard input");
  }
  const length = words[0] === "server" ? 2 : 1;
  return [words.slice(0, length).join(" ") || "help", words.slice(length)];
}

function nameOperands(verb: Command["verb"], given: readonly string[]) {
  const expected = OPERANDS[verb] ?? ["NAME"];
  if (given.length > expected.length || expected.some((each, n) => !given[n] && !each.startsWith("["))) {
    throw usageError(
      expected[0] === "NAME"
        ? `${verb} takes the name of one ExternalDatabase`
        : `${verb} takes ${expected.join(" ")}. "kubectl get edbclass" lists the classes`,
    );
  }
  const named = (operand: string) => given[expected.findIndex((each) => each.includes(operand))];
  return { name: given[0]!, copy: named("COPY"), server: named("SERVER"), database: named("DATABASE") };
}

function checkRestoreSource(name: string, from: string | undefined, undo: boolean): void {
  const isValid = undo ? from === undefined : from && bare(from) && bare(from) !== bare(name);
  if (!isValid) throw usageError("restore needs either --from with the name of a restore point, or --undo");
}

function copyName(text: string): string {
  if (bare(text).includes("/")) throw usageError("The name of a copy cannot contain a slash");
  return bare(text);
}

function parseMajor(text: string | undefined): string | undefined {
  if (text === undefined || /^[1-9]\d{0,2}$/.test(text)) return text;
  throw usageError("--version must be a major version, such as 18");
}

/** Commands that move data can take hours. */
function defaultTimeout(verb: Command["verb"]): string {
  return ["backup", "copy", "restore", "move", "drain", "recover"].includes(verb) ? "12h" : "2m";
}

/** Accepts the output of `kubectl get -o name`. */
function bare(name: string): string {
  return name.replace(/^(edb|externaldatabases?)(\.[\w.]+)?\//, "");
}

function usageError(problem: string): Error {
  return new Error(`${problem}. See "kubectl edb --help".`);
}
