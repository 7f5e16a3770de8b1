/**
 * Prepares the operator of this or another checkout for a benchmark.
 *
 * @module
 */
import { parseQuantity } from "../src/api/quantity.ts";
import { findKind, helm, parseManifests, succeeds } from "../tests/e2e/support/helm.ts";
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

/** The V8 flags of this checkout's image, for a controller that has no image. */
export const V8_FLAGS = imageCommand("").args.filter(isV8Flags);

const BUILD_MS = 600_000;

/**
 * Builds the operator in `dir`, and returns its `start` command, to which the caller appends flags. The operator
 * can read `dir` and the folders in `read`. A bundle runs with the command of its checkout's Dockerfile, and with
 * the V8 flags and the memory limit of its checkout's Helm chart.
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
  const { v8Flags, limitBytes } = await memorySettings(checkout);
  return {
    command: `${import.meta.dirname}/limited_deno.sh`,
    args: [...args.map((arg) => isV8Flags(arg) ? v8Flags : arg), ...start],
    env: { ...env, DENO: command, LIMIT_BYTES: `${limitBytes}` },
  };
}

/**
 * Renders a checkout's Helm chart, and returns the V8 flags and the memory limit of the operator's container.
 * The environment variable `MEMORY_LIMIT`, such as `768Mi`, overrides the chart's default limit.
 */
async function memorySettings(checkout: string): Promise<{ v8Flags: string; limitBytes: number }> {
  const limit = Deno.env.get("MEMORY_LIMIT");
  const values = limit ? [`--set=resources.limits.memory=${limit}`] : [];
  const chart = `${checkout}/deploy/helm/externaldatabase-operator`;
  const objects = parseManifests(await succeeds(helm(["template", chart, ...values])));
  const [{ command, resources }] = findKind(objects, "Deployment").spec.template.spec.containers;
  const limitBytes = parseQuantity(resources.limits.memory);
  if (limitBytes === undefined) throw new Error("MEMORY_LIMIT must be a size such as 768Mi or 1Gi");
  return { v8Flags: command.find(isV8Flags), limitBytes };
}

function isV8Flags(arg: string): boolean {
  return arg.startsWith("--v8-flags=");
}
