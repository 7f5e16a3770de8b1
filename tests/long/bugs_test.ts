import { assertEquals } from "@std/assert";
import { existsSync } from "node:fs";
import { FULL_ONLY } from "../e2e/full_only.ts";
import { BUGS } from "./bugs.ts";

const ROOT = new URL("../../", import.meta.url);

Deno.test("every planted bug edits code that exists, and names a test file that exists", () => {
  const outdated = Object.entries(BUGS).filter(([, { file, edit: [before], test: [testFile] }]) =>
    !Deno.readTextFileSync(new URL(file, ROOT)).includes(before) || !existsSync(new URL(testFile, ROOT))
  );
  assertEquals(outdated.map(([name]) => name), [], "Update tests/long/bugs.ts");
});

Deno.test("the gate runs the test file of every planted bug", () => {
  const needed = new Set(Object.values(BUGS).map(({ test: [file] }) => file));
  assertEquals(FULL_ONLY.filter((file) => needed.has(`tests/e2e/${file}`)), []);
});
