/**
 * Turns the series in a bucket into the input of `choosePoint`.
 *
 * @module
 */
import { BACKUP_PREFIX } from "../../api/backups.ts";
import { serverOf } from "../../api/provider_id.ts";
import { timeInBackupId } from "../../backups/layout.ts";
import { type Backup, hasData } from "../../backups/manifest.ts";
import { isTrusted, type SeriesContents } from "../../backups/series.ts";
import { plausibleTime, timelineOf } from "../../backups/timeline.ts";
import { rfc3339 } from "../../util/clock.ts";
import type { Flaw, Point, UnlistedEvidence } from "./point_choice.ts";

/** Returns the backups of these series, readable or not, newest first. */
export function pointsIn(
  all: readonly SeriesContents[],
  flawOf: (backup: Backup) => Flaw | undefined = () => undefined,
): Point[] {
  return all.flatMap(({ cluster, backups, unreadable, hasNewerFormat }) => [
    ...backups.map((backup): Point => ({
      cluster,
      name: BACKUP_PREFIX + backup.id,
      dataTime: rfc3339(Date.parse(backup.dataTime)),
      time: plausibleTime(backup.dataTime, backup.writtenAt),
      timeline: timelineOf(backup.database),
      server: backup.database.endpoint ?? serverOf(backup.database.id),
      empty: !hasData(backup),
      flaw: flawOf(backup),
    })),
    ...unreadable.map(({ id, writtenAt }): Point => ({
      cluster,
      name: BACKUP_PREFIX + id,
      dataTime: timeInBackupId(id),
      // An ID has whole seconds, so this is the latest time at which the backup can have begun.
      time: plausibleTime(timeInBackupId(id), writtenAt) + 999,
      timeline: undefined,
      flaw: hasNewerFormat ? "newerFormat" : "unreadable",
    })),
  ]).sort((a, b) => b.time - a.time);
}

/** Returns the backups and markers that unlisted clusters have among these series. */
export function unlistedIn(all: readonly SeriesContents[]): UnlistedEvidence[] {
  return all.filter((each) => !isTrusted(each)).flatMap((series) => {
    const { cluster, ended, markers, restoredAt } = series;
    const restores = restoredAt === undefined ? [] : [Date.parse(restoredAt)];
    const kind = ended === undefined ? "backup" : "backupOfPurged";
    return [
      ...pointsIn([series]).map((each): UnlistedEvidence => ({ ...each, kind })),
      ...markers.map((each): UnlistedEvidence => ({ ...each, cluster, kind: "marker" })),
      // The database that got the data has its backups under another key. They amount to a later timeline.
      ...restores.map((time): UnlistedEvidence => ({
        cluster,
        time,
        timeline: { start: time },
        kind: "backup",
      })),
    ];
  });
}

/** Returns when one database was last restored into another, in milliseconds since the epoch, if it ever was. */
export function restoreTimeIn(all: readonly SeriesContents[]): number | undefined {
  const times = all.flatMap(({ restoredAt }) => restoredAt === undefined ? [] : Date.parse(restoredAt));
  return times.length === 0 ? undefined : Math.max(...times);
}
