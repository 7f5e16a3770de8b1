/**
 * Builders for the resources, databases and actor contexts used in unit tests.
 *
 * @module
 */
import { API_VERSION, FINALIZER, KIND, OPERATOR_NAME, TAG } from "../../../src/api/constants.ts";
import type {
  Condition,
  ExternalDatabase,
  ExternalDatabaseSpec,
  ExternalDatabaseStatus,
} from "../../../src/api/schema.ts";
import { type ExternalState, initialKnowledge, type Knowledge } from "../../../src/statechart/knowledge.ts";
import type { View } from "../../../src/statechart/view.ts";

/** UID of the resource under test. */
export const UID = "00000000-0000-4000-8000-000000000001";
/** The current monotonic time in tests. */
export const NOW = 1_000_000;
/** The current wall-clock time in tests. */
export const WALL = Date.parse("2026-01-01T00:00:00Z");
/** The consistency window of {@linkcode view}, in milliseconds. */
export const SETTLE = 11_000;

/** Overrides for the resource under test. */
export interface CrChange {
  readonly meta?: Partial<ExternalDatabase["metadata"]>;
  readonly spec?: Partial<ExternalDatabaseSpec>;
  readonly status?: ExternalDatabaseStatus;
}

/** Returns a resource with the operator's finalizer and an empty status. */
export function cr(change: CrChange = {}): ExternalDatabase {
  return {
    apiVersion: API_VERSION,
    kind: KIND,
    metadata: {
      name: "orders",
      namespace: "default",
      uid: UID,
      resourceVersion: "100",
      generation: 1,
      finalizers: [FINALIZER],
      ...change.meta,
    },
    spec: { engine: "postgres", version: "14.2", sizeGb: 20, ...change.spec },
    status: change.status ?? {},
  };
}

/** Returns a terminating resource. */
export function deleting(change: CrChange = {}): ExternalDatabase {
  return cr({ ...change, meta: { deletionTimestamp: "2026-01-01T00:00:00Z", ...change.meta } });
}

/** A condition of generation 1. */
export function condition(
  type: "Ready" | "Synced",
  status: Condition["status"] = "True",
  reason = "Available",
): Condition {
  return {
    type,
    status,
    reason,
    message: "as before",
    observedGeneration: 1,
    lastTransitionTime: "2025-12-31T00:00:00Z",
  };
}

/** Returns the status of a resource whose database `db-1` is in sync. */
export function inStep(change: Partial<ExternalDatabaseStatus> = {}): ExternalDatabaseStatus {
  return {
    state: "Available",
    providerId: "db-1",
    account: "acct",
    incarnation: 1,
    endpoint: "db-1.example:5432",
    providerState: "Available",
    observedGeneration: 1,
    observed: { engine: "postgres", version: "14.2", sizeGb: 20 },
    conditions: [condition("Ready"), condition("Synced")],
    ...change,
  };
}

/** Returns the ownership tags of the resource's database. */
export function tags(more: Record<string, string> = {}): Record<string, string> {
  return {
    [TAG.crName]: "orders",
    [TAG.uid]: UID,
    [TAG.namespace]: "default",
    [TAG.cluster]: "cluster-1",
    [TAG.incarnation]: "1",
    [TAG.managedBy]: OPERATOR_NAME,
    ...more,
  };
}

/** Returns a database that matches the resource's spec. */
export function db(change: Partial<ExternalState> = {}): ExternalState {
  const state = change.state ?? "Available";
  return {
    id: "db-1",
    engine: "postgres",
    version: "14.2",
    sizeGb: 20,
    state,
    providerState: state,
    ...(state === "Available" || state === "Modifying" ? { endpoint: "db-1.example:5432" } : {}),
    tags: tags(),
    createdAt: "2025-12-31T00:00:00Z",
    ...change,
  };
}

/** An observation of a database, sent `ageMs` ago. */
export function seen(database: ExternalState = db(), ageMs = 100): Knowledge["observation"] {
  return { kind: "present", database, sentAt: NOW - ageMs };
}

/** Returns a "not found" observation from `ageMs` ago. */
export function absent(ageMs = 100, id = "db-1"): Knowledge["observation"] {
  return { kind: "absent", id, sentAt: NOW - ageMs };
}

/** Returns an actor's initial data, with overrides. */
export function known(object: ExternalDatabase, change: Partial<Knowledge> = {}): Knowledge {
  return { ...initialKnowledge(object, NOW - 100), ...change };
}

/** Returns the view of a verified account that was just polled. */
export function view(change: Partial<View> = {}): View {
  return {
    now: NOW,
    wallNow: WALL,
    provider: { account: "acct", clientTokens: true, readLagMs: 1_000, effectBoundMs: 10_000 },
    accountAt: NOW,
    accountCheckTimes: Array.from({ length: 600 }, (_, i) => NOW - 1_000 * (599 - i)),
    accountSince: Number.NEGATIVE_INFINITY,
    providerError: undefined,
    settleSince: 0,
    clusterId: "cluster-1",
    missingGraceMs: 0,
    predecessors: [],
    pollMs: 300_000,
    cacheTtlMs: 300_000,
    massAbsent: false,
    massAbsence: false,
    massAbsenceOverAt: Number.NEGATIVE_INFINITY,
    crowded: false,
    roundAt: NOW,
    ...change,
  };
}

/** A provider without client tokens. */
export const TOKENLESS: NonNullable<View["provider"]> = {
  account: "acct",
  clientTokens: false,
  readLagMs: 1_000,
  effectBoundMs: 10_000,
};
