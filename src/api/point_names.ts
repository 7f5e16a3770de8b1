/**
 * The names of the restore points that a status lists: `backup/ID`, `replaced/TIME`, `moved/TIME` and `returned/TIME`.
 *
 * @module
 */
import { BACKUP_PREFIX } from "./backups.ts";

/** The format of a name. */
export const POINT_NAME =
  /^(backup[/][0-9]{8}T[0-9]{6}Z-[0-9a-f]{6}|(replaced|moved|returned)[/][0-9]{8}T[0-9]{6}[.][0-9]{3}Z)$/;

/** The length of the longest name, which is a backup's. */
export const MAX_POINT_NAME = 30;

/**
 * Returns the name of data on a server, such as `replaced/20260301T093000.125Z`. The milliseconds tell two points of
 * one second apart, so that a name never depends on which other points exist.
 *
 * @param time When the data left service, in RFC 3339 format or in milliseconds since the epoch.
 */
export function pointName(kind: "Replaced" | "Moved" | "Returned", time: string | number): string {
  return `${kind.toLowerCase()}/${new Date(time).toISOString().replace(/[-:]/g, "")}`;
}

/** Returns `ID` for a restore point named `backup/ID`, or `undefined` for any other kind of restore point. */
export function backupIdOf(name: string | undefined): string | undefined {
  return name?.startsWith(BACKUP_PREFIX) ? name.slice(BACKUP_PREFIX.length) : undefined;
}
