/**
 * Decides what to remove of one database's backups. This module does no I/O.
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
  const ownIn = (each: SeriesContents) => each.backups.filter((backup) => scope.includes(backup.database));
  const expired = (backups: Backup[], keepsLast: boolean, ended: SeriesContents[] = []) =>
    [...expiryTimes(backups, { now, settings, database, keepsLast, ended, hasBackupsElsewhere })]
      .filter(([, at]) => at <= now)
      .map(([backup]) => backup);
  const ended = series.filter((each) => each.ended !== undefined && scope.includes(each.ended));
  const markers = [
    ...ended.map((series) => ({ series, file: END_MARKER })),
    ...series.map((series) => ({ series, file: DISMISSAL })),
  ];
  if (database === undefined) {
    return {
      backups: expired(ended.flatMap(ownIn), false, ended),
      leftovers: ended.flatMap(({ incomplete }) => incomplete),
      markers: markers.filter(({ series }) =>
        !hasBackupsElsewhere && series.lastBackupAt === undefined && series.incomplete.length === 0
      ),
    };
  }
  // A lost database that has returned must not decide about the backups of the one that replaced it.
  const { own = [], later = [] } = Object.groupBy(
    series.flatMap(ownIn),
    (each) => isOfSuccessor(each, database) ? "later" : "own",
  );
  const current = own.filter((backup) => isBackupOf(tenantIn(database), backup, scope.recovery, [database]));
  const isWanted = resource === undefined || backupPolicyOf(resource) === "Scheduled";
  const isBack = resource !== undefined && !isTerminating(resource) && database.state === "Available";
  return {
    backups: [
      ...expired(later, true),
      ...expired(current, isWanted),
      ...expired(own.filter((each) => !current.includes(each)), false),
    ],
    leftovers: scope.includes(database) ? series.flatMap(({ incomplete }) => incomplete) : [],
    markers: isBack ? markers : [],
  };
}

/** Returns whether a resource is writing or reading a backup, or is about to read it. */
export function isInUse({ id, namespace }: Folder, object: ExternalDatabase, now: number): boolean {
  if (object.metadata.namespace !== namespace) return false;
  const { transfer, internal, endpoint } = object.status ?? {};
  const isRecent = (time = "") => now - phaseTime({ time }) < REQUEST_EXPIRY_MS;
  if (
    backupIdOf(specOf(object).restoreFrom?.point) === id && endpoint === undefined &&
    isRecent(object.metadata.creationTimestamp)
  ) {
    return true;
  }
  return [transfer, internal?.scheduledTransfer].some((each) => {
    if (each?.phase === "Checked") return each.source?.backup === id && isRecent(each.time);
    return isOpen(each) && (each.backup === id || each.source.backup === id);
  });
}
