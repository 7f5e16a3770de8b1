/**
 * Decides what to remove of one database's backups. This module does no I/O.
 *
 * A backup can be the last copy of the data, so age alone never removes it. If the server of `orders` has been lost for
 * a month, its backups are all too old, but a recovery needs them. Backups therefore expire only if a server still has
 * the database, or an *end marker* in the bucket says that the operator purged it.
 *
 * @module
 */
import type { BackupSettings } from "../../api/backups.ts";
import { backupIdOf } from "../../api/point_names.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { isOpen } from "../../api/transfer.ts";
import type { SeriesContents } from "../../backups/series.ts";
import { DISMISSAL, END_MARKER, type Folder, type Series } from "../../backups/layout.ts";
import type { Backup } from "../../backups/manifest.ts";
import type { Database } from "../../providers/provider.ts";
import {
  backupPolicyOf,
  expiryTimes,
  isBackupOf,
  isOfSuccessor,
  tenantIn,
} from "../../resource/model/backups.ts";
import { isTerminating } from "../../resource/model/resource.ts";
import { specOf } from "../../resource/model/spec.ts";
import { phaseTime, REQUEST_EXPIRY_MS } from "../../resource/model/transfer.ts";
import type { ClassScope } from "../scope.ts";

/** What is known about one database that has objects in the bucket. Times are in milliseconds. */
export interface BackedUpDatabase {
  /** The database's series in this cluster's folder, one for each name that its resources have had. */
  readonly series: readonly SeriesContents[];
  /**
   * Whether another cluster's folder may have backups of the database. This cluster's markers also apply to
   * those backups, so they are still needed when its own backups are gone.
   */
  readonly hasBackupsElsewhere: boolean;
  /** The database, if a server was seen to have its data. It can be locked or retained. */
  readonly database: Database | undefined;
  /** The resource in the database's owner tag, if that exists. */
  readonly resource: ExternalDatabase | undefined;
  readonly scope: Pick<ClassScope, "includes" | "recovery">;
  readonly settings: BackupSettings;
  readonly now: number;
}

/** What to remove from the bucket, unless it {@linkcode isInUse}. */
export interface Expiry {
  readonly backups: readonly Backup[];
  /** What failed attempts and interrupted removals have left. */
  readonly leftovers: readonly Folder[];
  /**
   * The markers to delete, because the database is in use again or has no backups left. Some may not exist.
   */
  readonly markers: readonly { readonly series: Series; readonly file: string }[];
}

/** Returns what has expired. A class removes only what it has written in this cluster. */
export function expiryOf(
  { series, hasBackupsElsewhere, database, resource, scope, settings, now }: BackedUpDatabase,
): Expiry {
  // Classes can share a cluster's folder. Another class's backups and end markers are not this class's to act on.
  const ownIn = (each: SeriesContents) => each.backups.filter((backup) => scope.includes(backup.database));
  // With `keepsLast`, the last good backups stay at any age.
  const expired = (backups: Backup[], keepsLast: boolean, ended: SeriesContents[] = []) =>
    [...expiryTimes(backups, { now, settings, database, keepsLast, ended, hasBackupsElsewhere })]
      .filter(([, at]) => at <= now)
      .map(([backup]) => backup);
  const ended = series.filter((each) => each.ended !== undefined && scope.includes(each.ended));
  const markers = [
    ...ended.map((series) => ({ series, file: END_MARKER })),
    ...series.map((series) => ({ series, file: DISMISSAL })),
  ];

  // No server was seen to have the data. Without an end marker, the database may be lost and await a recovery.
  if (database === undefined) {
    return {
      backups: expired(ended.flatMap(ownIn), false, ended),
      leftovers: ended.flatMap(({ incomplete }) => incomplete),
      // A marker goes last. Without it, the remaining backups would look like a lost database that awaits recovery.
      markers: markers.filter(({ series }) =>
        !hasBackupsElsewhere && series.lastBackupAt === undefined && series.incomplete.length === 0
      ),
    };
  }

  // Suppose that `orders` was recovered on server B, and now only its outdated database on server A is seen. B's
  // backups are `later`. The last good ones stay, whatever the policy of A's database.
  const { own = [], later = [] } = Object.groupBy(
    series.flatMap(ownIn),
    (each) => isOfSuccessor(each, database) ? "later" : "own",
  );
  const current = own.filter((backup) => isBackupOf(tenantIn(database), backup, scope.recovery, [database]));
  // A locked or retained database has no resource, and keeps its last backups.
  const isWanted = resource === undefined || backupPolicyOf(resource) === "Scheduled";
  // The end marker is written before the drop, so it stays while the database is locked or is being deleted.
  const isBack = resource !== undefined && !isTerminating(resource) && database.state === "Available";
  return {
    backups: [
      ...expired(later, true),
      ...expired(current, isWanted),
      // An earlier tenant's backups, as from before an adoption. They all expire.
      ...expired(own.filter((each) => !current.includes(each)), false),
    ],
    // A failed attempt has no manifest to name its class, so the database's own tags decide.
    leftovers: scope.includes(database) ? series.flatMap(({ incomplete }) => incomplete) : [],
    markers: isBack ? markers : [],
  };
}

/** Returns whether a resource is writing or reading a backup, or is about to read it. */
export function isInUse({ id, namespace }: Folder, object: ExternalDatabase, now: number): boolean {
  if (object.metadata.namespace !== namespace) return false;
  const { transfer, internal, endpoint } = object.status ?? {};
  const isRecent = (time = "") => now - phaseTime({ time }) < REQUEST_EXPIRY_MS;

  // A new resource is to be filled from this backup, and its copy may not have begun yet.
  if (
    backupIdOf(specOf(object).restoreFrom?.point) === id && endpoint === undefined &&
    isRecent(object.metadata.creationTimestamp)
  ) {
    return true;
  }

  return [transfer, internal?.scheduledTransfer].some((each) => {
    // The check has passed, and the request for the restore itself may follow.
    if (each?.phase === "Checked") return each.source?.backup === id && isRecent(each.time);
    // A running backup has no manifest yet, so it looks like a failed attempt. A restore or a trial reads its source.
    return isOpen(each) && (each.backup === id || each.source.backup === id);
  });
}
