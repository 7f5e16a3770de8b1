/**
 * Corrects the result of a restore that its server has lost, as in a failover to a replica that lagged.
 *
 * The status would go on saying `Complete` while applications see the data from before the restore. Each restore
 * raises the record's generation, and the status keeps that number, so a lower number in the record reveals the loss.
 *
 * @module
 */
import type { ExternalDatabaseStatus } from "../../api/schema.ts";
import type { TransferHistoryEntry } from "../../api/transfer.ts";
import type { Database } from "../../providers/provider.ts";

const LOST = {
  phase: "Failed",
  message: "The restore had finished, but the server's record no longer shows it, as after a failover. " +
    "The replaced data may be back. Check the data, and run the command again if it is.",
} as const;

/** Returns the status fields to change if the database's record is older than a complete restore or undo. */
export function lostRestores(
  { transfer, transferHistory = [] }: ExternalDatabaseStatus,
  { id, transfers }: Database,
): ExternalDatabaseStatus {
  const isLost = ({ phase, target, generation = 0 }: TransferHistoryEntry) =>
    phase === "Complete" && target === id && generation > (transfers?.generation ?? 0);
  const lost = transferHistory.filter(isLost).map(({ request }) => request);
  if (lost.length === 0) return {};
  const isCurrent = transfer?.phase === "Complete" && lost.includes(transfer.request);
  return {
    transfer: isCurrent ? { ...transfer, ...LOST } : transfer,
    transferHistory: transferHistory.map((entry) => isLost(entry) ? { ...entry, ...LOST } : entry),
  };
}
