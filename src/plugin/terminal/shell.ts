/**
 * Formats commands that the user can paste into a shell.
 *
 * @module
 */

/** Quotes a text as one word for a POSIX shell. */
export function shellQuote(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}

/** Returns a kubectl command for the cluster and namespace that the user selected. It omits flags that can hold credentials. */
export function kubectlCommand({ kubectlFlags }: { kubectlFlags: readonly string[] }, args: string): string {
  const context = kubectlFlags.filter((flag) => /^--(context|kubeconfig|namespace)=/.test(flag));
  return ["kubectl", args, ...context.map(shellQuote)].join(" ");
}

/** Returns the plugin's command with these arguments, with a placeholder for any token or password. */
export function pluginCommand(args: readonly string[]): string {
  const words = args.map((arg, index) =>
    args[index - 1] === "--token" ? "HIDDEN" : arg.replace(/(^--token=|password=|:\/\/).*/s, "$1HIDDEN")
  );
  return ["kubectl edb", ...words.map((word) => /^[\w./:=-]+$/.test(word) ? word : shellQuote(word))].join(
    " ",
  );
}
