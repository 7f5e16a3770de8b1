/** Builds folders once and keeps them in the user's cache folder, such as the data directory of a new server. */
import { existsSync } from "node:fs";
import { checksum } from "../../../src/util/checksum.ts";
import { cleanUpOnExit, runOrThrow } from "./process.ts";

/** The folder that holds downloads and prepared folders. It is safe to delete while no test runs. */
export const CACHE = `${
  Deno.env.get("XDG_CACHE_HOME") || `${Deno.env.get("HOME") || "/tmp"}/.cache`
}/externaldatabase-operator`;

/**
 * Returns the path of a folder that `build` has filled. Callers copy from it and never change it.
 *
 * @param inputs Everything that decides the contents, such as a version and flags. Other inputs get another folder.
 * @param build Fills a temporary folder, which is outside the cache so that other users can reach it.
 */
export async function prepared(
  name: string,
  inputs: readonly string[],
  build: (dir: string) => Promise<void>,
): Promise<string> {
  const target = `${CACHE}/${name}-${checksum(JSON.stringify(inputs))}`;
  await Deno.mkdir(CACHE, { recursive: true });
  using lock = await Deno.open(`${target}.lock`, { create: true, write: true });
  await lock.lock(true);
  if (existsSync(target)) return target;
  const dir = await Deno.makeTempDir({ prefix: `${name}-` });
  await cleanUpOnExit(dir);
  await build(dir);
  // A move between file systems is not atomic, so the folder gets its final name in a second step.
  await runOrThrow("sh", [
    "-ec",
    'rm -rf "$1.partial"; mv "$0" "$1.partial"; mv "$1.partial" "$1"',
    dir,
    target,
  ]);
  return target;
}
