/**
 * Says when a database was last backed up and verified, for the metrics and the dashboard.
 *
 * @module
 */
import type { BackupSettings } from "../../api/backups.ts";
import { isSameDatabase } from "../../api/provider_id.ts";
import { parseQuantity } from "../../api/quantity.ts";
import type { Context } from "../context.ts";
import { hasPassed } from "../model/backups.ts";
import { isTerminating } from "../model/resource.ts";
import { specOf } from "../model/spec.ts";
import { backupFacts, whyNoBackups } from "./backups.ts";

/** Times in RFC 3339 format. One is undefined if it has never happened to the resource's current database. */
export interface BackupTimes {
  readonly backedUpAt: string | undefined;
  readonly verifiedAt: string | undefined;
  readonly getsTrials: boolean;
}

/**
 * Returns `undefined` unless the database should get backups. The times come from the status, which keeps them
 * while a new process cannot list the bucket.
 */
export function backupTimes(ctx: Context): BackupTimes | undefined {
  const { object, view } = ctx;
  const { backups = [], providerId, endpoint } = object.status ?? {};
  if (view.backups === undefined || whyNoBackups(ctx) !== undefined) return undefined;
  if (endpoint === undefined || specOf(object).paused || isTerminating(object)) return undefined;
  const own = backups.filter((each) => isSameDatabase(each.providerId, providerId));
  const last = (field: "dataTime" | "verifiedAt") =>
    own.flatMap((each) => each[field] ?? []).findLast((time) => hasPassed(time, view.wallNow));
  return {
    backedUpAt: last("dataTime"),
    verifiedAt: last("verifiedAt"),
    getsTrials: getsTrials(ctx, view.backups.settings),
  };
}

/** Without a known backup, the size of the live database decides. */
function getsTrials(ctx: Context, { verifyIntervalMs, verifyMaxBytes }: BackupSettings): boolean {
  const facts = backupFacts(ctx);
  if (facts?.newest !== undefined) return facts.getsTrials;
  return verifyIntervalMs > 0 && (parseQuantity(ctx.object.status?.observed?.used) ?? 0) <= verifyMaxBytes;
}
