/**
 * Generates docs/reference/kubectl-commands.md from the definitions that the plugin's help uses.
 *
 * @module
 */
import { newProgram } from "../../src/plugin/cli/program.ts";
import { VERBS } from "../../src/plugin/cli/verbs.ts";
import { code, generatedFrom, page, table } from "./markdown.ts";

/** Returns the reference of the plugin's commands. */
export function pluginPage(): string {
  const sections = [...newProgram().verbs].flatMap(([verb, { options }]) => {
    const { summary, operands, role, examples, timeout } = VERBS[verb];
    const user = role === "administrator" ? "a cluster administrator" : `the role ${code(role)}`;
    const usage = code(`kubectl edb ${verb} ${operands.join(" ")}`);
    const lines = Object.entries(examples).map(([purpose, args]) =>
      `# ${purpose}\nkubectl edb ${verb} ${args}`
    );
    const ownOptions = options.filter(({ long }) => long !== "--timeout" || timeout !== undefined);
    const rows = ownOptions.map(({ flags, description, defaultValue }) => [
      code(flags),
      defaultValue === undefined ? description : `${description} (default: ${code(defaultValue)})`,
    ]);
    return [
      `## ${verb}`,
      `${usage}: ${summary}. It needs ${user}.`,
      rows.length === 0 ? "" : table(["Flag", "Description"], rows),
      ["```shell", ...lines, "```"].join("\n"),
    ];
  });
  return page(
    generatedFrom("src/plugin/cli/verbs.ts"),
    "# Commands of the kubectl plugin",
    "[The kubectl plugin](kubectl-plugin.md) describes the installation, the output and the exit codes. " +
      "Every command accepts `--timeout`, which is two minutes unless its table says otherwise.",
    ...sections,
  );
}
