/**
 * The transfer machine's events, and the one function that chooses which to raise.
 *
 * @module
 */
import { isScheduled, type OpenTransfer } from "../../api/transfer.ts";
import { kindOf } from "../../resource/conditions/transfer.ts";
import type { Context } from "../../resource/context.ts";
import { isTerminating } from "../../resource/model/resource.ts";
import { openTransfer, requestOf } from "../../resource/model/transfer.ts";
import { nextScheduled } from "../../resource/queries/schedule.ts";
import { interruptionOf, refusalOf } from "../../resource/queries/transfer_blockers.ts";
import { mustWaitForTurn } from "../../resource/queries/transfer_steps.ts";
import { untrackedTransfer } from "../../resource/queries/untracked_transfer.ts";
import { NEVER } from "../../util/clock.ts";
import { classifyDatabase, classifyResource } from "../events.ts";
import { mayStartCopy, mustEndTransfer } from "../guards/transfer.ts";

/** The meaning of each event, in the order of a transfer. */
export const TRANSFER_EVENTS = {
  "request.refused": "The request is invalid or has expired, or the resource is suspended or ObserveOnly.",
  "request.check": "The request only asks whether the transfer would work.",
  "request.new": "A request was confirmed, or a copy, backup or trial is due.",
  "transfer.queued": "One of the transfer's servers has reached its limit of Jobs.",
  "transfer.due": "The transfer has its turn.",
  "job.created": "The Job exists, and is still starting.",
  "job.ready": "The Job of a move has logged in to both servers, and waits until the writers are stopped.",
  "job.reading": "The Job is reading the source and filling the target.",
  "target.filled": "The target has all the data.",
  "transfer.committed": "The target's data has become the live data.",
  "transfer.interrupted":
    "The attempt failed, ran out of time or was lost. Or the request was withdrawn, or the resource suspended or deleted.",
  "transfer.settled": "The attempt has finished or was aborted, and its Job and logins may still exist.",
  "transfer.none": "There is nothing more to do now.",
} as const;

/** The name of an event of the transfer machine. */
export type TransferEventType = keyof typeof TRANSFER_EVENTS;

/** Returns the event that describes the resource's request or transfer. */
export function classifyTransfer(ctx: Context): TransferEventType {
  const event = classifyResource(ctx);
  if (event === undefined || isOnSchedule(ctx)) return classifyUnrequested(ctx);

  // Go on only if the parent would also choose the transfer now. Otherwise, end so that it can do its other work.
  const isActive = isTerminating(ctx.object)
    ? event === "resource.deleting" && mustEndTransfer(ctx)
    : event === "resource.transferring";
  if (!isActive) return "transfer.none";

  const transfer = openTransfer(ctx.object);
  if (transfer !== undefined) return classifyOpen(ctx, transfer);
  // The server's record has an unfinished transfer that the status has lost. It must end before another starts.
  if (untrackedTransfer(ctx) !== undefined) return "transfer.interrupted";

  if (refusalOf(ctx) !== undefined) return "request.refused";
  const request = requestOf(ctx.object);
  // The plugin first sends a request without a generation, and adds the generation once the user has confirmed. That
  // first request must not replace any data. A backup replaces no data, so it needs no confirmation.
  return request?.generation === undefined && request?.kind !== "Backup" ? "request.check" : "request.new";
}

/** Returns whether the only work is a scheduled backup or trial, and the resource's state lets that work go on. */
export function isOnSchedule(ctx: Context): boolean {
  // A repoint can stay refused indefinitely, while applications use the current database.
  return ctx.view.backups !== undefined &&
    [undefined, "resource.repointed"].includes(classifyResource(ctx)) &&
    isScheduled(kindOf(ctx));
}

/** Classifies work that no annotation requests: a copy that the spec asks for, or a scheduled backup or trial. */
function classifyUnrequested(ctx: Context): TransferEventType {
  const transfer = openTransfer(ctx.object);
  if (transfer !== undefined && isScheduled(transfer.kind)) return classifyOpen(ctx, transfer);
  const isDue = classifyDatabase(ctx) === "database.awaitingCopy"
    ? mayStartCopy(ctx)
    : (nextScheduled(ctx)?.at ?? NEVER) <= ctx.view.now;
  return isDue ? "request.new" : "transfer.none";
}

function classifyOpen(ctx: Context, transfer: OpenTransfer): TransferEventType {
  // A transfer in its last cleanup already has its result. Between two attempts, it can still be interrupted.
  if (transfer.phase === "CleaningUp" && transfer.next !== "Queued") return "transfer.settled";
  if (interruptionOf(ctx, transfer) !== undefined) return "transfer.interrupted";
  switch (transfer.phase) {
    case "CleaningUp":
      return "transfer.settled";
    case "Queued":
      return mustWaitForTurn(ctx) ? "transfer.queued" : "transfer.due";
    case "Starting":
      return "job.created";
    case "Stopping":
      return "job.ready";
    case "Filling":
      return "job.reading";
    case "Committing":
      return "target.filled";
    case "Finishing":
      return "transfer.committed";
    case "Preparing": // This phase lasts only while its operation runs, so that operation failed or crashed.
    case "Aborting":
      return "transfer.interrupted";
  }
}
