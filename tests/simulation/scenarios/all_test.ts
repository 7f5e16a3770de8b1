/**
 * Registers the tests of every file in this folder. Sharing one isolate, and so one JIT warm-up, saves a third of
 * the CPU time. To run a single file, pass its path to `deno test`.
 *
 * @module
 */
const files = [...Deno.readDirSync(new URL(".", import.meta.url))].map(({ name }) => name);

for (const file of files.filter((name) => name.endsWith(".ts") && name !== "all_test.ts").toSorted()) {
  await import(`./${file}`);
}
