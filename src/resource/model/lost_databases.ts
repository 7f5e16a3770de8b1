/**
 * Describes the databases of which only backups are left, as after the loss of both a server and its cluster. A new
 * resource with the same name must then await a recovery instead of starting empty (see `choice.ts`).
 *
 * Each cluster that has backed up a database has its own *series* (a folder), so the series are grouped by database.
 *
 * @module
 */
import { copyRequestOf } from "../../api/copy_request.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { type Backup, latestFirst } from "../../backups/manifest.ts";
import { isTrusted, type SeriesContents } from "../../backups/series.ts";
import type { Database } from "../../providers/provider.ts";
import type { Skippable } from "./skips.ts";
import { isObserveOnly } from "./spec.ts";

/**
 * A database that was not purged, and of which only backups can be found. `id` and `tags` are those in its newest
 * backup. If none can be read, it has no tags, and its key in the bucket stands for its ID.
 */
export interface LostDatabase extends Skippable {
  readonly databaseKey: string;
  readonly newest: Backup | undefined;
  readonly series: readonly SeriesContents[];
  /** Whether only clusters that the class does not list have backed it up. It may well be in use there. */
  readonly isForeign: boolean;
}

/**
 * Returns whether a resource that already has a database warns of lost databases with its name. An adopted or
 * observed database, or a copy that the plugin made, did not start empty in a lost database's place.
 */
export function reportsLostDatabases(object: ExternalDatabase): boolean {
  return !object.status?.adopted && !isObserveOnly(object) && copyRequestOf(object) === undefined;
}

/** Returns whether a series had a backup when a database was created, so that its resource would have waited. */
export function predates({ firstBackupAt }: SeriesContents, database: Database | undefined): boolean {
  if (firstBackupAt === undefined || database === undefined) return false;
  return Date.parse(firstBackupAt) < Date.parse(database.createdAt);
}

/** Returns the databases of these series. */
export function databasesIn(all: readonly SeriesContents[]): LostDatabase[] {
  return [...Map.groupBy(all, ({ databaseKey }) => databaseKey)].map(([databaseKey, series]) => {
    // Another cluster that rehearses a recovery writes backups with the same database key. Take the ID and
    // the tags from such a backup only if neither this cluster nor a previous one has a series.
    const trusted = series.filter(isTrusted);
    const isForeign = trusted.length === 0;
    const [newest] = (isForeign ? series : trusted).flatMap(({ backups }) => backups).sort(latestFirst);
    const { id = databaseKey, tags = {} } = newest?.database ?? {};
    return { id, tags, databaseKey, newest, series, isForeign };
  });
}
