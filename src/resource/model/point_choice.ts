/**
 * Chooses a database's newest data by its history, or nothing. Only a person may choose older data.
 *
 * The latest backup does not always have that data. Suppose that cluster A is lost, and `orders` is recovered in
 * cluster B. If A comes back, it goes on backing up its outdated `orders`, which lacks everything written in B.
 *
 * - A *timeline* is one branch of that history. They are ordered by their start. See `backups/timeline.ts`.
 * - A timeline's *end* is its newest point or, until it has one, the point that it began with.
 * - A cluster is *listed* if it is this one, or in the class's `previousClusters`.
 *
 * The candidate is the end of the latest timeline among the resource's own and the listed clusters'. A database that
 * was purged or skipped awaits no choice; `backups/series.ts` decides that. Times are in milliseconds since the epoch.
 *
 * @module
 */
import { backupIdOf } from "../../api/point_names.ts";
import { includes, latestTimeline, type Timeline } from "../../backups/timeline.ts";
import { hasPassed } from "./backups.ts";

/** Why a point is not chosen. */
export type Flaw =
  // A person can still request these.
  | "emptied"
  | "predatesRestore"
  | "trialFailed"
  | "needsAdministrator"
  | "recreated"
  | "future"
  // These cannot be loaded.
  | "unreadable"
  | "newerFormat"
  | "otherTenant"
  | "missing";

/** Something that a cluster has left of a database. */
export interface Evidence {
  readonly cluster: string;
  readonly time: number;
  /** Unset if it cannot be read, or is of another database with the same name. Only its time then orders it. */
  readonly timeline: Timeline | undefined;
}

/** A backup in a listed cluster's folder, or the database that a move left behind. */
export interface Point extends Evidence {
  readonly name: string;
  /** The date that it claims, in RFC 3339 format. */
  readonly dataTime: string;
  readonly server?: string | undefined;
  readonly empty?: boolean;
  readonly flaw?: Flaw | undefined;
}

/** A sign that an unlisted cluster has used the database. */
export interface UnlistedEvidence extends Evidence {
  /** After a `restore`, the data lives on in another database, whose backups are not part of this history. */
  readonly kind: "backup" | "backupOfPurged" | "marker" | "restore";
}

/** All that is known about one database. */
export interface DatabaseHistory {
  readonly now: number;
  /** Newest first. */
  readonly points: readonly Point[];
  /** The resource's timeline. A new resource has none. */
  readonly own?: Timeline | undefined;
  /** The last backup of that timeline that the resource's status has seen. */
  readonly lastBackup?: Pick<Point, "name" | "time"> | undefined;
  /** The last backup of each other database of this name that has gone on beside this one. */
  readonly revived?: readonly Point[];
  readonly unlisted?: readonly UnlistedEvidence[];
  /** The folders that may be a cluster's, and cannot be listed. */
  readonly unlistableFolders?: readonly string[];
  /** The listed clusters that have no folder. */
  readonly missingClusters?: readonly string[];
}

/** A cluster that may have newer data than the end. */
export type Doubt =
  | { readonly cluster: string; readonly reason: "unlistable" | "noFolder" }
  | { readonly cluster: string; readonly reason: "used"; readonly time: number };

/** The choice if no cluster is in doubt. */
export type Verdict =
  | { readonly outcome: "chosen"; readonly point: Point }
  | { readonly outcome: "none" }
  /** `points` has what a person can choose from, newest first. A missing point may have no known name. */
  | {
    readonly outcome: "flawed";
    readonly flaw: Flaw;
    readonly name: string | undefined;
    readonly points: readonly Point[];
  }
  /** Unlisted clusters have continued the data, so the end is outdated unless they only rehearsed. */
  | { readonly outcome: "takenOver"; readonly by: readonly Evidence[] }
  /** Only a person knows where the applications wrote. The latest timeline's end is first. */
  | { readonly outcome: "forked"; readonly ends: readonly Point[] };

/** With `blocked`, `otherwise` applies once a person has dismissed every doubt with `--ignore-cluster`. */
export type PointChoice =
  | Verdict
  | { readonly outcome: "blocked"; readonly doubts: readonly Doubt[]; readonly otherwise: Verdict };

