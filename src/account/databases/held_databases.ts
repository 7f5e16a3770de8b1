/**
 * Lists the databases of a database server for the class's status, so that a drain can name what remains.
 *
 * @module
 */
import type { HeldDatabase } from "../../api/class_schema.ts";
import { MAX_HELD, TAG } from "../../api/constants.ts";
import { type Database, isLeftBehind, serverOf, type UnreadableDatabase } from "../../providers/provider.ts";
import { isRetained } from "../../resource/model/database.ts";
import { printable } from "../../providers/classify.ts";
import type { ListResult } from "../polling/poller.ts";

/** Returns up to {@linkcode MAX_HELD} databases of a server. Those that have moved are last, so they are cut first. */
export function heldBy(server: string, { all, allUnreadable }: ListResult): HeldDatabase[] {
  const isHere = ({ id = "" }: Database | UnreadableDatabase) => serverOf(id) === server;
  const held: HeldDatabase[] = [
    ...allUnreadable.filter(isHere).map(({ id }) => ({
      id: printable(id!, 200),
      state: "Unreadable" as const,
    })),
    // The data of a database in the state Deleting is already lost.
    ...all.filter((database) => isHere(database) && database.state !== "Deleting").map(describe),
  ];
  const rank = ({ state }: HeldDatabase) => state === "Moved" ? 1 : 0;
  return held.sort((a, b) => rank(a) - rank(b)).slice(0, MAX_HELD);
}

function describe(database: Database): HeldDatabase {
  const { id, tags, lock } = database;
  const [namespace, name] = [tags[TAG.namespace], tags[TAG.crName]];
  const state = stateOf(database);
  return {
    id,
    state,
    ...(namespace && name && { resource: printable(`${namespace}/${name}`, 317) }),
    // A returned database is purged only with the database that replaced it, so it has no time of its own.
    ...(lock && state !== "Returned" && { purgeAt: lock.purgeAt }),
  };
}

function stateOf(database: Database): HeldDatabase["state"] {
  // A recovery replaced the database, and its server came back. It also counts as left behind, so this comes first.
  if (database.transfers?.left?.hasReturned) return "Returned";
  if (isLeftBehind(database)) return "Moved";
  if (database.lock !== undefined) return "Deleted";
  return isRetained(database) ? "Retained" : "Live";
}
