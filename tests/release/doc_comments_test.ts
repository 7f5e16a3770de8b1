/** A less strict alternative to `deno doc --lint`, which also requires a comment on every member. */
import { assert, assertEquals } from "@std/assert";
import { globSync } from "node:fs";
import { readFile, ROOT } from "../../tools/release/packages.ts";

const EXPORT =
  /(\*\/\n(?:\/\/.*\n)*)?^export (?:async |abstract )?(?:function\*?|class|const|let|interface|type) (\w+)/gm;

Deno.test("every module and export in src/ has a doc comment", () => {
  const files = globSync("src/**/*.ts", { cwd: ROOT });
  assert(files.length > 0);
  const missing = files.flatMap((file) => {
    const text = readFile(file);
    // Overloads share one comment.
    const names = [...Map.groupBy(text.matchAll(EXPORT), ([, , name]) => name)]
      .filter(([, declarations]) => !declarations.some(([, comment]) => comment))
      .map(([name]) => name);
    if (!text.includes("@module")) names.push("@module");
    return names.map((name) => `${file}: ${name}`);
  });
  assertEquals(missing, []);
});
