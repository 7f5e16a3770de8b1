/**
 * Turns the series in a bucket into the input of `choosePoint`.
 *
 * A *series* is one cluster's folder for one database. Besides backups, it can hold *markers*, which record that the
 * database was purged or is no longer needed. See `point_choice.ts` for the other terms.
 *
 * @module
 */
import { BACKUP_PREFIX } from "../../api/backups.ts";
import { serverOf } from "../../api/provider_id.ts";
import { type Folder, timeInBackupId } from "../../backups/layout.ts";
import { type Backup, hasData } from "../../backups/manifest.ts";
import { isTrusted, type SeriesContents } from "../../backups/series.ts";
import { plausibleTime, timelineOf } from "../../backups/timeline.ts";
import { rfc3339 } from "../../util/clock.ts";
import type { Flaw, Point, UnlistedEvidence } from "./point_choice.ts";

/** A backup's ID has whole seconds, so the backup can have begun this much later than its ID says. */
const ID_ROUNDING_MS = 999;

/** Returns the backups of these series, readable or not, newest first. */
export function pointsIn(
  all: readonly SeriesContents[],
  flawOf: (backup: Backup) => Flaw | undefined = () => undefined,
): Point[] {
  return all.flatMap(({ cluster, backups, unreadable, hasNewerFormat }) => [
    ...backups.map((backup) => readablePoint(cluster, backup, flawOf(backup))),
    ...unreadable.map((folder) =>
      unreadablePoint(cluster, folder, hasNewerFormat ? "newerFormat" : "unreadable")
    ),
  ]).sort((a, b) => b.time - a.time);
}

function readablePoint(cluster: string, backup: Backup, flaw: Flaw | undefined): Point {
  return {
    cluster,
    name: BACKUP_PREFIX + backup.id,
    dataTime: rfc3339(Date.parse(backup.dataTime)),
    time: plausibleTime(backup.dataTime, backup.writtenAt),
    timeline: timelineOf(backup.database),
    server: backup.database.endpoint ?? serverOf(backup.database.id),
    empty: !hasData(backup),
    flaw,
  };
}

/** Only its ID dates an unreadable backup. It gets the latest possible time, so that no older backup seems newer. */
function unreadablePoint(cluster: string, { id, writtenAt }: Folder, flaw: Flaw): Point {
  const dataTime = timeInBackupId(id);
  const time = plausibleTime(dataTime, writtenAt) + ID_ROUNDING_MS;
  return { cluster, name: BACKUP_PREFIX + id, dataTime, time, timeline: undefined, flaw };
}

/**
 * Returns the backups, markers and restores of other clusters that `previousClusters` does not list. The operator
 * never loads their data, but this evidence shows that this cluster's last backup may not be the newest.
 */
export function unlistedIn(all: readonly SeriesContents[]): UnlistedEvidence[] {
  const unlisted = all.filter((each) => !isTrusted(each));
  return unlisted.flatMap((series) => [
    ...backupEvidence(series),
    ...markerEvidence(series),
    ...restoreEvidence(series),
  ]);
}

function backupEvidence(series: SeriesContents): UnlistedEvidence[] {
  // A database that the other cluster has purged, as after a rehearsal, can no longer be in use there.
  const kind = series.ended === undefined ? "backup" : "backupOfPurged";
  return pointsIn([series]).map((point) => ({ ...point, kind }));
}

function markerEvidence({ cluster, markers }: SeriesContents): UnlistedEvidence[] {
  return markers.map(({ time, timeline }) => ({ kind: "marker", cluster, time, timeline }));
}

/** A restore into another database branches the history, as a recovery does. The branch starts at the restore. */
function restoreEvidence({ cluster, restoredAt }: SeriesContents): UnlistedEvidence[] {
  if (restoredAt === undefined) return [];
  const time = Date.parse(restoredAt);
  return [{ kind: "restore", cluster, time, timeline: { start: time } }];
}

/** Returns when one database was last restored into another, in milliseconds since the epoch, if it ever was. */
export function restoreTimeIn(all: readonly SeriesContents[]): number | undefined {
  const times = all.flatMap(({ restoredAt }) => restoredAt === undefined ? [] : Date.parse(restoredAt));
  return times.length === 0 ? undefined : Math.max(...times);
}
