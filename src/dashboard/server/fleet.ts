/**
 * The dashboard's row types, and the filtering and paging of `/api/databases`.
 *
 * @module
 */
import { needsUserAction, primaryCondition } from "../../statechart/conditions/attention.ts";

/** The cause that a condition gives. */
export interface RowCondition {
  readonly reason: string;
  readonly message?: string;
}

/** A summary of one resource. Timestamps use RFC 3339. */
export interface FleetRow {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  /** The engine, version and size from the spec. */
  readonly engine: string;
  readonly version: string;
  readonly sizeGb: number;
  /** The storage in use, as a Kubernetes quantity. Absent if the provider does not measure it. */
  readonly used?: string | undefined;
  /** The `WithinQuota` condition, while it is False. */
  readonly overQuota?: RowCondition | undefined;
  /** Top-level state of the statechart. */
  readonly state: string;
  /** Full state value, such as `Available.inSync`. */
  readonly detail?: string | undefined;
  /** The name of the resource's ExternalDatabaseClass. */
  readonly className?: string | undefined;
  /** Whether the resource needs manual intervention. */
  readonly attention?: boolean | undefined;
  /** The `Synced` condition. Its message is omitted while it is True, to keep rows small. */
  readonly synced?: {
    readonly status: "True" | "False" | "Unknown";
    readonly reason: string;
    readonly message?: string;
  } | undefined;
  /** Status of the condition `Ready`, with its reason and message. */
  readonly ready: "True" | "False" | "Unknown";
  readonly reason: string;
  readonly message: string;
  readonly endpoint?: string | undefined;
  readonly providerId?: string | undefined;
  /** The last database that went missing and was replaced by a new one. */
  readonly replaced?: { readonly providerId: string; readonly at: string } | undefined;
  /** When the resource was created. */
  readonly createdAt?: string | undefined;
  /** When the operator next acts on this resource, for example to retry. Unset if nothing is scheduled. */
  readonly nextTryAt?: string | undefined;
}

/** A database whose resource no longer exists. */
export interface OrphanRow {
  readonly providerId: string;
  /** The namespace, name and UID of the former resource, from the database's tags. */
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  readonly engine: string;
  readonly version: string;
  readonly sizeGb: number;
  readonly state: string;
  readonly createdAt?: string | undefined;
}

/** A database that outlived its resource on purpose: it is retained, or locked for its recovery window. */
export interface KeptRow extends OrphanRow {
  /** The class name. */
  readonly class: string;
  /** When a locked database is purged, in RFC 3339 format. Absent if the database is retained. */
  readonly purgeAt?: string | undefined;
  /** Why a database whose purge is due is still kept. */
  readonly purgeBlocked?: string | undefined;
}

/** Default page size. */
export const DEFAULT_LIMIT = 200;
/** Maximum page size. */
export const MAX_LIMIT = 1_000;

/** The query parameters of `/api/databases`. */
export interface FleetQuery {
  readonly namespace?: string | undefined;
  readonly state?: string | undefined;
  readonly ready?: string | undefined;
  /** See {@linkcode hasReason}. */
  readonly reason?: string | undefined;
  /** The class name. `""` matches resources without a class. */
  readonly className?: string | undefined;
  /** Case-insensitive text to find in the namespace, name, endpoint, provider ID or messages. */
  readonly q?: string | undefined;
  /** Rows to skip. */
  readonly offset: number;
  readonly limit: number;
}

/** One page of query results. */
export interface FleetPage {
  readonly items: readonly FleetRow[];
  /** Number of matching rows across all pages. */
  readonly total: number;
}

/** Parses query parameters, using defaults for invalid values. */
export function parseFleetQuery(parameters: URLSearchParams): FleetQuery {
  const number = (name: string, fallback: number, max: number) => {
    const text = parameters.get(name) ?? "";
    return /^\d{1,9}$/.test(text) ? Math.min(Number(text), max) : fallback;
  };
  const text = (name: string) => parameters.get(name)?.slice(0, 253) || undefined;
  return {
    namespace: text("namespace"),
    state: text("state"),
    ready: text("ready"),
    reason: text("reason"),
    className: parameters.has("class") ? (parameters.get("class") ?? "").slice(0, 253) : undefined,
    q: text("q"),
    offset: number("offset", 0, 999_999_999),
    limit: Math.max(1, number("limit", DEFAULT_LIMIT, MAX_LIMIT)),
  };
}

/** Returns a page of matching rows, sorted by namespace and name. */
export function selectFleet(rows: Iterable<FleetRow>, query: FleetQuery): FleetPage {
  const search = query.q?.toLowerCase();
  const matching: FleetRow[] = [];
  for (const row of rows) {
    if (
      (query.namespace === undefined || row.namespace === query.namespace) &&
      (query.state === undefined || row.state === query.state) &&
      (query.ready === undefined || row.ready === query.ready) &&
      (query.reason === undefined || hasReason(row, query.reason)) &&
      (query.className === undefined || (row.className ?? "") === query.className) &&
      (search === undefined || containsText(row, search))
    ) matching.push(row);
  }
  matching.sort((a, b) => compare(a.namespace, b.namespace) || compare(a.name, b.name));
  return { items: matching.slice(query.offset, query.offset + query.limit), total: matching.length };
}

/** Whether a database that was in service is not ready, or can no longer be checked. */
export function isDown({ state, ready, reason }: FleetRow): boolean {
  return ready !== "True" && (state === "Available" || state === "Drifted") &&
    !["Pending", "SecretPending", "Paused"].includes(reason);
}

/** Returns the condition to display: an outage, then whatever needs a person, then work in progress. */
export function rowCondition(row: FleetRow): RowCondition {
  const ready = { status: row.ready, reason: row.reason, message: row.message };
  const urgent = row.attention && !isDown(row)
    ? [ready, row.synced, row.overQuota].find((each) => each && needsUserAction(each.reason))
    : undefined;
  return urgent ?? primaryCondition(ready, row.synced);
}

/** Whether the row's displayed condition, or its exceeded quota, has this reason. */
export function hasReason(row: FleetRow, reason: string): boolean {
  return rowCondition(row).reason === reason || row.overQuota?.reason === reason;
}

function containsText(
  { namespace, name, endpoint, providerId, message, synced }: FleetRow,
  search: string,
): boolean {
  return [`${namespace}/${name}`, endpoint, providerId, message, synced?.message].some((text) =>
    text?.toLowerCase().includes(search)
  );
}

/** Compares strings by code unit, independent of the locale. */
export function compare(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
