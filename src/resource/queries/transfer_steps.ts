/**
 * Decides when a transfer takes its next step. A *turn* is the right to run one of the few Jobs that a server allows
 * at a time.
 *
 * @module
 */
import type { ExternalDatabase } from "../../api/schema.ts";
import { isScheduled, type OpenTransfer } from "../../api/transfer.ts";
import { NOW } from "../../util/clock.ts";
import type { Context } from "../context.ts";
import { isEdited, reconcileDue } from "../model/resource.ts";
import { isUnanswered, openTransfer, phaseTime, RETRY_MS } from "../model/transfer.ts";
import { isTurnFree, type Turn, turnFor } from "../model/turns.ts";
import { isOtherAccount } from "./account.ts";
import { fromWallTime } from "./deadlines.ts";
import { awaitedScheduledTurns } from "./schedule.ts";
import { suspensionOf } from "./suspension.ts";
import { transferOf } from "./transfer.ts";
import { cancellationOf, interruptionOf } from "./transfer_blockers.ts";
import { untrackedTransfer } from "./untracked_transfer.ts";

/** Returns whether a request or a transfer has work that comes before all else. */
export function needsTransferStep(ctx: Context): boolean {
  const transfer = openTransfer(ctx.object) ?? untrackedTransfer(ctx);
  if (transfer === undefined) return isUnanswered(ctx.object) && !isBrieflySuspended(ctx);
  // Unless it must end, a scheduled transfer takes its steps when the resource has no other work.
  const runsInBackground = isScheduled(transfer.kind) && cancellationOf(ctx, transfer) === undefined;
  if (runsInBackground) return false;
  return canCallProvider(ctx) || mustRecordAbort(ctx, transfer);
}

/** The decision to abort needs no provider. Unless it is recorded, the transfer goes on when the suspension ends. */
function mustRecordAbort(ctx: Context, transfer: OpenTransfer): boolean {
  // `next` is the phase that follows the cleanup. `Queued` means another attempt, which must still be prevented.
  const hasResult = "next" in transfer && transfer.next !== "Queued";
  return !hasResult && !isBrieflySuspended(ctx) && interruptionOf(ctx, transfer) !== undefined;
}

/** A suspension that normally clears within moments is no reason to refuse a request or to abort a transfer. */
function isBrieflySuspended(ctx: Context): boolean {
  return suspensionOf(ctx)?.transient === true;
}

/** A transfer can be aborted under any suspension, as long as the class still leads to the same servers. */
export function canCallProvider({ view, log }: Context): boolean {
  return view.provider !== undefined && !view.class.loading && !isOtherAccount(view, log.account);
}

/** Returns whether a user has edited the spec or requested a reconcile, which retries a failed attempt at once. */
export function isRetryRequested(object: ExternalDatabase): boolean {
  return isEdited(object) || reconcileDue(object);
}

/** Returns when the next attempt may begin, in monotonic milliseconds. */
export function nextAttemptAt(ctx: Context): number {
  const transfer = transferOf(ctx);
  if (transfer.failures === 0 || hasUnusedRetryRequest(ctx)) return NOW;
  const failedAt = fromWallTime(ctx, phaseTime(transfer));
  // A time in the future comes from a wrong clock, and must not delay the retry.
  if (failedAt > ctx.view.now) return NOW;
  return failedAt + RETRY_MS * 3 ** (transfer.failures - 1);
}

/**
 * A user's request to retry resets the backoff, and stays visible until the status acknowledges it. It counts only
 * until the transfer's next step, or else it would use up one attempt after another.
 */
function hasUnusedRetryRequest({ object, backoff }: Context): boolean {
  return isRetryRequested(object) && backoff.resetAt > backoff.transferStepAt;
}

/** Returns whether one of the transfer's servers has reached its limit of Jobs, in total or for this namespace. */
export function mustWaitForTurn({ object, view }: Context): boolean {
  const transfer = transferOf({ object });
  // An undo has no Job, and a scheduled transfer is accepted only in its turn.
  if (transfer.kind === "Undo" || isScheduled(transfer.kind)) return false;
  return !isTurnFree(object, turnFor(object, transfer), view.takenTurns?.() ?? [], view.wallNow);
}

/** Returns the turns that the resource would take now if they were free, the most urgent first. */
export function awaitedTurns(ctx: Context): Turn[] {
  const transfer = openTransfer(ctx.object);
  if (transfer === undefined) return awaitedScheduledTurns(ctx);
  return transfer.phase === "Queued" && mustWaitForTurn(ctx) ? [turnFor(ctx.object, transfer)] : [];
}