/** Returns the point with a database's newest data, or why a person must decide. */
export function choosePoint(history: DatabaseHistory): PointChoice {
  const latest = latestTimeline([history.own, ...history.points.map(({ timeline }) => timeline)]);
  const end = endOf(history, latest);
  const verdict = verdictOn(history, latest, end);
  // A takeover is not offered as a doubt, because `--ignore-cluster` does not dismiss it.
  const takers = verdict.outcome === "takenOver" ? verdict.by.map(({ cluster }) => cluster) : [];
  const doubts = doubtsAbout(history, latest, end).filter(({ cluster }) => !takers.includes(cluster));
  return doubts.length === 0 ? verdict : { outcome: "blocked", doubts, otherwise: verdict };
}

/** Returns the choice that remains if every doubt is dismissed. */
export function verdictOf(choice: PointChoice): Verdict {
  return choice.outcome === "blocked" ? choice.otherwise : choice;
}

function doubtsAbout(history: DatabaseHistory, latest: Timeline, end: Point | undefined): Doubt[] {
  const { own, points, unlisted = [], unlistableFolders = [], missingClusters = [] } = history;
  // Backups of the resource's own timeline show that this is the bucket that its database used.
  const hasOwnBackups = own !== undefined && points.some((each) => isOn(own, each) && isBackup(each));
  const uses = unlisted.filter(({ kind, timeline, time }) => {
    // The other cluster went on with a timeline that the resource has already left.
    if (timeline && own && timeline.start < own.start) return false;
    // The other cluster started a later timeline and has not purged it, so applications may be writing there.
    const mayBeInUse = kind === "backup" || kind === "restore";
    if (timeline && timeline.start > latest.start && mayBeInUse) return true;
    return end === undefined || time >= end.time;
  });
  return [
    ...unlistableFolders.map((cluster): Doubt => ({ cluster, reason: "unlistable" })),
    ...hasOwnBackups ? [] : missingClusters.map((cluster): Doubt => ({ cluster, reason: "noFolder" })),
    ...lastOfEachCluster(uses).map(({ cluster, time }): Doubt => ({ cluster, reason: "used", time })),
  ];
}

/** The first rule that applies decides. */
function verdictOn(history: DatabaseHistory, latest: Timeline, end: Point | undefined): Verdict {
  const { own, lastBackup, now } = history;
  const points = history.points.filter((each) => isInHistory(latest, each));
  const flawed = (flaw: Flaw, name?: string): Verdict => ({ outcome: "flawed", flaw, name, points });

  // The status has seen a backup that the bucket now lacks, so choosing the end would silently load older data.
  // A time in the future is ignored, because no newer backup would count as later.
  if (own && lastBackup && lastBackup.time <= now && lacks(history, own, lastBackup)) {
    return flawed("missing", lastBackup.name);
  }
  if (end === undefined) {
    return history.points.length === 0 ? { outcome: "none" } : flawed("missing", latest.origin?.point);
  }

  // An unlisted cluster has continued from data newer than the end, as after a migration.
  const by = takersOf(history, latest, end);
  if (by.length > 0) return { outcome: "takenOver", by };

  // Two versions of the database have been running, and either may have the applications' last writes.
  const rivals = rivalsOf(history, latest);
  const revived = own === undefined ? history.revived?.filter(({ time }) => time > latest.start) ?? [] : [];
  if (rivals.length + revived.length > 0) {
    return {
      outcome: "forked",
      ends: [end, ...rivals.flatMap((each) => endOf(history, each) ?? []), ...revived],
    };
  }

  // A flaw comes last, because its advice would hide a takeover or a fork.
  const { flaw, name } = unreadableRival(history, latest) ?? end;
  return flaw === undefined ? { outcome: "chosen", point: end } : flawed(flaw, name);
}

/**
 * Returns a timeline's end. A later point whose timeline is unknown may belong to it, and so takes its place.
 * A backup that is dated in the future has the `time` at which the bucket wrote it, so a later one replaces it.
 */
