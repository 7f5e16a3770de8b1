/**
 * Sorts a database's objects into backups, and decides which markers count for them. This module does no I/O.
 *
 * One database can have several series. Suppose that cluster A backs up `orders` and is lost, and cluster B recovers
 * `orders` and later purges it. B cannot write to A's folder, so B's end marker must count for A's backups too.
 * Otherwise, the next `orders` would wait for a recovery.
 *
 * A marker that counts too widely is worse: the next `orders` would start empty although its data is still needed. So a
 * marker is checked against the cluster, the time and the timeline of the backups.
 *
 * @module
 */
import { TAG } from "../api/constants.ts";
import { keyText } from "../api/schema.ts";
import type { ListedObject } from "./bucket.ts";
import { DISMISSAL, END_MARKER, FILES, type Folder, type Series, timeInBackupId } from "./layout.ts";
import type { ListedSeries } from "./listing.ts";
import {
  type Backup,
  type Dismissal,
  type EndMarker,
  type Manifest,
  newestFirst,
  type Trial,
} from "./manifest.ts";
import { latestTimeline, plausibleTime, type Timeline, timelineOf } from "./timeline.ts";

/** Whose folder a series is in: this cluster's, that of one in `previousClusters`, or any other's. */
export type Origin = "own" | "previous" | "other";

/** What one cluster's folder has of one database under one resource name. */
export interface SeriesContents extends Series {
  readonly origin: Origin;
  /** With `outdated`, a later list has shown documents that have not been read yet. */
  readonly reading: "unread" | "outdated" | "read";
  /** When the newest backup began, readable or not, in RFC 3339 format. The list alone tells this. */
  readonly lastBackupAt: string | undefined;
  /** When the oldest backup began, likewise. */
  readonly firstBackupAt: string | undefined;
  /** The latest timeline among its manifests, if any can be read. */
  readonly timeline: Timeline | undefined;
  /** Its own markers, readable or not. Times are in milliseconds since the epoch. */
  readonly markers: readonly { readonly time: number; readonly timeline: Timeline | undefined }[];
  /** When this cluster restored the database into a later one. Like a recovery, that branches its history. */
  readonly restoredAt: string | undefined;
  /** Whether the database has a later backup under another name. */
  readonly isRenamed: boolean;
  /** Newest first. With the origin `other`, only the newest is known. */
  readonly backups: readonly Backup[];
  /** The folders whose manifest cannot be read, whose files do not fit it, or that a newer format concerns. */
  readonly unreadable: readonly Folder[];
  /** Whether a document that concerns the series has a newer format. */
  readonly hasNewerFormat: boolean;
  /** The folders without a manifest. */
  readonly incomplete: readonly Folder[];
  /** Set if the database was purged, or was about to be. */
  readonly ended: EndMarker | undefined;
  /**
   * The markers of tenants that no longer need the database. Those from before the last trusted backup or its
   * timeline are omitted.
   */
  readonly dismissals: readonly Dismissal[];
}

/**
 * Returns whether a series was written by this cluster or by one in `previousClusters`. Other series are
 * never restored, but they do prevent a new resource with the same name from starting with an empty database.
 */
export function isTrusted({ origin }: Pick<SeriesContents, "origin">): boolean {
  return origin !== "other";
}

/** Returns whether a series has backups, readable or not, and its database should still exist under this name. */
export function isUnended({ lastBackupAt, ended, isRenamed }: SeriesContents): boolean {
  return lastBackupAt !== undefined && ended === undefined && !isRenamed;
}

/** Returns when the newest backup in these series began, in milliseconds since the epoch, or 0. */
export function lastBackupTime(...series: Pick<SeriesContents, "lastBackupAt">[]): number {
  return Math.max(0, ...series.map(({ lastBackupAt = "" }) => Date.parse(lastBackupAt) || 0));
}

/** Returns when a backup in these series was last restored into another database, like {@linkcode lastBackupTime}. */
export function lastRestoreTime(series: readonly SeriesContents[]): number {
  const restores = series.flatMap(({ dismissals }) => dismissals).filter(({ reason }) =>
    reason === "Restored"
  );
  return Math.max(0, ...restores.map(({ time }) => Date.parse(time)));
}

/** Returns the series with a database's last backup: by timeline where that is known, and otherwise by time. */
export function latestSeries<T extends Pick<SeriesContents, "timeline" | "lastBackupAt">>(
  all: readonly T[],
): T {
  return all.reduce((a, b) => {
    const byTimeline = a.timeline && b.timeline ? b.timeline.start - a.timeline.start : 0;
    return (byTimeline || lastBackupTime(b) - lastBackupTime(a)) > 0 ? b : a;
  });
}

