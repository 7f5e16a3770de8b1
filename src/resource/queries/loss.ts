/**
 * Decides whether a resource has lost its database together with a server, so that only a recovery brings it back.
 *
 * A recovery loses the writes since its restore point, so a server that is merely down must not count as lost. A server
 * is *gone* only if an administrator has removed it from the class, or another server has replaced it.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import { serverOf } from "../../api/provider_id.ts";
import { offersRecovery } from "../../api/restore_points.ts";
import { isCommitted } from "../../api/transfer.ts";
import type { SeriesContents } from "../../backups/series.ts";
import type { Backup } from "../../backups/manifest.ts";
import type { Context } from "../context.ts";
import { isTerminating } from "../model/resource.ts";
import { isObserveOnly } from "../model/spec.ts";
import { openTransfer } from "../model/transfer.ts";
import { isGone } from "../view.ts";
import { backupsOf } from "./backups.ts";
import { choiceOf } from "./choice.ts";
import { observationOf } from "./observation.ts";

/** Returns whether the resource's database is lost, or it is new and expects the data of a lost database. */
export function awaitsRecovery(ctx: Context): boolean {
  return isLostWithServer(ctx) || isLostWithRecord(ctx) || choiceOf(ctx)?.outcome === "awaitRecovery";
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
  // A failing server may only seem to lack the database.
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
  // `internal.observeOnly` means that the resource has only observed the database so far, whatever its spec says now.
  return view.provider?.hasTransfers === true && !isObserveOnly(object) &&
    !object.status?.internal?.observeOnly && !isTerminating(object);
}

/** Returns the series, of any tenant, of the lost databases whose recovery a new resource awaits. */
export function lostSeries(ctx: Context): readonly SeriesContents[] {
  const choice = choiceOf(ctx);
  return choice?.outcome === "awaitRecovery" ? choice.lost.flatMap(({ series }) => series) : [];
}

/** Returns the backups in {@linkcode lostSeries} that the resource may recover, newest first. */
export function lostBackups(ctx: Context): Backup[] {
  const lost = lostSeries(ctx).flatMap(({ backups }) => backups);
  if (lost.length === 0) return [];
  // The backup must be from the resource's own class. As in an undelete, another class could have other limits.
  return backupsOf(ctx)?.filter((each) =>
    lost.includes(each) && each.database.tags[TAG.className] === ctx.view.class.name
  ) ?? [];
}
