/**
 * Decides which data `kubectl edb recover` takes: the newest that exists, or none. Only a person may choose older
 * data.
 *
 * @module
 */
import { BACKUP_PREFIX } from "../../api/backups.ts";
import { backupIdOf } from "../../api/point_names.ts";
import { firstIdOf, recordedFirstId } from "../../api/provider_id.ts";
import { isBackupWithData, type RestorePoint, restorePointsOf } from "../../api/restore_points.ts";
import { databaseKeyOf, timeInBackupId } from "../../backups/layout.ts";
import { lastBackupTime, lastRestoreTime, type SeriesContents } from "../../backups/series.ts";
import type { Context } from "../context.ts";
import { lastBackupAt } from "./backup_times.ts";
import { backupsOf, isBucketPending } from "./backups.ts";
import { awaitsRecovery, lostBackups, lostSeries } from "./loss.ts";
import { oldDatabases, restorePointsStatus } from "./restore_points.ts";

/** Why the operator does not choose a restore point. A user can still request it, but it may not load. */
export type PointFlaw = "emptied" | "predatesRestore" | "trialFailed" | "needsAdministrator" | "recreated";

/** Why the operator does not choose the newest backup. With the last three, it is no restore point. */
export type BackupFlaw = PointFlaw | "unreadable" | "newerFormat" | "otherTenant";

/** A cluster outside `previousClusters` that has used a database after its newest restore point. */
export interface LaterCluster {
  readonly id: string;
  /** When it last wrote a backup or a marker, in milliseconds since the epoch. */
  readonly time: number;
}

/** What is known about the newest data of a lost database. */
export type NewestData =
  | { readonly kind: "usable"; readonly point: RestorePoint }
  | {
    readonly kind: "flawed";
    readonly name: string;
    readonly flaw: BackupFlaw;
    /** The newest point that has data and may load despite a flaw, unless `older` is newer. */
    readonly doubtful: RestorePoint | undefined;
    /** The newest point without a known flaw. */
    readonly older: RestorePoint | undefined;
  }
  /** The clusters can be lost successors, rehearsals or live. `otherwise` applies if a person ignores them. */
  | { readonly kind: "blocked"; readonly clusters: readonly LaterCluster[]; readonly otherwise: NewestData }
  /** The bucket fails, or was removed from the class. */
  | { readonly kind: "unknown" }
  | { readonly kind: "none" };

/** Returns `undefined` if the resource awaits no recovery, or if the bucket's first list is still to come. */
export function newestData(ctx: Context): NewestData | undefined {
  if (!awaitsRecovery(ctx) || isBucketPending(ctx)) return undefined;
  const { backups } = ctx.view;
  const mayHaveBackups = backups !== undefined || lastBackupAt(ctx) !== undefined;
  if (mayHaveBackups && backups?.series === undefined) return { kind: "unknown" };
  const firstId = recordedFirstId(ctx.object);
  return newestDataOf(
    ctx,
    firstId === undefined ? lostBackups(ctx).map(({ databaseKey }) => databaseKey) : [databaseKeyOf(firstId)],
  );
}

/** Returns the newest data of the databases with these keys, or `undefined` until every folder has been listed. */
export function newestDataOf(ctx: Context, keys: readonly string[]): NewestData | undefined {
  const { otherFolders, elsewhere = [] } = ctx.view.backups ?? {};
  if (otherFolders === "pending") return undefined;
  if (otherFolders === "failing") return { kind: "unknown" };
  const points = pointsOf(ctx, keys);
  const trusted = newestTrusted(ctx, keys, points);
  const later = elsewhere.filter((each) =>
    keys.includes(each.databaseKey) && !isBefore(lastUse(each), points[0])
  );
  if (later.length === 0) return trusted;
  const clusters = [...Map.groupBy(later, ({ cluster }) => cluster)]
    .map(([id, series]) => ({ id, time: Math.max(...series.map(lastUse)) }));
  return { kind: "blocked", clusters: clusters.sort((a, b) => b.time - a.time), otherwise: trusted };
}

