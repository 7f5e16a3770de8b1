/**
 * Aborts an attempt, and cleans up after any. This removes only what the operator made for the transfer, so it also
 * runs for a resource that is suspended or being deleted.
 *
 * An abort can race with a commit whose response was lost. So the operator asks the *deciding database*, whose record
 * has the outcome: the source of a move, or else the target. `next` is the phase that follows the cleanup, and
 * `Queued` there means another attempt.
 *
 * @module
 */
import { BACKUP_PREFIX } from "../../../api/backups.ts";
import type { ExternalDatabaseStatus } from "../../../api/schema.ts";
import {
  commitsInBucket,
  type EndedTransfer,
  isScheduled,
  type OpenTransfer,
  retryNotice,
  type ScheduledKind,
  type TransferHistoryEntry,
} from "../../../api/transfer.ts";
import { TRANSFER_LIMITS } from "../../../api/transfer_schema.ts";
import { decidingDatabaseOf, ProviderError } from "../../../providers/provider.ts";
import { oneLine } from "../../../resource/conditions/condition.ts";
import { subjectOf, TRANSFER_WORDS } from "../../../resource/conditions/transfer.ts";
import {
  backupGivesWay,
  CLEANUP_MS,
  isUnanswered,
  openTransfer,
  phaseTime,
} from "../../../resource/model/transfer.ts";
import { backupsOf } from "../../../resource/queries/backups.ts";
import { presentDatabase } from "../../../resource/queries/observation.ts";
import { lastBackupIn } from "../../../resource/queries/backup_times.ts";
import { restorePointsStatus } from "../../../resource/queries/restore_points.ts";
import { FAILURE_FIELD } from "../../../resource/queries/schedule.ts";
import { transferOf } from "../../../resource/queries/transfer.ts";
import { type Interruption, interruptionOf } from "../../../resource/queries/transfer_blockers.ts";
import { canCallProvider } from "../../../resource/queries/transfer_steps.ts";
import { untrackedTransfer } from "../../../resource/queries/untracked_transfer.ts";
import { isGone } from "../../../resource/view.ts";
import { isAbandoned } from "../../../statechart/guards/deletion.ts";
import { messageOf, quote } from "../../../util/text.ts";
import { type OperationRun, timestamp } from "../../env.ts";
import { precondition } from "../../preconditions.ts";
import { readById } from "../../requests.ts";
import { emit } from "../../status/events.ts";
import { StatusWriter } from "../../status/status_writer.ts";
import { ending, jobName, onSource, onTarget, readUnlessLost, refOf } from "./calls.ts";
import { advance, bounded, failAttempt, lasting, writeTransfer } from "./status.ts";

/** Makes sure that the attempt never commits. If it has already committed, the transfer is finished instead. */
export async function abortTransfer(run: OperationRun): Promise<void> {
  const { env, ctx, stores } = run;
  const transfer = await recordAbort(run);
  precondition("sameTransfer", transfer.phase === "Aborting");
  // The decision is saved, and the rest waits for the provider. The deletion of an abandoned resource must not wait.
  if (!canCallProvider(stores.context()) && !isAbandoned(ctx)) return;
  const { next, message } = transfer;

  if (commitsInBucket(transfer.kind)) {
    // A backup or a trial has nothing to abort on the server. Only the operator writes a manifest, and a manifest that
    // arrives late still describes a complete backup.
    const isListed = backupsOf(stores.context())?.some(({ id }) => id === transfer.backup);
    return void await advance(
      run,
      transfer,
      isListed ? { phase: "Finishing" } : { phase: "CleaningUp", next, message },
      await diskFullStatus(run, transfer).catch((error: unknown) => {
        if (!mayGiveUp(run, transfer, "abortTransfer")) throw error;
        return warn(run, transfer, "Job", error);
      }),
    );
  }

  const decidingDatabase = decidingDatabaseOf(refOf(run, transfer));
  if (isGone(ctx.view, decidingDatabase)) {
    // The class no longer lists the server, so no retry can work. If the server returns, its record still shows the
    // transfer, which then gets its true outcome (`untrackedTransfer`).
    return void await advance(run, transfer, {
      phase: "CleaningUp",
      next: next === "Queued" ? "Failed" : next,
      message,
    });
  }

  const outcome = await onTarget(
    run,
    transfer,
    (target, o) => target.abort(next === "Queued", o),
    decidingDatabase,
  )
    .catch((error: unknown) => isAbsent(error) ? "aborted" : Promise.reject(error))
    .catch(giveUpIfAbandoned(run, transfer, "request"));
  stores.cache.invalidate(env.clock.monotonic());

  // The abort came too late. Reporting a cancellation would hide that the data has changed.
  if (outcome === "committed") return void await advance(run, transfer, { phase: "Finishing" });
  // Another attempt needs an open request. The provider ends a move whose writers were already stopped.
  const result = next === "Queued" && outcome !== "open" ? "Failed" : next;
  await advance(run, transfer, { phase: "CleaningUp", next: result, message });
  await readUnlessLost(run); // This makes the database Ready again.
}

