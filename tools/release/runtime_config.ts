/**
 * Writes the image's `deno.json` and `deno.lock` to the folder given as the argument.
 * Deno installs every npm package in a lock file, so these copies omit the packages of tests and build tools.
 */
import { readFile, runtimePackages, USES_NPM_STD } from "./packages.ts";

const [folder] = Deno.args;
if (!folder) throw new Error("Usage: runtime_config.ts FOLDER");

const { direct, npm } = runtimePackages();
const isNeeded = (specifier: string) =>
  !specifier.startsWith("npm:") ||
  [...direct].some((key) => specifier.startsWith(`npm:${npm.get(key)!.name}@`));

function filter<T>(record: Record<string, T>, keep: (key: string, value: T) => boolean): Record<string, T> {
  return Object.fromEntries(Object.entries(record).filter(([key, value]) => keep(key, value)));
}

const { version, nodeModulesDir, compilerOptions } = JSON.parse(readFile("deno.json"));
const { imports } = JSON.parse(readFile(USES_NPM_STD ? "npm.import_map.json" : "deno.json"));
const config = {
  version,
  nodeModulesDir,
  compilerOptions,
  imports: filter<string>(imports, (_, target) => isNeeded(target)),
};

const lock = JSON.parse(readFile("deno.lock"));
lock.specifiers = filter(lock.specifiers, isNeeded);
lock.npm = filter(lock.npm, (key) => npm.has(key));
// Deno recreates this section from deno.json.
delete lock.workspace;

await Deno.writeTextFile(`${folder}/deno.json`, JSON.stringify(config, null, 2));
await Deno.writeTextFile(`${folder}/deno.lock`, JSON.stringify(lock, null, 2));
