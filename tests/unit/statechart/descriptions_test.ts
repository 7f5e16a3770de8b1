import { REASONS } from "../../../src/statechart/vocabulary.ts";
import { REASON_MEANINGS } from "../../../src/statechart/reasons.ts";
import { assert, assertEquals } from "@std/assert";
import { flatten, toChart } from "../../../src/dashboard/chart/chart.ts";
import { databaseMachine } from "../../../src/statechart/machine.ts";
import {
  ACTION_MEANINGS,
  DELAY_MEANINGS,
  EVENT_MEANINGS,
  GUARD_MEANINGS,
  guardMeaning,
  OPERATION_MEANINGS,
  stateMeaning,
  TAG_MEANINGS,
  triggerMeaning,
} from "../../../src/statechart/descriptions.ts";

const chart = toChart(databaseMachine);
const states = flatten(chart.root).filter((state) => state.path !== "");

Deno.test("the description tables list exactly the machine's elements", () => {
  const names = (table: Readonly<Record<string, string>>) => Object.keys(table).toSorted();
  assertEquals(names(EVENT_MEANINGS), chart.events);
  assertEquals(names(GUARD_MEANINGS), chart.guards);
  assertEquals(names(ACTION_MEANINGS), chart.actions);
  assertEquals(names(DELAY_MEANINGS), chart.delays);
  assertEquals(names(OPERATION_MEANINGS), chart.actors);
  assertEquals(names(TAG_MEANINGS), [...new Set(states.flatMap((state) => state.tags))].toSorted());
});

Deno.test("every state has a description that matches the exported chart", () => {
  for (const { path, description } of states) {
    assert(stateMeaning(path) !== "", path);
    assertEquals(description, stateMeaning(path), path);
  }
  assertEquals(
    [stateMeaning(""), stateMeaning("Nowhere"), stateMeaning("Drifted.constructor")],
    ["", "", ""],
  );
});

Deno.test("every trigger, guard and guard parameter has a description", () => {
  for (const { trigger, guard, source } of chart.transitions) {
    assert(triggerMeaning(trigger) !== "", `${source}: ${trigger.kind} ${trigger.name}`);
    if (guard === undefined) continue;
    const parameter = /\((.*)\)/.exec(guard)?.[1];
    const meaning = guardMeaning(guard);
    assert(meaning !== "", guard);
    assert(parameter === undefined || meaning.includes(`. ${parameter}: `), `${guard}: ${meaning}`);
  }
  assertEquals(guardMeaning("nobody(knows)"), "");
});

Deno.test("every reason documents its meaning, the operator's behavior and the user's next step", () => {
  assertEquals(Object.keys(REASON_MEANINGS), Object.keys(REASONS));
  for (const [reason, { means, operator, person, turn, commands = [] }] of Object.entries(REASON_MEANINGS)) {
    for (const text of [means, operator, person]) assert(/^[A-Z`][^\n]+\.$/.test(text), `${reason}: ${text}`);
    if (turn === "person") {
      assert(!/^(Nothing|Wait)\./.test(person), `${reason} needs user action, but its advice is: ${person}`);
    }
    for (const command of commands) assert(command.startsWith("kubectl "), `${reason}: ${command}`);
  }
});
