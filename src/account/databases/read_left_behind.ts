/**
 * Finds the old databases that must be dropped with a database that has moved. The inventory can lack some, so the
 * list of moves in the database's own record is checked too.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import { type Database, isLeftBehind, movedFrom, ProviderError } from "../../providers/provider.ts";
import { serverView } from "../../resource/queries/servers.ts";
import { isGone, type View } from "../../resource/view.ts";
import type { MutationCall, ProviderClient } from "../calls/client.ts";
import type { Inventory } from "./inventory.ts";
import { leftBehindOf, type PointHolder } from "./left_behind.ts";

/** The dependencies of {@linkcode readLeftBehind}. */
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
  for (const from of movedFrom(database)) {
    // A needless read would make the deletion wait for an old server that is down, but holds nothing of the database.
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

/** Returns whether the server must be asked about this database, because the cached inventory may omit it. */
function needsRead({ inventory, servers }: Account, id: string): boolean {
  // The server was removed from the class, so a deletion would wait for it forever.
  if (isGone({ servers }, id)) return false;
  // `leftBehindOf` skips a database that is being dropped. If a crash interrupted the drop, it must be repeated.
  if (inventory.kept.get(id)?.state === "Deleting") return true;
  // A server without a database count has not been polled yet, so the cache cannot show what is on it.
  return serverView({ servers }, id)?.databases === undefined;
}
