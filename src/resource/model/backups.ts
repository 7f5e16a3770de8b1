/**
 * Decides whose a backup is, and how long it is kept.
 *
 * @module
 */
import { type BackupSettings, MAX_REQUESTED_BACKUPS } from "../../api/backups.ts";
import type { ClassRecovery } from "../../api/class_schema.ts";
import { TAG } from "../../api/constants.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { type Backup, isVerified, newestFirst } from "../../backups/manifest.ts";
import { lastRecovery } from "../../providers/database.ts";
import type { Database } from "../../providers/provider.ts";
import { LONG_AGO, NEVER } from "../../util/clock.ts";
import { specOf } from "./spec.ts";
import { tenancyOf, type Tenant } from "./tenancy.ts";

/** A time this far ahead, in milliseconds, comes from a clock that was wrong. */
const CLOCK_SKEW_MS = 300_000;

/** Returns `spec.backupPolicy`, or its default. */
export function backupPolicyOf(object: ExternalDatabase): "Scheduled" | "None" {
  const { backupPolicy, restoreFrom } = specOf(object);
  return backupPolicy ?? (restoreFrom === undefined ? "Scheduled" : "None");
}

/** Returns whether a backup is the tenant's. Like a snapshot, it is never in use. */
export function isBackupOf(
  tenant: Tenant & { readonly namespaceUid: string },
  { database: { tags } }: Backup,
  recovery: ClassRecovery | undefined,
): boolean {
  return tenancyOf(tags, true, tenant, recovery) !== undefined;
}

/** Returns the tenant that a database's tags name. */
export function tenantIn({ tags }: Pick<Database, "tags">): Tenant & { readonly namespaceUid: string } {
  const { [TAG.cluster]: clusterId = "", [TAG.namespace]: namespace = "" } = tags;
  return { clusterId, namespace, namespaceUid: tags[TAG.namespaceUid] ?? "" };
}

/** Returns whether a time in RFC 3339 format has come. `now` is in milliseconds since the epoch. */
export function hasPassed(time: string, now: number): boolean {
  return Date.parse(time) <= now + CLOCK_SKEW_MS;
}

/** What decides when backups expire. Times are in milliseconds. */
export interface Retention {
  readonly now: number;
  readonly settings: BackupSettings;
  /** The database, if it is known to exist. */
  readonly database: Database | undefined;
  /** Whether the tenant still has the database, and wants it backed up. */
  readonly keepsLast: boolean;
}

/** Returns when each of one tenant's backups of one database expires, in milliseconds since the epoch. */
export function expiryTimes(
  backups: readonly Backup[],
  retention: Retention,
): Map<Backup, number> {
  const { now, settings: { keepMs }, keepsLast } = retention;
  const sorted = backups.toSorted(newestFirst);
  // A backup that is dated in the future may be older than the others.
  const past = sorted.filter(({ dataTime }) => hasPassed(dataTime, now));
  const last = keepsLast ? [sorted, past].flatMap((each) => lastOf(each, retention)) : [];
  const requested = sorted.filter(({ request }) => request !== undefined);
  const room = MAX_REQUESTED_BACKUPS - requested.filter((each) => last.includes(each)).length;
  const surplus = requested.filter((each) => !last.includes(each)).slice(room);
  return new Map(sorted.map((backup) => {
    if (last.includes(backup)) return [backup, NEVER];
    return [backup, surplus.includes(backup) ? LONG_AGO : Date.parse(backup.dataTime) + keepMs];
  }));
}

/** Returns the newest backup and the newest verified one. Those from before a recovery stay until a later one is proven. */
function lastOf(sorted: readonly Backup[], { database, settings }: Retention): (Backup | undefined)[] {
  const later = sorted.filter((each) => !predatesRecovery(each, database));
  const isProven = later.some((each) => isVerified(each) || !getsTrial(each.database.usedBytes, settings));
  const earlier = isProven ? [] : sorted.filter((each) => !later.includes(each));
  // A database that was created again by hand may be empty, so its backups must not displace those of the dropped one.
  const original = sorted.filter((each) => !each.database.isRecreated);
  return [later, earlier, sorted[0]?.database.isRecreated ? original : []].flatMap((
    each,
  ) => [each[0], each.find(isVerified)]);
}

/** Returns whether a backup is from the lost database whose place this one has taken. */
export function predatesRecovery(backup: Backup, database: Database | undefined): boolean {
  return backup.database.generation < (lastRecovery(database)?.generation ?? 0);
}

/** Returns whether a backup of this database was taken on another server, after a move or a recovery had replaced it. */
export function isOfSuccessor({ database: backedUp }: Backup, { id, transfers }: Database): boolean {
  return backedUp.id !== id && backedUp.generation > (transfers?.generation ?? 0);
}

/** Returns whether the class tries the backups of a database of this size. */
export function getsTrial(usedBytes: number, { verifyIntervalMs, verifyMaxBytes }: BackupSettings): boolean {
  return verifyIntervalMs > 0 && usedBytes <= verifyMaxBytes;
}
