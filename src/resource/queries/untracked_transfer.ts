/**
 * Finds a transfer that the resource's status has lost, as after the cluster was restored from a backup. The
 * database server keeps its own record of each database's last transfer.
 *
 * Nothing else would end such a transfer, and a forgotten move could keep the database's logins disabled for good.
 *
 * @module
 */
import type { OpenTransfer } from "../../api/transfer.ts";
import { type Database, isLeftBehind, type TransferRecord } from "../../providers/provider.ts";
import type { Context } from "../context.ts";
import { ownership } from "../model/ownership.ts";
import { isTerminating } from "../model/resource.ts";
import { isObserveOnly } from "../model/spec.ts";
import { currentRequestId, isUnanswered, openTransfer } from "../model/transfer.ts";
import { isGone } from "../view.ts";
import { presentDatabase } from "./observation.ts";
import { asSource } from "./transfer.ts";
import { refusalOf } from "./transfer_blockers.ts";

type RecordedRequest = NonNullable<TransferRecord["last"]>;

/**
 * Returns the unfinished transfer that only the server's record shows, in the phase `Aborting`. If it has already
 * committed, the abort finishes it instead.
 */
export function untrackedTransfer(ctx: Context): OpenTransfer | undefined {
  const { object, view } = ctx;
  const database = presentDatabase(ctx);
  const { last, move } = database?.transfers ?? {};
  if (database === undefined || last === undefined || isGone(view, database.id)) return undefined;
  // The old database's record keeps `move` after the commit, when the status may still lack the new ID.
  const isUnfinished = last.outcome === "open" || move !== undefined;
  if (!isUnfinished || !mayEndUntracked(ctx, database) || awaitsAnswer(ctx, last)) return undefined;
  return {
    phase: "Aborting",
    next: "Failed",
    kind: move === undefined ? "Restore" : "Move",
    request: last.request,
    time: new Date(view.wallNow).toISOString(),
    source: asSource(object, database.id),
    target: move?.to ?? database.id,
    attempt: last.attempt,
    failures: 0,
    message: "The resource's status lost track of the transfer. Run the command again.",
  };
}

/** Returns whether this resource may end a transfer that is missing from its status. */
function mayEndUntracked(ctx: Context, database: Database): boolean {
  const { object, cache } = ctx;
  const { providerId, internal } = object.status ?? {};
  // A stale read can show a transfer that has ended since.
  if (cache.invalid) return false;
  const hasManagedDatabase = providerId !== undefined && !internal?.observeOnly;
  if (!hasManagedDatabase || openTransfer(object) !== undefined) return false;
  // If the move is complete, all that remains is to write the new ID to the status. That needs no ownership.
  if (isLeftBehind(database)) return true;
  return !isObserveOnly(object) && ownership(ctx, database) === "ours";
}

/**
 * Returns whether the database server has accepted the current request, and the resource's status is about to show
 * it. This happens if the operator stops between the two writes.
 */
function awaitsAnswer(ctx: Context, { request, attempt, outcome }: RecordedRequest): boolean {
  const { object } = ctx;
  const wasJustAccepted = outcome === "open" && attempt === 0;
  const isPendingRequest = request === currentRequestId(object) && isUnanswered(object);
  if (!wasJustAccepted || !isPendingRequest) return false;
  // If the request can no longer be accepted, the status will never show it as open, so it must be ended on the server.
  return refusalOf(ctx) === undefined && !isTerminating(object);
}
