/** The plugin's help, and what it makes of a command line. @module */
import {
  assert,
  assertEquals,
  assertMatch,
  assertNotMatch,
  assertObjectMatch,
  assertStringIncludes,
  assertThrows,
} from "@std/assert";
import project from "../../../deno.json" with { type: "json" };
import { parseCommand } from "../../../src/plugin/cli/parse.ts";
import { VERBS } from "../../../src/plugin/cli/verbs.ts";
import type { Command } from "../../../src/plugin/invocation.ts";
import { DetailedError } from "../../../src/plugin/terminal/detailed_error.ts";

const parse = (line: string) => parseCommand(line.split(" ")) as Command;
const textOf = (line: string) => parseCommand(line.split(" ")) as string;

Deno.test("each verb's help has its own flags, and examples that are valid", () => {
  for (const verb of Object.keys(VERBS)) {
    const help = textOf(`${verb} --help`);
    const examples = help.match(/(?<=^ {2}kubectl edb ).*/gm) ?? [];
    assertEquals(new Set<string>(examples.map((line) => parse(line).verb)), new Set([verb]));
    assertEquals(help.includes("--undo"), verb === "restore");
  }
  assertStringIncludes(textOf("version"), project.version);
});

Deno.test("kubectl's flags work anywhere, and in kubectl's spelling", () => {
  const command = parse(
    "-n=shop restore edb/orders --as-group a --as-group=b --yes=true --without-role x --without-role y",
  );
  assertObjectMatch(command, { name: "orders", yes: true, undo: false, withoutRoles: ["x", "y"] });
  assertEquals(command.kubectlFlags, ["--namespace=shop", "--as-group=a", "--as-group=b"]);
  assertEquals(parse("connect orders -- -n --help").clientArgs, ["-n", "--help"]);
});

Deno.test("a mistaken command line is refused with a hint", () => {
  const hints = {
    "restor orders": /mean restore/,
    "restore orders friday": /orders --from/,
    "restore orders --undo --from friday": /cannot be used with/,
    "restore orders --undo --yes=false": /--yes/,
    "connect orders -c COMMIT": /orders -- /,
    "move orders --version 18.1": /major version/,
    "backup orders -o yaml": /json/,
    "backup orders -- x": /only connect/,
  };
  for (const [line, hint] of Object.entries(hints)) {
    const { message, details } = assertThrows(() => parse(line), DetailedError);
    assertMatch([message, ...details].join("\n"), hint);
  }
});

Deno.test("a usage error repeats no password or token", () => {
  const url = "postgres://admin:hunter2@db";
  for (
    const line of [`server add ${url}`, `server add gold ${url}`, `server ${url}`, "status a --tokn=hunter2"]
  ) {
    const error = assertThrows(() => parse(line));
    assert(error instanceof Error);
    assertNotMatch(error.message + JSON.stringify(error), /hunter2/);
  }
});
