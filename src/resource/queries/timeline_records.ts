/**
 * What a database's tag and a resource's status record about a timeline.
 *
 * Suppose that `orders` is recovered in cluster B, and the lost cluster A comes back and backs up its outdated
 * database. By date alone, A's backup would be the newest data. So a recovery or a takeover tags the database with a
 * new timeline: its *start*, which orders the timelines, and its *origin*, which is the data that it began with.
 *
 * @module
 */
import { firstIdOf } from "../../api/provider_id.ts";
import { isCopyName } from "../../api/restore_points.ts";
import type { InternalStatus } from "../../api/schema.ts";
import { databaseKeyOf } from "../../backups/layout.ts";
import {
  CLOCK_SKEW_MS,
  formatTimeline,
  latestTimeline,
  type Timeline,
  timelineOf,
} from "../../backups/timeline.ts";
import type { Database } from "../../providers/provider.ts";
import type { Context } from "../context.ts";
import { type DatabaseHistory, isBackup, isOn } from "../model/point_choice.ts";
import { ownKeyOf, whyUnwanted } from "./backups.ts";
import { databaseHistoryOf, timelineId } from "./recovery_point.ts";

type Tagged = Pick<Database, "id" | "tags">;

/** Returns the tag of the timeline that starts when `lost` is recovered from the point with this name. */
export function recoveryTimeline(ctx: Context, lost: Tagged, name: string): string {
  const history = databaseHistoryOf(ctx, { main: databaseKeyOf(firstIdOf(lost)), alternatives: [] });
  const known = history.points.filter(({ timeline }) => timeline !== undefined);
  const previous = timelineOf(lost);
  // Other data, such as a copy, has no place in the history. It branches off at the lost database's end.
  const branch = known.find((each) => each.name === name) ?? known.find((each) => isOn(previous, each));
  const origin = {
    timeline: (branch?.timeline ?? previous).start,
    time: branch?.time ?? previous.start,
    // A copy is another resource's database, so the placeholder "copy" matches no point in this history. An origin
    // without `point` would mean a takeover, and the lost database's last backup would pass for the recovered data.
    point: isCopyName(name) ? "copy" : name,
  };
  return formatTimeline({ start: nextStart(history, previous), origin });
}

/** Returns the tag of the timeline that starts when this cluster takes a database over from a previous one. */
export function takeoverTimeline(ctx: Context, database: Tagged): string {
  const history = databaseHistoryOf(ctx, { main: databaseKeyOf(firstIdOf(database)), alternatives: [] });
  const { points, unlisted = [] } = history;
  const previous = timelineOf(database);
  const start = nextStart(history, previous);

  // If the previous timeline was never backed up, keep its origin, so that a recovery still finds a point to use. A
  // bucket without any point proves nothing, because it may be unread or the wrong bucket.
  const hasNoBackups = points.length > 0 && ![...points, ...unlisted].some((each) => isOn(previous, each));
  const kept = hasNoBackups ? previous.origin : undefined;
  return formatTimeline({ start, origin: kept ?? { timeline: previous.start, time: start } });
}

/** Even if the clocks differ, a timeline starts after every known one, and after the points that exist. */
function nextStart({ now, own, points, unlisted = [] }: DatabaseHistory, previous: Timeline): number {
  const latest = latestTimeline([previous, own, ...[...points, ...unlisted].map(({ timeline }) => timeline)]);
  // Ignore a point that a wrong clock has dated far in the future.
  const times = points.map(({ time }) => time).filter((time) => time <= now + CLOCK_SKEW_MS);
  return Math.ceil(Math.max(now, latest.start + 1, ...times));
}

/**
 * Returns `status.internal.lastBackup`. If that backup vanishes, as after a change of the bucket's URL, the field stays
 * until there is a later backup. A recovery then reports the gap instead of silently taking older data.
 */
export function lastBackupStatus(ctx: Context): InternalStatus["lastBackup"] {
  if (ownKeyOf(ctx) === undefined || whyUnwanted(ctx.object) !== undefined) return undefined;
  const stored = ctx.object.status?.internal?.lastBackup;
  if (ctx.view.backups?.series === undefined) return stored;
  const history = databaseHistoryOf(ctx);
  const { own, lastBackup, points, now } = history;
  const last = points.find((each) => isBackup(each) && isOn(own!, each));
  // A stored time in the future comes from a wrong clock, and must not keep newer backups out of the field.
  const isLater = lastBackup !== undefined && lastBackup.time <= now &&
    lastBackup.time > (last?.time ?? -Infinity);
  if (isLater) return stored;
  return last && { name: last.name, time: new Date(last.time).toISOString(), timeline: timelineId(ctx) };
}