function endOf({ points, now }: DatabaseHistory, timeline: Timeline): Point | undefined {
  const known = points.find((each) => isOn(timeline, each)) ??
    points.find((each) => isOrigin(timeline, each));
  const since = known?.time ?? timeline.origin?.time ?? timeline.start;
  const end = points.find((each) => each.timeline === undefined && each.time >= since) ?? known;
  if (end === undefined || hasPassed(end.dataTime, now)) return end;
  return { ...end, flaw: end.flaw ?? "future" };
}

function isOrigin({ origin }: Timeline, { name, timeline, time }: Point): boolean {
  if (origin === undefined) return false;
  if (origin.point !== undefined) return name === origin.point;
  // A takeover began with live data. The backups of the earlier timeline until that moment come closest.
  return timeline?.start === origin.timeline && time <= origin.time;
}

/** Returns whether the bucket has neither a backup of a timeline, nor anything later of it. */
function lacks(
  { points }: DatabaseHistory,
  timeline: Timeline,
  backup: Pick<Point, "name" | "time">,
): boolean {
  return !points.some((each) =>
    each.name === backup.name || (isOn(timeline, each) && each.time > backup.time)
  );
}

/**
 * Returns the unlisted clusters' backups that continue from data newer than the end, as after a migration. A cluster
 * that only rehearses a recovery does not count, because it begins with the end or with older data.
 */
function takersOf({ unlisted = [] }: DatabaseHistory, latest: Timeline, end: Point): Evidence[] {
  return lastOfEachCluster(unlisted.filter(({ kind, timeline, time }) => {
    if (kind === "marker" || timeline === undefined || timeline.start < latest.start) return false;
    if (timeline.start === latest.start) return time > end.time;
    // An older timeline's data is not later than the end, whatever its time.
    const { origin } = timeline;
    return origin !== undefined && origin.timeline >= latest.start && origin.time > end.time;
  }));
}

/** Returns the timelines that the applications may have used instead of the latest. */
function rivalsOf({ own, points }: DatabaseHistory, latest: Timeline): Timeline[] {
  // A resource knows its timeline, so it has a fork only if another is later. A new resource has only the backups to
  // go by.
  if (own !== undefined) return own.start < latest.start ? [own] : [];
  const timelines = wentOnAfter(latest, points).flatMap(({ timeline }) => timeline ?? []);
  return [...new Map(timelines.map((each) => [each.start, each])).values()];
}

/** For a new resource, returns a cluster's last backup if it cannot be read, and so may be of a later timeline. */
function unreadableRival({ own, points }: DatabaseHistory, latest: Timeline): Point | undefined {
  if (own !== undefined) return undefined;
  return lastOfEachCluster(points)
    .find(({ flaw, time }) => (flaw === "unreadable" || flaw === "newerFormat") && time > latest.start);
}

/** Returns what older timelines have written since this one started. */
export function wentOnAfter<T extends Evidence>(later: Timeline, all: readonly T[]): T[] {
  // A wrong clock can have put the start after the timeline's own backups.
  const since = Math.min(later.start, ...all.filter((each) => isOn(later, each)).map(({ time }) => time));
  return all.filter(({ timeline, time }) =>
    timeline !== undefined && timeline.start < later.start && time > since
  );
}

/** Returns whether a point is, or may be, part of a timeline's history. */
export function isInHistory(of: Timeline, { timeline, time }: Evidence): boolean {
  return timeline === undefined || includes(of, timeline, time);
}

/** Returns whether something is known to be of this very timeline. */
export function isOn({ start }: Timeline, { timeline }: Evidence): boolean {
  return timeline?.start === start;
}

/** Returns whether a point is in the bucket. */
export function isBackup({ name }: Point): boolean {
  return backupIdOf(name) !== undefined;
}

function lastOfEachCluster<T extends Evidence>(all: readonly T[]): T[] {
  const newestFirst = all.toSorted((a, b) => b.time - a.time);
  return [...Map.groupBy(newestFirst, ({ cluster }) => cluster).values()].map(([last]) => last!);
}
