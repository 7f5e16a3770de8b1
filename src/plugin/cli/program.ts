/**
 * Builds Commander's parser from the definitions of the verbs.
 *
 * @module
 */
import project from "../../../deno.json" with { type: "json" };
import { InvalidArgumentError, Option, Parser } from "../libraries.ts";
import { type Verb, type VerbDefinition, VERBS } from "./verbs.ts";

/** The flags of `kubectl options`, apart from those for logging and profiling. */
const KUBECTL_FLAGS = [
  "-n, --namespace <NAMESPACE>",
  "-s, --server <URL>",
  "--kubeconfig <FILE>",
  "--context <CONTEXT>",
  "--cluster <CLUSTER>",
  "--user <LOGIN>",
  "--token <TOKEN>",
  "--as <LOGIN>",
  "--as-group <GROUP>",
  "--as-uid <UID>",
  "--request-timeout <DURATION>",
  "--certificate-authority <FILE>",
  "--client-certificate <FILE>",
  "--client-key <FILE>",
  "--tls-server-name <HOST>",
  "--insecure-skip-tls-verify",
  "--cache-dir <FILE>",
];

const ADMINISTRATION = "Commands for administrators:";

/** A parser for one command line. */
export interface Program {
  readonly root: Parser;
  readonly verbs: ReadonlyMap<Verb, Parser>;
  /** Receives kubectl's flags as they are parsed, each as `--name=value`. */
  readonly kubectlFlags: readonly string[];
}

/** Returns a parser that throws instead of exiting, and passes its help to `write`. */
export function newProgram(write: (text: string) => void = () => {}): Program {
  const root = new Parser("kubectl edb")
    .description("Work with ExternalDatabases. For a command's flags and examples, add --help.")
    .exitOverride()
    .configureOutput({ writeOut: write, writeErr: write, outputError() {} })
    .configureHelp({ subcommandTerm: (command) => command.name() })
    .addHelpText("afterAll", "\nThe flags of kubectl, such as -n and --context, also apply.");
  const kubectlFlags: string[] = [];
  for (const syntax of KUBECTL_FLAGS) {
    const option = new Option(syntax).hideHelp();
    root.addOption(option);
    root.on(`option:${option.name()}`, (value = "true") => kubectlFlags.push(`${option.long}=${value}`));
  }

  const server = new Parser("server").copyInheritedSettings(root).description(
    "List, add, cordon or remove servers",
  );
  const verbs = new Map<Verb, Parser>();
  for (const verb of Object.keys(VERBS) as Verb[]) {
    const command = verb.startsWith("server ") ? server.command(verb.split(" ")[1]!) : root.command(verb);
    define(command, VERBS[verb]);
    verbs.set(verb, command.addHelpText("after", `\n${examplesOf(verb).join("\n")}`));
  }
  root.addCommand(server.helpGroup(ADMINISTRATION));
  root.command("version").description("Print the plugin's version").action(() =>
    write(`kubectl edb ${project.version}`)
  );
  return { root, verbs, kubectlFlags };
}

/** Returns the lines of a verb's examples, with their heading. */
export function examplesOf(verb: Verb): string[] {
  const examples = Object.entries(VERBS[verb].examples);
  const lines = examples.flatMap(([purpose, args]) => [`  # ${purpose}`, `  kubectl edb ${verb} ${args}`]);
  const hint = VERBS[verb].operands[0] === "<CLASS>" ? ["", '"kubectl get edbclass" lists the classes.'] : [];
  return ["Examples:", ...lines, ...hint];
}

function define(
  command: Parser,
  { summary, operands, flags = {}, timeout = "2m", role }: VerbDefinition,
): void {
  command.description(summary);
  if (role === "administrator") command.helpGroup(ADMINISTRATION);
  for (const operand of operands) command.argument(operand);
  for (const [syntax, description] of Object.entries(flags)) {
    command.addOption(withRules(new Option(syntax, description)));
  }
  command.option("--timeout <DURATION>", "how long to wait for the operator", timeout);
}

function withRules(option: Option): Option {
  switch (option.name()) {
    case "output":
      return option.choices(["json"]);
    case "undo":
      return option.conflicts("from");
    case "version":
      return option.argParser(parseMajor);
    case "without-role":
    case "ignore-cluster":
      return option.argParser((value: string, earlier: string[] = []) => [...earlier, value]);
    default:
      return option;
  }
}

function parseMajor(text: string): string {
  if (/^[1-9]\d{0,2}$/.test(text)) return text;
  throw new InvalidArgumentError("It must be a major version, such as 18.");
}
