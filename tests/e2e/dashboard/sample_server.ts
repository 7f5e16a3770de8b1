/** Runs the real HTTP server and dashboard on sample data. @module */
import type { DatabaseDetail, FleetRow } from "../../../src/dashboard/server/api/types.ts";
import type { FleetView } from "../../../src/dashboard/server/api/view.ts";
import { viewOf } from "../../support/fleet_view.ts";
import { serveView } from "../../support/operator_server.ts";
import { sampleKept, sampleOrphans, sampleSummary } from "../../unit/dashboard/ui/samples.ts";

/** Serves `rows`, plus one resource for each of `details`. */
export function serveSamples(
  rows: readonly FleetRow[],
  details: readonly DatabaseDetail[] = [],
  overrides: Partial<FleetView> = {},
) {
  const byUid = new Map([...rows, ...details.map(({ row }) => row)].map((row) => [row.uid, row]));
  const listeners = new Set<Parameters<FleetView["listen"]>[0]>();
  const server = serveView({
    dashboardDir: new URL("../../../dist/page", import.meta.url).pathname,
    view: {
      ...viewOf(() => [...byUid.values()], () => sampleOrphans),
      row: (uid) => byUid.get(uid),
      detail: (uid) => details.find(({ row }) => row.uid === uid),
      summary: () => sampleSummary([...byUid.values()], Date.now()),
      kept: () => sampleKept(Date.now()),
      listen(listener) {
        listeners.add(listener);
        return () => listeners.delete(listener);
      },
      ...overrides,
    },
  });
  return Object.assign(server, {
    /** Adds or replaces a row and publishes the change. */
    update(row: FleetRow): void {
      byUid.set(row.uid, row);
      for (const listener of listeners) listener.changed(row.uid);
    },
    [Symbol.asyncDispose]: () => server.close(),
  });
}
