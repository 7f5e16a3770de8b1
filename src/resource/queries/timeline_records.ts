/**
 * What a database's tag and a resource's status record about a timeline.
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
  // Without any point, the bucket may be unread or the wrong one.
  const hasNoBackups = points.length > 0 && ![...points, ...unlisted].some((each) => isOn(previous, each));
  const kept = hasNoBackups ? previous.origin : undefined;
  return formatTimeline({ start, origin: kept ?? { timeline: previous.start, time: start } });
}

/** Even if the clocks differ, a timeline starts after every known one, and after the points that exist. */
function nextStart({ now, own, points, unlisted = [] }: DatabaseHistory, previous: Timeline): number {
  const latest = latestTimeline([previous, own, ...[...points, ...unlisted].map(({ timeline }) => timeline)]);
  const times = points.map(({ time }) => time).filter((time) => time <= now + CLOCK_SKEW_MS);
  return Math.ceil(Math.max(now, latest.start + 1, ...times));
}

/** Returns `status.internal.lastBackup`. It outlasts the backup, until the bucket has a later one. */
export function lastBackupStatus(ctx: Context): InternalStatus["lastBackup"] {
  if (ownKeyOf(ctx) === undefined || whyUnwanted(ctx.object) !== undefined) return undefined;
  const stored = ctx.object.status?.internal?.lastBackup;
  if (ctx.view.backups?.series === undefined) return stored;
  const history = databaseHistoryOf(ctx);
  const { own, lastBackup, points, now } = history;
  const last = points.find((each) => isBackup(each) && isOn(own!, each));
  const isLater = lastBackup !== undefined && lastBackup.time <= now &&
    lastBackup.time > (last?.time ?? -Infinity);
  if (isLater) return stored;
  return last && { name: last.name, time: new Date(last.time).toISOString(), timeline: timelineId(ctx) };
}
