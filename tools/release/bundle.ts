/**
 * Bundles the operator for the container image. The bundle is split into minified chunks, so that a process
 * loads only the code that it uses.
 *
 * The chunks are packaged as a local npm package to save memory. Deno passes npm files straight to V8. It
 * parses any other module itself first, and parsing the bundle would take more memory than running the
 * operator.
 *
 * @module
 */
import { execFileSync } from "node:child_process";
import { globSync } from "node:fs";
import { pathToFileURL } from "node:url";
import { buildDashboard } from "../build_dashboard.ts";
import { copyNotices } from "./notices.ts";
import { DASHBOARD, LOCK_FLAGS, readFile, ROOT, runtimePackages, USES_NPM_STD } from "./packages.ts";

/**
 * The output folder for the chunks. It must be three levels deep, like `src/cli/runtime/`, because host.ts
 * finds the dashboard at `../../../dist/page`.
 */
const CHUNKS = "node_modules/operator/lib";

/**
 * Development commands that are left out of the image. They need file, subprocess or network
 * permissions that the image does not grant.
 */
const OMITTED = [
  "src/cli/commands/{cloud,demo}.ts",
  "src/demo/tools/*.ts",
];

/** Writes the operator and its dashboard to an empty folder, given as an absolute path. */
export async function buildBundle(folder: string): Promise<void> {
  bundle(`${folder}/${CHUNKS}`, "--minify", "--sourcemap=external");
  await buildDashboard(pathToFileURL(`${folder}/dist/page/`), LOCK_FLAGS);
  const files = {
    "main.ts": 'import { main } from "operator";\nDeno.exit(await main(Deno.args));\n',
    "deno.json": JSON.stringify({ nodeModulesDir: "manual", lock: false }),
    [`${CHUNKS}/../package.json`]: JSON.stringify({ type: "module", exports: "./lib/main.js" }),
  };
  for (const [path, text] of Object.entries(files)) await Deno.writeTextFile(`${folder}/${path}`, text);
}

/**
 * Returns the relative paths of the source files in the bundle and the dashboard. They are read from the comments that the
 * bundler writes into an unminified build. The bundle's source maps cannot be used, because they omit
 * packages that have source maps of their own.
 */
export function bundledSources(): string[] {
  const folder = Deno.makeTempDirSync();
  try {
    bundle(folder);
    const page = ["--quiet", ...LOCK_FLAGS, "--platform=browser", `--output=${folder}/page.js`, DASHBOARD];
    execFileSync(Deno.execPath(), ["bundle", ...page], { cwd: ROOT });
    const code = globSync(`${folder}/*.js`).map((chunk) => Deno.readTextFileSync(chunk)).join("\n");
    return [...code.matchAll(/^\/\/ (\S+\.\w+)$/gm)].map(([, path]) => path!);
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
}

/**
 * Returns the `deno` arguments and environment that run the bundle in `folder` as the Dockerfile does.
 * `read` adds paths to the image's permissions. The caller appends the operator's own arguments.
 */
export function imageCommand(
  folder: string,
  read: readonly string[] = [],
): { args: string[]; env: Record<string, string> } {
  const dockerfile = readFile("Dockerfile").replaceAll("\\\n", "");
  const [, ...entrypoint]: string[] = JSON.parse(/^ENTRYPOINT (.*)$/m.exec(dockerfile)![1]!);
  const args = entrypoint.map((arg) => {
    if (arg.startsWith("--allow-read=")) return [arg, `${folder}/dist`, ...read].join();
    return arg === "main.ts" ? `${folder}/main.ts` : arg;
  });
  const variables = /^ENV (.*)\nWORKDIR \/app$/m.exec(dockerfile)![1]!.matchAll(/(\w+)=(\S+)/g);
  const env = Object.fromEntries(variables.map(([, name, value]) => [name!, value!]));
  // The image has no writable cache.
  return { args, env: { ...env, DENO_DIR: "/dev/null/cache" } };
}

/** Writes the chunks to `folder`. */
function bundle(folder: string, ...flags: string[]): void {
  const resolve = (specifier: string) => new URL(specifier, pathToFileURL(ROOT)).href;
  const { imports } = JSON.parse(readFile(USES_NPM_STD ? "npm.import_map.json" : "deno.json"));
  for (const name in imports) imports[name] = resolve(imports[name]);
  for (const path of globSync(OMITTED, { cwd: ROOT })) {
    imports[resolve(path)] = import.meta.resolve("./omitted.ts");
  }
  const importMap = Deno.makeTempFileSync({ suffix: ".json" });
  try {
    Deno.writeTextFileSync(importMap, JSON.stringify({ imports }));
    const args = ["--quiet", "--code-splitting", `--import-map=${importMap}`, `--outdir=${folder}`, ...flags];
    execFileSync(Deno.execPath(), ["bundle", ...LOCK_FLAGS, ...args, "src/cli/main.ts"], { cwd: ROOT });
  } finally {
    Deno.removeSync(importMap);
  }
}

if (import.meta.main) {
  const [folder] = Deno.args;
  if (!folder?.startsWith("/")) throw new Error("Usage: bundle.ts ABSOLUTE_FOLDER");
  await buildBundle(folder);
  copyNotices(folder, runtimePackages(bundledSources()));
}
