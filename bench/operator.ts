/**
 * Prepares the operator of this or another checkout for a benchmark.
 *
 * @module
 */
import { parse } from "yaml";
import { parseQuantity } from "../src/api/quantity.ts";
import type { BackgroundCommand } from "../tests/e2e/support/process.ts";
import { runOrThrow } from "../tests/e2e/support/process.ts";
import { imageCommand } from "../tools/release/bundle.ts";
import { readFile, USES_NPM_STD } from "../tools/release/packages.ts";

/** Which operator to measure. */
export interface Build {
  /** The absolute path of the repository's root. */
  readonly checkout: string;
  /** Whether to run the sources, as `deno task start` does, instead of the image's bundle. */
  readonly unbundled: boolean;
}

/** The V8 flags of this checkout's image, for a controller that has no image. */
export const V8_FLAGS = imageCommand("").args
  .filter((arg) => arg.startsWith("--v8-flags="));

const BUILD_MS = 600_000;

/** The chart's default memory limit, in bytes. */
const MEMORY_LIMIT = parseQuantity(
  parse(readFile("deploy/helm/externaldatabase-operator/values.yaml")).resources.limits.memory,
);

/**
 * Builds the operator in `dir`, and returns its `start` command, to which the caller appends flags. The operator
 * can read `dir` and the folders in `read`. A bundle runs with its own image's flags, and the chart's memory limit.
 */
export async function startCommand(
  { checkout, unbundled }: Build,
  dir: string,
  ...read: string[]
): Promise<Required<Omit<BackgroundCommand, "name" | "dir">>> {
  const command = Deno.execPath();
  const start = ["start", "--listen=127.0.0.1:0"];
  const tool = (...args: string[]) =>
    runOrThrow(command, ["task", "-q", "tool", "--no-check", ...args], {
      cwd: checkout,
      timeoutMs: BUILD_MS,
    });
  if (unbundled) {
    await tool("tools/build_dashboard.ts");
    const imports = USES_NPM_STD ? [`--import-map=${checkout}/npm.import_map.json`] : [];
    const flags = [...V8_FLAGS, "--allow-all", `--config=${checkout}/deno.json`, ...imports];
    return { command, args: ["run", ...flags, `${checkout}/main.ts`, ...start], env: {} };
  }
  await tool("tools/release/bundle.ts", `${dir}/app`);
  const image: { imageCommand: typeof imageCommand } = await import(`${checkout}/tools/release/bundle.ts`);
  const { args, env } = image.imageCommand(`${dir}/app`, [dir, ...read]);
  return {
    command: `${import.meta.dirname}/limited_deno.sh`,
    args: [...args, ...start],
    env: { ...env, DENO: command, MEMORY_LIMIT: `${MEMORY_LIMIT}` },
  };
}
