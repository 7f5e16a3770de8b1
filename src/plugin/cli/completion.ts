/**
 * Completes a command line for the shell. kubectl runs `kubectl_complete-edb` with the words after `edb`.
 *
 * @module
 */
import { LATEST_BACKUP } from "../../api/backups.ts";
import { restorePointsOf } from "../../api/restore_points.ts";
import type { ClusterAccess } from "../cluster/kubectl.ts";
import type { Option, Parser } from "../libraries.ts";
import { bare, normalize } from "./parse.ts";
import { newProgram } from "./program.ts";

/** The last line of an answer is a `ShellCompDirective` of Cobra, the library behind kubectl's completion. */
const DIRECTIVE = { files: ":0", noFiles: ":4" };

/**
 * The completions that are safe to offer. Some shells evaluate them, and tenants control some of the names.
 */
const SAFE = /^[\w./:=-]+$/;

/** What the complete words of a command line have selected. */
interface Position {
  readonly command: Parser;
  readonly operands: readonly string[];
  readonly options: readonly Option[];
  readonly kubectlFlags: readonly string[];
}

/** Returns the lines of the answer. The last of `words` is incomplete, and can be empty. */
export async function complete(
  words: readonly string[],
  connect: (kubectlFlags: readonly string[]) => ClusterAccess,
): Promise<string[]> {
  // The shell's script puts `--flag=` back in front of a value.
  const [, flag, partial = ""] = /^(?:(-[\w-]+)=)?(.*)$/s.exec(words.at(-1) ?? "")!;
  const before = [...words.slice(0, -1).map(normalize), ...(flag ? [flag] : [])];
  const position = positionAfter(before);
  const option = position.options.find(({ long, short, required }) =>
    required && [long, short].includes(before.at(-1) ?? "")
  );
  if (before.includes("--") || option?.flags.endsWith("<FILE>")) return [DIRECTIVE.files];

  const candidates = option === undefined && partial.startsWith("-")
    ? [...position.options.map(({ long }) => long!), "--help"]
    : await valuesAt(position, option, connect(position.kubectlFlags));
  return [...candidates.filter((each) => each.startsWith(partial) && SAFE.test(each)), DIRECTIVE.noFiles];
}

function positionAfter(words: readonly string[]): Position {
  const { root, kubectlFlags } = newProgram();
  let command = root;
  const options = [...root.options];
  const operands: string[] = [];
  const queue = words.values();
  for (const word of queue) {
    const subcommand = command.commands.find((each) => each.name() === word);
    if (subcommand !== undefined) {
      command = subcommand;
      options.unshift(...subcommand.options);
    } else if (!word.startsWith("-")) operands.push(word);
    else if (options.some(({ long, short, required }) => required && [long, short].includes(word))) {
      queue.next();
    }
  }
  // Append an empty value, so that parsing succeeds if the last word is a flag that requires one.
  root.parseOptions([...words, ""]);
  return { command, operands, options, kubectlFlags };
}

async function valuesAt(
  { command, operands }: Position,
  option: Option | undefined,
  kubectl: ClusterAccess,
): Promise<string[]> {
  if (option?.argChoices !== undefined) return option.argChoices;
  if (option === undefined && command.commands.length > 0) return command.commands.map((each) => each.name());
  const placeholder = option
    ? /<(\w+)>/.exec(option.flags)?.[1]
    : command.registeredArguments[operands.length]?.name();
  return await LOOKUPS[placeholder ?? ""]?.(kubectl, bare(operands[0] ?? ""), command.name()) ?? [];
}

/** Returns the values of a placeholder. `name` is the command's first operand. */
type Lookup = (kubectl: ClusterAccess, name: string, verb: string) => Promise<string[] | undefined>;

const LOOKUPS: Readonly<Record<string, Lookup>> = {
  NAME: async (kubectl) => (await kubectl.list()).map(({ metadata }) => metadata.name),
  CLASS: async (kubectl) => (await kubectl.classes()).map(({ metadata }) => metadata.name),
  SERVER: async (kubectl, name) =>
    (await kubectl.databaseClass(name)).status?.servers?.map(({ address }) => address),
  USER: async (kubectl, name) => (await kubectl.database(name)).spec.users?.map((user) => user.name),
  async POINT(kubectl, name, verb) {
    const resources = await kubectl.list();
    const database = resources.find(({ metadata }) => metadata.name === name);
    const all = database === undefined ? [] : restorePointsOf(database, resources);
    const points = verb === "copy" ? all.filter(({ kind }) => kind !== "Copy" && kind !== "Replaced") : all;
    const latest = points.some(({ kind }) => kind === "Backup") ? [LATEST_BACKUP] : [];
    return [...latest, ...points.map((point) => point.name)];
  },
};
