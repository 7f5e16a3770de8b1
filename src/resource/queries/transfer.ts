/**
 * Decides whether a transfer may start, and whether it may go on.
 *
 * @module
 */
import { ANNOTATION } from "../../api/constants.ts";
import { copyRequestOf } from "../../api/copy_request.ts";
import { type ExternalDatabase, keyText } from "../../api/schema.ts";
import {
  commitsInBucket,
  isCommitted,
  isScheduled,
  type OpenTransfer,
  type TransferKind,
  type TransferSource,
} from "../../api/transfer.ts";
import { type Database, isLeftBehind, type TransferRecord } from "../../providers/provider.ts";
import { LONG_AGO, NOW } from "../../util/clock.ts";
import { equal } from "../../util/equal.ts";
import { formatDuration } from "../../util/format_duration.ts";
import type { Context } from "../context.ts";
import { UNRESOLVED_CLASS } from "../model/class.ts";
import { ownership } from "../model/ownership.ts";
import { isEdited, isTerminating, reconcileDue } from "../model/resource.ts";
import { isObserveOnly, specOf } from "../model/spec.ts";
import {
  backupGivesWay,
  COMMIT_PATIENCE_MS,
  currentRequestId,
  isUnanswered,
  JOB_DEADLINE_MS,
  mayHaveStoppedLogins,
  openTransfer,
  OUTAGE_PATIENCE_MS,
  phaseTime,
  REQUEST_EXPIRY_MS,
  requestDeadline,
  requestOf,
  RETRY_MS,
  stopsWriters,
} from "../model/transfer.ts";
import { isTurnFree, type Turn, turnFor } from "../model/turns.ts";
import { isGone } from "../view.ts";
import { isOtherAccount } from "./account.ts";
import { whyNoBackups } from "./backups.ts";
import { fromWallTime } from "./deadlines.ts";
import { awaitsRecovery, isLostWithRecord } from "./loss.ts";
import { destinationOutage, moveObstacle } from "./move.ts";
import { presentDatabase } from "./observation.ts";
import { awaitedScheduledTurns } from "./schedule.ts";
import { serverProblem, serverView } from "./servers.ts";
import { classLimit, suspensionOf, transferSuspensionOf } from "./suspension.ts";

const NOT_GONE =
  "The database's server may still be in the class. A recovery needs an administrator to remove it there first.";

/** Why a transfer ends before its commit, and the result that it gets. */
export interface Interruption {
  readonly next: "Canceled" | "Failed";
  readonly message: string;
}

/** Returns the open transfer. Throws if there is none, so call it only in the states that follow an acceptance. */
export function transferOf({ object }: Pick<Context, "object">): OpenTransfer {
  const transfer = openTransfer(object);
  if (transfer !== undefined) return transfer;
  throw new Error("Bug in the statechart: the current state needs an open transfer, but the status has none");
}

/**
 * Returns whether a request or a transfer has work that comes before all else. A scheduled transfer has that only if
 * it must end. Otherwise, it takes its steps while the actor waits.
 */
export function needsTransferStep(ctx: Context): boolean {
  const transfer = openTransfer(ctx.object) ?? untrackedTransfer(ctx);
  if (transfer === undefined) return isUnanswered(ctx.object) && !suspensionOf(ctx)?.transient;
  if (isScheduled(transfer.kind) && cancellationOf(ctx, transfer) === undefined) return false;
  return canCallProvider(ctx) || mustRecordAbort(ctx, transfer);
}

/** The decision to abort needs no provider. Without it, the transfer would go on when the suspension ends. */
function mustRecordAbort(ctx: Context, transfer: OpenTransfer): boolean {
  if ("next" in transfer && transfer.next !== "Queued") return false;
  return !suspensionOf(ctx)?.transient && interruptionOf(ctx, transfer) !== undefined;
}

/** A transfer can be aborted under any suspension, as long as the class still leads to the same servers. */
export function canCallProvider({ view, log }: Context): boolean {
  return view.provider !== undefined && !view.class.loading && !isOtherAccount(view, log.account);
}

/** Returns a resource's own database as the source of a transfer. */
export function asSource({ metadata, status = {} }: ExternalDatabase, providerId: string): TransferSource {
  const { className = UNRESOLVED_CLASS } = status;
  return { name: keyText(metadata), uid: metadata.uid, providerId, className };
}

/**
 * Returns the unfinished transfer that only the database's record shows, as after the status was lost. It is aborted,
 * which finishes it instead if it has committed.
 */