/** Describes all the series of one database. */
export function contentsOf(
  listed: readonly ListedSeries[],
  originOf: (cluster: string) => Origin,
): SeriesContents[] {
  const all = listed.map((series) => {
    const id = newestFolder([...series.objects.values()])?.split("/").at(-1);
    const timelines = [...series.objects.values()]
      .flatMap(({ value }) => (value as Partial<Manifest> | undefined)?.database ?? []).map(timelineOf);
    return {
      ...series,
      origin: originOf(series.place.cluster),
      lastBackupAt: id && timeInBackupId(id),
      timeline: timelines.length === 0 ? undefined : latestTimeline(timelines),
    };
  });

  const trusted = all.filter(isTrusted);
  const contents = all.map((series): SeriesContents => {
    const { place, origin, lastBackupAt, timeline } = series;
    const hasName = (each: ListedSeries) => keyText(each.place) === keyText(place);
    // The series that can show a rename. A rename in an untrusted cluster says nothing about the name elsewhere.
    const history = isTrusted(series) ? trusted : all.filter((each) => each.place.cluster === place.cluster);

    // A cluster writes only to its own folder. Its markers and trial results for another cluster's backups are
    // therefore in its own series with the same name. Only trusted clusters count, or the purge at the end of a
    // rehearsal would end production's backups.
    const recorders = trusted.filter(hasName);
    // A backup from after the marker shows that this series' database has outlived the purge.
    const endedElsewhere = valuesOf<EndMarker>(recorders, END_MARKER)
      .filter((each) => Date.parse(each.time) >= lastBackupTime(series) && !hasGoneOnBeside(series, each));

    return {
      ...place,
      ...sortFolders(series, isTrusted(series) ? recorders : [series]),
      origin,
      reading: readingOf(series),
      lastBackupAt,
      timeline,
      markers: markersOf(series),
      restoredAt: valuesOf<Dismissal>([series], DISMISSAL)[0]?.restoredAt,
      isRenamed: !hasName(latestSeries([series, ...history])),
      ended: [...valuesOf<EndMarker>([series], END_MARKER), ...endedElsewhere].find((each) =>
        covers(each, [series])
      ),
      dismissals: recorders.flatMap((recorder) =>
        valuesOf<Dismissal>([recorder], DISMISSAL).filter((each) => {
          // A later backup voids a dismissal, because the tenant has not decided about that data. But if a lost cluster
          // returns and takes backups, the fact remains that this cluster has restored the database.
          const rivals = recorder.origin === "own" && each.reason === "Restored" ? [recorder] : trusted;
          return Date.parse(each.time) >= lastBackupTime(...rivals) && covers(each, trusted);
        })
      ),
    };
  });

  return contents.map((each) => each.origin === "previous" ? withHeirs(each, contents) : each);
}

/** A marker never ends or dismisses a later timeline than its own. */
function covers(marker: EndMarker | Dismissal, series: readonly Pick<SeriesContents, "timeline">[]): boolean {
  return timelineOf(marker).start >= latestTimeline(series.map(({ timeline }) => timeline)).start;
}

/**
 * Returns whether a series has had backups since the marker's later timeline started. For example, cluster B recovers
 * `orders`, the applications fail back to cluster A, and B purges its version. A's version is still in use.
 */
function hasGoneOnBeside(
  series: Pick<SeriesContents, "timeline" | "lastBackupAt">,
  marker: EndMarker,
): boolean {
  const { start } = timelineOf(marker);
  return series.timeline !== undefined && series.timeline.start < start && lastBackupTime(series) > start;
}

/**
 * Gives each backup of a previous cluster its *heir*: the tenant in this cluster's next backup or marker.
 *
 * Any namespace with the right name may use a previous cluster's backups. Without an heir, a team that later gets the
 * namespace's name could read the data that another team has already taken back.
 */
function withHeirs(previous: SeriesContents, all: readonly SeriesContents[]): SeriesContents {
  const own = all.filter(({ origin }) => origin === "own").flatMap((
    { cluster, backups, ended, dismissals },
  ) => [
    ...backups.map(({ dataTime, database }) => ({ time: dataTime, tags: database.tags })),
    ...(ended === undefined ? [] : [ended]),
    // `dismissals` also has the markers of previous clusters, which name no tenant of this cluster.
    ...dismissals.filter(({ tags }) => tags[TAG.cluster] === cluster),
  ]).sort((a, b) => Date.parse(a.time) - Date.parse(b.time));
  const backups = previous.backups.map((backup) => {
    // An end marker is never dated before the second in which the last backup began.
    const heir = own.find(({ time }) => Date.parse(time) >= Date.parse(timeInBackupId(backup.id))) ??
      // If the backup is newer than all of those, the heir is the tenant of this cluster's later timeline.
      own.findLast((each) => timelineOf(each).start > timelineOf(backup.database).start);
    return { ...backup, heirTags: heir?.tags };
  });
  return { ...previous, backups };
}

