/**
 * Decides which tenant may use a backup, and how long the backup is kept.
 *
 * Age alone must not decide. If the backups of `orders` have been failing for weeks, or have been empty since someone
 * dropped its tables, the last good backup would expire. See "Expiry" in docs/reference/backups.md.
 *
 * @module
 */
import { type BackupSettings, MAX_REQUESTED_BACKUPS, type TrialKind } from "../../api/backups.ts";
import type { ClassRecovery } from "../../api/class_schema.ts";
import { TAG } from "../../api/constants.ts";
import { firstIdOf, isSameDatabase } from "../../api/provider_id.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import {
  type Backup,
  hadFullTrial,
  hasData,
  isVerified,
  newestFirst,
  wasScheduled,
} from "../../backups/manifest.ts";
import { CLOCK_SKEW_MS } from "../../backups/timeline.ts";
import { lastRecovery } from "../../providers/database.ts";
import type { Database } from "../../providers/provider.ts";
import { LONG_AGO, NEVER } from "../../util/clock.ts";
import { monthlyBackups, type MonthlyRetention, wasShortLived } from "./monthly_backups.ts";
import { specOf } from "./spec.ts";
import { tenancyOf, type Tenant, wasUndeletedFrom } from "./tenancy.ts";

/** Returns `spec.backupPolicy`, or its default. */
export function backupPolicyOf(object: ExternalDatabase): "Scheduled" | "None" {
  return specOf(object).backupPolicy ?? "Scheduled";
}

/**
 * Returns whether a backup belongs to the tenant. Its tags are checked by the rules for a database that no
 * resource is using, as a snapshot's are.
 *
 * A backup from before the namespace was re-created has the old namespace's UID. It also belongs to the
 * tenant if one of the `known` databases shows that the tenant has since undeleted the database that was
 * backed up.
 *
 * Any namespace with the right name inherits a previous cluster's backups, even if another team has that name by now.
 * So once a tenant has taken the database in this cluster, that tenant's tags (`heirTags`) must pass too.
 */
