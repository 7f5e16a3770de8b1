/** A sample resource detail and history for dashboard tests. @module */
import type { HistoryEntry } from "../../../../src/actor/history/types.ts";
import type { DatabaseDetail } from "../../../../src/dashboard/model/responses.ts";
import type { FleetRow } from "../../../../src/dashboard/model/fleet.ts";
import { at, NOW, sampleRow } from "./samples.ts";

const MOVED = "moved/20260101T000000.000Z";

/** Returns a history in which a database is created, drifts and is updated. */
export function sampleHistory(now = NOW): HistoryEntry[] {
  const ran = (
    operation: string,
    outcome: string,
    detail: string,
    ...reasons: string[]
  ) => [{
    operation,
    outcome,
    events: reasons.map((reason) => ({ reason })),
    calls: [{ to: "cloud" as const, verb: operation, outcome, detail, durationMs: 200 }],
  }];
  const steps: (Pick<HistoryEntry, "event" | "to"> & Partial<HistoryEntry>)[] = [
    { event: "resource.needsFinalizer", to: "Pending.addingFinalizer" },
    {
      event: "database.unrecorded",
      guards: ["mayCreate"],
      to: "Creating.requesting",
      results: ran("create", "ok", "sizeGb 10", "Created"),
    },
    { event: "database.provisioning", to: "Creating.provisioning" },
    { event: "database.inSync", to: "Available.inSync" },
    { event: "read.due", to: "Available.inSync", repeated: 9 },
    {
      event: "database.drifted",
      cause: "spec.sizeGb changed from 10 to 20.",
      via: ["Drifted.checking"],
      to: "Drifted.spec.updating",
      results: ran("modify", "throttled", "Rate exceeded"),
    },
    {
      event: "database.drifted",
      to: "Drifted.spec.updating",
      results: ran("modify", "ok", "sizeGb 20", "Updating"),
    },
    { event: "database.modifying", to: "Drifted.spec.awaitingUpdate" },
    {
      event: "database.inSync",
      cause: "The database's sizeGb changed from 10 to 20.",
      to: "Available.inSync",
    },
  ];
  return steps.map((step, i) => ({
    n: i + 1,
    at: at(58 * i - 600, now),
    cause: "",
    guards: [],
    from: steps[i - 1]?.to ?? "",
    via: [],
    durationMs: 58_000,
    generation: i < 5 ? 1 : 2,
    ready: "Available",
    synced: "Available",
    results: [],
    ...step,
  }));
}

/** Returns the detail for a row, with a pending resize and a failed operation. */
export function sampleDetail(row: FleetRow = sampleRow(), now = NOW): DatabaseDetail {
  const restore = (point: string) => `kubectl edb restore ${row.name} --from=${point} -n ${row.namespace}`;
  return {
    row,
    activeState: row.detail ?? row.state,
    secrets: [
      { name: `${row.name}-connection`, access: "Owner" },
      { name: `${row.name}-reports`, user: "reports", access: "ReadOnly" },
    ],
    fields: [
      { field: "engine", desired: row.engine, observed: row.engine, result: "same" },
      { field: "version", desired: row.version, observed: row.version, result: "same" },
      { field: "sizeGb", desired: "40", observed: String(row.sizeGb), result: "differs" },
      { field: "deletionProtection", desired: "true", result: "unknown" },
    ],
    conditions: [
      {
        type: "Ready",
        status: row.ready,
        reason: row.reason,
        message: row.message,
        since: at(-420, now),
        unwritten: false,
      },
      {
        type: "Synced",
        status: "False",
        reason: "Updating",
        message: "sizeGb is 20 and is being changed to 40",
        since: at(-4, now),
        unwritten: true,
      },
    ],
    transfers: [{
      kind: "Restore",
      isScheduled: false,
      source: { name: "shop/saved", place: "db1.example.com:5432, version 17" },
      target: { name: `shop/${row.name}`, place: "db2.example.com:5432, version 17" },
      states: ["queued", "preparing", "starting", "filling", "committing", "finishing", "cleaningUp", "done"],
      state: "filling",
      since: at(-30, now),
      failures: 1,
      progress: 0.4,
      message: "The target has 2Gi of about 5Gi.",
    }],
    restorePoints: {
      total: 3,
      items: [
        { name: "nightly", kind: "Copy", dataTime: at(-60, now), unready: "Copying" },
        {
          name: MOVED,
          kind: "Moved",
          dataTime: at(-3_600, now),
          expiresAt: at(601_200, now),
          command: restore(MOVED),
          isAdvised: true,
        },
        { name: "saved", kind: "Copy", dataTime: at(-86_400, now), command: restore("saved") },
      ],
    },
    generation: 3,
    observedGeneration: 2,
    deletion:
      "Deleting this resource locks the database, which can be undeleted for 7d before it is dropped.",
    policies: {
      deletionPolicy: "Delete",
      driftPolicy: "Repair",
      onMissing: "Recreate",
      managementPolicy: "Full",
    },
    failures: [{
      operation: "modify",
      errorClass: "throttled",
      message: "Rate exceeded",
      attempts: 2,
      retryAt: at(7, now),
    }],
    actor: "running",
    cache: { kind: "present", readAt: at(-9, now) },
    history: {
      namespace: row.namespace,
      name: row.name,
      uid: row.uid,
      dropped: 0,
      entries: sampleHistory(now),
    },
  };
}
