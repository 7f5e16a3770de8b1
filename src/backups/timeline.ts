/**
 * A *timeline* is one branch of a database's history. A recovery starts a new one, and so does a takeover from a
 * previous cluster, because the old database may come back to life. Times are in milliseconds since the epoch.
 *
 * Suppose that server A is lost on Tuesday, and `orders` is recovered on B from Monday's backup. If A returns and is
 * backed up on Friday, that backup is the newest, but lacks everything written on B. So time alone cannot order
 * backups.
 *
 * @module
 */
import { TAG } from "../api/constants.ts";

/** A time this far ahead comes from a clock that was wrong. */
export const CLOCK_SKEW_MS = 300_000;

/** A timeline. Within one database, `start` both identifies and orders them. */
export interface Timeline {
  readonly start: number;
  /** The data that it began with. */
  readonly origin?: {
    /** The `start` of the timeline that had the data. */
    readonly timeline: number;
    readonly time: number;
    /** The restore point that a recovery loaded. A takeover begins with the live data instead. */
    readonly point?: string | undefined;
  };
}

/** The timeline of a database without the tag. */
export const FIRST_TIMELINE: Timeline = { start: 0 };

/** Returns the value of the tag: `START [ORIGIN-TIMELINE ORIGIN-TIME [POINT]]`. */
export function formatTimeline({ start, origin }: Timeline): string {
  return [start, origin?.timeline, origin?.time, origin?.point].join(" ").trim();
}

/** Reverses {@linkcode formatTimeline}, and ignores what a later version may append. */
export function parseTimeline(text = ""): Timeline {
  const [, start, timeline, time, point] = /^(\d{1,15})(?: (\d{1,15}) (\d{1,15})(?: (\S+))?)?/.exec(text) ??
    [];
  if (start === undefined) return FIRST_TIMELINE;
  if (timeline === undefined) return { start: Number(start) };
  return { start: Number(start), origin: { timeline: Number(timeline), time: Number(time), point } };
}

/** Returns the timeline in the tags of a database or a marker. */
export function timelineOf({ tags }: { readonly tags: Readonly<Record<string, string>> }): Timeline {
  return parseTimeline(tags[TAG.timeline]);
}

/** Returns the timeline that started last. */
export function latestTimeline(timelines: readonly (Timeline | undefined)[]): Timeline {
  return timelines.reduce<Timeline>((a, b) => b !== undefined && b.start > a.start ? b : a, FIRST_TIMELINE);
}

/** Returns whether the data that the timeline `other` had at `time` is part of a timeline's history. */
export function includes({ start, origin }: Timeline, other: Timeline, time: number): boolean {
  if (other.start === start) return true;
  // `other` is not an ancestor: this timeline has no parent, or `other` started after the parent.
  if (origin === undefined || other.start > origin.timeline) return false;
  // The parent's data counts up to the branch. For an older timeline, the parent's start is the only known bound.
  return time <= (other.start === origin.timeline ? origin.time : origin.timeline);
}

/** Returns a date in RFC 3339 format as a time, unless the bucket's clock shows that it was in the future when written. */
export function plausibleTime(date: string, writtenAt = Infinity): number {
  const time = Date.parse(date);
  return time > writtenAt + CLOCK_SKEW_MS ? Math.floor(writtenAt) : time;
}
