/**
 * The types of `status.transfer`, with one member for each phase. They are separate from the schemas, because the
 * plugin does not load Zod.
 *
 * ```text
 * Queued -> Preparing -> Starting -> [Stopping] -> Filling -> Committing -> Finishing -> CleaningUp -> Complete
 *                              any of these, before the commit -> Aborting -> CleaningUp -> Failed | Canceled | Queued
 * ```
 *
 * @module
 */
import { checksum } from "../util/checksum.ts";
import type { TrialKind } from "./backups.ts";

/** The kinds of transfer. They differ only in their source and target. */
export const TRANSFER_KINDS = [
  "Copy",
  "Restore",
  "Undo",
  "Move",
  "Recovery",
  "Backup",
  "ScheduledBackup",
  "Trial",
] as const;

/** One of {@linkcode TRANSFER_KINDS}. */
export type TransferKind = typeof TRANSFER_KINDS[number];

/** The kinds that the operator starts by itself. They use `status.internal.scheduledTransfer`, and give way to a request. */
export type ScheduledKind = "ScheduledBackup" | "Trial";

/** Returns whether a kind is a {@linkcode ScheduledKind}. */
export function isScheduled(kind: TransferKind | undefined): kind is ScheduledKind {
  return kind === "ScheduledBackup" || kind === "Trial";
}

/** Returns whether a kind's target is the bucket. */
export function isBackup(kind: TransferKind | undefined): boolean {
  return kind === "Backup" || kind === "ScheduledBackup";
}

/** Returns whether a kind commits in the bucket, and leaves the database and its record as they are. */
export function commitsInBucket(kind: TransferKind): boolean {
  return isBackup(kind) || kind === "Trial";
}

/** Returns whether a kind gives the resource a database on another server. */
export function changesServer(kind: TransferKind | undefined): boolean {
  return kind === "Move" || kind === "Recovery";
}

/** Returns whether the annotation asks for this kind. */
export function isRequested(kind: TransferKind): boolean {
  return kind !== "Copy" && !isScheduled(kind);
}

/** The phases between the acceptance of a transfer and its result, in order. */
export const OPEN_PHASES = [
  "Queued",
  "Preparing",
  "Starting",
  "Stopping",
  "Filling",
  "Committing",
  "Finishing",
  "Aborting",
  "CleaningUp",
] as const;

/** How an accepted transfer can end. Only `Complete` has changed which data is live. */
export const RESULTS = ["Complete", "Failed", "Canceled"] as const;

/** One of {@linkcode RESULTS}. */
export type TransferResult = typeof RESULTS[number];

/** The database that a transfer reads. */
export interface TransferSource {
  /** Its resource, as `namespace/name`. */
  readonly name: string;
  readonly uid: string;
  readonly providerId: string;
  readonly className: string;
  /** The name of that database's replaced or left-behind data, if the transfer reads that instead. */
  readonly replaced?: string | undefined;
  /** The ID of that database's backup, if the transfer reads that instead. */
  readonly backup?: string | undefined;
}

interface Answer {
  /** See {@linkcode requestIdOf}. */
  readonly request: string;
  /** When the phase began, in RFC 3339 format. */
  readonly time: string;
  readonly message?: string | undefined;
}

interface Described extends Answer {
  readonly kind: TransferKind;
  readonly source: TransferSource;
  /** The ID of the database that gets the data. */
  readonly target: string;
  readonly sourceBytes?: number | undefined;
  readonly notices?: readonly string[] | undefined;
}

/** The answer to a check that passed. Nothing has changed. */
export interface CheckedTransfer extends Described {
  readonly phase: "Checked";
  readonly generation: number;
  /** The first few types that can have other OIDs after a restore or an undo. Never empty. */
  readonly changedTypes?: readonly string[] | undefined;
}

/** The answer to a request that was not accepted. It has no `kind` if the annotation is invalid. */
export interface RefusedTransfer extends Answer {
  readonly phase: "Refused";
  readonly kind?: TransferKind | undefined;
  readonly message: string;
  readonly fixes?: readonly SqlFix[] | undefined;
}

/** SQL that an administrator must run before an import can move. */
export interface SqlFix {
  /** The address of the server to run it on. */
  readonly server: string;
  readonly effect: string;
  readonly sql: string;
}

/** What a transfer has in every phase after its acceptance. */
export interface AcceptedTransfer extends Described {
  /** The number of the last attempt, or 0. It is never reused for a target. */
  readonly attempt: number;
  /** How many attempts have failed. */
  readonly failures: number;
  /** The moment that the data is from, once that is known. */
  readonly dataTime?: string | undefined;
  /** The ID of the backup that the last attempt writes. */
  readonly backup?: string | undefined;
  /** Set for a trial. */
  readonly trial?: TrialKind | undefined;
  /** For a trial, what a restore would lack. The commit saves it with the result. */
  readonly finding?: string | undefined;
}

/** The fields of a transfer that depend on its open phase. */
export type OpenPhase =
  | { readonly phase: "Queued" | "Preparing" | "Starting" | "Stopping" | "Committing" | "Finishing" }
  | { readonly phase: "Filling"; readonly copiedBytes?: number | undefined }
  | { readonly phase: "Aborting"; readonly next: "Queued" | "Failed" | "Canceled" }
  | { readonly phase: "CleaningUp"; readonly next: "Queued" | TransferResult };

/** A transfer that was accepted and has not ended. */
export type OpenTransfer = AcceptedTransfer & OpenPhase;

/** A transfer that has ended. */
export interface EndedTransfer extends AcceptedTransfer {
  readonly phase: TransferResult;
}

/** An entry of `status.transferHistory`. It lacks what only a running transfer needs. */
export interface TransferHistoryEntry
  extends Omit<EndedTransfer, "source" | "attempt" | "sourceBytes" | "trial"> {
  readonly source: Omit<TransferSource, "uid" | "className">;
  /** For a complete restore or undo, the generation that the database's record had afterward. */
  readonly generation?: number | undefined;
}

/** The value of `status.transfer`. */
export type TransferStatus = CheckedTransfer | RefusedTransfer | OpenTransfer | EndedTransfer;

/** Returns the ID by which the status and the database's record refer to the request in an annotation. */
export function requestIdOf(annotation: string): string {
  return checksum(annotation).slice(0, 32);
}

/** Returns whether a transfer is open. One that has lost its source or target through an edit is not. */
export function isOpen(
  transfer: TransferStatus | TransferHistoryEntry | undefined,
): transfer is OpenTransfer {
  if (transfer === undefined || !("source" in transfer && "target" in transfer)) return false;
  return OPEN_PHASES.some((phase) => phase === transfer.phase);
}

/** Returns whether an open transfer has passed its point of no return. */
export function isCommitted(transfer: OpenTransfer): boolean {
  return transfer.phase === "Finishing" || (transfer.phase === "CleaningUp" && transfer.next === "Complete");
}

/** Returns why a queued transfer needs another attempt, unless it waits for its first. */
export function retryNotice({ failures, message }: AcceptedTransfer): string | undefined {
  if (failures === 0 || message === undefined) return undefined;
  return `Attempt ${failures} failed, and the operator tries again. The cause: ${message}`;
}
