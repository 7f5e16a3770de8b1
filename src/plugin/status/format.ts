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

/** Returns how far ahead a time is. Days come with their hours, or a window of 7d would show as 6d at once. */
export function timeLeft(time: string, now: number): string {
  const ms = Math.max(0, Date.parse(time) - now);
  const hours = Math.floor(ms / 3_600_000);
  return hours < 48 ? formatDuration(ms) : `${Math.floor(hours / 24)}d${hours % 24}h`;
}
