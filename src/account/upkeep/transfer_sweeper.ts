/**
 * Removes the databases that transfers and their checks have left behind, as when a server was down during a cleanup.
 *
 * Their resource may be gone by now, so no statechart decides this. The provider keeps any database that can still
 * become live, or that may hold the last data that is left.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import { type Database, ProviderError, type TransferRef } from "../../providers/provider.ts";
import { isObserveOnly, specOf } from "../../resource/model/spec.ts";
import { openTransfer } from "../../resource/model/transfer.ts";
import type { Logger } from "../../telemetry/log.ts";
import { messageOf } from "../../util/text.ts";
import type { ProviderClient } from "../calls/client.ts";
import type { ListResult, PollConsumer } from "../polling/poller.ts";
import type { AccountResources } from "../resources.ts";
import type { ClassScope } from "../scope.ts";

/** The dependencies of a {@linkcode TransferSweeper}. */
export interface TransferSweeperOptions {
  readonly client: ProviderClient;
  readonly resources: Pick<AccountResources, "all" | "isSynced">;
  readonly scope: ClassScope;
  readonly log: Logger;
  readonly stopped: AbortSignal;
  /** Called when a database that the last poll listed is gone. */
  readonly onRemoved: (id: string) => void;
}

/** Sweeps one account after each poll. */
export class TransferSweeper implements PollConsumer {
  constructor(private readonly options: TransferSweeperOptions) {}

  async onList({ all }: ListResult): Promise<void> {
    const { client, resources, scope, log, stopped } = this.options;
    // Until all resources are known, a running transfer would seem abandoned.
    if (!resources.isSynced()) return;
    for (const database of all) {
      const leftover = leftoverOf(database);
      if (leftover === undefined || !scope.includes(database) || this.#isHeld(leftover)) continue;
      const how = { priority: "poll", context: { signal: stopped }, precondition: () => {} } as const;
      try {
        await client.transfer(database.id, (transfers, o) => transfers.target(leftover).discard(o), how);
        await client.get(database.id, how.priority, how.context); // This updates the inventory.
      } catch (error) {
        if (stopped.aborted) return;
        // This is the normal result for a move's or a recovery's target, which is itself the listed database.
        if (error instanceof ProviderError && error.errorClass === "absent") {
          this.options.onRemoved(database.id);
          continue;
        }
        log.log("warn", "Cannot remove what a transfer left behind", {
          code: "PurgeBlocked",
          providerId: database.id,
          error: messageOf(error),
        });
      }
    }
  }

  /** Returns whether the resource is still working on a transfer, or wants no changes. */
  #isHeld({ owner }: TransferRef): boolean {
    const object = [...this.options.resources.all()].find(({ metadata }) => metadata.uid === owner);
    if (object === undefined) return false;
    return openTransfer(object) !== undefined || specOf(object).paused === true || isObserveOnly(object);
  }
}

/** Returns the transfer that made an unopened target of a move or a recovery, or a staging database that no request uses. */
function leftoverOf({ id, tags, copy, transfers }: Database): TransferRef | undefined {
  const owner = tags[TAG.uid] ?? "";
  // The listed database is itself the incomplete target.
  if (copy?.move !== undefined) {
    const { request, from, isRecovery } = copy.move;
    const kind = isRecovery ? "Recovery" : "Move";
    return { kind, request, attempt: copy.attempt, owner, source: { id: from, owner }, target: id };
  }

  // The listed database is live, and only the staging database beside it is discarded.
  if (!transfers?.hasStaging || transfers.last?.outcome === "open") return undefined;
  const { request = "", attempt = 0 } = transfers.last ?? {};
  return { kind: "Restore", request, attempt, owner, source: { id, owner }, target: id };
}