/** Judges the folders of this cluster and the previous ones. */
function newestTrusted(ctx: Context, keys: readonly string[], points: readonly RestorePoint[]): NewestData {
  const [newest] = points;
  const flaw = newest && flawOf(ctx, newest, points);
  const flawed = closedAfter(ctx, keys, newest) ?? (flaw && { name: newest.name, flaw });
  if (flawed === undefined) {
    return newest === undefined ? { kind: "none" } : { kind: "usable", point: newest };
  }
  const firstWith = (...flaws: (PointFlaw | undefined)[]) =>
    points.find((point) => flaws.includes(flawOf(ctx, point, points)));
  const [candidate, older] = [firstWith("recreated", "trialFailed", undefined), firstWith(undefined)];
  return { kind: "flawed", ...flawed, doubtful: candidate === older ? undefined : candidate, older };
}

/**
 * Returns the databases' backups and what their moves left behind, newest first. It includes the backups that were
 * restored into them, until they have a later backup of their own.
 */
function pointsOf(ctx: Context, keys: readonly string[]): RestorePoint[] {
  const restored = keys.length === 0 ? [] : restoredSeries(ctx).map(({ databaseKey }) => databaseKey);
  const firstIds = new Map(oldDatabases(ctx).map((old) => [old.id, firstIdOf(old)]));
  const restorePoints = restorePointsStatus(ctx)?.filter(({ kind, providerId = "" }) =>
    (kind === "Backup" || kind === "Moved") &&
    [...keys, ...restored].includes(databaseKeyOf(firstIds.get(providerId) ?? providerId))
  );
  return restorePointsOf({ ...ctx.object, status: { restorePoints } }, []);
}

function restoredSeries({ view }: Context): SeriesContents[] {
  return view.backups?.unended?.filter((each) => lastRestoreTime([each]) > 0) ?? [];
}

function flawOf(ctx: Context, point: RestorePoint, all: readonly RestorePoint[]): PointFlaw | undefined {
  const backupId = backupIdOf(point.name);
  const backup = ctx.view.backups?.series?.flatMap(({ backups }) => backups).find(({ id }) =>
    id === backupId
  );
  if (backup === undefined) return undefined;
  if (point.empty && all.some(isBackupWithData)) return "emptied";
  const others = restoredSeries(ctx).filter(({ databaseKey }) => databaseKey !== backup.databaseKey);
  if (Date.parse(backup.dataTime) < lastRestoreTime(others)) return "predatesRestore";
  if (point.trialFailedAt !== undefined) return "trialFailed";
  if (backup.obstacle?.needsAdministrator) return "needsAdministrator";
  return backup.database.isRecreated ? "recreated" : undefined;
}

/**
 * Returns the newest backup that cannot be read or is another tenant's, unless `point` is newer. The backup's time
 * comes from its ID, because its manifest may not be available.
 */
function closedAfter(
  ctx: Context,
  keys: readonly string[],
  point: RestorePoint | undefined,
): { name: string; flaw: BackupFlaw } | undefined {
  const { series = [] } = ctx.view.backups ?? {};
  const own = series.filter(({ databaseKey }) => keys.includes(databaseKey));
  // If none of a lost database's backups can be read, nobody knows whose it is.
  const awaited = lostSeries(ctx).filter((each) => series.includes(each));
  const unreadable = [...own, ...awaited].flatMap((each) => each.unreadable).map(({ id }) => id);
  const open = new Set(backupsOf(ctx));
  const othersBackups = own.flatMap(({ backups }) => backups).filter((each) => !open.has(each));
  const id = [...unreadable, ...othersBackups.map(({ id }) => id)].sort().at(-1);
  if (id === undefined || isBefore(Date.parse(timeInBackupId(id)), point)) return undefined;
  const name = BACKUP_PREFIX + id;
  if (!unreadable.includes(id)) return { name, flaw: "otherTenant" };
  return {
    name,
    flaw: [...own, ...awaited].some((each) => each.hasNewerFormat) ? "newerFormat" : "unreadable",
  };
}

/** Returns when a series last got a backup or a marker, in milliseconds since the epoch, or 0. */
function lastUse(series: SeriesContents): number {
  return Math.max(lastBackupTime(series), series.lastMarkerTime);
}

/** Without a point, only the time 0, which stands for never, is earlier. */
function isBefore(time: number, point: RestorePoint | undefined): boolean {
  return time === 0 || (point !== undefined && time < Date.parse(point.dataTime));
}
