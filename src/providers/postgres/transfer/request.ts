/**
 * Makes a request for a restore or a move work at most once.
 *
 * A request is an annotation, which can come back from Git or a cluster backup. Repeating Monday's restore on Friday
 * would replace a week of writes. So a request names the record's generation, and accepting the request raises it.
 * The record also keeps the last request with its attempt and outcome, so that a late or repeated call does no harm.
 *
 * @module
 */
import { TAG } from "../../../api/constants.ts";
import { committedGeneration } from "../../database.ts";
import type { TransferOutcome, TransferRef } from "../../provider.ts";
import type { DatabaseRecord } from "../record.ts";
import { saveRecord } from "../statements.ts";
import { cannotRestore, requireInService } from "./checks.ts";
import type { Recorded, Step } from "./step.ts";

/** What a record says about its transfers. */
export type TransferState = NonNullable<DatabaseRecord["transfers"]>;

/** Reads the record of a database that may have been dropped. Throws `rejected` unless it is this resource's. */
export async function readOwned({ readRecord }: Step, uid: string): Promise<Recorded> {
  const found = await readRecord();
  if (found.database.tags[TAG.uid] !== uid) {
    throw cannotRestore("The database now belongs to another resource.");
  }
  return found;
}

/** Returns the generation that the next request must name. */
export function generationOf({ transfers }: DatabaseRecord): number {
  return transfers?.generation ?? 0;
}

/** Returns what has become of a request. One that the record does not name can never commit. */
export function outcomeOf({ transfers }: DatabaseRecord, { request }: TransferRef): TransferOutcome {
  return transfers?.last.request === request ? transfers.last.outcome : "aborted";
}

/** Returns what the record says about the request. Throws `rejected` unless that is open. */
export function requireOpen({ record }: Recorded, transfer: TransferRef): TransferState {
  if (record.transfers !== undefined && outcomeOf(record, transfer) === "open") return record.transfers;
  throw cannotRestore(
    "The server has ended this request, or has accepted a later one. Run the command again.",
  );
}

/** Returns the transfer state with a new attempt. Throws `rejected` if the request is not open, or has had this attempt. */
export function withAttempt(found: Recorded, transfer: TransferRef): TransferState {
  const transferState = requireOpen(found, transfer);
  const { last } = transferState;
  if (transfer.attempt <= last.attempt) throw cannotRestore(`Attempt ${last.attempt} has already begun.`);
  return { ...transferState, last: { ...last, attempt: transfer.attempt } };
}

/** Returns the statement that saves a transfer state. */
export function saveTransferState(found: Recorded, transfers: TransferState): string {
  return saveRecord(found, { ...found.record, transfers });
}

/** Implements `Target.accept`. */
export async function accept(step: Step, transfer: TransferRef, generation: number) {
  const found = await readOwned(step, transfer.owner);
  const { transfers } = found.record;
  // The call is repeated, as after a crash. The first call has already raised the generation.
  if (transfers?.last.request === transfer.request) return transfers.last;
  if (generationOf(found.record) !== generation) {
    throw cannotRestore(
      "Another restore or move was accepted after this one was requested. Check the data, and ask again.",
    );
  }
  requireInService(found);

  const last = { request: transfer.request, outcome: "open", attempt: 0 } as const;
  const move = transfer.kind === "Move" ? { to: transfer.target, stage: "accepted" } as const : undefined;
  // The request may still be canceled, so remember which generation last changed the data.
  const earlierCommit = committedGeneration(transfers);
  await step.session.mutate(
    saveTransferState(found, {
      ...transfers,
      generation: generation + 1,
      earlierCommit,
      last,
      staging: undefined,
      move,
    }),
  );
  return last;
}
