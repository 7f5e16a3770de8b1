/**
 * The dashboard's row types, and the condition that a row displays.
 *
 * @module
 */
import { asFirstId, type FirstId, lastingId } from "../../api/provider_id.ts";
import { needsUserAction, primaryCondition } from "../../resource/conditions/attention.ts";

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
  /** The engine and size from the spec, and the running version if that is known. */
  readonly engine: string;
  readonly version: string;
  readonly sizeGb: number;
  /** The storage in use, as a Kubernetes quantity. Absent if the provider does not measure it. */
  readonly used?: string | undefined;
  /** The `WithinQuota` condition, while it is False. */
  readonly overQuota?: RowCondition | undefined;
  readonly lastBackupAt?: string | undefined;
  /** The `BackedUp` condition, unless it is True. */
  readonly notBackedUp?: RowCondition | undefined;
  readonly state: string;
  /** Full state value, such as `Available.inSync`. */
  readonly detail?: string | undefined;
  readonly className?: string | undefined;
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
  /** Set if it differs from `providerId`. */
  readonly firstId?: FirstId | undefined;
  /** The database that this one is a copy of. */
  readonly source?: CopySource | undefined;
  /** Whether the dashboard's list shows this copy under its source. */
  readonly nested?: boolean;
  /** The last database that went missing and was replaced by a new one. */
  readonly replaced?: { readonly providerId: string; readonly at: string } | undefined;
  readonly createdAt?: string | undefined;
  /** When the operator next acts on this resource, for example to retry. Unset if nothing is scheduled. */
  readonly nextTryAt?: string | undefined;
}

/** The source of a copy. The ID tells it from a later database of the same name. */
export interface CopySource {
  readonly namespace: string;
  readonly name: string;
  readonly providerId: string;
  /** Set if it differs from `providerId`. */
  readonly firstId?: FirstId | undefined;
}

/** Returns a key that is equal for a copy's source and for the row of that source, also after a move or a rename. */
export function sourceKey({ namespace, providerId = "", firstId }: CopySource | FleetRow): string {
  return `${namespace}/${lastingId(firstId ?? asFirstId(providerId))}`;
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
  readonly class: string;
  /** When a locked database is purged, in RFC 3339 format. Absent if the database is retained. */
  readonly purgeAt?: string | undefined;
  /** Why a database whose purge is due is still kept. */
  readonly purgeBlocked?: string | undefined;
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
    ? [ready, row.synced, row.overQuota, row.notBackedUp].find((each) => each && needsUserAction(each.reason))
    : undefined;
  return urgent ?? primaryCondition(ready, row.synced);
}

/** Returns whether the operator knows of a backup and, if so, whether `BackedUp` is True. */
export function backupStanding({ lastBackupAt, notBackedUp }: FleetRow): "ok" | "problem" | "none" {
  if (lastBackupAt === undefined) return "none";
  return notBackedUp === undefined ? "ok" : "problem";
}

/** Compares strings by code unit, independent of the locale. */
export function compare(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}