/**
 * Notes a trial that filled the server's disk, so that it is not soon repeated. The Job is read again, because the
 * outage from a full disk can cancel the trial before its failure is seen.
 */
async function diskFullStatus(
  { env, signal }: OperationRun,
  transfer: OpenTransfer,
): Promise<ExternalDatabaseStatus> {
  const { trial } = transfer;
  if (trial === undefined) return {};
  const job = await env.jobs?.get(jobName(transfer), { signal });
  return job?.failure === "diskFull" ? { internal: { diskFull: { trial, time: timestamp(env.clock) } } } : {};
}

/** Records the decision first, so that it stands if the cause goes away while the server is unreachable. */
async function recordAbort(run: OperationRun): Promise<OpenTransfer> {
  const transfer = openTransfer(run.ctx.object);
  // Only the server's record shows the transfer, as after the status was erased.
  if (transfer === undefined) {
    const untracked = untrackedTransfer(run.ctx);
    precondition("sameTransfer", untracked);
    await writeTransfer(run, untracked);
    return untracked;
  }

  // A final decision stands. A planned retry can still be called off, for example by a cancellation.
  if (transfer.phase === "Aborting" && transfer.next !== "Queued") return transfer;
  const interruption = interruptionOf(run.ctx, transfer);
  if (interruption !== undefined) {
    const result = await fullDiskFailure(run, transfer) ?? interruption;
    return await advance(run, transfer, { phase: "Aborting", ...result });
  }
  if (transfer.phase === "Aborting") return transfer;
  return await failAttempt(
    run,
    transfer,
    "interrupted",
    "The operator was interrupted while it prepared the target",
  );
}

/**
 * A load that fills the disk can crash its server, and the outage then interrupts the transfer before its Job is read.
 * A copy that was only canceled would start again when the server returns.
 */
async function fullDiskFailure(run: OperationRun, transfer: OpenTransfer): Promise<Interruption | undefined> {
  if (commitsInBucket(transfer.kind)) return undefined;
  const job = await run.env.jobs?.get(jobName(transfer), { signal: run.signal })
    .catch((error: unknown) => warn(run, transfer, "Job", error));
  return job?.failure === "diskFull" ? { next: "Failed", message: job.message ?? "" } : undefined;
}

/** Removes what the attempt needed. Then records the transfer's result, or queues its next attempt. */
export async function cleanUpTransfer(run: OperationRun): Promise<void> {
  const { env, ctx: { object } } = run;
  const transfer = transferOf(run.ctx);
  precondition("sameTransfer", transfer.phase === "CleaningUp");
  await removeLeftovers(run, transfer);
  const { next, message } = transfer;
  if (next === "Queued") return emitRetry(run, await advance(run, transfer, { phase: next, message }));

  const ended = bounded<EndedTransfer>({
    ...lasting(run, transfer),
    phase: next,
    time: timestamp(env.clock),
    message: next === "Complete" ? completion(run, transfer) : message,
  });
  if (isScheduled(ended.kind)) return await endScheduled(run, ended.kind, ended);

  const earlier = object.status?.transferHistory?.filter(({ request }) => request !== ended.request) ?? [];
  const current = run.stores.context();
  const restorePoints = restorePointsStatus(current);
  await writeTransfer(run, ended, {
    transferHistory: [transferHistoryEntry(run, ended), ...earlier].slice(0, TRANSFER_LIMITS.history),
    restorePoints,
    lastBackupAt: lastBackupIn(current, { ...current.object.status, restorePoints }),
    ...(ended.kind === "Backup" && next === "Complete" && { internal: { backupFailure: undefined } }),
  });
  emitResult(run, ended);
}

