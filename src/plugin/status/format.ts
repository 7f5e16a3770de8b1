/**
 * Formats the tables and the times of a status.
 *
 * @module
 */
import { alignColumns } from "../../util/columns.ts";
import { formatDuration } from "../../util/format_duration.ts";

/** Returns the lines of a table, or none if it has no rows. */
export function table(header: readonly string[], rows: readonly string[][]): string[] {
  return rows.length === 0 ? [] : alignColumns([header, ...rows]).map((line) => line.trimEnd());
}

/** Returns how long ago a time in RFC 3339 format was. `now` is in milliseconds since the epoch. */
export function ageOf(time: string, now: number): string {
  return formatDuration(Math.max(0, now - Date.parse(time)));
}
