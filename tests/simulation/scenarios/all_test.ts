/**
 * Imports every file in this folder, so that all of their tests run in one V8 isolate. The operator is then
 * compiled and optimized only once, which saves a third of the CPU time. To run a single file, pass its path
 * to `deno test`.
 *
 * @module
 */
const files = [...Deno.readDirSync(new URL(".", import.meta.url))].map(({ name }) => name);

for (const file of files.filter((name) => name.endsWith(".ts") && name !== "all_test.ts").toSorted()) {
  await import(`./${file}`);
}
