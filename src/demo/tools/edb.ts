/**
 * `demo edb` runs the kubectl plugin on top of `demo kubectl`, so it needs no kubectl and cannot reach a real cluster.
 *
 * @module
 */
import type { RunKubectl } from "../../plugin/cluster/kubectl.ts";
import { main } from "../../plugin/main.ts";
import { WORKLOAD_RESOURCES } from "../../plugin/cluster/workloads.ts";
import { escapeUnsafe, messageOf } from "../../util/text.ts";
import { runTool as runKubectl } from "./kubectl.ts";
import { askDemo, type ToolEnvironment } from "./tool.ts";

/** The verbs that need PostgreSQL's client programs. */
const CLIENT_VERBS = ["connect", "backup", "copy", "restore", "move", "drain", "recover"];

/** Runs `demo edb` with the given arguments, and returns the plugin's exit code. */
export async function runTool(args: readonly string[], { directory }: ToolEnvironment): Promise<number> {
  if (CLIENT_VERBS.includes(args[0] ?? "") && !args.includes("--help")) {
    // Some packages leave psql off the PATH. If the demo has found none, its error says what to install.
    Deno.env.set("PATH", `${await askDemo(directory, "client-path")}:${Deno.env.get("PATH")}`);
  }
  return await main(args, substitute(directory));
}

function substitute(directory: string): RunKubectl {
  return async (args, input, signal) => {
    // The demo's API allows everything, and has no workloads.
    if (args[0] === "auth") return { code: 0, text: "yes" };
    if (args.includes(WORKLOAD_RESOURCES.join())) return { code: 0, text: JSON.stringify({ items: [] }) };
    // This is how the plugin asks which namespace is selected.
    if (args.includes("--dry-run=client")) {
      const namespace = args.findLast((arg) => arg.startsWith("--namespace="))?.split("=")[1] ?? "default";
      return { code: 0, text: JSON.stringify({ metadata: { namespace } }) };
    }
    const output: string[] = [];
    const print = (text: string) => Promise.resolve(void output.push(text));
    try {
      await runKubectl(args, { directory, print, input, signal });
      return { code: 0, text: output.join("") };
    } catch (error) {
      console.error(`error: ${escapeUnsafe(messageOf(error))}`);
      return { code: 1, text: "" };
    }
  };
}
