/**
 * Gathers the input of `choosePoint` from the statechart's context, for `kubectl edb recover` and `backup/latest`.
 *
 * Several databases can have had the resource's name, as when a resource started empty after its cluster was lost.
 * Each database has its own *key* in the bucket. See `model/point_choice.ts` and `model/evidence.ts` for the other
 * terms. Times are in milliseconds since the epoch.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import {
  asFirstId,
  type FirstId,
  firstIdOf,
  idOnServer,
  recordedFirstId,
  serverOf,
} from "../../api/provider_id.ts";
import { databaseKeyOf } from "../../backups/layout.ts";
import type { Backup } from "../../backups/manifest.ts";
import { isTrusted, lastRestoreTime, type SeriesContents } from "../../backups/series.ts";
import { timelineOf } from "../../backups/timeline.ts";
import type { Context } from "../context.ts";
import { pointsIn, restoreTimeIn, unlistedIn } from "../model/evidence.ts";
import { databasesIn } from "../model/lost_databases.ts";
import {
  choosePoint,
  type DatabaseHistory,
  type Evidence,
  type Flaw,
  isBackup,
  isInHistory,
  type Point,
  type PointChoice,
  type UnlistedEvidence,
} from "../model/point_choice.ts";
import { lastBackupAt } from "./backup_times.ts";
import { backupsOf, isBucketPending, ownKeyOf, ownTimeline } from "./backups.ts";
import { awaitsRecovery, lostBackups, lostSeries } from "./loss.ts";
import { leftBehindDatabases, leftBehindStatus } from "./restore_points.ts";

/** The choice for a lost database. It is `unknown` if the bucket fails, or was removed from the class. */
export type NewestData = PointChoice | { readonly outcome: "unknown" };

/** The keys of the databases whose data a resource may want. */
interface Candidates {
  /** The database that the resource most likely wants. Only its timelines are compared. Unset if there is none. */
  readonly main: string | undefined;
  /** Other databases with the same name. Their points compete with the main database's by time alone. */
  readonly alternatives: readonly string[];
}

/** Returns `undefined` if the resource awaits no recovery, or if the bucket's first list is still to come. */
export function newestData(ctx: Context): NewestData | undefined {
  if (!awaitsRecovery(ctx) || isBucketPending(ctx)) return undefined;
  const { backups } = ctx.view;
  // While the backups are out of sight, the much older database that a move left behind would pass for the newest data.
  const mayHaveBackups = backups !== undefined || lastBackupAt(ctx) !== undefined;
  if (mayHaveBackups && backups?.series === undefined) return { outcome: "unknown" };
  return newestDataOf(ctx, keysOf(ctx));
}

/** Returns the newest data of the databases with these keys, or `undefined` until every folder has been read. */
export function newestDataOf(ctx: Context, keys: readonly string[]): NewestData | undefined {
  const { otherFolders } = ctx.view.backups ?? {};
  if (otherFolders === "pending") return undefined;
  if (otherFolders === "failing") return { outcome: "unknown" };
  return choosePoint(databaseHistoryOf(ctx, candidatesFrom(keys)));
}

/** Returns what `backup/latest` means. The resource's backups must have been read. */
export function latestBackup(ctx: Context): PointChoice {
  const history = databaseHistoryOf(ctx);
  const { now, own, lastBackup } = history;
  const points = history.points.filter(isBackup);
  // A database that is not lost continues its own timeline, whatever other clusters have done.
  const choice = own === undefined || awaitsRecovery(ctx)
    ? choosePoint({ ...history, points })
    : choosePoint({ now, own, lastBackup, points: points.filter((each) => isInHistory(own, each)) });
  if (choice.outcome !== "none") return choice;

  // The database has no backup yet. Fall back to the backups of earlier databases with the resource's name.
  const earlier = backupsOf(ctx)?.map(({ databaseKey }) => databaseKey).filter((key) =>
    key !== ownKeyOf(ctx)
  );
  return choosePoint({
    now,
    points: databaseHistoryOf(ctx, candidatesFrom(earlier ?? [])).points.filter(isBackup),
  });
}

