/**
 * Finds the old databases that must be dropped with a database that has moved. The inventory can lack some, so the
 * list of moves in the database's own record is checked too.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import { type Database, isLeftBehind, ProviderError, serverOf } from "../../providers/provider.ts";
import { isGone, type View } from "../../resource/view.ts";
import type { MutationCall, ProviderClient } from "../calls/client.ts";
import type { Inventory } from "./inventory.ts";
import { leftBehindOf, type PointHolder } from "./left_behind.ts";

/** The parts of a provider account that the search needs. */
interface Account extends Pick<View, "servers"> {
  readonly client: ProviderClient;
  readonly inventory: Inventory;
}

/** The priority and the context of a read. */
export type ReadCall = Pick<MutationCall, "priority" | "context">;

/**
 * Returns the holder's old databases from {@linkcode leftBehindOf}, and any others that the moves of `database` have
 * left. It sends a request only where the inventory may be incomplete, and throws if that request fails.
 */
export async function readLeftBehind(
  account: Account,
  database: Database,
  holder: PointHolder,
  { priority, context }: ReadCall,
): Promise<Database[]> {
  const found = new Map<string, Database>();
  for (const { from } of database.transfers?.completedMoves ?? []) {
    if (from === database.id || !needsRead(account, from)) continue;
    try {
      const { value: old } = await account.client.get(from, priority, context);
      if (isLeftBehind(old) && old.tags[TAG.namespace] === holder.namespace) found.set(old.id, old);
    } catch (error) {
      if (!(error instanceof ProviderError) || error.errorClass !== "absent") throw error;
    }
  }
  for (const old of leftBehindOf(account.inventory, holder)) found.set(old.id, old);
  return [...found.values()];
}

/** Returns whether the old database with this ID may exist although {@linkcode leftBehindOf} omits it. */
function needsRead({ inventory, servers }: Account, id: string): boolean {
  if (isGone({ servers }, id)) return false;
  // After an interrupted drop, the database is no longer a restore point, but is still on its server.
  if (inventory.kept.get(id)?.state === "Deleting") return true;
  // The inventory lacks a server's databases until a poll has reached it. That poll also sets `databases`.
  return !servers?.some(({ identity, databases }) => identity === serverOf(id) && databases !== undefined);
}
