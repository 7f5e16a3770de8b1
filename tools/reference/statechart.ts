/**
 * Generates docs/statechart.md and its diagrams from the machine.
 *
 * @module
 */
import { diagramStates, flatten } from "../../src/dashboard/chart/chart.ts";
import { LEGEND, NOTATION } from "../../src/dashboard/chart/labels.ts";
import { allDiagrams } from "../../src/dashboard/chart/layout.ts";
import { toSvg } from "../../src/dashboard/chart/svg.tsx";
import { EVENTS } from "../../src/statechart/events.ts";
import { code, generatedFrom, page, table } from "./markdown.ts";

const SOURCE = new URL("../../src/statechart/", import.meta.url);

/** The path and generator of each statechart diagram's SVG file. */
export const STATECHART_DIAGRAMS = allDiagrams().map((diagram) => ({
  path: `docs/${fileOf(diagram.path)}`,
  make: () => toSvg(diagram),
}));

/** Returns the text of docs/statechart.md. */
export function statechartPage(): string {
  return page(
    generatedFrom("src/statechart"),
    "# The statechart",
    "Each `ExternalDatabase` has an actor that runs this statechart. `status.state` holds its top-level state. " +
      "`deno task statechart` prints the overview, and `--state Deleting` opens one state. " +
      "The dashboard shows the same diagrams with live data.",
    `![The six top-level states and their transitions](${fileOf("")})`,
    [...LEGEND, NOTATION].map((rule) => `- ${rule}`).join("\n"),
    "The tables at the end define the [events](#events) and [guards](#guards).",
    ...diagramStates().slice(1).flatMap(({ path, description }) => [
      `${path.includes(".") ? "###" : "##"} ${path}`,
      `![${description}](${fileOf(path)})`,
    ]),
    "## Events",
    table(["Event", "Meaning"], Object.entries(EVENTS).map(([event, meaning]) => [code(event), meaning])),
    "## Guards",
    table(["Guard", "Meaning"], guardRows()),
  );
}

function fileOf(path: string): string {
  return path === "" ? "statechart.svg" : `statechart/${path}.svg`;
}

/** Describes each guard with the first paragraph of its doc comment. */
function guardRows(): string[][] {
  const files = ["guards/", "queries/"].flatMap((folder) =>
    [...Deno.readDirSync(new URL(folder, SOURCE))].map(({ name }) => folder + name)
  );
  const source = [...files, "secret_machine.ts"].map((file) => Deno.readTextFileSync(new URL(file, SOURCE)))
    .join("");
  const comments = new Map(
    source.matchAll(/\/\*\*((?:(?!\*\/).)*)\*\/\s+(?:export function (\w+)|(\w+): isDue)/gs)
      .map(([, text, name, key]) => [name ?? key, text!.split("\n *\n")[0]!.replaceAll("\n *", "").trim()]),
  );
  const guards = diagramStates().flatMap(flatten).flatMap(({ handlers }) => handlers)
    .flatMap(({ branches }) => branches).flatMap(({ guard }) => guard && guard !== "else" ? guard : []);
  return [...new Set(guards)].sort().map((guard) => {
    const comment = comments.get(guard);
    if (comment === undefined) throw new Error(`The guard ${guard} needs a doc comment`);
    return [code(guard), comment];
  });
}
