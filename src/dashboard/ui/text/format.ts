/**
 * Formats times, durations and counts. `now` is in Unix milliseconds, and timestamps use RFC 3339.
 *
 * @module
 */

/** Formats a duration, for example `850 ms`, `1.9 s`, `3 m 20 s` or `12 d`. */
export function duration(ms: number): string {
  if (!Number.isFinite(ms)) return "–";
  if (ms < 1_000) return `${Math.max(0, Math.round(ms))} ms`;
  if (ms < 10_000) return `${(Math.floor(ms / 100) / 10).toFixed(1)} s`;
  return roundedDuration(ms);
}

/** Formats a duration rounded to whole seconds, for ages and countdowns. */
export function roundedDuration(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1_000));
  if (seconds < 100) return `${seconds} s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 10) return seconds % 60 === 0 ? `${minutes} m` : `${minutes} m ${seconds % 60} s`;
  if (minutes < 120) return `${minutes} m`;
  const hours = Math.round(minutes / 60);
  return hours < 48 ? `${hours} h` : `${Math.round(hours / 24)} d`;
}

/** Formats a timestamp as `3 m ago`, `in 12 s` or `now`. Returns a dash if it is invalid. */
export function relative(text: string | undefined, now: number): string {
  const at = text === undefined ? NaN : Date.parse(text);
  if (Number.isNaN(at)) return "–";
  if (Math.abs(at - now) < 1_000) return "now";
  return at > now ? `in ${roundedDuration(at - now)}` : `${roundedDuration(now - at)} ago`;
}

/** Formats a timestamp as local time, for example `14:03:07.250`. */
export function timeOfDay(text: string): string {
  const at = new Date(text);
  if (Number.isNaN(at.getTime())) return "–";
  const two = (value: number) => String(value).padStart(2, "0");
  const milliseconds = String(at.getMilliseconds()).padStart(3, "0");
  return `${two(at.getHours())}:${two(at.getMinutes())}:${two(at.getSeconds())}.${milliseconds}`;
}

/** Formats a number with thousands separators. */
export function count(value: number): string {
  return Math.round(value).toString().replace(/\B(?=(\d{3})+$)/g, ",");
}

/** Formats a count and a noun, for example `1 database` or `2 databases`. */
export function plural(value: number, one: string, many = `${one}s`): string {
  return `${count(value)} ${value === 1 ? one : many}`;
}
