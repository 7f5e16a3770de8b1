import { assert, assertEquals, assertNotMatch, assertStringIncludes, assertThrows } from "@std/assert";
import { drawStatechart } from "../../../src/cli/commands/statechart.ts";
import { diagramStates, flatten } from "../../../src/dashboard/chart/chart.ts";
import { WIDTH } from "../../../src/dashboard/chart/diagram.ts";
import { allDiagrams, layOut } from "../../../src/dashboard/chart/layout.ts";
import { toSvg } from "../../../src/dashboard/chart/svg.tsx";

const states = diagramStates();
const diagrams = allDiagrams();

Deno.test("every state is drawn once, with its description and an incoming arrow", () => {
  for (const parent of states) {
    const { boxes, arrows } = layOut(parent);
    for (const { path, description, opens } of parent.states) {
      const drawn = boxes.filter((box) => box.path === path && box.lines.length > 0);
      assertEquals(drawn.map(({ lines }) => lines.join(" ")), [description], path);
      assert(arrows.some(({ to }) => to === path), path);
      assert(opens === undefined || diagrams.some((diagram) => diagram.path === opens), path);
    }
  }
});

Deno.test("every transition has an arrow that names its guard", () => {
  const arrows = diagrams.flatMap(({ arrows }) => arrows);
  for (const { path, initial, handlers } of states.slice(1).flatMap(flatten)) {
    for (const { guard = "", target } of handlers.flatMap(({ branches }) => branches)) {
      const drawn = arrows.filter(({ from, to }) => from.includes(initial ?? path) && to === target);
      assert(!target || drawn.some(({ label }) => label?.lines[0]?.includes(guard)), `${path} to ${target}`);
    }
  }
});

Deno.test("arrows stay inside the diagram and never pass through a state", () => {
  for (const { boxes, arrows, height } of diagrams) {
    for (const { from, to, points } of arrows) {
      for (const [index, [x, y]] of points.entries()) {
        const [nextX, nextY] = points[index + 1] ?? [x, y];
        const crossed = boxes.filter((box) =>
          box.kind !== "group" &&
          Math.max(x, nextX) > box.x && Math.min(x, nextX) < box.x + box.width &&
          Math.max(y, nextY) > box.y && Math.min(y, nextY) < box.y + box.height
        );
        assertEquals(crossed, [], `${from} to ${to}`);
        assert(x > 0 && x < WIDTH && y > 0 && y < height, `${from} to ${to}`);
      }
    }
  }
});

Deno.test("the Mermaid output shows events, ordered guards, choices and collapsed operations", () => {
  for (
    const [state, line] of [
      [undefined, "Creating --> Available : database.inSync"],
      [undefined, "Creating --> Drifted : other database events"],
      [undefined, "Pending --> Creating : [wasCreating]"],
      [undefined, "database.unrecorded [foundOwned or mayCreate]"],
      ["Deleting", "state present <<choice>>"],
      ["Deleting", "resolving --> absent : database.notFound 2. [else]"],
      ["Deleting", "requesting : requesting (mutates delete)"],
      ["Drifted.spec", "updating --> awaitingUpdate : done"],
      ["connectionSecret", "writing --> failed : error"],
    ] as const
  ) assertStringIncludes(drawStatechart({ format: "mermaid", state }), line);
});

Deno.test("an unknown --state lists the states that can be opened", () => {
  assertThrows(() => drawStatechart({ format: "svg", state: "Gone" }), Error, "Drifted.missing");
});

Deno.test("SVG files escape their text and load nothing", () => {
  for (const diagram of diagrams) {
    assertNotMatch(toSvg({ ...diagram, description: "<script>" }), /<script|href=|url\(|NaN|undefined/);
  }
});
