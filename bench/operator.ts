/**
 * Prepares the operator of this or another checkout for a benchmark.
 *
 * @module
 */
import type { BackgroundCommand } from "../tests/e2e/support/process.ts";
import { runOrThrow } from "../tests/e2e/support/process.ts";
import { imageCommand } from "../tools/release/bundle.ts";
import { USES_NPM_STD } from "../tools/release/packages.ts";

/** Which operator to measure. */
export interface Build {
  /** The absolute path of the repository's root. */
  readonly checkout: string;
  /** Whether to run the sources, as `deno task start` does, instead of the image's bundle. */
  readonly unbundled: boolean;
}

/** The V8 flags of this checkout's image. Every controller that is measured gets them. */
export const V8_FLAGS = imageCommand("").args
  .filter((arg) => arg.startsWith("--v8-flags="));

const BUILD_MS = 600_000;

/**
 * Builds the operator in `dir`, and returns its `start` command, to which the caller appends flags. The operator
 * can read `dir` and the folders in `read`.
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
  const { args, env } = imageCommand(`${dir}/app`, [dir, ...read]);
  return { command, args: [...args, ...start], env };
}