export function isBackupOf(
  tenant: Tenant & { readonly namespaceUid: string },
  { database, heirTags }: Backup,
  recovery: ClassRecovery | undefined,
  known: readonly Pick<Database, "id" | "tags">[],
): boolean {
  const isTenants = (tags: Database["tags"]) => {
    // The `lost-by` tag keeps this cluster from taking a database back from another cluster. Reading the other
    // cluster's backups takes nothing away, so ignore the tag.
    const judged = tags[TAG.cluster] === tenant.clusterId ? tags : { ...tags, [TAG.lostBy]: "" };
    return tenancyOf(judged, true, tenant, recovery) !== undefined;
  };
  const mayUse = (tags: Database["tags"]) =>
    isTenants(tags) ||
    known.some((later) =>
      wasUndeletedFrom(later.tags, tags) && isSameDatabase(firstIdOf(later), firstIdOf(database)) &&
      isTenants(later.tags)
    );
  return mayUse(database.tags) && (heirTags === undefined || mayUse(heirTags));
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

/** What decides when backups expire. */
export interface Retention extends MonthlyRetention {
  /** The database, if it is known to exist. */
  readonly database: Database | undefined;
}

/** Returns when each of one tenant's backups of one database expires, in milliseconds since the epoch. */
export function expiryTimes(
  backups: readonly Backup[],
  retention: Retention,
): Map<Backup, number> {
  const { now, settings: { keepMs, monthlyAfterMs = keepMs }, keepsLast } = retention;
  const sorted = backups.toSorted(newestFirst);

  // A wrong clock can date an old backup in the future. It then seems the newest, and the truly newest backup would
  // expire. So the backups to keep are chosen both with and without such backups.
  const past = sorted.filter(({ dataTime }) => hasPassed(dataTime, now));
  const kept = new Set(keepsLast ? [sorted, past].flatMap((each) => keptAtAnyAge(each, retention)) : []);

  // Users can request any number of backups. Beyond the limit, the oldest that are not in `kept` expire at once.
  const requested = sorted.filter((each) => !wasScheduled(each));
  const room = Math.max(0, MAX_REQUESTED_BACKUPS - requested.filter((each) => kept.has(each)).length);
  const surplus = requested.filter((each) => !kept.has(each)).slice(room);

  const unreplaced = new Set(keepsLast ? keptUntilTrial(sorted, retention) : []);
  const monthly = monthlyBackups(backups, retention);
  const final = finalBackup(sorted, retention);
  const afterGaps = keptAfterGaps(backups, retention);
  return new Map(sorted.map((backup) => {
    if (kept.has(backup) || unreplaced.has(backup)) return [backup, NEVER];
    if (backup === final) return [backup, Date.parse(backup.dataTime) + keepMs];
    if (surplus.includes(backup)) return [backup, LONG_AGO];
    const lifeMs = monthly.has(backup) ? keepMs : monthlyAfterMs;
    return [backup, Math.max(Date.parse(backup.dataTime) + lifeMs, afterGaps.get(backup) ?? LONG_AGO)];
  }));
}

/**
 * Returns until when the last good backups from before each *gap* stay. A gap is over two intervals between backups.
 *
 * Suppose that the backups of `orders` stopped three weeks ago. Someone deletes rows, and repairs the backups in order
 * to restore. The first new backup has the damage, and all the others are older than `keep`.
 */
export function keptAfterGaps(backups: readonly Backup[], retention: Retention): Map<Backup, number> {
  const { now, settings: { intervalMs, keepMs, monthlyAfterMs = keepMs }, keepsLast } = retention;
  const times = new Map<Backup, number>();
  if (!keepsLast) return times;
  const isGap = (from: Backup, end: number) => end - Date.parse(from.dataTime) > 2 * intervalMs;
  const all = backups.filter(({ dataTime }) => hasPassed(dataTime, now)).sort(newestFirst);
  // Weeks of empty or unloadable backups are a gap too.
  const usable = all.filter((each) => hasData(each) && each.trial?.error === undefined);

  for (const sorted of [all, usable]) {
    for (let index = 1; index < sorted.length; index++) {
      const end = Date.parse(sorted[index - 1]!.dataTime);
      if (!isGap(sorted[index]!, end)) continue;
      // A backup from one interval before the end would stay this long, so removing expired backups extends nothing.
      const until = end - intervalMs + monthlyAfterMs;
      const earlier = sorted.slice(index);
      for (const good of [earlier.find(hasData), earlier.find(isVerified)]) {
        if (good !== undefined) times.set(good, Math.max(until, times.get(good) ?? LONG_AGO));
      }
    }
  }

  // While every new backup fails its trial, the gap has no end yet. The last usable backup must last until it has one.
  const [lastUsable] = usable;
  const areTrialsFailing = lastUsable !== undefined && lastUsable !== all.find(hasData);
  if (areTrialsFailing && isGap(lastUsable, now)) times.set(lastUsable, NEVER);
  return times;
}

/**
 * Returns a purged database's last backup with data, which stays for all of `keep` even if it is not a monthly
 * backup. A short-lived database, such as a pull request's preview, has no such backup.
 */
function finalBackup(sorted: readonly Backup[], retention: Retention): Backup | undefined {
  const isPurged = retention.database === undefined && retention.ended.length > 0;
  if (!isPurged || wasShortLived(retention)) return undefined;
  return sorted.find(hasData);
}

/** Returns the backups for which no newer one can stand in. `sorted` has the newest first. */
function keptAtAnyAge(sorted: readonly Backup[], { database, settings }: Retention): (Backup | undefined)[] {
  const current = sorted.filter((each) => !predatesRecovery(each, database));
  const kept = [current[0], current.find(isVerified)];
  // The schedule counts from the last scheduled backup, which a requested backup does not replace.
  kept.push(sorted.find(wasScheduled));
  // The database may have been emptied by mistake.
  kept.push(sorted.find(hasData));
  // A schema trial loads no rows. It must not hide a failed full trial, or let the last backup with proven rows expire.
  if (hasFullTrials(settings)) {
    kept.push(current.find(hadFullTrial));
    kept.push(sorted.filter(hadFullTrial).find(isVerified));
  }
  // A database that was created again by hand may lack the data of the dropped one.
  if (sorted[0]?.database.isRecreated) {
    const original = sorted.filter((each) => !each.database.isRecreated);
    kept.push(original.find(hasData), original.find(isVerified));
  }
  return kept;
}

/**
 * Returns the backups from before a recovery that must stay, because no newer backup has passed a trial yet. If
 * trials are off, any newer backup is enough.
 */
function keptUntilTrial(backups: readonly Backup[], { database, settings }: Retention): Backup[] {
  const { earlier = [], later = [] } = Object.groupBy(
    backups,
    (each) => predatesRecovery(each, database) ? "earlier" : "later",
  );
  return later.some((each) => isVerified(each) || settings.verifyIntervalMs === 0) ? [] : earlier;
}

/** Returns whether a backup is from the lost database whose place this one has taken. */
export function predatesRecovery(backup: Backup, database: Database | undefined): boolean {
  return backup.database.generation < (lastRecovery(database)?.generation ?? 0);
}

/** Returns whether a backup of this database was taken on another server, after a move or a recovery had replaced it. */
export function isOfSuccessor({ database: backedUp }: Backup, { id, transfers }: Database): boolean {
  return backedUp.id !== id && backedUp.generation > (transfers?.generation ?? 0);
}

/** Returns whether the class loads the rows of any backups. */
export function hasFullTrials({ verifyIntervalMs, verifyMaxBytes }: BackupSettings): boolean {
  return verifyIntervalMs > 0 && verifyMaxBytes > 0;
}

/** Returns the kind of trial that a backup can get, if any. */
export function trialKindOf(backup: Backup, settings: BackupSettings): TrialKind | undefined {
  if (settings.verifyIntervalMs === 0 || !hasData(backup)) return undefined;
  // The backup has objects that only an administrator can create, so the operator cannot load it.
  if (backup.obstacle?.needsAdministrator) return undefined;
  if (!hasFullTrials(settings)) return "Schema";
  if (backup.database.usedBytes <= settings.verifyMaxBytes) return "Full";
  // If this backup had a full trial, the size limit was lowered since. A schema trial would overwrite that result.
  return hadFullTrial(backup) ? undefined : "Schema";
}
