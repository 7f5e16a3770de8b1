/**
 * The gauges that show who uses a shared server.
 *
 * @module
 */
import { type Instruments, MAX_LABEL_VALUES } from "./instruments.ts";
import type { AccountSample, DatabaseSample } from "./samples.ts";

const BOUND =
  `Among databases that differ only in namespace and name, the ${MAX_LABEL_VALUES} largest are named. One series with name=other sums the rest.`;

/** Registers the gauges, and returns a function that updates them. */
export function usageGauges(instruments: Instruments): (accounts: readonly AccountSample[]) => void {
  const open = instruments.gauge(
    "externaldatabase_server_connections",
    "Connections of all clients to the server.",
    "class",
    "server",
  );
  const capacity = instruments.gauge(
    "externaldatabase_server_max_connections",
    "Connections that the server accepts, without its reserved ones.",
    "class",
    "server",
  );
  const connections = instruments.gauge(
    "externaldatabase_database_connections",
    `Connections of each database on a database server. ${BOUND}`,
    "class",
    "server",
    "namespace",
    "name",
  );
  const bytes = instruments.gauge(
    "externaldatabase_database_bytes",
    `Storage that each database uses, if its provider does not enforce sizeGb. ${BOUND}`,
    "class",
    "server",
    "namespace",
    "name",
    "over_quota",
  );
  return (accounts) => {
    for (const gauge of [open, capacity, connections, bytes]) gauge.reset();
    for (const { databaseClass, usage = [] } of accounts) {
      for (const { server, databases, connections: total } of usage) {
        const labels = { class: databaseClass, server };
        if (total !== undefined) {
          open.set(labels, total.open);
          capacity.set(labels, total.capacity);
        }
        for (const { value, ...resource } of ranked(databases, "connections")) {
          connections.inc({ ...labels, ...resource }, value);
        }
        // Large databases within their quotas must not hide the name of one that exceeds its own.
        for (const [overQuota, group] of Map.groupBy(databases, (each) => each.overQuota)) {
          for (const { value, ...resource } of ranked(group, "bytes")) {
            bytes.inc({ ...labels, ...resource, over_quota: String(overQuota) }, value);
          }
        }
      }
    }
  };
}

/** Returns the measured values. Only the largest keep their names. */
function ranked(databases: readonly DatabaseSample[], measure: "connections" | "bytes") {
  return databases
    .flatMap(({ namespace, name, [measure]: value }) => value === undefined ? [] : { namespace, name, value })
    .toSorted((a, b) => b.value - a.value)
    .map((each, rank) => rank < MAX_LABEL_VALUES ? each : { ...each, namespace: "other", name: "other" });
}
