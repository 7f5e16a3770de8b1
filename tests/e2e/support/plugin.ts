/** Installs the kubectl plugin with the documented command. */
import { execFileSync } from "node:child_process";
import { runDocument, shellEnv } from "../../docs/run.ts";
import { read, ROOT } from "../../docs/support.ts";

const PAGE = "docs/reference/kubectl-plugin.md";

/** Installs into `directory`, and returns the folder to add to the PATH. */
export async function installPlugin(directory: string): Promise<string> {
  // The guide's shell lacks this machine's settings for proxies and certificates.
  execFileSync(Deno.execPath(), ["cache", "--no-config", "--quiet", `${ROOT}src/plugin/libraries.ts`]);
  const env = { ...shellEnv(), DENO_INSTALL_ROOT: directory };
  await runDocument(PAGE, await read(PAGE), { directory: ROOT, env });
  return `${directory}/bin`;
}
