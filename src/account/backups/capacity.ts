/**
 * The limit on the objects in a cluster's folder. This module does no I/O.
 *
 * @module
 */
import type { BackupSettings } from "../../api/backups.ts";
import { CROWDED_OBJECTS } from "../../backups/bucket.ts";

/** A backup's description, dump, privileges and manifest. */
const OBJECTS_PER_BACKUP = 4;

const FIX = "An administrator must shorten spec.backups.keep, or lengthen spec.backups.interval.";

/** Returns why no backup begins, if the folder has too many objects. */
export function limitProblem(objects: number): string | undefined {
  if (objects <= CROWDED_OBJECTS) return undefined;
  return `This cluster's folder in the bucket has over ${CROWDED_OBJECTS} objects. ` +
    "An administrator must shorten spec.backups.keep, or remove objects.";
}

/** Returns a warning if the scheduled backups of this many databases would exceed the limit. */
export function limitWarning(
  { keepMs, intervalMs, verifyIntervalMs }: BackupSettings,
  databases: number,
): string | undefined {
  const backups = Math.floor(keepMs / intervalMs) + 1;
  const trials = verifyIntervalMs === 0 ? 0 : Math.min(backups, Math.ceil(keepMs / verifyIntervalMs));
  const room = Math.floor(CROWDED_OBJECTS / (backups * OBJECTS_PER_BACKUP + trials));
  if (databases <= room) return undefined;
  return `Backups stop when this cluster's folder in the bucket has ${CROWDED_OBJECTS} objects. ` +
    `With ${backups} backups each, that is enough for ${room} databases, and the class has more. ${FIX}`;
}
