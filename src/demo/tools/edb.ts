/**
 * `demo edb` runs the kubectl plugin on top of `demo kubectl`, so it needs no kubectl and cannot reach a real cluster.
 *
 * @module
 */
import type { RunKubectl } from "../../plugin/cluster/run_kubectl.ts";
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
  return async (args, { input, signal, onOutput, onError = (line) => console.error(escapeUnsafe(line)) }) => {
    const print = (text: string) => Promise.resolve(onOutput(text));
    try {
      const answer = fixedAnswer(args);
      if (answer === undefined) await runKubectl(args, { directory, print, input, signal });
      else onOutput(JSON.stringify(answer));
      return 0;
    } catch (error) {
      if (!signal.aborted) onError(`error: ${messageOf(error)}`);
      return 1;
    }
  };
}

/** Answers the requests that `demo kubectl` does not have. */
function fixedAnswer(args: readonly string[]): object | undefined {
  if (args.includes(WORKLOAD_RESOURCES.join())) return { items: [] };
  // This is how the plugin asks which namespace is selected.
  if (!args.includes("--dry-run=client")) return undefined;
  const namespace = args.findLast((arg) => arg.startsWith("--namespace="))?.split("=")[1] ?? "default";
  return { metadata: { namespace } };
}
