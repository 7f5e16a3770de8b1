/**
 * `statechart --of NAMESPACE/NAME` prints a resource's current state and history.
 *
 * The data comes from the operator's HTTP API. Control characters are escaped before printing.
 *
 * @module
 */
import type { Clock } from "../../util/clock.ts";
import { formatDuration } from "../../util/format_duration.ts";
import { escapeUnsafe } from "../../util/text.ts";
import { withDeadline } from "../../util/wait.ts";
import { readTokenFile } from "../../providers/http/token.ts";
import { innermostReason } from "../../providers/transport.ts";
import type { DatabaseDetail, HistoryAnswer } from "../../dashboard/server/api/types.ts";
import { historyLines } from "../../dashboard/ui/database/steps.ts";
import { type ChartState, toChart } from "../../dashboard/chart/chart.ts";
import { databaseMachine } from "../../statechart/machine.ts";

/** Options for {@linkcode showStatechart}. */
export interface StatechartOfOptions {
  readonly namespace: string;
  readonly name: string;
  /** Base URL of the operator's HTTP server, without a trailing slash. */
  readonly url: string;
  /** File containing the bearer token for an operator that uses `--http-auth`. */
  readonly tokenFile?: string | undefined;
  /** PEM file with CA certificates to trust in addition to the system roots. */
  readonly caFile?: string | undefined;
}

/** Dependencies that tests can replace. */
export interface StatechartOfEnvironment {
  readonly clock: Clock;
  readonly fetch: typeof fetch;
}

/** Request timeout in milliseconds. */
const DEADLINE_MS = 10_000;

/**
 * Fetches a resource's state and history and formats them for a terminal.
 *
 * @throws {Error} If the operator is unreachable, denies access or has no such resource. The message never
 * contains the token.
 */
export async function showStatechart(
  options: StatechartOfOptions,
  environment: StatechartOfEnvironment,
): Promise<string> {
  if (options.caFile === undefined) return await show(options, environment);
  using client = Deno.createHttpClient({ caCerts: [await readCaFile(options.caFile)] });
  // The DOM type of RequestInit lacks Deno's `client` option.
  const fetchWithCa = (input: URL | RequestInfo, init?: RequestInit) =>
    environment.fetch(input, { ...init, client } as RequestInit);
  return await show(options, { ...environment, fetch: fetchWithCa });
}

/** Reads `--ca-file` and checks that it contains a certificate. */
async function readCaFile(path: string): Promise<string> {
  const text = await Deno.readTextFile(path).catch((cause: unknown) => {
    throw new Error("Cannot read --ca-file", { cause });
  });
  // Deno accepts a file without certificates, which would later cause a misleading TLS error.
  if (!text.includes("-----BEGIN CERTIFICATE-----")) {
    throw new Error(`--ca-file "${path}" does not contain a PEM certificate`);
  }
  return text;
}

async function show(options: StatechartOfOptions, environment: StatechartOfEnvironment): Promise<string> {
  const { namespace, name } = options;
  const path = `/api/databases/${encodeURIComponent(namespace)}/${encodeURIComponent(name)}`;
  const now = environment.clock.now();
  const detail = await getJson<DatabaseDetail>(options, environment, path);
  if (detail !== undefined) return lines(actorLines(detail, now));
  const history = await getJson<HistoryAnswer>(options, environment, `${path}/history`);
  if (history === undefined) {
    throw new Error(`Resource ${namespace}/${name} was not found by the operator at ${options.url}`);
  }
  const gone = history.goneAt === undefined ? "" : ` at ${history.goneAt}`;
  return lines([`${namespace}/${name} was deleted${gone}`, "", ...historyLines(history)]);
}

