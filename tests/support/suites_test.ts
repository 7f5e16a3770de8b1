import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { assertEquals, assertStringIncludes } from "@std/assert";
import { FULL_ONLY } from "../e2e/full_only.ts";
import { scenarioIndex, SLOW, SUITES, testFiles } from "./suites.ts";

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
  assertEquals(FULL_ONLY.filter((file) => !existsSync(new URL(`../e2e/${file}`, import.meta.url))), []);
});

Deno.test("deno task test omits only files that exist, and keeps some scenarios of each feature", () => {
  const files = testFiles();
  assertEquals(SLOW.filter((path) => !files.some((file) => file.startsWith(path))), []);
  const scenarios = files.filter((file) => file.startsWith("scenarios/"));
  const kept = scenarios.filter((file) => !SLOW.some((path) => file.startsWith(path)));
  assertEquals(new Set(kept.map(dirname)), new Set(scenarios.map(dirname)));
});
