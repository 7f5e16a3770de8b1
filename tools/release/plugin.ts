/** `plugin.ts FOLDER`: writes what a release's archive has besides the plugin's binary. */
import { execFileSync } from "node:child_process";
import { copyNotices } from "./notices.ts";
import { type ModuleGraph, ROOT } from "./packages.ts";

/** Writes the program that kubectl runs for completion, and the licenses of the plugin's libraries. */
export function writePluginFiles(folder: string): void {
  const args = ["info", "--json", "--no-config", "src/plugin/libraries.ts"];
  const { npmPackages }: ModuleGraph = JSON.parse(
    execFileSync(Deno.execPath(), args, { cwd: ROOT, encoding: "utf8" }),
  );
  copyNotices(folder, { npm: new Map(Object.entries(npmPackages)), jsr: new Map() });
  Deno.writeTextFileSync(`${folder}/kubectl_complete-edb`, '#!/bin/sh\nexec kubectl-edb __complete "$@"\n', {
    mode: 0o755,
  });
}

if (import.meta.main) writePluginFiles(Deno.args[0]!);
