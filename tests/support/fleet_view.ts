/** A {@linkcode FleetView} for tests that need no operator. @module */
import type { FleetView, OperatorSummary } from "../../src/dashboard/server/api/view.ts";
import type { FleetRow, OrphanRow } from "../../src/dashboard/model/fleet.ts";

const EMPTY_SUMMARY: OperatorSummary = {
  phase: "leading",
  orphans: 0,
  accounts: [],
  configurations: {},
  flow: [],
  actors: { running: 0, hibernating: 0, queued: 0, crashed: 0, finished: 0 },
  totals: { restarts: 0 },
};

/** Returns a view of the given rows and orphans. */
export function viewOf(
  rows: () => readonly FleetRow[],
  orphans: () => readonly OrphanRow[] = () => [],
): FleetView {
  return {
    rows,
    find: (namespace, name) => rows().find((row) => row.namespace === namespace && row.name === name)?.uid,
    detail: () => undefined,
    history: () => undefined,
    lastDeleted: () => undefined,
    summary: () => EMPTY_SUMMARY,
    orphans,
    kept: () => [],
  };
}