async function getJson<T>(
  options: StatechartOfOptions,
  { clock, fetch }: StatechartOfEnvironment,
  path: string,
): Promise<T | undefined> {
  const { url, tokenFile } = options;
  const token = tokenFile === undefined ? undefined : await readTokenFile(tokenFile, { clock });
  const headers: HeadersInit = token === undefined ? {} : { authorization: `Bearer ${token}` };
  return await withDeadline(
    { clock, ms: DEADLINE_MS, action: `Request to the operator at ${url}` },
    async (signal) => {
      const sent = fetch(`${url}${path}`, { headers, signal, redirect: "error" });
      const response = await sent.catch((cause: unknown) => {
        throw new Error(`Cannot connect to the operator at ${url}. ${connectionHint(cause)}`, { cause });
      });
      if (response.status === 404) {
        await response.body?.cancel();
        return undefined;
      }
      const text = await response.text();
      const message = statusMessage(response.status, options, path);
      if (message !== undefined) throw new Error(message);
      const json = response.headers.get("content-type")?.startsWith("application/json") ?? false;
      if (!response.ok || !json) {
        throw new Error(
          `Unexpected response from ${url} (HTTP ${response.status}). Check that --url points to an operator of the same version.`,
        );
      }
      return JSON.parse(text) as T;
    },
  );
}

/** Suggests a fix for a connection error. */
function connectionHint(cause: unknown): string {
  return /certificate/i.test(innermostReason(cause))
    ? "Set --ca-file to the CA that issued the operator's certificate"
    : "Set --url to the address of the operator's dashboard";
}

/**
 * Explains an HTTP status that means "access denied" or "overloaded". Returns undefined for other statuses.
 */
function statusMessage(
  status: number,
  { url, tokenFile }: StatechartOfOptions,
  path: string,
): string | undefined {
  switch (status) {
    case 401:
      return tokenFile === undefined
        ? `The operator at ${url} requires a token (HTTP 401). Save the output of "kubectl create token" to a file and pass it with --token-file.`
        : `The operator at ${url} rejected the token in --token-file "${tokenFile}" (HTTP 401). The token may have expired or belong to another cluster.`;
    case 403:
      return `The operator at ${url} denied access (HTTP 403). The user that the token belongs to needs permission to get the non-resource URL /externaldatabases${path}. The ClusterRole externaldatabase-dashboard-reader grants it.`;
    case 429:
    case 503:
      return `The operator at ${url} is temporarily unavailable (HTTP ${status}). Try again.`;
    default:
      return undefined;
  }
}

function actorLines(detail: DatabaseDetail, now: number): string[] {
  const { row, conditions, fields, failures, history, configuration } = detail;
  return [
    `${row.namespace}/${row.name}  ${configuration.at(-1) ?? row.state}`,
    ...conditions.map(({ type, status, reason, message, since, unwritten }) => {
      const age = since === undefined ? "" : ` for ${formatDuration(now - Date.parse(since))}`;
      return `  ${type} is ${status} (${reason})${age}: ${message}${unwritten ? " (not written yet)" : ""}`;
    }),
    ...fields.filter(({ result }) => result !== "same").map((
      { field, desired, observed, result },
    ) => `  ${field}: desired ${desired ?? "unset"}, observed ${observed ?? "none"} (${result})`),
    ...failures.map(({ operation, errorClass, message, attempts, retryAt }) =>
      `  ${operation} failed (${errorClass}, attempt ${attempts}): ${message}; next retry at ${retryAt}`
    ),
    ...(detail.nextTryAt === undefined ? [] : [`  Next action at ${detail.nextTryAt}`]),
    "",
    "Statechart",
    ...treeLines(toChart(databaseMachine).root.states, new Set(configuration), 1),
    "",
    ...historyLines(history),
  ];
}

/** Formats the states as a tree, marking active states with `▶`. */
function treeLines(states: readonly ChartState[], active: ReadonlySet<string>, depth: number): string[] {
  return states.flatMap((state) => [
    `${"  ".repeat(depth)}${active.has(state.path) ? "▶" : "·"} ${state.key}`,
    // Inactive states stay collapsed to keep the output short.
    ...(active.has(state.path) ? treeLines(state.states, active, depth + 1) : []),
  ]);
}

function lines(texts: readonly string[]): string {
  return texts.map((text) => `${escapeUnsafe(text)}\n`).join("");
}
