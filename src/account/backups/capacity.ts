/**
 * The operator holds the list of a cluster's folder in memory, so backups stop before the folder outgrows that list.
 * This module reports the limit, and warns ahead if a class's settings would reach it. It does no I/O.
 *
 * @module
 */
import type { BackupSettings } from "../../api/backups.ts";
import { CROWDED_OBJECTS } from "../../backups/bucket.ts";

/** A backup's description, dump, privileges and manifest. */
const OBJECTS_PER_BACKUP = 4;

const OTHER_PREFIX = "New databases can use another folder. See docs/tasks/administrator/scale-up.md.";

const MONTH_MS = 365 / 12 * 86_400_000;

/** Returns why no backup begins, if the folder has too many objects. */
export function limitProblem(settings: BackupSettings, objects: number): string | undefined {
  if (objects <= CROWDED_OBJECTS) return undefined;
  return `This cluster's folder in the bucket has over ${CROWDED_OBJECTS} objects. ` +
    `An administrator must ${keepFewer(settings)}, or remove objects. ${OTHER_PREFIX}`;
}

/**
 * Returns a warning if the scheduled backups of this many databases would exceed the limit, beside the `requested`
 * backups that exist now. Few databases have as many requested backups as they may, so assuming that would warn in vain.
 */
export function limitWarning(
  settings: BackupSettings,
  databases: number,
  requested: number,
): string | undefined {
  const { keepMs, monthlyAfterMs = keepMs, intervalMs, verifyIntervalMs } = settings;
  // Every backup stays until `monthlyAfter`, and then one per month until `keep`. Each trial adds a result object.
  const months = Math.ceil((keepMs - monthlyAfterMs) / Math.max(MONTH_MS, intervalMs));
  const backups = Math.floor(monthlyAfterMs / intervalMs) + 1 + months;
  const trials = verifyIntervalMs === 0
    ? 0
    : Math.min(backups, Math.ceil(monthlyAfterMs / verifyIntervalMs) + months);
  const objectsPerDatabase = backups * OBJECTS_PER_BACKUP + trials;
  if (databases * objectsPerDatabase + requested * OBJECTS_PER_BACKUP <= CROWDED_OBJECTS) return undefined;

  const room = Math.floor(CROWDED_OBJECTS / objectsPerDatabase);
  return `Backups stop when this cluster's folder in the bucket has ${CROWDED_OBJECTS} objects. ` +
    `With ${backups} scheduled backups each, that is enough for ${room} databases, ` +
    "or fewer if they also have requested backups. The class has too many databases for that limit. " +
    `An administrator must ${keepFewer(settings)}, or lengthen spec.backups.interval. ${OTHER_PREFIX}`;
}

function keepFewer({ monthlyAfterMs }: BackupSettings): string {
  return monthlyAfterMs === undefined
    ? "set spec.backups.monthlyAfter, shorten spec.backups.keep"
    : "shorten spec.backups.monthlyAfter";
}
