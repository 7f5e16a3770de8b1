import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { FULL_ONLY } from "../e2e/full_only.ts";
import { scenarioIndex, SUITES } from "./suites.ts";

Deno.test("plain deno test runs every scenario file", () => {
  const index = Deno.readTextFileSync(new URL("../scenarios.ts", import.meta.url));
  assertEquals(index, scenarioIndex(), 'Run "deno task generate"');
});

Deno.test("every suite has a file that loads it", () => {
  for (const suite of Object.keys(SUITES)) {
    const text = Deno.readTextFileSync(new URL(`../suites/${suite}.ts`, import.meta.url));
    assertStringIncludes(text, `await loadSuite("${suite}");`);
  }
});

Deno.test("the gate leaves out only tests that exist", () => {
  for (const [file, listed] of Object.entries(FULL_ONLY)) {
    assert(file.endsWith("_test.ts"), `${file} is not a test file`);
    const text = Deno.readTextFileSync(new URL(`../e2e/${file}`, import.meta.url));
    for (const name of listed === "all" ? [] : listed) {
      assert(text.includes(`Deno.test("${name}",`), `${file} has no test "${name}"`);
    }
  }
});