function transferHistoryEntry({ ctx }: OperationRun, ended: EndedTransfer): TransferHistoryEntry {
  const { attempt: _attempt, sourceBytes: _bytes, ...entry } = ended;
  const { uid: _uid, className: _class, ...source } = ended.source;
  // The generation reveals later whether a failover has lost the restore. See ../../status/lost_restores.ts.
  const hasSwapped = ended.phase === "Complete" && (ended.kind === "Restore" || ended.kind === "Undo");
  const record = hasSwapped ? presentDatabase(ctx)?.transfers : undefined;
  return { ...entry, source, ...(record && { generation: record.generation }) };
}

async function endScheduled(run: OperationRun, kind: ScheduledKind, ended: EndedTransfer): Promise<void> {
  const { resource: { object }, backoff } = run.stores;
  // A requested backup that had to wait for the scheduled backup must not expire because of that wait.
  // It waits only if the scheduled backup has been canceled too often to give way again.
  if (isUnanswered(object) && !backupGivesWay(object)) backoff.noteHeldRequest(run.env.clock.monotonic());
  const change = { internal: { scheduledTransfer: undefined, ...scheduleChange(run, kind, ended) } };
  precondition("resourceExists", await new StatusWriter(run).patch(object, change));
  if (ended.phase === "Failed") emitResult(run, ended);
}

/** The bucket records a success. The status keeps only what has gone wrong since, for the next attempt. */
function scheduleChange(
  { env, stores }: OperationRun,
  kind: ScheduledKind,
  { phase, message = "" }: EndedTransfer,
): ExternalDatabaseStatus["internal"] {
  const earlier = stores.resource.object.status?.internal ?? {};
  switch (phase) {
    case "Complete":
      return kind === "Trial"
        ? { trialFailure: undefined, diskFull: undefined }
        : { backupFailure: undefined, canceledBackups: undefined };
    case "Canceled":
      // After too many cancellations, a backup stops giving way to other work, or it might never finish.
      return kind === "Trial" ? {} : { canceledBackups: (earlier.canceledBackups ?? 0) + 1 };
    case "Failed": {
      const count = (earlier[FAILURE_FIELD[kind]]?.count ?? 0) + 1;
      const time = new Date(env.clock.now()).toISOString();
      return { [FAILURE_FIELD[kind]]: { count, time, message: oneLine(message) } };
    }
  }
}

async function removeLeftovers(run: OperationRun, transfer: OpenTransfer): Promise<void> {
  const { env, ctx, signal } = run;
  const { source, target } = transfer;
  const steps = {
    // First, so that the dump stops holding locks in the source.
    [`login to database ${quote(source.providerId)}`]: async () => {
      // A backup is read from the bucket, without a login.
      if (source.backup !== undefined) return;
      const isOwn = source.className === env.client.databaseClass;
      if (isOwn && isGone(ctx.view, source.providerId)) return;
      const client = isOwn ? env.client : (await env.accountNamed(source.className))?.client;
      if (client === undefined) {
        return warn(run, transfer, "login to its source", "Its class no longer exists");
      }
      await onSource(run, { client }, transfer, (end, options) => end.close(options), ending(run, client));
      // This tells the account's inventory that the old database of a move is out of use.
      if (transfer.kind === "Move") await readById(run, source.providerId);
    },
    "Job": () => env.jobs?.delete(jobName(transfer), { signal }),
    [`login and incomplete data in ${quote(target)}`]: () =>
      isGone(ctx.view, target) ? undefined : onTarget(run, transfer, (end, options) => end.discard(options)),
  };

  // Try every step, so that an unreachable server does not keep the Job or the other login alive.
  const errors: unknown[] = [];
  for (const [what, step] of Object.entries(steps)) {
    await Promise.try<unknown, []>(step).catch((error: unknown) => {
      if (isAbsent(error)) return;
      if (mayGiveUp(run, transfer, "cleanUpTransfer")) warn(run, transfer, what, error);
      else errors.push(error);
    });
  }
  if (errors.length > 0) throw errors[0];
}

