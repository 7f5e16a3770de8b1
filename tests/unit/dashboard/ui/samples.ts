/** Sample API responses for dashboard tests. @module */
import type { OperatorSummary } from "../../../../src/dashboard/server/api/view.ts";
import type { AccountSummary } from "../../../../src/dashboard/model/responses.ts";
import type { FleetRow, KeptRow, OrphanRow } from "../../../../src/dashboard/model/fleet.ts";
import { topOf } from "../../../../src/statechart/path.ts";

/** The default current time of all samples. */
export const NOW = Date.UTC(2026, 10, 30, 9, 0, 0);

/** Returns the timestamp at an offset in seconds from `now`. */
export function at(seconds: number, now = NOW): string {
  return new Date(now + seconds * 1_000).toISOString();
}

/** Returns the row of a healthy database, with overrides. */
export function sampleRow(change: Partial<FleetRow> = {}): FleetRow {
  return {
    namespace: "shop",
    name: "orders",
    uid: "5b0f3f0e-0000-4000-8000-000000000001",
    engine: "postgres",
    version: "14.2",
    sizeGb: 20,
    state: "Available",
    detail: "Available.inSync",
    ready: "True",
    reason: "Available",
    synced: { status: "True", reason: "Available" },
    message: "The database is available",
    endpoint: "orders.db.example:5432",
    providerId: "db-000001",
    createdAt: at(-86_400),
    nextTryAt: at(42),
    ...change,
  };
}

const NAMES = ["orders", "catalog", "analytics", "payments", "sessions", "ledger", "search", "profiles"];
const SPACES = ["shop", "billing", "search", "platform", "data", "identity"];

type Kind = Pick<FleetRow, "state" | "detail" | "ready" | "reason" | "message" | "synced"> & {
  readonly attention?: boolean;
};
const KINDS: readonly (readonly [number, Kind])[] = [
  [100, kind("Creating.provisioning", "False", "Creating", "Creating the database")],
  [
    140,
    kind("Drifted.spec.updating", "True", "Available", "sizeGb is 20 and is being changed to 40", "Updating"),
  ],
  [160, kind("Pending.awaitingConsistency", "Unknown", "Pending", "Checking for an existing database")],
  [178, kind("Deleting.awaitingDeletion", "False", "Deleting", "Deleting the database")],
  [190, kind("Available.refreshing", "True", "Available", "The database is available")],
  [194, {
    ...kind(
      "Deleting.blocked",
      "False",
      "DeletionProtected",
      "Deletion protection is enabled. Disable it in the spec or at the provider.",
    ),
    attention: true,
  }],
  [197, {
    ...kind(
      "Creating.requesting",
      "False",
      "CreateFailed",
      'The provider rejected the spec: engine "oracle" is not supported',
    ),
    attention: true,
  }],
  [199, {
    ...kind(
      "Drifted.spec.unrepairable",
      "True",
      "Available",
      "Cannot change the engine from mysql to postgres",
      "ImmutableFieldChanged",
    ),
    attention: true,
  }],
];

function kind(detail: string, ready: Kind["ready"], reason: string, message: string, synced?: string): Kind {
  const good = ready === "True" && synced === undefined;
  return {
    state: topOf(detail),
    detail,
    ready,
    reason,
    message: ready === "True" ? "The database is available" : message,
    synced: { status: good ? "True" : "False", reason: synced ?? reason, message },
  };
}

/** Returns `count` deterministic rows in a realistic mix of states. */
export function sampleFleet(count: number, now = NOW): FleetRow[] {
  return Array.from({ length: count }, (_, index) => {
    const number = Math.floor(index * 2_654_435_761 % 4_294_967_296 / 65_536);
    const [, special] = KINDS.find(([from], at) => {
      const roll = number % 2_000;
      return roll >= from && roll < (KINDS[at + 1]?.[0] ?? 200);
    }) ?? [];
    return sampleRow({
      namespace: SPACES[number % SPACES.length] ?? "shop",
      name: `${NAMES[index % NAMES.length]}-${String(index).padStart(5, "0")}`,
      uid: `5b0f3f0e-0000-4000-8000-${String(index).padStart(12, "0")}`,
      engine: number % 3 === 0 ? "mysql" : "postgres",
      version: number % 3 === 0 ? "8.0" : number % 2 === 0 ? "16" : "14.2",
      sizeGb: 10 * (1 + number % 20),
      used: number % 4 === 0 ? undefined : `${1 + number % 9}Gi`,
      className: number % 4 === 0 ? "europe" : undefined,
      providerId: `db-${String(index).padStart(6, "0")}`,
      createdAt: at(-60 * (number % 40_000), now),
      nextTryAt: at(number % 60, now),
      ...special,
    });
  });
}

