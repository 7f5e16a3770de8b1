/**
 * Describes a resource's transfers for the dashboard. It reads their status, because the transfer machine does not
 * run while scheduled work waits, or after a crash.
 *
 * @module
 */
import { BACKUP_PREFIX } from "../../../api/backups.ts";
import { keyText } from "../../../api/schema.ts";
import {
  isBackup,
  isOpen,
  isScheduled,
  type OpenTransfer,
  type TransferHistoryEntry,
} from "../../../api/transfer.ts";
import { filled } from "../../../resource/conditions/transfer.ts";
import type { Context } from "../../../resource/context.ts";
import { stopsWriters } from "../../../resource/model/transfer.ts";
import { endpointOf, serverView } from "../../../resource/queries/servers.ts";
import type { TransferState } from "../../../statechart/transfer/machine.ts";
import { maskUrls } from "../../../telemetry/mask.ts";
import type { TransferEnd, TransferView } from "../../model/responses.ts";

type Transfer = OpenTransfer | TransferHistoryEntry;

const STATE_OF: Record<Transfer["phase"], TransferState> = {
  Queued: "queued",
  Preparing: "preparing",
  Starting: "starting",
  Stopping: "stoppingWriters",
  Filling: "filling",
  Committing: "committing",
  Finishing: "finishing",
  Aborting: "aborting",
  CleaningUp: "cleaningUp",
  Complete: "done",
  Failed: "done",
  Canceled: "done",
};

/** The target can outgrow the source, and a full bar would suggest that the Job is done. */
const MAX_WHILE_FILLING = 0.95;

const BUCKET = "The bucket for backups";

/** Returns the open transfer or else the last one, and then the scheduled one. */
export function transferViews(ctx: Context): TransferView[] {
  const { transfer, transferHistory, internal } = ctx.object.status ?? {};
  const requested = isOpen(transfer) ? transfer : transferHistory?.[0];
  return [requested, internal?.scheduledTransfer].filter(isIntact).map((each) => ({
    kind: each.kind,
    isScheduled: isScheduled(each.kind),
    source: sourceOf(ctx, each),
    target: targetOf(ctx, each),
    states: statesOf(each),
    state: STATE_OF[each.phase],
    since: each.time,
    result: isOpen(each) ? undefined : each.phase,
    failures: each.failures,
    progress: progressOf(each),
    message: each.phase === "Filling" ? filled(each) : each.message && maskUrls(each.message),
  }));
}

/** The CRD makes these fields optional, so an edit can remove them. */
function isIntact(transfer: Transfer | undefined): transfer is Transfer {
  return transfer?.kind !== undefined && transfer.source !== undefined && transfer.target !== undefined;
}

function sourceOf(ctx: Context, { source }: Transfer): TransferEnd {
  if (source.backup !== undefined) return { name: BACKUP_PREFIX + source.backup, place: BUCKET };
  return { name: source.replaced ?? source.name, place: placeOf(ctx, source.providerId) };
}

function targetOf(ctx: Context, { kind, target, backup }: Transfer): TransferEnd {
  if (isBackup(kind)) {
    return { name: backup === undefined ? "A new backup" : BACKUP_PREFIX + backup, place: BUCKET };
  }
  const name = kind === "Trial" ? "A temporary database" : keyText(ctx.object.metadata);
  return { name, place: placeOf(ctx, target) };
}

function placeOf({ view }: Context, id: string): string {
  const version = serverView(view, id)?.version;
  return endpointOf(view, id) + (version === undefined ? "" : `, version ${version}`);
}

function isAborted(transfer: Transfer): boolean {
  return "next" in transfer ? transfer.next !== "Complete" : ["Failed", "Canceled"].includes(transfer.phase);
}

function statesOf(transfer: Transfer): TransferState[] {
  if (isAborted(transfer)) {
    return ["aborting", "cleaningUp", "next" in transfer && transfer.next === "Queued" ? "queued" : "done"];
  }
  return ["queued", "preparing", ...jobStatesOf(transfer), "committing", "finishing", "cleaningUp", "done"];
}

function jobStatesOf({ kind }: Transfer): TransferState[] {
  if (kind === "Undo") return [];
  return stopsWriters(kind) ? ["starting", "stoppingWriters", "filling"] : ["starting", "filling"];
}

function progressOf(transfer: Transfer): number | undefined {
  if (transfer.phase === "Filling") {
    const { copiedBytes, sourceBytes } = transfer;
    return copiedBytes && sourceBytes ? Math.min(copiedBytes / sourceBytes, MAX_WHILE_FILLING) : undefined;
  }
  const isEmpty = isAborted(transfer) ||
    ["Queued", "Preparing", "Starting", "Stopping"].includes(transfer.phase);
  return isEmpty ? 0 : 1;
}
