/**
 * Makes a transfer's target live, and records that.
 *
 * @module
 */
import { TAG } from "../../../api/constants.ts";
import { commitsInBucket, type OpenTransfer } from "../../../api/transfer.ts";
import { ProviderError } from "../../../providers/provider.ts";
import { replacedWindowSeconds } from "../../../resource/model/replaced.ts";
import { stopsWriters } from "../../../resource/model/transfer.ts";
import { presentDatabase } from "../../../resource/queries/observation.ts";
import { transferOf } from "../../../resource/queries/transfer.ts";
import { classifyTransfer } from "../../../statechart/transfer/events.ts";
import type { OperationRun } from "../../env.ts";
import { readById, storeRead } from "../../requests.ts";
import { replacedStatus } from "../../status/replaced_status.ts";
import { commitBackup, commitTrial } from "./bucket.ts";
import { guarded, jobName, onTarget } from "./calls.ts";
import { giveUpIfAbandoned } from "./end.ts";
import { advance, failAttempt, failureOf } from "./status.ts";

/** Commits, or records what is in the way. If the response is lost, a repeat or an abort reveals the outcome. */
export async function commitTransfer(run: OperationRun): Promise<void> {
  const transfer = transferOf(run.ctx);
  try {
    await (commitsInBucket(transfer.kind) ? commitInBucket : commitOnServer)(run, transfer);
  } catch (error) {
    const { failure, message } = failureOf(run, error);
    if (failure === "refused") return void await failAttempt(run, transfer, "failed", message);
    // While applications are down, an outage gets no more patience than an obstacle.
    const isBlocked = error instanceof ProviderError && error.errorClass === "busy";
    if (!isBlocked && !stopsWriters(transfer.kind)) throw error;
    return void await advance(run, transfer, { phase: "Committing", message });
  }
  await advance(run, transfer, { phase: "Finishing" });
}

async function commitOnServer(run: OperationRun, transfer: OpenTransfer): Promise<void> {
  const { ctx, stores } = run;
  const windowSeconds = replacedWindowSeconds(ctx.object);
  await guarded(run, transfer, (ctx) => classifyTransfer(ctx) === "target.filled", async (on) => {
    // A resource that returns learns the age of a copy from this tag.
    if (transfer.kind === "Copy" && presentDatabase(stores.context())?.copy?.attempt === transfer.attempt) {
      await on.mutation.updateTags(transfer.target, { [TAG.copiedAt]: transfer.dataTime ?? null });
    }
    await on.decider((target, options) => target.commit(windowSeconds, options));
  });
}

async function commitInBucket(run: OperationRun, transfer: OpenTransfer): Promise<void> {
  const job = await run.env.jobs?.get(jobName(transfer), { signal: run.signal });
  await (transfer.kind === "Trial" ? commitTrial : commitBackup)(run, transfer, job);
}

/**
 * Completes a transfer that has committed. This step cannot be canceled, because a committed move has already closed
 * its old database permanently.
 */
export async function finishTransfer(run: OperationRun): Promise<void> {
  const { env, ctx: { object }, stores } = run;
  const transfer = transferOf(run.ctx);
  const { kind, source, target, dataTime } = transfer;
  const cleaningUp = { phase: "CleaningUp", next: "Complete" } as const;
  if (commitsInBucket(kind)) return void await advance(run, transfer, cleaningUp);
  const hasMoved = kind === "Move" && object.status?.providerId === source.providerId;
  const observation = await onTarget(run, transfer, (end, o) => end.finish(replacedWindowSeconds(object), o))
    .then(() => readById(run, target, "urgent"))
    .catch(giveUpIfAbandoned(run, transfer, "new database"));
  if (observation === undefined || !(hasMoved || object.status?.providerId === target)) {
    return void await advance(run, transfer, cleaningUp);
  }
  const record = observation.kind === "present" ? observation.database.transfers : undefined;
  await advance(run, transfer, cleaningUp, {
    providerId: target,
    replaced: replacedStatus(object, record),
    ...(kind === "Copy" && { copiedFrom: { source, ...(dataTime && { time: dataTime }) } }),
  });
  if (hasMoved) stores.cache.putClones([]);
  storeRead(run, observation);
  // The poll shows that the old database is out of use, and the next move is placed by the servers' counts.
  if (hasMoved) env.requestPoll();
}
