/** A permission that is not granted must be an error. In a terminal, Deno would otherwise ask for it. */
import { assert, assertEquals } from "@std/assert";
import { globSync } from "node:fs";
import project from "../deno.json" with { type: "json" };
import { read, ROOT } from "./docs/support.ts";

/** Matches a Deno command that runs or installs a program, in shell or JSON syntax, up to the end of that command. */
const COMMAND =
  /\bdeno"?,? "?(?:run|serve|compile|install(?= .*(?:--global|-g)\b))\b.*?(?=&&|\$\(|[;|`]|$)/gm;

Deno.test("no task, image, released plugin or documented command asks for a permission", async () => {
  const patterns = [
    "deno.json",
    "Dockerfile",
    ".github/workflows/*",
    "*.md",
    "docs/**/*.md",
  ];
  const commands: string[] = [];
  for (const path of globSync(patterns, { cwd: ROOT })) {
    const text = (await read(path)).replaceAll("\\\n", "")
      .replaceAll("$(deno task -q plugin-flags)", project.tasks["plugin-flags"].command);
    for (const [command] of text.matchAll(COMMAND)) commands.push(`${path}: ${command}`);
  }
  for (const kind of ["deno run", "deno install", "deno compile", 'deno", "run']) {
    assert(commands.some((command) => command.includes(kind)), `Found no ${kind}`);
  }
  // -A leaves nothing to ask for.
  assertEquals(commands.filter((command) => !/--no-prompt| -A /.test(command)), []);
});
