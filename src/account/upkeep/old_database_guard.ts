/**
 * Locks an old database that is in service again, so that applications do not write to two versions of their data.
 *
 * Suppose that `orders` moves from server A to B, and A is then restored from a backup from before the move. A's
 * database is open again and accepts the same passwords, and its record knows of no move. The same happens if A was
 * lost, `orders` was recovered on B, and A returns. B's record shows that B is the successor, so the guard *retires*
 * A's database: it locks the database, and keeps it as a restore point.
 *
 * Normally, no resource records the old database, and `orders` may have been deleted, so no statechart decides this.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import { recordsDatabase } from "../../api/provider_id.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { changesServer } from "../../api/transfer.ts";
import { type CompletedMove, type Database, isLeftBehind, serverOf } from "../../providers/provider.ts";
import { isOriginal } from "../../resource/model/ownership.ts";
import { replacedWindowSeconds } from "../../resource/model/replaced.ts";
import { isObserveOnly, specOf } from "../../resource/model/spec.ts";
import { openTransfer } from "../../resource/model/transfer.ts";
import type { ServerView } from "../../resource/view.ts";
import type { Logger } from "../../telemetry/log.ts";
import { messageOf, quote, sentence } from "../../util/text.ts";
import type { ProviderClient } from "../calls/client.ts";
import type { Inventory } from "../databases/inventory.ts";
import { completedMoveAfter, hasReturned, successorOf } from "../databases/left_behind.ts";
import type { ListResult, PollConsumer } from "../polling/poller.ts";
import type { AccountResources } from "../resources.ts";
import type { ClassScope } from "../scope.ts";

/** The dependencies of an {@linkcode OldDatabaseGuard}. */
export interface OldDatabaseGuardOptions {
  readonly client: ProviderClient;
  readonly inventory: Inventory;
  readonly resources: Pick<AccountResources, "all" | "isSynced" | "warn" | "resync">;
  readonly servers: { readonly servers: readonly ServerView[] | undefined };
  readonly scope: ClassScope;
  readonly log: Logger;
  readonly stopped: AbortSignal;
}

/** The database that took an old one's place, and the move or recovery with which it did. */
interface Successor {
  readonly id: string;
  readonly completedMove: CompletedMove;
}

/** An old database that may be open. Without a `successor`, only its own record or a status shows its move. */
interface Suspect {
  readonly old: Database;
  readonly successor?: Successor | undefined;
  readonly resource: ExternalDatabase | undefined;
}

/** Checks one account after each poll. It locks such a database if its successor is in service, and otherwise warns. */
export class OldDatabaseGuard implements PollConsumer {
  /** The last Warning about each database that is still open. */
  #warned = new Map<string, string>();

  constructor(private readonly options: OldDatabaseGuardOptions) {}

  async onList({ all }: ListResult): Promise<void> {
    const { client, resources, scope, log, stopped } = this.options;
    // Until all resources are known, the guard could miss a resource that uses the old database.
    if (!client.hasTransfers || !resources.isSynced()) return;

    const byUid = new Map(Array.from(resources.all(), (object) => [object.metadata.uid, object]));
    const warned = new Map<string, string>();
    for (const listed of all) {
      const suspect = this.#mayNeedRetiring(listed) && scope.includes(listed) && this.#suspect(listed, byUid);
      if (!suspect) continue;
      const outcome = await this.#close(suspect).catch((error: unknown) =>
        `The operator cannot lock it: ${sentence(messageOf(error))} ${KEEP_OUT}`
      );
      if (stopped.aborted) return;
      if (outcome === undefined) continue;

      const note = `Database ${quote(listed.id)} has moved to another server, but was found open. ${outcome}`;
      warned.set(listed.id, note);
      if (this.#warned.get(listed.id) === note) continue;
      log.log("warn", note, { code: "OldDatabaseOpen", providerId: listed.id });
      resources.warn("OldDatabaseOpen", note, suspect.resource);
    }
    this.#warned = warned;
  }

