/**
 * Reads and merges kubeconfig files like kubectl: the first file to define a value wins, and missing files
 * are skipped if at least one exists. The merge in client-node differs: it uses the last `current-context`
 * and rejects duplicate names.
 *
 * @module
 */
import { dirname, isAbsolute, join } from "node:path";
import { KubeConfig } from "@kubernetes/client-node";
import { parse } from "yaml";
import { messageOf } from "../../util/text.ts";
import { ConfigError, fileProblem, readText } from "./files.ts";

/** A merged kubeconfig. */
export interface LoadedKubeconfig {
  readonly config: KubeConfig;
  /** The paths that were read, for messages. */
  readonly file: string;
}

/**
 * Reads `paths`, separated by `:`. `origin` names the flag or variable that supplied them, for error
 * messages.
 * @throws {ConfigError} If a file is unreadable or invalid.
 */
export async function readKubeconfig(paths: string, origin: string): Promise<LoadedKubeconfig> {
  const files = paths.split(":").map((path) => path.trim()).filter((path) => path !== "");
  const action = `Cannot read the kubeconfig from ${origin}`;
  const merged = new KubeConfig();
  const read: string[] = [];
  for (const file of files) {
    try {
      await Deno.stat(file);
    } catch (cause) {
      if (cause instanceof Deno.errors.NotFound && files.length > 1) continue;
      throw new ConfigError(`${action}: ${fileProblem(file, cause)}`, { cause });
    }
    merge(merged, await readOne(file, action));
    read.push(file);
  }
  if (read.length === 0) throw new ConfigError(`${action}: none of these files exist: "${paths}"`);
  return { config: merged, file: read.join(":") };
}

async function readOne(file: string, action: string): Promise<KubeConfig> {
  const text = await readText(action, file);
  const config = new KubeConfig();
  try {
    const parsed: unknown = parse(text);
    if (typeof parsed !== "object" || parsed === null || Array.isArray(parsed)) {
      throw new Error("expected a YAML mapping");
    }
    const root = parsed as Record<string, unknown>;
    for (const list of ["clusters", "contexts", "users"]) {
      if (root[list] !== undefined && root[list] !== null && !Array.isArray(root[list])) {
        throw new Error(`${list} is not a list`);
      }
    }
    useTokenFiles(root["users"], dirname(file));
    config.loadFromString(JSON.stringify(root)); // the YAML parser also accepts JSON
    config.makePathsAbsolute(dirname(file));
  } catch (cause) {
    if (cause instanceof ConfigError) throw cause;
    const why = messageOf(cause).split("\n")[0]?.replace(/:$/, "");
    throw new ConfigError(`${action}: "${file}" is malformed: ${why}`, { cause });
  }
  return config;
}

/**
 * Converts each user's `tokenFile` field to an `auth-provider` entry, so that the path survives parsing and
 * the operator can reread the file. client-node ignores `tokenFile`, and reads `token-file` only once.
 */
function useTokenFiles(users: unknown, dir: string): void {
  if (!Array.isArray(users)) return;
  for (const entry of users) {
    const user = entry?.user;
    const file = user?.tokenFile ?? user?.["token-file"];
    if (typeof file !== "string" || file === "") continue;
    delete user["token-file"];
    user["auth-provider"] = {
      name: "tokenFile",
      config: { tokenFile: isAbsolute(file) ? file : join(dir, file) },
    };
  }
}

function merge(into: KubeConfig, from: KubeConfig): void {
  for (const cluster of from.getClusters()) {
    if (!into.getClusters().some((c) => c.name === cluster.name)) into.addCluster(cluster);
  }
  for (const user of from.getUsers()) {
    if (!into.getUsers().some((u) => u.name === user.name)) into.addUser(user);
  }
  for (const context of from.getContexts()) {
    if (!into.getContexts().some((c) => c.name === context.name)) into.addContext(context);
  }
  // Despite its type, this is undefined if the file has no current-context.
  const current = from.getCurrentContext() as string | undefined;
  if (current && !into.getCurrentContext()) into.setCurrentContext(current);
}