export function untrackedTransfer(ctx: Context): OpenTransfer | undefined {
  const { object, view } = ctx;
  const database = presentDatabase(ctx);
  const { last, move } = database?.transfers ?? {};
  if (database === undefined || last === undefined || isGone(view, database.id)) return undefined;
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

/**
 * Returns whether this resource may end a transfer that is missing from its status. Only the database's owner
 * may. A resource that was restored from an older cluster backup may only follow a move to the database's new
 * ID.
 */
function mayEndUntracked(ctx: Context, database: Database): boolean {
  const { object, cache } = ctx;
  const { providerId, internal } = object.status ?? {};
  if (
    cache.invalid || providerId === undefined || internal?.observeOnly || openTransfer(object) !== undefined
  ) {
    return false;
  }
  return isLeftBehind(database) || (!isObserveOnly(object) && ownership(ctx, database) === "ours");
}

/**
 * Returns whether the database server has accepted the current request, but the resource's status does not show it
 * yet. This happens if the operator stops between the two writes.
 */
function awaitsAnswer(
  ctx: Context,
  { request, attempt, outcome }: NonNullable<TransferRecord["last"]>,
): boolean {
  const { object } = ctx;
  return outcome === "open" && attempt === 0 && request === currentRequestId(object) &&
    isUnanswered(object) &&
    refusalOf(ctx) === undefined && !isTerminating(object);
}

/** Returns why the request in the annotation cannot be accepted, if it cannot. */
export function refusalOf(ctx: Context): string | undefined {
  const { object, view } = ctx;
  const request = requestOf(object);
  if (request === undefined) {
    return `The annotation ${ANNOTATION.transfer} is not a valid request. Only kubectl edb should set it. ` +
      `To remove it, run "kubectl edb cancel ${object.metadata.name} -n ${object.metadata.namespace}".`;
  }
  // A server that was restored to an earlier time would accept the request again. A backup's record is in the bucket.
  const hasEnded = object.status?.transferHistory?.some((each) => each.request === currentRequestId(object));
  if (hasEnded && request.kind !== "Backup") {
    return "The request has already ended. To repeat it, run the command again.";
  }
  const hasWaited = request.kind === "Backup" && view.now < ctx.backoff.requestHeldAt + REQUEST_EXPIRY_MS;
  if (!hasWaited && Math.abs(view.wallNow - Date.parse(request.time)) >= REQUEST_EXPIRY_MS) {
    return expiryMessage(ctx, request.time);
  }
  const bucketProblem = request.kind === "Backup"
    ? view.backups?.problem ?? view.backups?.limitProblem
    : undefined;
  return obstacleTo(ctx, request.kind, request.providerId) ?? bucketProblem;
}

function expiryMessage({ backoff }: Context, time: string): string {
  const cause = backoff.answerFailure?.message ?? "If you have just made it, correct your computer's clock.";
  const lifetime = formatDuration(REQUEST_EXPIRY_MS);
  return `The request from ${time} has expired, because a request lasts ${lifetime}. ${cause}`;
}

/**
 * The one rule for interruptions. Whatever would refuse a request also cancels a transfer that has not committed.
 * It is never postponed, so that resuming a resource cannot replace its data by surprise.
 */
export function interruptionOf(ctx: Context, transfer: OpenTransfer): Interruption | undefined {
  if (isCommitted(transfer)) return undefined;
  const cancellation = cancellationOf(ctx, transfer);
  if (cancellation !== undefined) return { next: "Canceled", message: cancellation };
  const failure = destinationOutage(ctx, transfer) ?? readOnlyTarget(ctx, transfer) ??
    exceededLimit(ctx, transfer);
  return failure === undefined ? undefined : { next: "Failed", message: failure };
}

/** The load may be what fills the disk. A running copy or trial goes on, because the operator would repeat it unasked. */
function readOnlyTarget({ view }: Context, { kind, target }: OpenTransfer): string | undefined {
  return ["Restore", "Move", "Recovery"].includes(kind) ? serverView(view, target)?.readOnly : undefined;
}

function cancellationOf(ctx: Context, { kind, request, source, target }: OpenTransfer): string | undefined {
  if (isTerminating(ctx.object)) return "The resource was deleted.";
  if (isScheduled(kind)) {
    return requestComesFirst(ctx.object, kind) ? "A request comes first." : obstacleTo(ctx, kind, target);
  }
  const isWithdrawn = kind === "Copy" ? !wantsCopy(ctx.object) : currentRequestId(ctx.object) !== request;
  if (isWithdrawn) return "The request was withdrawn.";
  if (kind === "Recovery") return obstacleTo(ctx, kind, requestOf(ctx.object)?.providerId);
  return obstacleTo(ctx, kind, kind === "Move" ? source.providerId : target);
}

function requestComesFirst(object: ExternalDatabase, scheduled: TransferKind): boolean {
  if (!isUnanswered(object)) return false;
  return scheduled === "Trial" || requestOf(object)?.kind !== "Backup" || backupGivesWay(object);
}

/**
 * Returns until when a transfer waits for its server, in monotonic milliseconds, if only that server's outage suspends
 * the resource. A Job's own load can make a probe fail. A move that keeps applications out does not wait.
 */
export function outageWaitEndsAt(ctx: Context): number {
  if (awaitsRecovery(ctx)) return NOW;
  const problem = serverProblem(ctx);
  if (problem === undefined || mayHaveStoppedLogins(ctx.object) || !equal(suspensionOf(ctx), problem)) {
    return NOW;
  }
  return (ctx.view.serversChangedAt ?? LONG_AGO) + OUTAGE_PATIENCE_MS;
}

function obstacleTo(ctx: Context, kind: TransferKind, providerId: string | undefined): string | undefined {
  const { object } = ctx;
  if (kind === "Recovery" && providerId !== undefined && mayStillExist(ctx, providerId)) {
    return NOT_GONE;
  }
  const suspension = transferSuspensionOf(ctx, kind);
  if (suspension !== undefined && ctx.view.now >= outageWaitEndsAt(ctx)) return suspension.message;
  if (isObserveOnly(object)) return "The resource is ObserveOnly. Set spec.managementPolicy to Full.";
  if (providerId !== object.status?.providerId) return "The resource now has another database.";
  if (kind === "Recovery") return providerId === undefined ? classLimit(ctx)?.message : undefined;
  if (commitsInBucket(kind)) return whyNoBackups(ctx);
  return kind === "Move" ? moveObstacle(ctx) : undefined;
}

function mayStillExist(ctx: Context, providerId: string): boolean {
  return ctx.view.servers !== undefined && !isGone(ctx.view, providerId) && !isLostWithRecord(ctx);
}

function exceededLimit({ object, view, backoff }: Context, transfer: OpenTransfer): string | undefined {
  const { kind, phase, message } = transfer;
  if (view.wallNow >= requestDeadline(object, kind)) {
    return `The transfer took longer than ${formatDuration(JOB_DEADLINE_MS)}.`;
  }
  if (phase !== "Committing") return undefined;
  const phaseMs = view.wallNow - phaseTime(transfer);
  const patienceMs = COMMIT_PATIENCE_MS[stopsWriters(kind) ? "writersStopped" : "writersRunning"];
  if (message !== undefined && phaseMs >= patienceMs) return message;
  if (kind === "Copy" || phaseMs < REQUEST_EXPIRY_MS) return undefined;
  return backoff.failures.commitTransfer?.message ??
    `The commit was not possible within ${formatDuration(REQUEST_EXPIRY_MS)}.`;
}

/**
 * Returns whether the spec asks for a copy that this resource may fill: it manages its database and has never used
 * it, and the plugin did not make the copy for an earlier resource.
 */
export function wantsCopy(object: ExternalDatabase): boolean {
  return !isObserveOnly(object) && specOf(object).restoreFrom?.database !== undefined &&
    object.status?.endpoint === undefined && copyRequestOf(object)?.isSpent !== true;
}

/** Returns whether a user has edited the spec or requested a reconcile, which retries a failed attempt at once. */
export function isRetryRequested(object: ExternalDatabase): boolean {
  return isEdited(object) || reconcileDue(object);
}

/** Returns when the next attempt may begin, in monotonic milliseconds. */
export function nextAttemptAt(ctx: Context): number {
  const transfer = transferOf(ctx);
  const endedAt = fromWallTime(ctx, phaseTime(transfer));
  // A time in the future comes from a wrong clock, and must not delay the retry.
  if (transfer.failures === 0 || endedAt > ctx.view.now) return NOW;
  // The status acknowledges a change only when the actor waits. Until then, it must not use up one attempt after another.
  if (isRetryRequested(ctx.object) && ctx.backoff.resetAt > ctx.backoff.transferStepAt) return NOW;
  return endedAt + RETRY_MS * 3 ** (transfer.failures - 1);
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
