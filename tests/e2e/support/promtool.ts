import { findBinary } from "./kube.ts";
import { type Output, run } from "./process.ts";

/** Runs Prometheus's promtool from the PATH. Does not throw if a check fails. */
export async function promtool(args: readonly string[], stdin = ""): Promise<Output> {
  return await run(await findBinary("promtool"), args, { timeoutMs: 300_000, stdin });
}
