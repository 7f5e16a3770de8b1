/** The README's commands, as a new user runs them. `.ci/run` runs the test command to its end. */
import { assertEquals } from "@std/assert";
import type { HistoryAnswer } from "../../../src/actor/history/types.ts";
import { read } from "../../docs/support.ts";
import { inOrder } from "../support/steps.ts";
import { folderOf, remainsOf } from "./support.ts";
import { Terminal } from "./terminal.ts";

const NOBODY = 65_534;

/** Returns the README's command for a task. */
async function commandOf(task: string): Promise<string> {
  return new RegExp(`^npx .* task ${task}\\b`, "m").exec(await read("README.md"))![0];
}

async function runDemo(terminal: Terminal): Promise<void> {
  await terminal.enter(`${await commandOf("demo")} --listen 127.0.0.1:0`);
  await terminal.shows(/All 3 are Ready/);
  const [, endpoint] = await terminal.shows(/inventory +postgres .*(127\.0\.0\.1:\d+)\s/);
  const folder = await folderOf(endpoint!);
  await terminal.interrupt();
  assertEquals(await remainsOf(endpoint!, folder), []);
}

Deno.test("the README's commands work in a terminal with empty caches", async (t) => {
  const step = inOrder(t);
  await using terminal = await Terminal.open();

  await step("the tour keeps the history of its crash until Enter is pressed", async () => {
    await terminal.enter(await commandOf("tour"));
    const [, page] = await terminal.shows(/(http:\S+\/databases\/\S+).*Press Enter to exit/s);
    const response = await fetch(`${page!.replace("/databases/", "/api/databases/")}/history`);
    const { entries }: HistoryAnswer = await response.json();
    assertEquals(entries.filter(({ event }) => event === "actor.crashed").length, 1);
    await terminal.enter("");
    assertEquals(await terminal.exitCode(), 0, terminal.screen);
  });

  await step("Ctrl-C ends the tour", async () => {
    await terminal.enter(`${await commandOf("tour")} --step`);
    await terminal.shows(/Press Enter/);
    await terminal.interrupt();
  });

  await step("the demo starts, and Ctrl-C ends it", () => runDemo(terminal));

  await step("Ctrl-C ends the tests", async () => {
    await terminal.enter(await commandOf("test"));
    await terminal.shows(/\.\.\. ok/);
    await terminal.interrupt();
  });
});

Deno.test("the demo works in a terminal with empty caches for a user other than root", async () => {
  await using terminal = await Terminal.open(Deno.uid() || NOBODY);
  await runDemo(terminal);
});
