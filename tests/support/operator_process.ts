/** Runs the operator in a subprocess. @module */
import type { LogCode } from "../../src/telemetry/log.ts";
import { Child } from "./subprocess.ts";

/** The environment of an operator process. */
export interface Launch {
  readonly env?: Record<string, string>;
  /** Deno's permission flags. By default, the process can read anything, and connect to 127.0.0.1. */
  readonly permissions?: readonly string[];
}

/**
 * Runs `main.ts start`, from the bundle in the folder `OPERATOR_BUNDLE` if that variable is set. The operator
 * listens on a free port, unless `flags` has its own `--listen`.
 */
export function startOperator(kubeconfig: string, flags: readonly string[] = [], launch: Launch = {}): Child {
  const { env = {}, permissions = ["--allow-env", "--allow-read", "--allow-net=127.0.0.1"] } = launch;
  const args = ["start", `--kubeconfig=${kubeconfig}`, "--listen=127.0.0.1:0", ...flags];
  return new Child(args, permissions, { env, bundle: Deno.env.get("OPERATOR_BUNDLE") });
}

/** Returns the flags that make the HTTP cloud at `url` the default provider. */
export function httpProvider(url: string): string[] {
  return ["--provider=http", `--cloud-url=${url}`];
}

/** Waits for a log line with this code and returns its fields. */
export async function waitForLog(child: Child, code: LogCode): Promise<Record<string, unknown>> {
  return JSON.parse(await child.line((line) => line.includes(`"code":"${code}"`)));
}

/** Waits for the operator to listen, then sends a GET request to its HTTP server. */
export async function probe(child: Child, path: string, headers: HeadersInit = {}) {
  const { url } = await waitForLog(child, "OperatorConnecting");
  const response = await fetch(`${url}${path}`, { headers, signal: AbortSignal.timeout(30_000) });
  return { status: response.status, text: await response.text() };
}

/** Returns the parsed log lines so far. */
export function logged(child: Child): Record<string, unknown>[] {
  return child.out.split("\n").slice(0, -1).map((line) => JSON.parse(line));
}
