/**
 * Decides whether a resource has lost its database together with a server, so that only a recovery brings it back.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import { databaseNameIn, firstIdOf, isSameDatabase, serverOf } from "../../api/provider_id.ts";
import { offersRecovery } from "../../api/restore_points.ts";
import { isCommitted } from "../../api/transfer.ts";
import type { SeriesContents } from "../../backups/series.ts";
import type { Backup } from "../../backups/manifest.ts";
import type { Context } from "../context.ts";
import { isOfSuccessor } from "../model/backups.ts";
import { hasSkipped } from "../model/predecessors.ts";
import { incarnationOf, isTerminating } from "../model/resource.ts";
import { isObserveOnly, requestedId } from "../model/spec.ts";
import { openTransfer } from "../model/transfer.ts";
import type { View } from "../view.ts";
import { backupsOf, isBucketPending } from "./backups.ts";
import { mayBeUndo } from "./discovery.ts";
import { observationOf } from "./observation.ts";
import { recoveryTarget } from "./recovery.ts";

/** Returns whether the server of the database with this ID is gone: it is not listed, and no silent server may be it. */
export function isGone({ servers }: Pick<View, "servers">, id: string | undefined): boolean {
  if (id === undefined || servers === undefined) return false;
  return servers.every(({ identity, spare }) => identity === undefined ? spare : identity !== serverOf(id));
}

/** Returns whether the resource's database is lost, or it is new and expects the data of a lost database. */
export function awaitsRecovery(ctx: Context): boolean {
  return isLostWithServer(ctx) || isLostWithRecord(ctx) || lostSeries(ctx).length > 0;
}

/** Returns whether the resource's server is gone, and it may recover its database. */
export function isLostWithServer(ctx: Context): boolean {
  return isGone(ctx.view, ctx.object.status?.providerId) && mayBeRecovered(ctx);
}

/**
 * Returns whether the resource's server responds, but has neither the database nor its record, as after it went back
 * to a snapshot. A restore needs that record, so only a recovery can help.
 */
export function isLostWithRecord(ctx: Context): boolean {
  const id = ctx.object.status?.providerId;
  if (id === undefined || !lacksRecord(ctx) || !mayBeRecovered(ctx)) return false;
  return ctx.view.servers?.some(({ identity, problem }) => identity === serverOf(id) && !problem) === true;
}

function lacksRecord(ctx: Context): boolean {
  const observation = observationOf(ctx);
  if (observation !== undefined) return observation.kind === "absent" && observation.lacksRecord === true;
  // After a restart, the status applies until the first read, which precedes every step of a recovery.
  const transfer = openTransfer(ctx.object);
  return transfer?.kind === "Recovery" ? !isCommitted(transfer) : offersRecovery(ctx.object);
}

function mayBeRecovered({ object, view }: Context): boolean {
  return view.provider?.fields?.includes("restoreFrom.database") === true && !isObserveOnly(object) &&
    !object.status?.internal?.observeOnly && !isTerminating(object);
}

/** Returns whether a new resource cannot tell yet if the bucket has its data. */
export function awaitsBucket(ctx: Context): boolean {
  return mayExpectBackups(ctx) && ctx.view.backups?.series === undefined;
}

/**
 * Returns whether the bucket's first response is still to come, and may show that a lost database had replaced the one
 * that the resource would take back. A failing bucket does not keep a resource from data that exists.
 */
export function mayBeOutdated(ctx: Context): boolean {
  return mayExpectBackups(ctx) && isBucketPending(ctx) &&
    requestedId(ctx.object) === undefined && recoveryTarget(ctx) !== undefined;
}

/** Returns the series, of any tenant, that have a new resource's name, no end marker and no current database on a listed server. */
export function lostSeries(ctx: Context): readonly SeriesContents[] {
  const { backups, predecessors, isHeld } = ctx.view;
  if (!mayExpectBackups(ctx) || predecessors === undefined) return [];
  return backups?.unended?.filter((series) =>
    isHeld?.(series.databaseKey) ? outdatedBy(ctx, series) !== undefined : isExpected(ctx, series)
  ) ?? [];
}

/** Returns the ID of the database that the resource would take back, if a backup shows that a lost one had replaced it. */
export function outdatedBy(ctx: Context, { origin, backups: [newest] }: SeriesContents): string | undefined {
  const returning = requestedId(ctx.object) === undefined ? recoveryTarget(ctx) : undefined;
  if (origin === "other" || newest === undefined || returning === undefined) return undefined;
  const { database } = newest;
  const isLater = isGone(ctx.view, database.id) &&
    isOfSuccessor(newest, returning);
  return isLater && isSameDatabase(firstIdOf(database), firstIdOf(returning)) ? returning.id : undefined;
}

/** Returns the backups in {@linkcode lostSeries} that the resource may recover, newest first. */
export function lostBackups(ctx: Context): Backup[] {
  const lost = lostSeries(ctx).flatMap(({ backups }) => backups);
  if (lost.length === 0) return [];
  // As in a take-back, another class could have other limits.
  return backupsOf(ctx)?.filter((each) =>
    lost.includes(each) && each.database.tags[TAG.className] === ctx.view.class.name
  ) ?? [];
}

function mayExpectBackups(ctx: Context): boolean {
  const { object, view } = ctx;
  return view.backups !== undefined && object.status?.providerId === undefined && !isObserveOnly(object) &&
    incarnationOf(object) === 1 && mayBeUndo(ctx);
}

/** The resource may want another database: the one that its spec names, or one that was created in the lost one's place. */
function isExpected(ctx: Context, { backups: [newest] }: SeriesContents): boolean {
  const [requested, returning] = [requestedId(ctx.object), recoveryTarget(ctx)];
  if (newest === undefined) return returning === undefined;
  const { database } = newest;
  if (requested === undefined) return returning === undefined || hasSkipped(database, returning);
  return [database.id, databaseNameIn(database.id)].includes(requested) ||
    isSameDatabase(firstIdOf(database), requested);
}
