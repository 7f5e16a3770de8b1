/**
 * Says when a database was last backed up and verified, for the status, the metrics and the dashboard.
 *
 * @module
 */
import { pointsByPlace } from "../../api/listed_points.ts";
import { isOfCurrentDatabase } from "../../api/restore_points.ts";
import type { ExternalDatabaseStatus } from "../../api/schema.ts";
import type { Context } from "../context.ts";
import { hasPassed } from "../model/backups.ts";
import { isTerminating } from "../model/resource.ts";
import { specOf } from "../model/spec.ts";
import { backupFacts, whyUnwanted } from "./backups.ts";

/** Times in RFC 3339 format. One is undefined if it has never happened to the resource's current database. */
export interface BackupTimes {
  readonly backedUpAt: string | undefined;
  readonly verifiedAt: string | undefined;
  /** When a backup last found the database empty. */
  readonly emptyAt: string | undefined;
  readonly getsTrials: boolean;
}

/**
 * Returns `undefined` unless the resource wants backups, and either should get them or has had them. The times come
 * from the status, which keeps them while a new process cannot list the bucket.
 */
export function backupTimes(ctx: Context): BackupTimes | undefined {
  const { object, view: { backups, wallNow } } = ctx;
  if (whyUnwanted(object) !== undefined) return undefined;
  const backedUpAt = lastBackupAt(ctx);
  // If an administrator removes the class's backups, the times are still reported, so that the alert fires.
  const isExpected = backups !== undefined && object.status?.endpoint !== undefined && !isTerminating(object);
  if (!isExpected && backedUpAt === undefined) return undefined;
  const own = listedBackups(ctx);
  return {
    backedUpAt,
    verifiedAt: own.flatMap(({ verifiedAt }) => verifiedAt ?? []).findLast((time) =>
      hasPassed(time, wallNow)
    ),
    emptyAt: own.findLast(({ empty }) => empty)?.dataTime,
    // The alert about missing trials must not fire for a database whose backups the operator never tries.
    getsTrials: isExpected && backups.settings.verifyIntervalMs > 0 && !specOf(object).paused &&
      !own.at(-1)?.empty && !backupFacts(ctx)?.newest?.obstacle?.needsAdministrator,
  };
}

/** Returns the time of the last backup of a resource that wants backups, even if its class no longer has them. */
export function lastBackupAt(ctx: Context): string | undefined {
  if (whyUnwanted(ctx.object) !== undefined) return undefined;
  return lastBackupIn(ctx, { ...ctx.object.status });
}

/** Computes `lastBackupAt` from the restore points in `status`, so that one write can update both fields. */
export function lastBackupIn(
  { object, view }: Context,
  status: Pick<ExternalDatabaseStatus, "providerId" | "restorePoints" | "internal">,
): string | undefined {
  const last = listedBackups({ object: { ...object, status }, view }).at(-1);
  return last?.dataTime ?? status.internal?.lastBackupAt;
}

/**
 * Returns the backups in the current database's history, oldest first. A backup that a wrong clock has dated in the
 * future is left out, because it would hide that backups have stopped.
 */
function listedBackups({ object, view }: Pick<Context, "object" | "view">) {
  return pointsByPlace(object.status).backups.filter((backup) =>
    !backup.otherTimeline && isOfCurrentDatabase(backup, object) && hasPassed(backup.dataTime, view.wallNow)
  );
}
