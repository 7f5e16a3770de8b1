/**
 * Lists a resource's data on earlier servers, and advises the best way back.
 *
 * When `orders` moves from server A to B, its old database stays on A for a while. If B is then lost, the old database
 * may be the best data that remains, so the status lists it beside the backups.
 *
 * @module
 */
import { pointsByPlace, withPoints } from "../../api/listed_points.ts";
import { type ListedPoint, MAX_KEPT_DATA } from "../../api/point_schema.ts";
import { firstIdOf, isSameDatabase, recordsDatabase } from "../../api/provider_id.ts";
import { restoreCommand, restorePointsOf, suggestedPoint } from "../../api/restore_points.ts";
import { isLeftBehind } from "../../providers/database.ts";
import { type Database } from "../../providers/provider.ts";
import { rfc3339 } from "../../util/clock.ts";
import type { Context } from "../context.ts";
import { keptUntil, type Successor } from "../model/kept_until.ts";
import { belongsTo } from "../model/predecessors.ts";
import { factsWhenReady, predatesRecreation } from "../model/replaced.ts";
import { isObserveOnly } from "../model/spec.ts";
import { backupsStatus } from "./backups.ts";
import { tenantOf } from "./choice.ts";
import { lostBackups } from "./loss.ts";
import { presentDatabase } from "./observation.ts";

/** Returns the left-behind databases that are the resource's restore points. */
export function leftBehindDatabases(ctx: Context): readonly Database[] {
  const [lost] = lostBackups(ctx);
  if (lost === undefined) return ctx.view.leftBehind ?? [];
  // A new resource that awaits a recovery has no database ID yet. The lost database's backup identifies the old
  // databases instead. Another tenant's data must not be offered.
  return (ctx.view.predecessors ?? [])
    .filter((each) => each.className === ctx.view.class.name && belongsTo(tenantOf(ctx), each))
    .flatMap(({ database }) => database ?? [])
    .filter((old) => isLeftBehind(old) && isSameDatabase(firstIdOf(old), firstIdOf(lost.database)));
}

/** Returns `status.restorePoints` with what is now known of the bucket and of earlier servers. */
export function restorePointsStatus(ctx: Context): ListedPoint[] | undefined {
  return withPoints(ctx.object.status, { backups: backupsStatus(ctx), leftBehind: leftBehindStatus(ctx) });
}

/**
 * Returns the restore points on earlier servers. Until every server has been listed, existing status entries
 * are kept even if their database has not been found.
 */
export function leftBehindStatus(ctx: Context): ListedPoint[] {
  const { object, view: { predecessors } } = ctx;
  const leftBehind = leftBehindDatabases(ctx);
  if (isObserveOnly(object)) return [];
  // `predecessors` is undefined until the class's databases have been listed.
  const stored = predecessors === undefined ? pointsByPlace(object.status).leftBehind : [];
  const entries = [
    ...stored.filter(({ providerId }) => !leftBehind.some(({ id }) => id === providerId)),
    ...leftBehind.flatMap((old) => pointsIn(ctx, old)),
  ];
  entries.sort((a, b) => Date.parse(a.dataTime) - Date.parse(b.dataTime));
  return entries.slice(-MAX_KEPT_DATA);
}

/** Returns the old database itself, and the data that restores had replaced on its server. */
function pointsIn(ctx: Context, old: Database): ListedPoint[] {
  const { replaced = [], left } = old.transfers ?? {};
  const { expiresAt } = keptUntil({
    database: old,
    successor: successorIn(ctx, old),
    resource: factsWhenReady(ctx.object),
  });
  const point = (name: string, kind: ListedPoint["kind"], time: string) => ({
    name,
    kind,
    providerId: old.id,
    dataTime: rfc3339(Date.parse(time)),
    ...(expiresAt !== undefined && { expiresAt: rfc3339(expiresAt) }),
  });
  return [
    ...replaced.map((each) => point(each.point, "Replaced", each.replacedAt)),
    ...(left === undefined ? [] : [point(left.name, left.hasReturned ? "Returned" : "Moved", left.time)]),
  ];
}

/**
 * Returns what has become of an old database's successor, apart from outages. If the successor is gone or was created
 * again, the old database may be the last good copy, and does not expire.
 */
function successorIn(ctx: Context, old: Database): Successor {
  if (!recordsDatabase(ctx.object, old)) return "gone";
  const database = presentDatabase(ctx);
  return database !== undefined && predatesRecreation(old, database) ? "recreatedByHand" : "inService";
}

/** Returns whether `kubectl edb restore` works for the resource. Otherwise, applications switch to a copy instead. */
export function restoresInPlace({ object, view }: Pick<Context, "object" | "view">): boolean {
  return view.provider?.hasTransfers === true && !isObserveOnly(object);
}

/** Returns a sentence with the command that restores the suggested point, if there is one. */
export function restoreAdvice(ctx: Context): string | undefined {
  const { object, view } = ctx;
  if (!restoresInPlace(ctx)) return undefined;
  const current = {
    ...object,
    status: { ...object.status, restorePoints: restorePointsStatus(ctx) },
  };
  const points = restorePointsOf(current, view.neighbors?.() ?? []);
  const point = suggestedPoint(points);
  const data = point === points[0] ? "data" : "older data";
  const advice = point &&
    `To get back the ${data} of ${point.dataTime}, run "${restoreCommand(object, point)}".`;

  // The suggestion passes over backups that failed their trial. Such a backup may load once the cause is fixed, so it
  // is offered first if it is newer.
  const doubtful = points.find((each) =>
    each === point || (each.trialFailedAt !== undefined && !each.otherTimeline)
  );
  if (doubtful === undefined || doubtful === point) {
    return point === points[0] ? advice : advice && `${advice} That is not the newest restore point.`;
  }
  const attempt = `To try the backup of ${doubtful.dataTime}, which did not load in a test restore, ` +
    `run "${restoreCommand(object, doubtful)}".`;
  return advice === undefined ? attempt : `${attempt} ${advice}`;
}
