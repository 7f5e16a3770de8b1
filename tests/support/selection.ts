/**
 * Runs a part of a test file. `deno test --filter` takes only one pattern for all files, and cannot exclude a test.
 *
 * @module
 */
import { dirname } from "node:path";
import { BUGS } from "../long/bugs.ts";

const TESTS = new URL("../", import.meta.url);

/**
 * Imports a file below `tests/`, and registers only the tests that `isSelected` accepts.
 * Throws if a planted bug names a test in the file that is not registered.
 */
export async function importTests(file: string, isSelected: (name: string) => boolean): Promise<void> {
  const register = Deno.test;
  const names: string[] = [];
  const filtering = new Proxy(register, {
    apply(_target, _this, args) {
      const name = typeof args[0] === "string" ? args[0] : args[0].name;
      names.push(name);
      if (isSelected(name)) Reflect.apply(register, Deno, args);
    },
  });
  Object.assign(Deno, { test: filtering });
  try {
    await import(new URL(file, TESTS).href);
  } finally {
    Object.assign(Deno, { test: register });
  }
  for (const filter of plantedFilters(file)) {
    const named = names.filter((name) => name.includes(filter));
    if (named.length === 0 || !named.every(isSelected)) {
      throw new Error(`A planted bug needs the test "${filter}" in ${file}, which is missing or left out`);
    }
  }
}

/** Returns the parts of test names with which planted bugs refer to a test file below `tests/`. */
function plantedFilters(file: string): string[] {
  const path = `tests/${file}`;
  // Some folders have a single test file, which imports the tests from the files beside it.
  const isImported = (other: string) => !other.endsWith("_test.ts") && dirname(other) === dirname(path);
  return Object.values(BUGS).flatMap(({ test: [named, filter] }) =>
    named === path || isImported(named) ? [filter] : []
  );
}

/** Returns whether a planted bug names this test of a file below `tests/`. */
export function catchesPlantedBug(file: string, name: string): boolean {
  return plantedFilters(file).some((filter) => name.includes(filter));
}
