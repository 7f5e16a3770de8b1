/**
 * Reads what a resource's status says about its transfers.
 *
 * @module
 */
import { ANNOTATION } from "../../api/constants.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import {
  isOpen,
  requestIdOf,
  type TransferHistoryEntry,
  type TransferKind,
  type TransferStatus,
} from "../../api/transfer.ts";
import type { TransferIntent, TransferRequest } from "../../api/transfer_request.ts";
import { currentCondition } from "./resource.ts";

/** Returns the word for a kind of transfer, within a sentence. */
export function nounOf(kind: TransferKind | undefined): string {
  return kind?.toLowerCase() ?? "request";
}

/** Returns the transfer annotation, which anyone can have written. */
export function annotationOf({ metadata }: ExternalDatabase): string | undefined {
  return metadata.annotations?.[ANNOTATION.transfer];
}

/** Returns the request in the annotation. This command must have written it, or the operator must have accepted it. */
export function requestIn(database: ExternalDatabase): TransferRequest {
  return JSON.parse(annotationOf(database)!);
}

/** What the status says about a request. */
export type Answer = TransferStatus | TransferHistoryEntry;

/** Returns the answer to the request with this ID. A later request leaves it only in the history. */
export function answerTo(request: string, { status = {} }: ExternalDatabase): Answer | undefined {
  return [status.transfer, ...status.transferHistory ?? []].find((each) => each?.request === request);
}

/** Returns whether a transfer is open that a new request must not cancel. A backup gives way. */
export function isBusy({ status }: ExternalDatabase): boolean {
  return isOpen(status?.transfer) && status.transfer.kind !== "Backup";
}

/** Returns whether the operator is aborting a transfer or cleaning up after it. */
export function isEnding({ phase }: Answer): boolean {
  return phase === "Aborting" || phase === "CleaningUp";
}

/** Returns what the open transfer was asked to do, unless its request has been withdrawn. */
export function acceptedIntent(database: ExternalDatabase): TransferIntent | undefined {
  const annotation = annotationOf(database) ?? "";
  if (requestIdOf(annotation) !== database.status?.transfer?.request) return undefined;
  const { uid: _uid, providerId: _id, generation: _generation, time: _time, allowOwnerChange: _, ...intent } =
    requestIn(database);
  return intent;
}

/** Returns whether the status says that a move has stopped the logins. */
export function isClosedByMove(database: ExternalDatabase): boolean {
  return currentCondition(database, "Ready")?.reason === "Moving";
}

/** Says why the operator cannot reach the database's server. Returns `undefined` if nothing suggests that. */
export function outageOf({ status }: ExternalDatabase): string | undefined {
  // Ready changes only after several polls, but Synced shows a failed check at once.
  return status?.conditions?.find(({ reason }) => reason === "ProviderUnavailable")?.message;
}
