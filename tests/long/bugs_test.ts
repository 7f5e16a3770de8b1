import { assertEquals } from "@std/assert";
import { existsSync } from "node:fs";
import { BUGS } from "./bugs.ts";

const ROOT = new URL("../../", import.meta.url);

Deno.test("every planted bug edits code that exists, and names a test file that exists", () => {
  const outdated = Object.entries(BUGS).filter(([, { file, edit: [before], test: [testFile] }]) =>
    !Deno.readTextFileSync(new URL(file, ROOT)).includes(before) || !existsSync(new URL(testFile, ROOT))
  );
  assertEquals(outdated.map(([name]) => name), [], "Update tests/long/bugs.ts");
});
