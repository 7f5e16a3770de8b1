/** Runs the operator in a subprocess. */
import type { LogCode } from "../../../src/telemetry/log.ts";
import { Child } from "../../unit/cli/support.ts";
import type { Kube } from "./kube.ts";

export interface StartArgs {
  readonly cloudUrl: string;
  readonly namespace?: string;
  readonly kubeconfig?: string;
  readonly args?: readonly string[];
  readonly env?: Record<string, string>;
}

/** Starts `main.ts start` with the `http` provider against `kube`. */
export function startOperator(
  kube: Kube,
  { cloudUrl, namespace, kubeconfig, args = [], env = {} }: StartArgs,
): Child {
  return new Child(
    [
      "start",
      "--provider=http",
      `--cloud-url=${cloudUrl}`,
      `--kubeconfig=${kubeconfig ?? kube.kubeconfig}`,
      "--listen=127.0.0.1:0",
      "--log-format=json",
      ...(namespace === undefined ? [] : [`--namespace=${namespace}`]),
      ...args,
    ],
    ["--allow-env", "--allow-read", "--allow-net=127.0.0.1"],
    { env },
  );
}

/** Waits for a log line with this code and returns its fields. */
export async function waitForLog(child: Child, code: LogCode): Promise<Record<string, unknown>> {
  return JSON.parse(await child.line((line) => line.includes(`"code":"${code}"`)));
}

/** Waits for the operator to start, then sends a GET request to its HTTP server. */
export async function probe(child: Child, path: string, headers: HeadersInit = {}) {
  const { url } = await waitForLog(child, "OperatorStarted");
  const response = await fetch(`${url}${path}`, { headers, signal: AbortSignal.timeout(30_000) });
  return { status: response.status, text: await response.text() };
}

/** Returns the parsed log lines so far. */
export function logged(child: Child): Record<string, unknown>[] {
  return child.out.split("\n").slice(0, -1).map((line) => JSON.parse(line));
}
