/**
 * Gathers the input of `chooseDatabase` from the statechart's context.
 *
 * A new `orders` must not start empty while the data of an earlier `orders` is on a server or in the bucket. So the
 * input has that data, and also says whether the servers and the bucket have been read. See `model/choice.ts`.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import { firstIdOf, isSameDatabase } from "../../api/provider_id.ts";
import { isTrusted } from "../../backups/series.ts";
import type { Context } from "../context.ts";
import { isOfSuccessor } from "../model/backups.ts";
import { type Choice, chooseDatabase, type Situation } from "../model/choice.ts";
import { databasesIn, type LostDatabase, predates } from "../model/lost_databases.ts";
import { isObserveOnly } from "../model/spec.ts";
import type { Tenant } from "../model/tenancy.ts";
import { isGone, type Reading, type View } from "../view.ts";
import { presentDatabase } from "./observation.ts";

/** Returns what the resource gets, or `undefined` if it has a database or only observes one. */
export function choiceOf(ctx: Context): Choice | undefined {
  const { object } = ctx;
  if (object.status?.providerId !== undefined || isObserveOnly(object)) return undefined;
  return chooseDatabase(situationOf(ctx));
}

/** Returns what the operator knows about the data of earlier resources. */
export function situationOf(ctx: Context): Situation {
  const { object, view } = ctx;
  const { predecessors, partialPredecessors, backups } = view;
  // A cluster outside `previousClusters`, such as staging, can back up its own `orders` to the same bucket. If its
  // backups began after this resource's database was created, they are not data that this resource has missed.
  const unended = backups?.unended?.filter((each) =>
    isTrusted(each) || object.status?.providerId === undefined || predates(each, presentDatabase(ctx))
  );
  return {
    object,
    tenant: tenantOf(ctx),
    class: view.class,
    databases: readingOf(predecessors !== undefined, partialPredecessors !== undefined),
    bucket: readingOf(backups === undefined || backups.series !== undefined, backups?.problem !== undefined),
    predecessors: predecessors ?? partialPredecessors ?? [],
    // No database counts as lost until all servers have been read, because an unread server may have it.
    lost: predecessors === undefined ? [] : databasesIn(unended ?? []).filter((each) => isLost(view, each)),
  };
}

/**
 * Returns the resource's tenant. If the namespace has not been read since a restart, its UID comes from the
 * tags of the resource's database.
 */
export function tenantOf(ctx: Context): Tenant {
  const { object: { metadata: { namespace, uid } }, resource, view: { clusterId } } = ctx;
  const { tags = {} } = presentDatabase(ctx) ?? {};
  const tagged = tags[TAG.uid] === uid ? tags[TAG.namespaceUid] : undefined;
  return { clusterId, namespace, namespaceUid: resource.namespaceUid ?? tagged };
}

function readingOf(isRead: boolean, hasFailed: boolean): Reading {
  if (isRead) return "read";
  return hasFailed ? "failing" : "pending";
}

/**
 * Returns whether a database that has backups is lost. Usually, that means that no listed server has it.
 *
 * It is also lost if a move or a recovery took it to a server that is now gone, and the listed servers have
 * only the outdated database from before that transfer.
 */
function isLost(view: View, backedUp: LostDatabase): boolean {
  const { id, databaseKey, newest, isForeign } = backedUp;
  if (!view.isHeld?.(databaseKey)) return true;
  // Only a readable backup from this or a previous cluster can show that the database on the server is outdated.
  if (newest === undefined || isForeign || !isGone(view, id)) return false;
  const held = (view.predecessors ?? []).flatMap(({ database }) => database ?? [])
    .filter((each) => isSameDatabase(firstIdOf(each), firstIdOf(backedUp)));
  return held.length > 0 && held.every((each) => isOfSuccessor(newest, each));
}
