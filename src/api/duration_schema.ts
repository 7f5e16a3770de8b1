/**
 * The schemas of the durations in both CRDs: whole seconds, minutes, hours and days, such as `1d12h`.
 *
 * @module
 */
import { durationMs, parseDuration } from "./duration.ts";
import { matching, type Rule, text } from "./rules.ts";

/** The length limits keep CEL's `duration()` from overflowing. */
const FORMAT = matching(
  /^([0-9]{1,5}[smhd]){1,5}$/,
  "must be a duration in whole days, hours, minutes and seconds, such as 30d, 12h or 1h30m",
);

/** Returns a CEL expression that is true if `subject` is a duration. */
export const celIsDuration = FORMAT.cel;

/**
 * Returns a CEL expression for the seconds in a duration. CEL has no unit for days, so the duration is read
 * twice: with its days as hours, and with its days as nanoseconds, which round to nothing.
 */
export function celSeconds(subject: string): string {
  const withDaysAs = (unit: string) => `duration(${subject}.replace('d', '${unit}')).getSeconds()`;
  return `24 * ${withDaysAs("h")} - 23 * ${withDaysAs("ns")}`;
}

function between(min: string, max: string | undefined, message: string): Rule<string> {
  const [low, high] = [parseDuration(min), durationMs(max) ?? Infinity];
  return {
    cel: (subject) =>
      `${FORMAT.cel(subject)} && ${celSeconds(subject)} >= ${low / 1_000}` +
      (max === undefined ? "" : ` && ${celSeconds(subject)} <= ${high / 1_000}`),
    holds: (value) => FORMAT.holds(value) && parseDuration(value) >= low && parseDuration(value) <= high,
    message,
  };
}

/** Any duration, including zero. */
export const durationSchema = text(32, FORMAT);

/** A duration that is not zero. */
export const intervalSchema = text(
  32,
  between("1s", undefined, "must be a duration of at least 1s, such as 30d, 12h or 1h30m"),
);

/** Range of a poll interval in milliseconds: 10 seconds to 24 hours. */
export const POLL_INTERVAL_MS = { min: 10_000, max: 86_400_000 } as const;

/** The rule of a poll interval. */
export const POLL_INTERVAL = between(
  "10s",
  "24h",
  "must be a duration from 10s to 24h, such as 30s, 5m or 1h30m",
);
