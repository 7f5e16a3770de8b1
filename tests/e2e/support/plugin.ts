/** Installs the kubectl plugin with the documented command. */
import { runDocument, shellEnv } from "../../docs/run.ts";
import { read, ROOT } from "../../docs/support.ts";

const PAGE = "docs/kubectl-plugin.md";

/** Installs into `directory` with an empty cache and no registry, and returns the folder to add to the PATH. */
export async function installPlugin(directory: string): Promise<string> {
  const offline = { DENO_DIR: `${directory}/cache`, HTTPS_PROXY: "http://127.0.0.1:1" };
  const env = { ...shellEnv(), ...offline, DENO_INSTALL_ROOT: directory };
  await runDocument(PAGE, await read(PAGE), { directory: ROOT, env });
  return `${directory}/bin`;
}
