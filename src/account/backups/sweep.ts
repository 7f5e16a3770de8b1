/**
 * Removes expired backups, and what failed attempts have left. Their resource may be gone, so no statechart does this.
 *
 * `expiry.ts` decides what has expired. It works from a cache, and a removal cannot be undone. So the sweep lists a
 * database's folders again, and repeats the decision before each removal.
 *
 * @module
 */
import type { BackupSettings } from "../../api/backups.ts";
import { TAG } from "../../api/constants.ts";
import { firstIdOf } from "../../api/provider_id.ts";
import type { BackupCatalog } from "../../backups/catalog.ts";
import { databaseKeyOf, END_MARKER, FILES, type Folder } from "../../backups/layout.ts";
import type { SeriesContents } from "../../backups/series.ts";
import { type Database, isLeftBehind } from "../../providers/provider.ts";
import type { Logger } from "../../telemetry/log.ts";
import type { Clock } from "../../util/clock.ts";
import type { Inventory } from "../databases/inventory.ts";
import type { AccountResources } from "../resources.ts";
import type { ClassScope } from "../scope.ts";
import { expiryOf, isInUse } from "./expiry.ts";

/** How far the operator's clock may be ahead of the bucket's, and so how early a backup can expire. */
const MAX_CLOCK_LEAD_MS = 3_600_000;

/** What a sweep consults. */
export interface SweepOptions {
  readonly clock: Clock;
  readonly log: Logger;
  readonly scope: ClassScope;
  readonly inventory: Inventory;
  readonly resources: AccountResources;
}

/**
 * Removes expired objects from this cluster's folder. `require` returns whether the given series have been
 * read, and queues the read if not.
 */
export async function sweep(
  { clock, log, scope, inventory, resources }: SweepOptions,
  catalog: BackupCatalog,
  settings: BackupSettings,
  require: (series: readonly SeriesContents[]) => boolean,
  signal: AbortSignal,
): Promise<void> {
  const ids = liveDatabases(inventory);
  const ownSeries = (databaseKey: string) =>
    catalog.ofDatabase(databaseKey).filter(({ origin }) => origin === "own");
  const isFree = (folder: Folder) =>
    ![...resources.all()].some((each) =>
      isInUse(folder, resources.latest(each.metadata.uid) ?? each, clock.now())
    );

  const expiryNow = (databaseKey: string) => {
    const database = inventory.get(ids.get(databaseKey) ?? "");
    const resource = resources.latest(database?.tags[TAG.uid] ?? "");
    const series = ownSeries(databaseKey);
    // If a database is on no server and was not purged, its backups never expire, so they need not be read.
    // A series without backups is still read, because it can have a marker to remove.
    const mayExpire = database !== undefined ||
      series.some((each) => catalog.has(each, END_MARKER) || each.lastBackupAt === undefined);
    const expiry = expiryOf({
      series: mayExpire && require(series) ? series : [],
      // A folder that was not fully listed may have backups too.
      hasBackupsElsewhere: !catalog.isFullyListed ||
        catalog.ofDatabase(databaseKey).some(({ origin, lastBackupAt }) =>
          origin !== "own" && lastBackupAt !== undefined
        ),
      database,
      resource,
      scope,
      settings,
      now: clock.now(),
    });
    // Leftovers and markers do not go by age, so a wrong clock does not hold them back.
    return clockProblem(catalog) === undefined ? expiry : { ...expiry, backups: [] };
  };

  for (const databaseKey of new Set(catalog.all.map((series) => series.databaseKey))) {
    const { backups, leftovers } = expiryNow(databaseKey);
    if ([...backups, ...leftovers].some(isFree)) {
      // Since the last list, a manifest may have arrived late, or the backups that are to stay may have been damaged.
      const since = catalog.tick();
      for (const series of ownSeries(databaseKey)) await catalog.listName(series, "trusted", since, signal);
      await catalog.readSeries(ownSeries(databaseKey), "all", signal);
    }

    for (const due of [...backups, ...leftovers]) {
      // After a rollback, what a newer operator wrote must stay. The catalog has not read the description, so its
      // format is checked here.
      if (!isFree(due) || await catalog.isNewer(`${due.folder}/${FILES.description}`, signal)) continue;
      // During the earlier removals, an attempt may have committed, or a trial may have failed.
      const current = expiryNow(databaseKey);
      if (![...current.backups, ...current.leftovers].some(({ id }) => id === due.id) || !isFree(due)) {
        continue;
      }
      await remove(catalog, due, signal);
      log.log("info", "Removed an expired or incomplete backup", { code: "BackupRemoved", path: due.folder });
      // A failed upload can leave parts, which no list of objects shows.
      if (leftovers.includes(due)) await catalog.bucket.abortUploads(due.folder, signal);
    }

    for (const { series, file } of expiryNow(databaseKey).markers) {
      const key = `${series.series}/${file}`;
      if (catalog.has(series, file) && !await catalog.isNewer(key, signal)) await catalog.delete(key, signal);
    }
  }
}

/** Returns the cause and the fix if the operator's clock may make new backups seem expired. */
export function clockProblem({ bucket }: BackupCatalog): string | undefined {
  if ((bucket.clockLeadMs?.() ?? 0) <= MAX_CLOCK_LEAD_MS) return undefined;
  return "The operator's clock is over an hour ahead of the bucket's. " +
    "An administrator must correct the clock of the operator's node, or of the S3 server.";
}

/** Returns the IDs of the databases whose data a server was seen to have, by their key in the bucket. */
export function liveDatabases({ databases }: Inventory): Map<string, string> {
  return new Map(databases.filter(hasLiveData).map((each) => [databaseKeyOf(firstIdOf(each)), each.id]));
}

/** A failed database, or the old database of a move, is no proof that the data is safe on a server. */
function hasLiveData(database: Database): boolean {
  return ["Available", "Modifying", "Locked"].includes(database.state) && !isLeftBehind(database);
}

/** The manifest goes first, so that an interruption leaves no backup that lacks its dump. */
async function remove(catalog: BackupCatalog, { folder }: Folder, signal: AbortSignal): Promise<void> {
  for (const file of new Set([FILES.manifest, ...Object.values(FILES)])) {
    await catalog.delete(`${folder}/${file}`, signal);
  }
}
