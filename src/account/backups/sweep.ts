/**
 * Removes expired backups, and what failed attempts have left. Their resource may be gone, so no statechart does this.
 *
 * @module
 */
import type { BackupSettings } from "../../api/backups.ts";
import { TAG } from "../../api/constants.ts";
import { firstIdOf, recordedFirstId } from "../../api/provider_id.ts";
import type { Catalog } from "../../backups/catalog.ts";
import { databaseKeyOf, END_MARKER, FILES, type Folder } from "../../backups/layout.ts";
import { type Database, isLeftBehind } from "../../providers/provider.ts";
import type { Logger } from "../../telemetry/log.ts";
import type { Clock } from "../../util/clock.ts";
import type { Inventory } from "../inventory.ts";
import type { AccountResources } from "../resources.ts";
import type { ClassScope } from "../scope.ts";
import { expiryOf, isInUse } from "./expiry.ts";

/** What a sweep consults. */
export interface SweepOptions {
  readonly clock: Clock;
  readonly log: Logger;
  readonly scope: ClassScope;
  readonly inventory: Inventory;
  readonly resources: AccountResources;
}

/** Sweeps a bucket that has just been listed. Returns the series that have no database, resource or end marker. */
export async function sweep(
  { clock, log, scope, inventory, resources }: SweepOptions,
  catalog: Catalog,
  settings: BackupSettings,
  signal: AbortSignal,
): Promise<string[]> {
  const ids = new Map(
    inventory.databases.filter(hasLiveData).map((each) => [databaseKeyOf(firstIdOf(each)), each.id]),
  );
  const isFree = (folder: Folder) =>
    ![...resources.all()].some((each) =>
      isInUse(folder, resources.latest(each.metadata.uid) ?? each, clock.now())
    );
  const expiryNow = (databaseKey: string) => {
    const database = inventory.get(ids.get(databaseKey) ?? "");
    const resource = resources.latest(database?.tags[TAG.uid] ?? "");
    return expiryOf({
      series: catalog.ofDatabase(databaseKey),
      database,
      resource,
      scope,
      settings,
      now: clock.now(),
    });
  };
  const recorded = new Set([...resources.all()].map((each) => databaseKeyOf(recordedFirstId(each) ?? "")));
  const unclaimed: string[] = [];
  for (const databaseKey of new Set(catalog.all.map((series) => series.databaseKey))) {
    const { backups, leftovers } = expiryNow(databaseKey);
    for (const due of [...backups, ...leftovers]) {
      // During the earlier removals, an attempt may have committed, or a trial may have failed.
      const current = expiryNow(databaseKey);
      if (![...current.backups, ...current.leftovers].some(({ id }) => id === due.id) || !isFree(due)) {
        continue;
      }
      await remove(catalog, due, signal);
      log.log("info", "Removed an expired or incomplete backup", { code: "BackupRemoved", path: due.folder });
      if (leftovers.includes(due)) await catalog.bucket.abortUploads(due.folder, signal);
    }
    const rest = expiryNow(databaseKey);
    for (const { series } of rest.markers) await catalog.delete(`${series}/${END_MARKER}`, signal);
    if (!recorded.has(databaseKey)) unclaimed.push(...rest.unclaimed.map(({ series }) => series));
  }
  return unclaimed.sort();
}

function hasLiveData(database: Database): boolean {
  return ["Available", "Modifying", "Locked"].includes(database.state) && !isLeftBehind(database);
}

/** The manifest goes first, so that an interruption leaves no backup that lacks its dump. */
async function remove(catalog: Catalog, { folder }: Folder, signal: AbortSignal): Promise<void> {
  for (const file of new Set([FILES.manifest, ...Object.values(FILES)])) {
    await catalog.delete(`${folder}/${file}`, signal);
  }
}
