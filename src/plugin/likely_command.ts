/**
 * Guesses what an invalid command line was meant to be. The plugin only prints a guess, and never runs it.
 *
 * @module
 */
import { BACKUP_PREFIX } from "../api/backups.ts";

/** What other tools call the plugin's commands. */
const VERB_SYNONYMS = new Map(Object.entries({
  get: ["status"],
  describe: ["status"],
  psql: ["connect"],
  mysql: ["connect"],
  clone: ["copy"],
  undo: ["restore", "--undo"],
  servers: ["server"],
  cordon: ["server", "cordon"],
  uncordon: ["server", "uncordon"],
  adopt: ["import"],
}));

/** What other tools call the plugin's flags. */
const FLAG_SYNONYMS = new Map(Object.entries({
  "-U": "--db-user",
  "-u": "--db-user",
  "--username": "--db-user",
  "-y": "--yes",
  "--to": "--from",
}));

/** The positions of a command line's parts, up to any `--`. */
export interface Layout {
  readonly positionals: readonly number[];
  /** The plugin's and kubectl's flags, and their values. */
  readonly knownFlags: readonly number[];
}

/** Returns corrections of `args`, the most likely first. They can be invalid too. */
export function corrections(args: readonly string[], { positionals, knownFlags }: Layout): string[][] {
  const [first = 0, second = 0] = positionals;
  const last = positionals.at(-1) ?? 0;
  const [verb = "", name = "", operand = ""] = [args[first], args[second], args[last]];
  const guesses = [args.toSpliced(first, 1, ...VERB_SYNONYMS.get(verb) ?? [verb])];
  // In a copy, `--to` would name the target.
  if (verb !== "copy") {
    guesses.push(args.map((arg) => arg.replace(/^-[^=]+/, (flag) => FLAG_SYNONYMS.get(flag) ?? flag)));
  }
  if (/^(edb|edbclass|externaldatabases?)$/.test(name)) guesses.push(args.toSpliced(second, 1));
  guesses.push(args.with(last, asFlag(verb, operand)));
  if (verb === "connect") {
    const own = [first, second, ...knownFlags];
    const forClient = args.filter((arg, index) => !own.includes(index) && arg !== "--");
    // The value of an unknown flag looks like a positional argument, so the name must come before any.
    const isNameCertain = args.slice(0, second).every((_, index) => own.includes(index));
    if (isNameCertain && forClient[0]?.startsWith("-")) {
      guesses.push([...args.filter((_, index) => own.includes(index)), "--", ...forClient]);
    }
  }
  return [...guesses, args.with(first, name).with(second, verb)];
}

/** Returns the flag that a surplus operand stands for, or the operand if there is none. */
function asFlag(verb: string, operand: string): string {
  if (verb === "restore" && operand === "undo") return "--undo";
  if (verb === "restore" || operand.startsWith(BACKUP_PREFIX)) return `--from=${operand}`;
  if (/^\d+$/.test(operand)) return `--version=${operand}`;
  return /^[\w-]+$/.test(operand) ? `--db-user=${operand}` : operand;
}
