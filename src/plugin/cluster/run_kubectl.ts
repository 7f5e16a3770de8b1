/**
 * Runs one kubectl process.
 *
 * @module
 */
import { lines } from "../../kube/transport/watch_stream.ts";
import { spawn } from "../terminal/programs.ts";

/** The streams of one run. */
export interface RunOptions {
  readonly input?: string | undefined;
  /** Ends the process. */
  readonly signal: AbortSignal;
  readonly onOutput: (line: string) => void;
  /** Without this, kubectl shares the terminal, where a credential helper can prompt. */
  readonly onError?: ((line: string) => void) | undefined;
}

/** Runs one kubectl command, and returns its exit code. */
export type RunKubectl = (args: readonly string[], options: RunOptions) => Promise<number>;

/** Runs the kubectl on the PATH. */
export const runInstalled: RunKubectl = async (args, { input, signal, onOutput, onError }) => {
  signal.throwIfAborted();
  // The plugin's own piped input is for the database client.
  const terminal = onError === undefined && Deno.stdin.isTerminal() ? "inherit" : "null";
  const child = spawn("kubectl", {
    args: [...args],
    stdin: input === undefined ? terminal : "piped",
    stdout: "piped",
    stderr: onError === undefined ? "inherit" : "piped",
    signal,
  });
  if (child === undefined) throw new Error("kubectl is not on the PATH. Install it, and try again.");
  if (input !== undefined) await new Blob([input]).stream().pipeTo(child.stdin);
  await Promise.all([forward(child.stdout, onOutput), onError && forward(child.stderr, onError)]);
  return (await child.status).code;
};

async function forward(stream: ReadableStream<Uint8Array>, onLine: (line: string) => void): Promise<void> {
  for await (const line of lines(stream, "kubectl")) onLine(line);
}
