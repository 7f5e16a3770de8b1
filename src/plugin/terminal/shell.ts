/**
 * Formats commands that the user can paste into a shell.
 *
 * @module
 */
import { shellWord } from "../../util/text.ts";

/** The flags that select a cluster and a namespace. Other flags can hold credentials. */
const TARGET_FLAGS = ["--kubeconfig=", "--context=", "--cluster=", "--server=", "--namespace="];

/**
 * Returns a kubectl command for the cluster and namespace that the user selected. Someone may paste it a week later,
 * so `args` must neither delete anything nor skip a confirmation.
 */
export function kubectlCommand({ kubectlFlags }: { kubectlFlags: readonly string[] }, args: string): string {
  const flags = TARGET_FLAGS.flatMap((name) => kubectlFlags.findLast((flag) => flag.startsWith(name)) ?? []);
  return ["kubectl", args, ...flags.map(withoutCredentials).map(shellWord)].join(" ");
}

/** A server's URL can have a password before its host, or a token in its query. */
function withoutCredentials(flag: string): string {
  return flag.replace(/^(--server=(?:\w+:\/\/)?)(?:[^/]*@)?([^?#]*).*/s, "$1$2");
}
