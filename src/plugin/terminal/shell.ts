/**
 * Formats commands that the user can paste into a shell.
 *
 * @module
 */
import { shellWord } from "../../util/text.ts";

/** Returns a kubectl command for the cluster and namespace that the user selected. It omits flags that can hold credentials. */
export function kubectlCommand({ kubectlFlags }: { kubectlFlags: readonly string[] }, args: string): string {
  const context = ["--kubeconfig=", "--context=", "--namespace="]
    .flatMap((name) => kubectlFlags.findLast((flag) => flag.startsWith(name)) ?? []);
  return ["kubectl", args, ...context.map(shellWord)].join(" ");
}

/** Returns the plugin's command with these arguments, with a placeholder for any token or password. */
export function pluginCommand(args: readonly string[]): string {
  const words = args.map((arg, index) =>
    args[index - 1] === "--token" ? "HIDDEN" : arg.replace(/(^--token=|password=|:\/\/).*/s, "$1HIDDEN")
  );
  return ["kubectl edb", ...words.map(shellWord)].join(" ");
}
