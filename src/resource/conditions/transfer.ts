/**
 * Describes a transfer in conditions and Events.
 *
 * @module
 */
import { BACKUP_PREFIX } from "../../api/backups.ts";
import { formatQuantity } from "../../api/quantity.ts";
import { type AcceptedTransfer, isBackup, type OpenTransfer, type TransferKind } from "../../api/transfer.ts";
import type { Context } from "../context.ts";
import { isUnanswered, MAX_ATTEMPTS, openTransfer, requestOf } from "../model/transfer.ts";
import { endpointOf } from "../queries/servers.ts";
import { transferOf } from "../queries/transfer.ts";
import { untrackedTransfer } from "../queries/untracked_transfer.ts";
import type { View } from "../view.ts";
import type { Reason } from "../vocabulary.ts";
import { type ConditionValue, no } from "./condition.ts";
import { causeThen } from "./provider_failure.ts";

/** The words for each kind of transfer. To users, an undo is a restore. */
export const TRANSFER_WORDS = {
  Copy: { action: "Copy", progress: "Copying", done: "Copied" },
  Restore: { action: "Restore", progress: "Restoring", done: "Restored" },
  Undo: { action: "Restore", progress: "Restoring", done: "Restored" },
  Move: { action: "Move", progress: "Moving", done: "Moved" },
  Recovery: { action: "Recovery", progress: "Recovering", done: "Recovered" },
  Backup: { action: "Backup", progress: "BackingUp", done: "BackedUp" },
  ScheduledBackup: { action: "Backup", progress: "BackingUp", done: "BackedUp" },
  Trial: { action: "Trial", progress: "BackingUp", done: "Tried" },
} as const satisfies Record<TransferKind, { action: string; progress: Reason; done: string }>;

/** Returns a sentence that says what a transfer is doing. */
export function headline(view: View, transfer: Pick<AcceptedTransfer, "kind" | "source" | "target">): string {
  const { kind } = transfer;
  if (isBackup(kind)) return "Backing up the database.";
  return `${kind === "Trial" ? "Trying" : TRANSFER_WORDS[kind].progress} ${subjectOf(view, transfer)}.`;
}

/** Returns the kind of the transfer or request that the actor is working on. */
export function kindOf(ctx: Context): TransferKind {
  const transfer = openTransfer(ctx.object) ?? untrackedTransfer(ctx);
  if (transfer !== undefined) return transfer.kind;
  if (isUnanswered(ctx.object)) return requestOf(ctx.object)?.kind ?? "Restore";
  // Without a request, a database that is not in service yet awaits its copy. Any other has only scheduled work.
  return ctx.object.status?.endpoint === undefined ? "Copy" : "ScheduledBackup";
}

/** Returns what a transfer is about, as the object of "Copying", "Restored" and so on. */
export function subjectOf(
  view: View,
  { kind, source, target }: Pick<AcceptedTransfer, "kind" | "source" | "target">,
): string {
  if (kind === "Move") return `the database to ${endpointOf(view, target)}`;
  const point = source.backup === undefined ? source.replaced ?? source.name : BACKUP_PREFIX + source.backup;
  return kind === "Recovery" ? `the database on ${endpointOf(view, target)} from ${point}` : point;
}

/** Returns a condition that says what the transfer is doing, after a sentence that names it. */
export function progress(ctx: Context, step: string): ConditionValue {
  const reason = TRANSFER_WORDS[kindOf(ctx)].progress;
  const transfer = openTransfer(ctx.object);
  return no(reason, transfer === undefined ? step : `${headline(ctx.view, transfer)} ${step}`);
}

/** Returns the condition of a transfer that waits for its turn. */
export function queued(ctx: Context): ConditionValue {
  const condition = progress(ctx, "Other transfers are using the server, and this one starts after them.");
  return kindOf(ctx) === "Copy" ? { ...condition, reason: "CopyQueued" } : condition;
}

/** Returns the condition of a transfer whose next attempt is about to begin. */
export function preparing(ctx: Context): ConditionValue {
  const { kind, failures, message } = transferOf(ctx);
  if (failures === 0 || message === undefined) return progress(ctx, "Preparing the target.");
  const effect = `Attempt ${failures} of ${MAX_ATTEMPTS} failed.`;
  const condition = progress(ctx, causeThen(message, effect, "The operator tries again."));
  return kind === "Copy" ? { ...condition, reason: "CopyFailed", retrying: true } : condition;
}

/** Returns the condition of a transfer whose Job has not logged in yet. */
export function starting(ctx: Context): ConditionValue {
  const { kind, message } = transferOf(ctx);
  const state = message === undefined ? "The Job is starting." : `The Job is starting: ${message}`;
  return progress(ctx, kind === "Move" ? `${state} Applications keep running meanwhile.` : state);
}

/** Describes how far the Job has come. The target can end up smaller or larger than the source. */
export function filled(transfer: OpenTransfer): string {
  const { sourceBytes = 0 } = transfer;
  const copiedBytes = transfer.phase === "Filling" ? transfer.copiedBytes : undefined;
  if (copiedBytes === undefined) return `The Job is reading about ${formatQuantity(sourceBytes)}.`;
  const [copied, total] = [formatQuantity(copiedBytes), formatQuantity(sourceBytes)];
  // Two equal sizes would suggest that the Job is done.
  const isBelow = copiedBytes < sourceBytes && copied !== total;
  return `The target has ${copied} ${isBelow ? `of about ${total}` : "so far"}.`;
}
