/**
 * Runs all test files of a folder as one: `deno test tests/e2e/group.ts -- postgres`.
 * With `gate` as a second argument, it leaves out the files in `full_only.ts`.
 *
 * Deno isolates test files from each other, so each would otherwise load the operator and start its servers again.
 *
 * @module
 */
import { globSync } from "node:fs";
import { FULL_ONLY } from "./full_only.ts";

const [group, scope] = Deno.args;
const files = globSync(`${group}/**/*_test.ts`, { cwd: import.meta.dirname! });
if (files.length === 0) throw new Error(`The group ${group} has no test files`);
for (const file of files.toSorted()) {
  if (scope !== "gate" || !FULL_ONLY.includes(file)) await import(new URL(file, import.meta.url).href);
}
