/**
 * A status's lines about transfers.
 *
 * @module
 */
import { BACKUP_PREFIX } from "../../api/backups.ts";
import type { ExternalDatabase, ExternalDatabaseStatus } from "../../api/schema.ts";
import { isOpen, type TransferHistoryEntry } from "../../api/transfer.ts";
import { isEnding, nounOf } from "../cluster/transfer_status.ts";
import type { Field } from "./fields.ts";
import { ageOf, table } from "./format.ts";

/** How long the summary repeats why a request has not worked, in milliseconds. */
const RECENT_MS = 3_600_000;

/** Describes the open transfer, whose progress is in `Synced`, or the result of the last request. */
export function transferFields({ status = {} }: ExternalDatabase, now: number, verbose: boolean): Field[] {
  const transfer = status.transfer?.phase === "Checked" ? status.transferHistory?.[0] : status.transfer;
  if (transfer === undefined) return [];
  const { kind, phase, time, message = "" } = transfer;
  const age = ageOf(time, now);
  const cause = verbose || now - Date.parse(time) < RECENT_MS ? message : "";
  if (phase === "Refused") return [["Request:", `The last ${nounOf(kind)} was refused ${age} ago. ${cause}`]];
  const { notices = [] } = transfer;
  const summary = `${kind} ${otherEnd(transfer, status)}, ${phase}`;
  if (isOpen(transfer)) {
    const warnings = notices.map((notice): Field => ["", `Warning: ${notice}`]);
    return [["Transfer:", `${summary} for ${age}`], ["", isEnding(transfer) ? message : ""], ...warnings];
  }
  if (verbose) return []; // The history has it.
  if (phase !== "Complete") return [["Transfer:", `${summary} ${age} ago`], ["", cause]];
  return [["Transfer:", `${summary} ${age} ago${notices.length > 0 ? ", with warnings" : ""}`]];
}

/** Returns a table of the ended transfers. Their long texts are on lines of their own. */
export function historyLines(status: ExternalDatabaseStatus): string[] {
  const { transferHistory: history = [] } = status;
  if (history.length === 0) return [];
  const [header, ...rows] = table(
    ["TRANSFER", "RESULT", "ENDED AT", "SOURCE OR TARGET"],
    history.map((each) => [each.kind, each.phase, each.time, otherEnd(each, status)]),
  );
  const entries = history.flatMap(({ phase, message, notices = [] }, index) => [
    rows[index]!,
    ...(message === undefined ? [] : [`  ${message}`]),
    // The notices describe what a transfer leaves out, which matters only if it completed.
    ...(phase === "Complete" ? notices.map((notice) => `  Warning: ${notice}`) : []),
  ]);
  return [header!, ...entries];
}

function otherEnd(
  { kind, source, target }: Omit<TransferHistoryEntry, "phase">,
  status: ExternalDatabaseStatus,
): string {
  if (kind === "Backup") return "to the bucket";
  if (source.backup !== undefined) return `from ${BACKUP_PREFIX}${source.backup}`;
  if (kind !== "Move") return `from ${source.replaced ?? source.name}`;
  // A tenant cannot look up another server. The operator's message about the move has its address.
  return target === status.providerId ? `to ${status.endpoint}` : "to another server";
}
