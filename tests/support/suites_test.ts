import { assertEquals, assertStringIncludes } from "@std/assert";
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