/** Returns the key of the resource's database, or else those of the lost ones that it awaits, last backup first. */
function keysOf(ctx: Context): string[] {
  const own = ownKeyOf(ctx);
  if (own !== undefined) return [own];
  // An unreadable backup does not show its tenant. It may have this resource's newest data, so it must count.
  const unreadable = lostSeries(ctx).filter((each) => isTrusted(each) && each.unreadable.length > 0);
  return [...lostBackups(ctx), ...unreadable].map(({ databaseKey }) => databaseKey);
}

/** Makes the first key the main database, and the other keys its alternatives. Repeated keys count once. */
function candidatesFrom(keys: readonly string[]): Candidates {
  const [main, ...alternatives] = new Set(keys);
  return { main, alternatives };
}

/** Returns all that is known about the candidates, and about the databases that were restored into the resource. */
export function databaseHistoryOf(
  ctx: Context,
  candidates: Candidates = candidatesFrom(keysOf(ctx)),
): DatabaseHistory {
  const { main, alternatives } = candidates;
  const now = ctx.view.wallNow;
  if (main === undefined) return { now, points: [], ...unseenClusters(ctx) };

  // If restored data is lost before its first backup, only the backups that it came from still have it.
  const restored = restoredKeys(ctx).filter((key) => key !== main && !alternatives.includes(key));
  const points = [
    ...pointsOf(ctx, main),
    ...alternatives.flatMap((key) => pointsOf(ctx, key)).map(withoutTimeline),
    ...restored.flatMap((key) => pointsUntilRestore(ctx, key)).map(withoutTimeline),
  ].sort((a, b) => b.time - a.time);
  const isOwnDatabase = main === ownKeyOf(ctx);
  return {
    now,
    points: points.map((each) => wasEmptied(each, points) ? { ...each, flaw: "emptied" } : each),
    own: isOwnDatabase ? ownTimeline(ctx) : undefined,
    lastBackup: isOwnDatabase ? rememberedBackup(ctx) : undefined,
    unlisted: [
      ...unlistedOf(ctx, main),
      ...alternatives.flatMap((key) => unlistedOf(ctx, key)).map(withoutTimeline),
    ],
    revived: revivedBackups(ctx, candidates),
    ...unseenClusters(ctx),
  };
}

/** Timelines are comparable only within one database, so only the main database keeps them. */
function withoutTimeline<T extends Evidence>(evidence: T): T {
  return { ...evidence, timeline: undefined };
}

/** Returns the clusters whose backups are out of sight. Without a bucket, every previous cluster is missing. */
function unseenClusters({ view }: Context): Pick<DatabaseHistory, "unlistableFolders" | "missingClusters"> {
  const { backups, class: { recovery } } = view;
  const missing = backups === undefined ? recovery?.previousClusters : backups.missingClusters;
  return { unlistableFolders: backups?.unlistableFolders ?? [], missingClusters: missing ?? [] };
}

/**
 * Returns the last backup of each *revived* database: a database that was backed up again after another had replaced
 * it, as when a lost cluster returns. Applications may have written to either database.
 */
function revivedBackups(ctx: Context, candidates: Candidates): Point[] {
  const others = databasesIn(ctx.view.backups?.unended ?? [])
    .filter(({ databaseKey }) => databaseKey !== candidates.main);
  return others.flatMap(({ databaseKey, series }) => {
    const replacedAt = replacementTime(ctx, databaseKey, candidates);
    if (replacedAt === undefined) return [];
    const [lastBackup] = listedBackups(ctx, series);
    return lastBackup !== undefined && lastBackup.time > replacedAt ? [lastBackup] : [];
  });
}

/** Returns when another database replaced the database with this key, if anything shows a replacement. */
function replacementTime(ctx: Context, key: string, { main, alternatives }: Candidates): number | undefined {
  const restoredAt = restoreTimeIn(seriesOf(ctx, key).filter(isTrusted));
  if (restoredAt !== undefined) return restoredAt;
  if (main === undefined || !alternatives.includes(key)) return undefined;
  // No restore links the two candidates. The main database's oldest backup is the first sign that it was in use.
  const oldestBackup = listedBackups(ctx, seriesOf(ctx, main)).at(-1);
  return oldestBackup?.time;
}

function pointsOf(ctx: Context, key: string): Point[] {
  return [...leftBehindPoints(ctx, key), ...listedBackups(ctx, seriesOf(ctx, key))];
}

