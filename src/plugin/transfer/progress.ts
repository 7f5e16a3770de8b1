/**
 * Describes the progress of a transfer. Users see fewer phases than the operator has.
 *
 * @module
 */
import { formatQuantity } from "../../api/quantity.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { isCommitted, isOpen, type OpenTransfer, retryNotice } from "../../api/transfer.ts";
import { currentCondition } from "../cluster/resource.ts";
import { outageOf } from "../cluster/transfer_status.ts";
import type { Step } from "../terminal/step.ts";

/** The reasons for `Synced` whose message describes a transfer. */
const PROGRESS_REASONS = ["Copying", "CopyFailed", "Restoring", "Moving", "Recovering", "BackingUp"];

/** Says what the resource's transfer is doing, or what holds it up. */
export function progressOf(database: ExternalDatabase): Step {
  const transfer = database.status?.transfer;
  const detail = detailOf(database);
  if (!isOpen(transfer)) return { phase: "Starting", detail };
  switch (transfer.phase) {
    case "Queued":
      return { phase: "Queued", isBrief: true, detail: retryNotice(transfer) ?? blockerOf(database) };
    case "Preparing":
    case "Starting":
    case "Stopping":
      return { phase: "Starting", detail };
    case "Filling":
      return { ...filling(transfer), detail: blockerOf(database) };
    case "Committing":
      return { phase: "Finishing", detail };
    default:
      return { phase: isCommitted(transfer) ? "Finishing" : "Aborting", detail };
  }
}

/** The target can end up larger than the source. The operator does not measure a backup until it is stored. */
function filling({ kind, sourceBytes = 0, copiedBytes = 0 }: OpenTransfer & { phase: "Filling" }): Step {
  const [copied, total] = [formatQuantity(copiedBytes), formatQuantity(sourceBytes)];
  if (kind === "Backup") return { phase: "Backing up", amount: `about ${total}` };
  if (copiedBytes === 0) {
    return { phase: "Loading", amount: sourceBytes === 0 ? undefined : `about ${total}` };
  }
  // A full bar would suggest that the load is done, although its indexes can take much longer.
  if (copiedBytes >= sourceBytes) return { phase: "Loading", amount: `${copied} so far` };
  return {
    phase: "Loading",
    amount: `${copied} of about ${total}`,
    fraction: copiedBytes / sourceBytes,
  };
}

/** Omits problems that do not concern the transfer, such as drift. */
function detailOf(database: ExternalDatabase): string | undefined {
  const synced = currentCondition(database, "Synced");
  if (synced !== undefined && PROGRESS_REASONS.includes(synced.reason)) return synced.message;
  const scheduled = database.status?.internal?.scheduledTransfer;
  const work = scheduled?.kind === "Trial" ? "the trial of a backup" : "a scheduled backup";
  return blockerOf(database) ?? (scheduled && `Waiting for ${work} to end.`);
}

function blockerOf(database: ExternalDatabase): string | undefined {
  const synced = currentCondition(database, "Synced");
  return synced?.status === "Unknown" ? synced.message : outageOf(database);
}
