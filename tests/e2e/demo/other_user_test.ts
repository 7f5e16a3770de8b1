/** The demo needs no privileges. */
import { runDemo } from "./readme.ts";
import { Terminal } from "./terminal.ts";

const NOBODY = 65_534;

Deno.test("the demo works in a terminal with empty caches for a user other than root", async () => {
  await using terminal = await Terminal.open(Deno.uid() || NOBODY);
  await runDemo(terminal);
});