/** What was written to a database after it was restored into the resource has never reached the resource. */
function pointsUntilRestore(ctx: Context, key: string): Point[] {
  const restoredAt = lastRestoreTime(seriesOf(ctx, key));
  return pointsOf(ctx, key).filter(({ time }) => time <= restoredAt);
}

/** Returns the backups that listed clusters have in these series, each with its flaw, newest first. */
function listedBackups(ctx: Context, series: readonly SeriesContents[]): Point[] {
  const related = ctx.view.backups?.related ?? [];
  const ofTenant = new Set(backupsOf(ctx, related.filter(isTrusted)));
  return pointsIn(series.filter(isTrusted), (each) => ofTenant.has(each) ? flawOf(ctx, each) : "otherTenant");
}

function unlistedOf(ctx: Context, key: string): UnlistedEvidence[] {
  return unlistedIn(seriesOf(ctx, key));
}

function seriesOf({ view }: Context, key: string): SeriesContents[] {
  return view.backups?.related?.filter(({ databaseKey }) => databaseKey === key) ?? [];
}

/** Returns the keys of the earlier databases whose data was restored into the resource. */
function restoredKeys(ctx: Context): string[] {
  return [...new Set(restoredSeries(ctx).map(({ databaseKey }) => databaseKey))];
}

/** Returns what ties `status.internal.lastBackup` to the resource's present database and timeline. */
export function timelineId(ctx: Context): string {
  return `${ownKeyOf(ctx)}/${ownTimeline(ctx).start}`;
}

/**
 * Returns the last backup that the status has seen. If the bucket lacks it, no older backup may pass for the newest.
 */
function rememberedBackup(ctx: Context): DatabaseHistory["lastBackup"] {
  const { lastBackup } = ctx.object.status?.internal ?? {};
  if (lastBackup?.timeline !== timelineId(ctx)) return undefined;
  return { name: lastBackup.name, time: Date.parse(lastBackup.time) };
}

/** Returns the old databases of moves. If the new server is lost soon after a move, they can have the newest data. */
function leftBehindPoints(ctx: Context, key: string): Point[] {
  return leftBehindStatus(ctx).flatMap(({ kind, name, dataTime, providerId = "" }) => {
    // Until its server has been read, only the status knows the database.
    const old = leftBehindDatabases(ctx).find(({ id }) => id === providerId);
    const firstId = old ? firstIdOf(old) : firstIdInStatus(ctx, providerId);
    // The other kinds have data that a restore (`Replaced`) or a recovery (`Returned`) has since replaced.
    if (kind !== "Moved" || databaseKeyOf(firstId) !== key) return [];
    return {
      name,
      dataTime,
      cluster: old?.tags[TAG.cluster] ?? ctx.view.clusterId,
      server: old?.endpoint,
      time: Date.parse(old?.transfers?.left?.time ?? dataTime),
      timeline: old && timelineOf(old),
    };
  });
}

/**
 * Returns the identity of a restore point that the status lists at `id`. The resource's own moves have left it there
 * if it has the same name as the resource's database. A recovery reads its record before it uses the data.
 */
function firstIdInStatus({ object }: Context, id: string): FirstId {
  const own = recordedFirstId(object);
  return own !== undefined && idOnServer(own, serverOf(id)) === id ? own : asFirstId(id);
}

function restoredSeries({ view }: Context): SeriesContents[] {
  return view.backups?.unended?.filter((each) => lastRestoreTime([each]) > 0) ?? [];
}

/**
 * Returns whether a point is empty, although another of the tenant's points in its history has data. Someone may have
 * emptied the database by mistake, so a person must choose the point.
 */
function wasEmptied({ empty, flaw, timeline }: Point, all: readonly Point[]): boolean {
  if (!empty || flaw === "otherTenant") return false;
  return all.some((each) =>
    each.empty === false && each.flaw !== "otherTenant" &&
    (timeline === undefined || isInHistory(timeline, each))
  );
}

function flawOf(ctx: Context, backup: Backup): Flaw | undefined {
  const others = restoredSeries(ctx).filter(({ databaseKey }) => databaseKey !== backup.databaseKey);
  if (Date.parse(backup.dataTime) < lastRestoreTime(others)) return "predatesRestore";
  if (backup.trial?.error !== undefined) return "trialFailed";
  if (backup.obstacle?.needsAdministrator) return "needsAdministrator";
  return backup.database.isRecreated ? "recreated" : undefined;
}
