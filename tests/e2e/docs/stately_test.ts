/**
 * Stately's parser reads the exported statechart.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { execFileSync } from "node:child_process";
import { type AnyStateNode, createMachine } from "xstate";
import { drawStatechart } from "../../../src/cli/commands/statechart.ts";
import { CHILD_MACHINES } from "../../../src/dashboard/chart/chart.ts";
import { databaseMachine } from "../../../src/statechart/machine.ts";

const PARSER = `
  import { extractMachinesFromFile } from "npm:@xstate/machine-extractor@0.16.0";
  const code = await new Response(Deno.stdin.readable).text();
  console.log(JSON.stringify(extractMachinesFromFile(code).machines[0].toConfig()));
`;

/** The parser needs XState 4, and would get this project's XState 5. So it has its own process and lock file. */
function parseWithStately(code: string) {
  const args = ["eval", "--quiet", "--no-config", `--lock=${import.meta.dirname}/stately.lock`, PARSER];
  const json = execFileSync(Deno.execPath(), args, { input: code, encoding: "utf8", timeout: 120_000 });
  // XState 4 calls a guard `cond`.
  return JSON.parse(json.replaceAll('"cond":', '"guard":'));
}

/** Returns the states and transitions below a node, without the substates of operations. */
function outline({ id, type, config, meta, transitions, always = [], states }: AnyStateNode): unknown {
  const edges = [...transitions.values(), always].flat()
    .filter(({ target }) => target !== undefined)
    .map((
      { eventType, guard, target },
    ) => [eventType, typeof guard === "object" ? guard.type : guard, target?.map(({ id }) => id)]);
  if (meta?.operation || type === "atomic") return { id, edges };
  return { id, edges, type, initial: config.initial, states: Object.values(states).map(outline) };
}

Deno.test("Stately's parser finds every state, transition and guard, with each operation as one state", () => {
  for (const machine of [databaseMachine, ...CHILD_MACHINES]) {
    const state = machine === databaseMachine ? "" : machine.id;
    const config = parseWithStately(drawStatechart({ format: "stately", state }));
    assertEquals(outline(createMachine(config).root), outline(machine.root));
  }
});
