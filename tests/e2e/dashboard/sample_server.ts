/** Runs the real HTTP server and dashboard on sample data. @module */
import { fileURLToPath } from "node:url";
import type { DatabaseDetail } from "../../../src/dashboard/model/responses.ts";
import type { FleetRow } from "../../../src/dashboard/model/fleet.ts";
import type { FleetView } from "../../../src/dashboard/server/api/view.ts";
import { viewOf } from "../../support/fleet_view.ts";
import { serveView } from "../../support/operator_server.ts";
import { sampleKept, sampleOrphans, sampleSummary } from "../../unit/dashboard/ui/samples.ts";

/** Serves `rows`, plus one resource for each of `details`. */
export function serveSamples(
  rows: readonly FleetRow[],
  details: readonly DatabaseDetail[] = [],
  overrides: Partial<FleetView> = {},
  port = 0,
) {
  const byUid = new Map([...rows, ...details.map(({ row }) => row)].map((row) => [row.uid, row]));
  const server = serveView({
    listen: { hostname: "127.0.0.1", port },
    dashboardDir: fileURLToPath(new URL("../../../dist/page", import.meta.url)),
    view: {
      ...viewOf(() => [...byUid.values()], () => sampleOrphans),
      detail: (uid) => details.find(({ row }) => row.uid === uid),
      summary: () => sampleSummary([...byUid.values()], Date.now()),
      kept: () => sampleKept(Date.now()),
      ...overrides,
    },
  });
  return Object.assign(server, {
    /** Adds or replaces a row. */
    update(row: FleetRow): void {
      byUid.set(row.uid, row);
    },
  });
}
