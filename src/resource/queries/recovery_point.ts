/**
 * Decides which data `kubectl edb recover` takes: the newest, or none. Only a person may choose older data.
 *
 * @module
 */
import { BACKUP_PREFIX } from "../../api/backups.ts";
import { backupIdOf } from "../../api/point_names.ts";
import { firstIdOf, isSameDatabase, recordedFirstId } from "../../api/provider_id.ts";
import { isBackupWithData, type RestorePoint, restorePointsOf } from "../../api/restore_points.ts";
import { databaseKeyOf, timeInBackupId } from "../../backups/layout.ts";
import type { Context } from "../context.ts";
import { lastBackupAt } from "./backup_times.ts";
import { isBucketPending } from "./backups.ts";
import { awaitsRecovery, lostBackups, lostSeries } from "./loss.ts";
import { restorePointsStatus } from "./restore_points.ts";

/**
 * Why the operator does not choose a backup for a recovery. A user can still request it, but it may not load.
 */
export type BackupFlaw = "unreadable" | "trialFailed" | "needsAdministrator" | "recreated" | "emptied";

/** What is known about the newest data of a lost database. */
export type NewestData =
  | { readonly kind: "usable"; readonly point: RestorePoint }
  /** `older` is the newest point without a known flaw. */
  | {
    readonly kind: "flawed";
    readonly name: string;
    readonly flaw: BackupFlaw;
    readonly older: RestorePoint | undefined;
  }
  /** The bucket fails, or was removed from the class. */
  | { readonly kind: "unknown" }
  | { readonly kind: "none" };

/** Returns `undefined` if the resource awaits no recovery, or if the bucket's first response is still to come. */
export function newestData(ctx: Context): NewestData | undefined {
  if (!awaitsRecovery(ctx) || isBucketPending(ctx)) return undefined;
  const { backups } = ctx.view;
  const mayHaveBackups = backups !== undefined || lastBackupAt(ctx) !== undefined;
  if (mayHaveBackups && backups?.series === undefined) return { kind: "unknown" };

  const points = pointsOfLost(ctx);
  const [newest] = points;
  const older = points.find((point) => flawOf(ctx, point, points) === undefined);
  const unreadable = unreadableAfter(ctx, newest);
  if (unreadable !== undefined) return { kind: "flawed", name: unreadable, flaw: "unreadable", older };
  if (newest === undefined) return { kind: "none" };
  const flaw = flawOf(ctx, newest, points);
  if (flaw === undefined) return { kind: "usable", point: newest };
  return { kind: "flawed", name: newest.name, flaw, older };
}

/** Returns the lost database's backups and what its moves left behind, newest first. A new resource can have several. */
function pointsOfLost(ctx: Context): RestorePoint[] {
  const firstIds = [recordedFirstId(ctx.object), ...lostBackups(ctx).map((each) => firstIdOf(each.database))];
  const restorePoints = restorePointsStatus(ctx)?.filter(({ kind, providerId }) =>
    (kind === "Backup" || kind === "Moved") && firstIds.some((id) => isSameDatabase(providerId, id))
  );
  return restorePointsOf({ ...ctx.object, status: { restorePoints } }, []);
}

function flawOf(
  { view }: Context,
  point: RestorePoint,
  all: readonly RestorePoint[],
): BackupFlaw | undefined {
  const backupId = backupIdOf(point.name);
  if (backupId === undefined) return undefined;
  const manifest = view.backups?.series?.flatMap(({ backups }) => backups).find(({ id }) => id === backupId);
  if (point.trialFailedAt !== undefined) return "trialFailed";
  if (manifest?.obstacle?.needsAdministrator) return "needsAdministrator";
  if (manifest?.database.isRecreated) return "recreated";
  return point.empty && all.some(isBackupWithData) ? "emptied" : undefined;
}

/**
 * Returns the name of the newest backup that cannot be read, unless `point` is newer. The backup's time comes
 * from its ID, because its manifest is not available.
 */
function unreadableAfter(ctx: Context, point: RestorePoint | undefined): string | undefined {
  const firstId = recordedFirstId(ctx.object);
  const keys = firstId === undefined
    ? lostSeries(ctx).map(({ databaseKey }) => databaseKey)
    : [databaseKeyOf(firstId)];
  const series = ctx.view.backups?.series?.filter(({ databaseKey }) => keys.includes(databaseKey)) ?? [];
  const id = series.flatMap(({ unreadable }) => unreadable.map(({ id }) => id)).sort().at(-1);
  if (id === undefined) return undefined;
  const isOlder = point !== undefined && Date.parse(timeInBackupId(id)) < Date.parse(point.dataTime);
  return isOlder ? undefined : BACKUP_PREFIX + id;
}
