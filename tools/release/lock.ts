/**
 * Decides how a build resolves its dependencies. It imports nothing, so running it cannot change the lock file.
 *
 * `lock.ts jsr` and `lock.ts npm` print the Deno flags for that source of `@std`. `lock.ts pinned` fails unless
 * the lock file has JSR's hashes.
 *
 * @module
 */
const readJson = (path: string) =>
  JSON.parse(Deno.readTextFileSync(new URL(`../../${path}`, import.meta.url)));

/** Returns whether deno.lock has a hash for every JSR package that deno.json imports. */
export function isJsrPinned(): boolean {
  const { jsr = {} } = readJson("deno.lock");
  const names = Object.values<string>(readJson("deno.json").imports)
    .flatMap((specifier) => /^jsr:(@[^@]+@)/.exec(specifier)?.[1] ?? []);
  return names.every((name) => Object.keys(jsr).some((key) => key.startsWith(name) && jsr[key].integrity));
}

/** Returns `--frozen` if the lock file is complete for a build that takes `@std` from this source. */
export function lockFlags(source: "jsr" | "npm"): string[] {
  return source === "npm" || isJsrPinned() ? ["--frozen"] : [];
}

if (import.meta.main) {
  const [mode] = Deno.args;
  if (mode === "jsr") console.log(lockFlags(mode).join(" "));
  else if (mode === "npm") console.log([...lockFlags(mode), "--import-map=npm.import_map.json"].join(" "));
  else if (mode !== "pinned") throw new Error(`Unknown source "${mode}". Use jsr or npm.`);
  else if (!isJsrPinned()) {
    console.error(
      "deno.lock lacks the hashes of the JSR packages. Run `deno task pin-jsr` where jsr.io is reachable, and commit the result.",
    );
    Deno.exit(1);
  }
}
