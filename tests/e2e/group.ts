/**
 * Runs the test files of one folder in one isolate, which loads the operator and starts each shared server only
 * once: `deno test tests/e2e/group.ts -- postgres`.
 *
 * @module
 */
import { globSync } from "node:fs";

const files = globSync(`${Deno.args[0]}/**/*_test.ts`, { cwd: import.meta.dirname! });
for (const file of files.toSorted()) await import(new URL(file, import.meta.url).href);
