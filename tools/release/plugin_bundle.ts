/**
 * `plugin_bundle.ts FOLDER` bundles the kubectl plugin for its container image. `FOLDER` then belongs on the PATH.
 *
 * @module
 */
import { execFileSync } from "node:child_process";
import { LOCK_FLAGS, ROOT } from "./packages.ts";
import { writePluginFiles } from "./plugin.ts";

const [folder] = Deno.args;
if (!folder?.startsWith("/")) throw new Error("Usage: plugin_bundle.ts ABSOLUTE_FOLDER");
const deno = (...args: string[]) => execFileSync(Deno.execPath(), args, { cwd: ROOT, encoding: "utf8" });

deno("bundle", "--quiet", ...LOCK_FLAGS, `--output=${folder}/plugin.js`, "src/plugin/main.ts");
writePluginFiles(folder);

// kubectl finds the plugin by this script's name. With -f, the shell does not expand the wildcards in the flags.
const flags = deno("task", "--quiet", "plugin-flags").trim();
const script = `#!/bin/sh -f\nexec deno run --cached-only ${flags} "\${0%/*}/plugin.js" "$@"\n`;
Deno.writeTextFileSync(`${folder}/kubectl-edb`, script, { mode: 0o755 });
