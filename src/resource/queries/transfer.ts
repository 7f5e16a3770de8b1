/**
 * The basic facts about a resource's transfer. A *transfer* carries a database's data elsewhere, as in a copy, a
 * restore, a move or a backup. `api/transfer.ts` has its kinds and phases.
 *
 * - `transfer_blockers.ts` decides whether it may start, and whether it may go on.
 * - `transfer_steps.ts` decides when it takes its next step.
 * - `untracked_transfer.ts` finds it if the status has lost it.
 *
 * @module
 */
import { copyRequestOf } from "../../api/copy_request.ts";
import { type ExternalDatabase, keyText } from "../../api/schema.ts";
import type { OpenTransfer, TransferSource } from "../../api/transfer.ts";
import type { Context } from "../context.ts";
import { UNRESOLVED_CLASS } from "../model/class.ts";
import { isObserveOnly, specOf } from "../model/spec.ts";
import { openTransfer } from "../model/transfer.ts";

/** Returns the open transfer. Throws if there is none, so call it only in the states that follow an acceptance. */
export function transferOf({ object }: Pick<Context, "object">): OpenTransfer {
  const transfer = openTransfer(object);
  if (transfer !== undefined) return transfer;
  throw new Error("Bug in the statechart: the current state needs an open transfer, but the status has none");
}

/** Returns a resource's own database as the source of a transfer. */
export function asSource({ metadata, status = {} }: ExternalDatabase, providerId: string): TransferSource {
  const { className = UNRESOLVED_CLASS } = status;
  return { name: keyText(metadata), uid: metadata.uid, providerId, className };
}

/** Returns whether the resource may fill its database with the copy that its spec asks for. */
export function wantsCopy(object: ExternalDatabase): boolean {
  if (isObserveOnly(object) || specOf(object).restoreFrom?.database === undefined) return false;
  // Once the endpoint is published, applications may have written data that a copy would overwrite.
  const mayHaveBeenUsed = object.status?.endpoint !== undefined;
  // The saved manifest of a copy was applied again. It stands for the data of that time, not for today's data.
  const wasForEarlierResource = copyRequestOf(object)?.isSpent === true;
  return !mayHaveBeenUsed && !wasForEarlierResource;
}
