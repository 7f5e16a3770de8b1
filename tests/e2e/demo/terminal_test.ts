/** The commands of the README and the tutorial, as a new user runs them. `.ci/run` runs the test command to its end. */
import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import type { HistoryAnswer } from "../../../src/actor/history/types.ts";
import { linePattern } from "../../docs/run.ts";
import { codeBlocks, read } from "../../docs/support.ts";
import { denoFlags } from "../../support/subprocess.ts";
import { inOrder } from "../support/steps.ts";
import { commandOf, runDemo } from "./readme.ts";
import { PERMISSIONS } from "./support.ts";
import { Terminal } from "./terminal.ts";

/** Replaces the PATH with a folder that has every program but kubectl. */
const HIDE_KUBECTL = 'mkdir ~/bin; for each in ${PATH//:/ }; do ln -s "$each"/* ~/bin 2> /dev/null; done; ' +
  "rm -f ~/bin/kubectl*; PATH=~/bin; ! type kubectl";

/** Skips the processes that `npx --yes deno@VERSION task -q` starts before each command. */
const SKIP_NPX = `npx() { shift 5; '${
  [Deno.execPath(), ...denoFlags(PERMISSIONS)].join("' '")
}' tools/demo.ts "$@"; }`;

/**
 * Each request cancels a trial, so without a reader's pauses, the first one can still run when the server is lost.
 * The operator would then blame the crash on the trial, and `BackedUp` would be false.
 */
const AWAIT_TRIAL = "until kubectl get edb my-database -o json | grep verifiedAt; do sleep 1; done";

/** Types one line, answers its question with yes, and returns the output. */
async function succeeds(terminal: Terminal, line: string): Promise<string> {
  await terminal.enter(line);
  const [, question] = await terminal.shows(/(\[y\/N\] )|\[exit \d+\] /);
  const before = question ? terminal.screen : "";
  if (question) await terminal.enter("y");
  assertEquals(await terminal.exitCode(), 0, before + terminal.screen);
  return before + terminal.screen;
}

/** Types the `sh` blocks. The outputs are from a real run, so any word with a digit can differ, such as a time or a port. */
async function follow(terminal: Terminal, markdown: string): Promise<void> {
  let output = "";
  for (const { language, text } of codeBlocks(markdown)) {
    const lines = text.trim().split("\n");
    if (language === "sh") {
      output = "";
      for (const line of lines) output += `${await succeeds(terminal, line)}\n`;
    } else if (language === "text") {
      // The values in a status depend on how far the scheduled backups are, so only its labels are compared.
      const expected = text.startsWith("Name:")
        ? text.match(/^[A-Z]\w+/gm)!.map((label) => `${label}…`)
        : lines;
      for (const line of expected) assertMatch(output, linePattern(line.replace(/\S*\d\S*/g, "…")));
    }
  }
}

/** Also makes a copy. */
async function followTutorial(first: Terminal): Promise<void> {
  await using terminal = await first.openSecond();
  await succeeds(terminal, `stty cols 80; ${SKIP_NPX}; ${HIDE_KUBECTL}`);
  const [_introduction, ...sections] = (await read("docs/tutorials/first-database.md")).split("\n## ");
  for (const section of sections) {
    if (section.includes("demo lose-server")) await succeeds(terminal, AWAIT_TRIAL);
    await follow(terminal, section);
  }

  await succeeds(terminal, "kubectl wait --for=condition=Ready edb/my-database --timeout=120s");
  await succeeds(terminal, `demo psql my-database "CREATE TABLE notes AS SELECT 'still here' AS note"`);
  await succeeds(terminal, "demo edb copy my-database twin");
  const backup = await succeeds(terminal, "demo edb backup my-database");
  assertMatch(backup, /^Starting +0:0\d$[^]*^✓ Backed up/m);
  assertNotMatch(backup, /Starting\.\.\./);
  const connected = await succeeds(terminal, "unset -f npx; demo edb connect twin -- -c 'TABLE notes'");
  assertMatch(connected, /still here/);
  assertNotMatch(connected, /JSR/);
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

  await step(
    "the tutorial works without kubectl, and Ctrl-C ends the demo",
    () => runDemo(terminal, followTutorial),
  );

  await step("Ctrl-C ends the tests", async () => {
    await terminal.enter(await commandOf("test"));
    await terminal.shows(/\.{10}/);
    await terminal.interrupt();
  });
});
