/**
 * The text that the demo prints.
 *
 * @module
 */
import type { FleetRow } from "../dashboard/model/fleet.ts";
import type { DemoCloud } from "./cloud.ts";
import { DEMO_COMMAND } from "./command.ts";
import { INSTALL_CLIENTS, USUAL_VERSION } from "./postgres/clients.ts";
import { alignColumns } from "../util/columns.ts";

/** The URLs and credential files of a running demo. */
export interface DemoEndpoints {
  readonly api: string;
  readonly kubeconfig: string;
  readonly dashboard: string;
  readonly cloud: string;
  readonly tokenFile: string;
}

const MAX_ROWS = 20;

/** Returns the welcome text, which lists the endpoints and says how to reach them. */
export function introduction(endpoints: DemoEndpoints, { postgres, fallbackReason }: DemoCloud): string {
  const { api, kubeconfig, dashboard, cloud, tokenFile } = endpoints;
  const databases = postgres !== undefined
    ? `The class "demo" has two PostgreSQL ${postgres.version} servers, and "simulated" a mock cloud.\n` +
      "For a mock MySQL database, set spec.className to simulated."
    : `The databases are simulated${fallbackReason === undefined ? "" : ` (${fallbackReason})`}.`;
  return `ExternalDatabase operator demo. ${databases}

  Kubernetes API   ${api}   (kubeconfig: ${kubeconfig})
  Dashboard        ${dashboard}
  Metrics          ${dashboard}metrics
  Cloud API        ${cloud}/v1/databases   (token: ${tokenFile})

Open another terminal in this directory, and define these functions. The second sends that terminal's
kubectl commands to the demo, including any "kubectl edb" command that a message suggests.

  demo() { ${DEMO_COMMAND} "$@"; }
  kubectl() { demo kubectl "$@"; }

To use your own kubectl instead, run: export KUBECONFIG=$PWD/${kubeconfig}
Press Ctrl-C to stop the demo and delete its data.

`;
}

/** Returns commands to try on the samples. */
export function suggestions({ postgres, clients }: DemoCloud): string {
  const rows = [
    ["demo edb status inventory", "Show a database's health"],
    ["demo crash inventory", "Crash its actor"],
    ["demo console delete catalog", "Delete a mock database, which the operator then recreates"],
  ];
  if (postgres !== undefined) rows.push(["demo psql inventory 'TABLE products'", "Run SQL"]);
  if (clients !== undefined) {
    rows.push(
      ["demo edb copy inventory", "Copy a database"],
      ["demo lose-server inventory", "Destroy its server"],
    );
  }
  const lines = alignColumns(rows).map((line) => `  ${line}`);
  const heading = clients === undefined ? "Try" : "Follow docs/tutorials/first-database.md, or try";
  return `\n${heading}:\n\n${lines.join("")}`;
}

/** Says what does not work with this machine's client programs, if anything. */
export function limitations({ postgres, clients }: DemoCloud): string {
  if (postgres === undefined) return "";
  if (clients === undefined) return `\n${INSTALL_CLIENTS}\n`;
  if (Number(clients.version) >= Number(USUAL_VERSION)) return "";
  return "\nThe servers have the version of your client programs. " +
    `Where a guide asks for version "${USUAL_VERSION}", write "${clients.version}".\n`;
}

/** Formats resources as a table under a heading. */
export function resourceTable(rows: readonly FleetRow[], heading: string): string {
  const lines = alignColumns([
    ["NAMESPACE", "NAME", "ENGINE", "VERSION", "SIZE", "STATE", "READY", "SYNCED", "ENDPOINT"],
    ...rows.toSorted((a, b) => a.name.localeCompare(b.name)).slice(0, MAX_ROWS).map((row) => [
      row.namespace,
      row.name,
      row.engine,
      row.version,
      `${row.sizeGb}Gi`,
      row.state,
      row.ready,
      row.synced?.status ?? "",
      row.endpoint ?? row.reason,
    ]),
  ]);
  if (rows.length > MAX_ROWS) lines.push(`... and ${rows.length - MAX_ROWS} more\n`);
  return `${heading}\n\n${lines.map((line) => `  ${line}`).join("")}`;
}