/** Returns whether a step that fails has held up the end of its transfer for long enough. */
function mayGiveUp(
  { env, ctx }: OperationRun,
  transfer: OpenTransfer,
  operation: "abortTransfer" | "cleanUpTransfer",
): boolean {
  // Require an earlier failure, because the time may have passed without any try, as while the operator was down.
  const hasTried = ctx.backoff.failures[operation] !== undefined;
  return isAbandoned(ctx) || (hasTried && Math.abs(env.clock.now() - phaseTime(transfer)) > CLEANUP_MS);
}

function completion({ ctx }: OperationRun, transfer: OpenTransfer): string {
  const { kind, source, dataTime } = transfer;
  if (kind === "Backup") return `Stored the data of ${dataTime} as ${BACKUP_PREFIX}${transfer.backup}.`;
  const what = `${TRANSFER_WORDS[kind].done} ${subjectOf(ctx.view, transfer)}`;
  if (kind === "Move") {
    return `${what}. The old one, ${source.providerId}, stays closed on its server, as a restore point.`;
  }
  // Replaced or left-behind data is older than its dump, so the time of the dump would mislead.
  return dataTime === undefined || source.replaced !== undefined ? `${what}.` : `${what} as of ${dataTime}.`;
}

/** Emits the cause of a failed attempt, which the status loses when the next attempt begins. */
function emitRetry({ env, ctx: { object } }: OperationRun, transfer: OpenTransfer): void {
  if (transfer.kind === "Copy") return; // Its condition `CopyFailed` causes a Warning of its own.
  const { action } = TRANSFER_WORDS[transfer.kind];
  const note = oneLine(retryNotice(transfer) ?? "");
  emit(env, object, { type: "Warning", reason: `${action}Retrying`, action, note });
}

/** Emits the result as an Event. Notices become a Warning only if the transfer took effect. */
function emitResult(
  { env, ctx: { object } }: OperationRun,
  { kind, phase, message = "", notices }: EndedTransfer,
): void {
  const { action, done } = TRANSFER_WORDS[kind];
  const note = oneLine(message);
  if (phase !== "Complete") {
    return emit(env, object, { type: "Warning", reason: `${action}${phase}`, action, note });
  }
  emit(env, object, { type: "Normal", reason: done, action, note });
  if (notices === undefined) return;
  emit(env, object, {
    type: "Warning",
    reason: `${action}Differs`,
    action,
    note: oneLine(notices.join(" ")),
  });
}

/** Returns an error handler that rethrows, so that the step is repeated, unless the resource is abandoned. */
export function giveUpIfAbandoned(
  run: OperationRun,
  transfer: OpenTransfer,
  what: string,
): (error: unknown) => undefined {
  return (error) => {
    if (!isAbandoned(run.ctx)) throw error;
    return warn(run, transfer, what, error);
  };
}

function warn(
  { env, ctx, signal }: OperationRun,
  { kind }: OpenTransfer,
  what: string,
  error: unknown,
): undefined {
  signal.throwIfAborted();
  const { action } = TRANSFER_WORDS[kind];
  const cause = messageOf(error);
  const note = `Cannot clean up the transfer's ${what}: ${cause}. Ask an administrator to check it.`;
  emit(env, ctx.object, { type: "Warning", reason: "TransferCleanupFailed", action, note });
}

function isAbsent(error: unknown): boolean {
  return error instanceof ProviderError && error.errorClass === "absent";
}