/** Two accounts, one with an unreachable server and one throttled. */
function sampleAccounts(now = NOW): AccountSummary[] {
  return [
    {
      class: "shared",
      isDefault: false,
      provider: "postgres",
      problem: { reason: "ProviderUnavailable", message: "Server pg-2.example:5432 refused the connection." },
      warnings: [
        "Connections to pg-1.example:5432 are unverified. Set sslmode=verify-full in each server's URL",
      ],
      servers: [
        { address: "pg-1.example:5432", version: "16.4", reachable: true, databases: 212 },
        { address: "pg-2.example:5432", reachable: false, message: "The connection was refused." },
      ],
      blockedPurges: 1,
      queue: { urgent: 0, create: 3, followUp: 1, poll: 12 },
      running: 6,
      concurrency: 64,
      ratePerSecond: 50,
      callsLastMinute: { list: 12, read: 340, create: 41, modify: 9, delete: 3 },
      failuresLastMinute: { throttled: 4, unavailable: 1 },
      lastListAt: at(-8, now),
    },
    {
      class: "europe",
      isDefault: true,
      provider: "aws-rds",
      warnings: [],
      servers: [],
      blockedPurges: 0,
      identity: "123456789012/eu-west-1",
      queue: { urgent: 2, create: 18, followUp: 7, poll: 44 },
      running: 0,
      concurrency: 16,
      ratePerSecond: 5,
      callsLastMinute: { list: 4, read: 96, create: 12 },
      failuresLastMinute: { throttled: 31 },
      pausedUntil: at(18, now),
      lastListAt: at(-31, now),
    },
  ];
}

/** The summary of an operator that manages `rows`. */
export function sampleSummary(rows: readonly FleetRow[], now = NOW): OperatorSummary {
  const byState = [...Map.groupBy(rows, (row) => row.detail ?? row.state)];
  return {
    phase: "leading",
    orphans: 1,
    accounts: sampleAccounts(now),
    configurations: Object.fromEntries(byState.map(([path, { length }]) => [path, length])),
    actors: { running: 0, hibernating: rows.length, queued: 0, crashed: 0, finished: 0 },
    totals: { restarts: 2 },
    flow: [
      { from: "Pending", to: "Creating", total: 311, lastMinute: 4 },
      { from: "Creating", to: "Available", total: 309, lastMinute: 7 },
      { from: "Available", to: "Drifted", total: 128, lastMinute: 23 },
      { from: "Drifted", to: "Available", total: 121, lastMinute: 21 },
      { from: "Available", to: "Deleting", total: 44, lastMinute: 2 },
      { from: "Deleting", to: "Finalized", total: 40, lastMinute: 1 },
    ],
  };
}

/** A sample database whose resource no longer exists. */
export const sampleOrphans: readonly OrphanRow[] = [{
  providerId: "db-9f31aa",
  namespace: "shop",
  name: "old-orders",
  uid: "0a4f9a6b-1111-4000-8000-000000000000",
  engine: "postgres",
  version: "13.4",
  sizeGb: 50,
  state: "Available",
  createdAt: at(-86_400 * 40),
}];

/** Returns a retained database and two locked ones, of which one cannot be purged. */
export function sampleKept(now = NOW): KeptRow[] {
  const retained = { ...sampleOrphans[0]!, class: "shared" };
  const locked = { ...retained, state: "Locked" };
  return [
    { ...retained, providerId: "db-1", name: "archive" },
    { ...locked, providerId: "db-2", name: "invoices", purgeAt: at(5 * 86_400, now) },
    {
      ...locked,
      providerId: "db-3",
      name: "carts",
      purgeAt: at(-60, now),
      purgeBlocked: "Login backup has a session.",
    },
  ];
}

/** Markup that must be shown as text. */
export const EVIL = `"><img src=x onerror=alert(1)><script>alert(2)</script>'&\u202e`;

/** The fields that hold timestamps, UIDs and enums. */
const TRUSTED = /^(at|since|(retry|read|created|nextTry|purge)At|result|kind|status|uid|phase)$/;

/** Replaces every other string in `value` with {@linkcode EVIL}. */
export function poisoned<T>(value: T): T {
  if (typeof value === "string") return EVIL as T;
  if (Array.isArray(value)) return value.map(poisoned) as T;
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, inner]) => [key, TRUSTED.test(key) ? inner : poisoned(inner)]),
  ) as T;
}