  /**
   * A locked database can need retiring too. If it was deleted before its server was lost, it still has a purge time.
   * After a recovery, it has the only copy of the writes since its last backup, so retiring removes that time.
   */
  #mayNeedRetiring(old: Database): boolean {
    const { inventory, scope } = this.options;
    return isOpen(old) || (old.state === "Locked" && hasReturned(inventory, old, scope));
  }

  /** Returns `undefined` if nothing shows that the database has moved, or if a move or a recovery is still running. */
  #suspect(old: Database, byUid: ReadonlyMap<string, ExternalDatabase>): Suspect | undefined {
    const next = successorOf(this.options.inventory, old);
    const completedMove = next && completedMoveAfter(old, next, this.options.scope);
    const hasSuccessor = next !== undefined && completedMove !== undefined;
    const resource = byUid.get((hasSuccessor ? next : old).tags[TAG.uid] ?? "");

    // Two databases are expected during a move or a recovery, and a move locks its old database itself.
    const isChangingServer = resource !== undefined && changesServer(openTransfer(resource)?.kind);
    if (isChangingServer) return undefined;
    if (hasSuccessor) return { old, successor: { id: next.id, completedMove }, resource };
    return seemsMoved(old, resource) ? { old, resource } : undefined;
  }

  /** Returns what was done, or `undefined` if the list was out of date. */
  async #close({ old: { id }, successor, resource }: Suspect): Promise<string | undefined> {
    const { client, resources, stopped } = this.options;
    const how = { priority: "poll", context: { signal: stopped }, precondition: () => {} } as const;
    const read = async (id: string) => (await client.get(id, how.priority, how.context)).value;
    const old = await read(id);
    if (!this.#mayNeedRetiring(old)) return undefined;

    // Without a successor that has the data, the old database may be the only copy.
    const next = successor && await read(successor.id);
    if (successor === undefined || next === undefined || !hasData(next, successor.completedMove)) {
      return `It stays open, because the database that took its place is not seen in service. ${KEEP_OUT}`;
    }
    if (this.#mustStayOpen(id, resource)) {
      const nextId = quote(next.id);
      return `It stays open, because a resource uses it, is paused or is ObserveOnly. Database ${nextId} is in service too. ${KEEP_OUT}`;
    }

    const request = this.#retireRequest(old, { ...successor, id: next.id }, resource);
    await client.transfer(id, (transfers, o) => transfers.retire(id, request, o), how);
    await read(id); // This updates the inventory.
    resources.resync("all");
    return `The operator has locked it, because ${quote(next.id)} has taken its place. ` +
      "Anything that was written to it meanwhile stays there, in a restore point.";
  }

  /**
   * Returns whether a resource rules out the lock. One may still manage the old database, and its application would
   * lose access. Or the `resource` that moved is paused or ObserveOnly, and so allows no changes.
   */
  #mustStayOpen(oldId: string, resource: ExternalDatabase | undefined): boolean {
    const all = [...this.options.resources.all()];
    if (all.some((each) => each.status?.providerId === oldId && !isObserveOnly(each))) return true;
    return resource !== undefined && (specOf(resource).paused || isObserveOnly(resource));
  }

  /** Returns the request that locks the old database. It describes the move, which a restored record may lack. */
  #retireRequest(old: Database, successor: Successor, resource: ExternalDatabase | undefined) {
    const { servers } = this.options;
    return {
      owner: old.tags[TAG.uid] ?? "",
      completedMove: successor.completedMove,
      to: successor.id,
      address: servers.servers?.find(({ identity }) => identity === serverOf(successor.id))?.address,
      // A returned database gets no purge time, because it has the only copy of the writes since its last backup.
      windowSeconds: successor.completedMove.isRecovery
        ? undefined
        : resource && replacedWindowSeconds(resource),
    };
  }
}

const KEEP_OUT = "Make sure that no application writes to it by mistake.";

/**
 * Returns whether a database has moved although no successor is seen, as when the new server does not answer. Either
 * its own record says so, or its resource now has the same database under another ID.
 */
function seemsMoved(old: Database, resource: ExternalDatabase | undefined): boolean {
  // The move has committed, but its new database may not be open yet.
  const isStillMoving = old.transfers?.move?.stage === "switched";
  if (isStillMoving) return false;
  const hasOtherId = resource !== undefined && resource.status?.providerId !== old.id &&
    recordsDatabase(resource, old);
  // A clone has the resource's tags and another ID too, but has not moved.
  return (hasOtherId && isOriginal(old) === true) || isLeftBehind(old);
}

/**
 * Returns whether the successor still has its data. After a recovery, a locked successor counts too, because
 * the old database on the returned server is kept for as long as the successor exists.
 */
function hasData({ state, problem, transfers }: Database, { isRecovery }: CompletedMove): boolean {
  // A successor that someone dropped and created again by hand is available, but may be empty.
  if (problem || transfers?.recreatedAt) return false;
  return state === "Available" || (state === "Locked" && isRecovery === true);
}

/** Returns whether a database's logins work, or its record's own move has not ended. */
function isOpen(database: Database): boolean {
  const { state, transfers } = database;
  if (isLeftBehind(database)) return transfers?.left?.isOpen === true;
  return state === "Available" || state === "Modifying";
}
