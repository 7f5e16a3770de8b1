/**
 * Gathers the input of `choosePoint` from the statechart's context, for `kubectl edb recover` and `backup/latest`.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import {
  asFirstId,
  type FirstId,
  firstIdOf,
  hasHadId,
  recordedFirstId,
  recordedIds,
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
  type Evidence,
  type Flaw,
  type History,
  isBackup,
  isInHistory,
  type Point,
  type PointChoice,
} from "../model/point_choice.ts";
import { lastBackupAt } from "./backup_times.ts";
import { backupsOf, isBucketPending, ownKeyOf, ownTimeline } from "./backups.ts";
import { awaitsRecovery, lostBackups, lostSeries } from "./loss.ts";
import { leftBehindStatus, oldDatabases } from "./restore_points.ts";

/** The choice for a lost database. It is `unknown` if the bucket fails, or was removed from the class. */
export type NewestData = PointChoice | { readonly outcome: "unknown" };

/** Returns `undefined` if the resource awaits no recovery, or if the bucket's first list is still to come. */
export function newestData(ctx: Context): NewestData | undefined {
  if (!awaitsRecovery(ctx) || isBucketPending(ctx)) return undefined;
  const { backups } = ctx.view;
  const mayHaveBackups = backups !== undefined || lastBackupAt(ctx) !== undefined;
  if (mayHaveBackups && backups?.series === undefined) return { outcome: "unknown" };
  return newestDataOf(ctx, keysOf(ctx));
}

/** Returns the newest data of the databases with these keys, or `undefined` until every folder has been read. */
export function newestDataOf(ctx: Context, keys: readonly string[]): NewestData | undefined {
  const { otherFolders } = ctx.view.backups ?? {};
  if (otherFolders === "pending") return undefined;
  return otherFolders === "failing" ? { outcome: "unknown" } : choosePoint(historyOf(ctx, keys));
}

/** Returns what `backup/latest` means. The resource's backups must have been read. */
export function latestBackup(ctx: Context): PointChoice {
  const history = historyOf(ctx);
  const { now, own, lastBackup } = history;
  const points = history.points.filter(isBackup);
  // A database that is not lost continues its own timeline, whatever other clusters have done.
  const choice = own === undefined || awaitsRecovery(ctx)
    ? choosePoint({ ...history, points })
    : choosePoint({ now, own, lastBackup, points: points.filter((each) => isInHistory(own, each)) });
  if (choice.outcome !== "none") return choice;
  const earlier = backupsOf(ctx)?.map(({ databaseKey }) => databaseKey).filter((key) =>
    key !== ownKeyOf(ctx)
  );
  return choosePoint({ now, points: historyOf(ctx, earlier ?? []).points.filter(isBackup) });
}

/** Returns the key of the resource's database, or else those of the lost ones that it awaits, last backup first. */
function keysOf(ctx: Context): string[] {
  const own = ownKeyOf(ctx);
  if (own !== undefined) return [own];
  // If none of a lost database's backups can be read, nobody knows whose it is.
  const unreadable = lostSeries(ctx).filter((each) => isTrusted(each) && each.unreadable.length > 0);
  return [...lostBackups(ctx), ...unreadable].map(({ databaseKey }) => databaseKey);
}

/**
 * Returns the history of the database with the first key. The others, and those that were restored into the resource,
 * are candidates too.
 */
export function historyOf(ctx: Context, keys: readonly string[] = keysOf(ctx)): History {
  const { backups, wallNow, class: { recovery } } = ctx.view;
  const { related = [], unlistableFolders = [] } = backups ?? {};
  const gather = <T extends Evidence>(from: readonly string[], find: (key: string) => T[]) =>
    [...new Set(from)].flatMap((key) =>
      key === keys[0] ? find(key) : find(key).map((each) => ({ ...each, timeline: undefined }))
    );
  const seriesOf = (key: string) => related.filter(({ databaseKey }) => databaseKey === key);
  const open = new Set(backupsOf(ctx, related.filter(isTrusted)));
  const restored = keys.length === 0 ? [] : restoredSeries(ctx).map(({ databaseKey }) => databaseKey);
  const backupsIn = (series: readonly SeriesContents[]) =>
    pointsIn(series.filter(isTrusted), (each) => open.has(each) ? flawOf(ctx, each) : "otherTenant");
  const points = gather([...keys, ...restored], (key) => {
    const until = keys.includes(key) ? Infinity : lastRestoreTime(seriesOf(key));
    return [...movedPoints(ctx, key), ...backupsIn(seriesOf(key))].filter(({ time }) => time <= until);
  }).sort((a, b) => b.time - a.time);
  const revived = databasesIn(backups?.unended ?? []).flatMap(({ databaseKey, series }) => {
    if (databaseKey === keys[0]) return [];
    const firstBackup = keys.includes(databaseKey) ? backupsIn(seriesOf(keys[0]!)).at(-1) : undefined;
    const since = restoreTimeIn(seriesOf(databaseKey).filter(isTrusted)) ?? firstBackup?.time ?? Infinity;
    return backupsIn(series).find(({ time }) => time > since) ?? [];
  });
  return {
    now: wallNow,
    points: points.map((each) => wasEmptied(each, points) ? { ...each, flaw: "emptied" } : each),
    ...(keys.length > 0 && keys[0] === ownKeyOf(ctx) &&
      { own: ownTimeline(ctx), lastBackup: rememberedBackup(ctx) }),
    unlisted: gather(keys, (key) => unlistedIn(seriesOf(key))),
    revived,
    unlistableFolders,
    missingClusters: (backups === undefined ? recovery?.previousClusters : backups.missingClusters) ?? [],
  };
}

/** Returns what ties `status.internal.lastBackup` to the resource's present database and timeline. */
export function timelineId(ctx: Context): string {
  return `${ownKeyOf(ctx)}/${ownTimeline(ctx).start}`;
}

function rememberedBackup(ctx: Context): History["lastBackup"] {
  const { lastBackup } = ctx.object.status?.internal ?? {};
  if (lastBackup?.timeline !== timelineId(ctx)) return undefined;
  return { name: lastBackup.name, time: Date.parse(lastBackup.time) };
}

function movedPoints(ctx: Context, key: string): Point[] {
  return leftBehindStatus(ctx).flatMap(({ kind, name, dataTime, providerId = "" }) => {
    // Until its server has been read, only the status knows the database.
    const old = oldDatabases(ctx).find(({ id }) => id === providerId);
    const firstId = old ? firstIdOf(old) : firstIdInStatus(ctx, providerId);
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

/** Returns the identity of a database that a move left at `id`, as far as the status tells. */
function firstIdInStatus({ object }: Context, id: string): FirstId {
  const own = recordedFirstId(object);
  return own !== undefined && hasHadId(recordedIds(object), id) ? own : asFirstId(id);
}

function restoredSeries({ view }: Context): SeriesContents[] {
  return view.backups?.unended?.filter((each) => lastRestoreTime([each]) > 0) ?? [];
}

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