/** A marker is unreadable if its cluster has another key. The bucket's clock then tells when it was written. */
function markersOf({ place, objects }: ListedSeries): SeriesContents["markers"] {
  const markers = [END_MARKER, DISMISSAL].flatMap((file) => objects.get(`${place.series}/${file}`) ?? []);
  return markers.map(({ value, writtenAt }) => {
    const marker = value as EndMarker | Dismissal | undefined;
    if (marker === undefined) return { time: writtenAt ?? 0, timeline: undefined };
    return { time: plausibleTime(marker.time, writtenAt), timeline: timelineOf(marker) };
  });
}

/**
 * Returns the objects of a series' newest backup, and its markers. They are enough to determine the
 * database's owner, and whether it was purged. The oldest description, which is not read, tells the series' age.
 */
export function summaryOf<T extends ListedObject>(objects: readonly T[]): T[] {
  const newest = newestFolder(objects);
  const [oldest] = objects.map(({ key }) => key).filter((key) => key.endsWith(FILES.description)).sort();
  return objects.filter(({ key }) =>
    isMarker(key) || key === oldest || (newest !== undefined && key.startsWith(newest))
  );
}

/** Returns whether a backup's folder has the files of its manifest, in their full size. */
export function hasFiles(
  { digests }: Pick<Manifest, "digests">,
  file: (name: keyof typeof FILES) => ListedObject | undefined,
): boolean {
  return file("description") !== undefined && file("dump")?.bytes === digests.dump.bytes &&
    file("privileges")?.bytes === digests.privileges.bytes;
}

/** A backup that a wrong clock dated in the future must not hide later backups, so it counts from its upload. */
function newestFolder(objects: readonly ListedObject[]): string | undefined {
  const suffix = `/${FILES.manifest}`;
  const folders = objects.filter(({ key }) => key.endsWith(suffix)).map(({ key, writtenAt }) => ({
    folder: key.slice(0, -suffix.length),
    time: plausibleTime(timeInBackupId(key.split("/").at(-2)!), writtenAt),
  }));
  return folders.sort((a, b) => a.time - b.time || (a.folder < b.folder ? -1 : 1)).at(-1)?.folder;
}

function readingOf({ objects, wasRead }: ListedSeries): SeriesContents["reading"] {
  if (!wasRead) return "unread";
  return objects.values().some(({ isUnread }) => isUnread) ? "outdated" : "read";
}

/** Returns the valid documents that these series have at a relative path. */
function valuesOf<T>(series: readonly ListedSeries[], path: string): T[] {
  return series.flatMap(({ place, objects }) => objects.get(`${place.series}/${path}`)?.value as T ?? []);
}

/**
 * Sorts a series' folders by what may be done with them. The sweep removes `incomplete` folders, but never `unreadable`
 * ones. `recorders` are the series that can hold markers and trial results for these backups.
 */
function sortFolders({ place, objects }: ListedSeries, recorders: readonly ListedSeries[]) {
  const ids = new Set(
    objects.keys().flatMap((key) => key.slice(place.series.length + 1).split("/").slice(0, -1)),
  );
  const [backups, unreadable, incomplete]: [Backup[], Folder[], Folder[]] = [[], [], []];
  const newer = recorders.flatMap(({ objects }) => [...objects.values().filter(({ isNewer }) => isNewer)]);
  const sorted = [...ids].sort();

  for (const id of sorted) {
    const file = (name: keyof typeof FILES) => objects.get(`${place.series}/${id}/${FILES[name]}`);
    const folder = { ...place, id, folder: `${place.series}/${id}`, writtenAt: file("dump")?.writtenAt };
    const entry = file("manifest");
    const manifest = entry?.value as Manifest | undefined;
    // After a rollback, this operator cannot know what a newer document says about the backup.
    if (newer.some((each) => concerns(each, id))) unreadable.push(folder);
    else if (manifest !== undefined && hasFiles(manifest, file)) {
      const trials = valuesOf<Trial>(recorders, `${id}/${FILES.trial}`);
      const [trial] = trials.sort((a, b) => Date.parse(b.time) - Date.parse(a.time));
      backups.push({ ...manifest, ...folder, trial });
    } else if (entry === undefined) {
      // A folder that holds the trial result for another cluster's backup has no manifest, but is no failed attempt.
      const isElsewhere = recorders.some((each) =>
        each.objects.has(`${each.place.series}/${id}/${FILES.manifest}`)
      );
      if (!isElsewhere) incomplete.push(folder);
    } else if (!entry.isUnread) unreadable.push(folder);
  }

  return {
    backups: backups.sort(newestFirst),
    unreadable,
    incomplete,
    hasNewerFormat: newer.length > 0,
    firstBackupAt: sorted[0] && timeInBackupId(sorted[0]),
  };
}

/** Returns whether a document can say something about the backup with this ID. A marker concerns all earlier ones. */
function concerns({ key, writtenAt = Infinity }: ListedObject, id: string): boolean {
  return isMarker(key) ? Date.parse(timeInBackupId(id)) <= writtenAt : key.includes(`/${id}/`);
}

function isMarker(key: string): boolean {
  return key.endsWith(END_MARKER) || key.endsWith(DISMISSAL);
}
