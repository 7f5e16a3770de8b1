/**
 * Generates docs/reference/statechart.md and its diagrams from the machine.
 *
 * @module
 */
import { diagramStates, flatten } from "../../src/dashboard/chart/chart.ts";
import { exitLabels, LEGEND, NOTATION } from "../../src/dashboard/chart/labels.ts";
import { allDiagrams } from "../../src/dashboard/chart/layout.ts";
import { toSvg } from "../../src/dashboard/chart/svg.tsx";
import { EVENTS } from "../../src/statechart/events.ts";
import { TRANSFER_EVENTS } from "../../src/statechart/transfer/events.ts";
import { ACTOR_MODEL } from "./actors.ts";
import { CONCEPTS, LIFECYCLE } from "./concepts.ts";
import { code, generatedFrom, page, table } from "./markdown.ts";
import { drawStory, STORIES } from "./stories.ts";

const SOURCE = new URL("../../src/statechart/", import.meta.url);

/** Common questions, and the diagrams that answer them. */
const QUESTIONS = [
  ["How long is a missing database waited for?", "Drifted.missing", "Deleting.absent"],
  ["What does deleting a resource, or the CRD, do?", "Deleting", "Deleting.present"],
  ["How is a deletion undone?", "Deleting.present", "Pending.discovering"],
  ["How is a database copied, restored or moved, and until when can that be canceled?", "transfer"],
  ["What happens if provisioning fails?", "Creating.failed"],
  ["How is a password rotated?", "connectionSecret"],
  ["What happens if a copy fails halfway?", "transfer", "Creating"],
] as const;

const STATELY_SECTION = [
  "## Open the chart in Stately's editor",
  "Write the chart to a file, as code that the editor can import:",
  "```shell\ndeno task -q statechart --format stately > /tmp/machine.js\n```",
  "Then open [the editor](https://stately.ai/editor), create a machine, and import the file's contents as code. " +
  "To get one of the two child machines instead, add `--state transfer` or `--state connectionSecret`.",
  "In the code that you export for the editor, each operation is one state. The code names the guards, actions and operations, but does not implement them. " +
  "In the editor's simulator, you therefore send the [events](#events) yourself.",
  "A test reads the exported code with Stately's parser, `@xstate/machine-extractor`. The hosted editor has not been tried.",
];

/** The path and generator of each SVG file. */
export const STATECHART_DIAGRAMS = [
  ...allDiagrams().map((diagram) => ({
    path: `docs/images/${fileOf(diagram.path)}`,
    make: () => toSvg(diagram),
  })),
  ...STORIES.map((story) => ({
    path: `docs/images/${fileOf(`story-${story.name}`)}`,
    make: async () => toSvg(await drawStory(story), story.title),
  })),
  { path: "docs/images/actors.svg", make: () => toSvg(ACTOR_MODEL, "One actor for each database") },
  { path: "docs/images/concepts.svg", make: () => toSvg(CONCEPTS, "From a resource to a database") },
  { path: "docs/images/lifecycle.svg", make: () => toSvg(LIFECYCLE, "The life of a database") },
];

/** Returns the text of docs/reference/statechart.md. */
export function statechartPage(): string {
  return page(
    generatedFrom("src/statechart"),
    "# The statechart",
    "Each `ExternalDatabase` has an actor that runs this statechart. `status.state` holds its top-level state. " +
      "`deno task statechart` prints the overview, and `--state Deleting` opens one state. " +
      "`--format json` prints a configuration for XState's `createMachine`, with guards, actions and actors by name. " +
      "You can also [open the chart in Stately's editor](#open-the-chart-in-statelys-editor). " +
      "The bold arrows of each diagram are its normal path. The dashboard shows the same diagrams with live data. On a database's page, the only bold arrow is the one that led to the active state.",
    "## Five stories",
    "Each picture is generated from a run of the operator against the mock cloud, which has no logins. " +
      "A dashed step happens outside the actor, and a bold one makes a change.",
    ...STORIES.map(({ title, name, summary }) =>
      `![${title}. ${summary}](../images/${fileOf(`story-${name}`)})`
    ),
    "## Overview",
    `![The six top-level states and their transitions](../images/${fileOf("")})`,
    table(
      ["Question", "Diagram"],
      QUESTIONS.map(([question, ...paths]) => [question, paths.map(linkTo).join(", ")]),
    ),
    "The following diagrams show the inside of each state. The timeouts and delays in them are the defaults. " +
      "The [consistency window](../concepts/safety.md#terms), the time until a request's result is sure to be visible, depends on the provider.",
    [...LEGEND, NOTATION, "Events that a state always ignores are not drawn."].map((rule) => `- ${rule}`)
      .join("\n"),
    "The tables at the end list the [transitions](#transitions) behind the arrows above, and define the [events](#events) and [guards](#guards).",
    ...diagramStates().slice(1).flatMap(({ path, description }) => [
      `${path.includes(".") ? "###" : "##"} ${path}`,
      `![${description}](../images/${fileOf(path)})`,
    ]),
    ...STATELY_SECTION,
    "## Transitions",
    table(["From", "To", "Event [guard]"], transitionRows()),
    "## Events",
    "From `resource.removed` on, the table is in order of priority: if several events apply, the actor gets the first.",
    table(["Event", "Meaning"], Object.entries(EVENTS).map(([event, meaning]) => [code(event), meaning])),
    "The [transfer machine](#transfer) runs backups, copies, restores, moves and recoveries, and has its own events. Each event has a fixed target state, whichever state the machine is in.",
    table(
      ["Event", "Meaning"],
      Object.entries(TRANSFER_EVENTS).map(([event, meaning]) => [code(event), meaning]),
    ),
    "## Guards",
    table(["Guard", "Meaning"], guardRows()),
  );
}

function fileOf(path: string): string {
  return path === "" ? "statechart.svg" : `statechart/${path}.svg`;
}

function linkTo(path: string): string {
  return `[${path}](#${path.replaceAll(".", "").toLowerCase()})`;
}

/** Lists the events and guards behind the overview's arrows. */
function transitionRows(): string[][] {
  const root = diagramStates()[0]!;
  return [...root.states, root].flatMap(({ path, handlers }) =>
    [...exitLabels(root, handlers)].map((
      [to, lines],
    ) => [path || "Any state before Deleting", to, lines.map(code).join(", ")])
  );
}

/** Describes each guard with the first paragraph of its doc comment. */
function guardRows(): string[][] {
  const files = ["guards/", "../resource/queries/"].flatMap((folder) =>
    [...Deno.readDirSync(new URL(folder, SOURCE))].map(({ name }) => folder + name)
  );
  const source = [...files, "secret_machine.ts"].map((file) => Deno.readTextFileSync(new URL(file, SOURCE)))
    .join("");
  const comments = new Map(
    source.matchAll(/\/\*\*((?:(?!\*\/).)*)\*\/\s+(?:export function (\w+)|(\w+): isDue)/gs)
      .map((
        [, text, name, key],
      ) => [name ?? key, text!.replace(/^ *\*/gm, "").split("\n\n")[0]!.replace(/\s+/g, " ").trim()]),
  );
  const guards = diagramStates().flatMap(flatten).flatMap(({ handlers }) => handlers)
    .flatMap(({ branches }) => branches).flatMap(({ guard }) => guard && guard !== "else" ? guard : []);
  return [...new Set(guards)].sort().map((guard) => {
    const comment = comments.get(guard);
    if (comment === undefined) throw new Error(`The guard ${guard} needs a doc comment`);
    return [code(guard), comment];
  });
}
