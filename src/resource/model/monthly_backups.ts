/**
 * Chooses the one backup of each month that is kept for long. With `monthlyAfter: 14d` and `keep: 365d`, that backup
 * stays for a year, and the others expire after two weeks.
 *
 * The choice is never stored, so an older operator that does not know `monthlyAfter` keeps every backup until `keep`.
 *
 * @module
 */
import type { BackupSettings } from "../../api/backups.ts";
import { TAG } from "../../api/constants.ts";
import { timeInBackupId } from "../../backups/layout.ts";
import { type Backup, hasData, isVerified, newestFirst, wasScheduled } from "../../backups/manifest.ts";
import type { SeriesContents } from "../../backups/series.ts";

const DAY_MS = 86_400_000;
/**
 * A database that is purged within this time of its first backup keeps no monthly one. If this followed
 * `monthlyAfter`, raising that field would erase the backups of purged databases.
 */
const SHORT_LIFE_MS = 30 * DAY_MS;

/** What decides which backups are monthly. */
export interface MonthlyRetention {
  /** In milliseconds since the epoch. */
  readonly now: number;
  readonly settings: BackupSettings;
  /** Whether the tenant still has the database, and wants it backed up. */
  readonly keepsLast: boolean;
  /** If the database was purged, its series that have an end marker. */
  readonly ended: readonly SeriesContents[];
  /** Whether another cluster's folder may have backups of the database, which can be older. */
  readonly hasBackupsElsewhere?: boolean;
}

/** A later trial or backup can still replace a `provisional` choice. */
export type MonthlyChoice = "final" | "provisional";

/** Returns the monthly ones among the backups of one database. */
export function monthlyBackups(
  backups: readonly Backup[],
  retention: MonthlyRetention,
): Map<Backup, MonthlyChoice> {
  const { now, settings, keepsLast, ended } = retention;
  if (settings.monthlyAfterMs === undefined || wasShortLived(retention)) return new Map();

  const oldestFirst = backups.toSorted(newestFirst).reverse();
  const getsTrials = settings.verifyIntervalMs > 0 && ended.length === 0;
  // The next trial tests the newest backup, even if that backup was tested before. Its result can therefore change.
  const nextTried = getsTrials && keepsLast
    ? oldestFirst.findLast(({ dataTime }) => Date.parse(dataTime) <= now)
    : undefined;

  const months = Map.groupBy(oldestFirst.filter(wasScheduled).filter(hasData), monthAndOwner);
  return new Map(
    months.values().map((month) => {
      // Prefer a backup that is known to load. A backup that failed its trial is the last resort.
      const chosen = month.find(isVerified) ?? month.find(isUntried) ?? month[0]!;

      // The status calls a backup monthly only once the choice is final. That is so if no backup can outrank the
      // chosen one (`isBest`), or if the month can get neither another backup nor a trial that changes the order.
      const isBest = isVerified(chosen) ? chosen !== nextTried : isUntried(chosen) && !getsTrials;
      // A backup that began in the month can end on the next day.
      const mayGrow = ended.length === 0 && now < monthStart(chosen.dataTime, 1) + DAY_MS;
      const mayReorder = month.length > 1 && month.some((each) => each === nextTried);
      return [chosen, !isBest && (mayGrow || mayReorder) ? "provisional" : "final"];
    }),
  );
}

function isUntried({ trial }: Backup): boolean {
  return trial === undefined;
}

/**
 * Each tenant, cluster and class gets its own monthly backup. A tenant cannot restore another tenant's backup, and
 * another cluster or class expires its backups by its own settings.
 */
function monthAndOwner({ dataTime, cluster, database: { tags } }: Backup): string {
  return [monthStart(dataTime, 0), cluster, tags[TAG.className], tags[TAG.namespaceUid]].join("/");
}

/** Returns whether the database was purged soon after its first backup, as a pull request's preview is. */
export function wasShortLived({ now, settings, ended, hasBackupsElsewhere }: MonthlyRetention): boolean {
  // The first backup may be in another cluster's folder, so the database's age is unknown.
  if (hasBackupsElsewhere) return false;
  const [oldest] = ended.flatMap(({ backups, unreadable }) => [
    ...backups.map(({ dataTime }) => dataTime),
    ...unreadable.map(({ id }) => timeInBackupId(id)),
  ]).sort();
  if (oldest === undefined) return false;
  // The previous month's backup may have expired, so `oldest` may not be the first. Without this check, every purged
  // database would eventually look short-lived, and lose its last backups early.
  if (monthStart(oldest, -1) + settings.keepMs <= now) return false;
  return ended.every((series) => Date.parse(series.ended!.time) - Date.parse(oldest) < SHORT_LIFE_MS);
}

/** Returns the start of the UTC month that is `offset` months after that of `time`. */
function monthStart(time: string, offset: number): number {
  const date = new Date(time);
  return Date.UTC(date.getUTCFullYear(), date.getUTCMonth() + offset);
}
