/**
 * Relates the databases that moves have left behind to the databases in service.
 *
 * If `orders` moves from server A to B and then to C, three databases have the same first ID. A's record names only B,
 * and names nothing if A was lost and `orders` was recovered. So the databases are matched by first ID, and ordered by
 * generation. The result decides which old database is locked or purged, and who may restore it.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import { pointsByPlace } from "../../api/listed_points.ts";
import { asFirstId, type FirstId, firstIdOf, isSameDatabase } from "../../api/provider_id.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { type CompletedMove, type Database, isLeftBehind } from "../../providers/provider.ts";
import { hasTakenPlaceOf } from "../../resource/model/skips.ts";
import type { Inventory } from "./inventory.ts";
import type { ClassScope } from "../scope.ts";

/** The owner of restore points: a database, which may be missing, and its current or last resource. */
export interface PointHolder {
  readonly id: string;
  readonly firstId: FirstId;
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  /** The IDs of the old databases that the resource's status already lists. */
  readonly listed?: readonly string[] | undefined;
}

/** Returns a resource as a holder, if it has a database. */
export function resourceAsHolder(
  { metadata: { namespace, name, uid }, status }: ExternalDatabase,
): PointHolder | undefined {
  const id = status?.providerId ?? status?.lostProviderId;
  if (id === undefined) return undefined;
  const firstId = asFirstId(status?.internal?.firstProviderId ?? id);
  return {
    id,
    firstId,
    namespace,
    name,
    uid,
    listed: pointsByPlace(status).leftBehind.flatMap(({ providerId }) => providerId ?? []),
  };
}

/** Returns a database as a holder, according to its tags. */
export function databaseAsHolder({ id, tags }: Database): PointHolder {
  return {
    id,
    firstId: firstIdOf({ id, tags }),
    namespace: tags[TAG.namespace] ?? "",
    name: tags[TAG.crName] ?? "",
    uid: tags[TAG.uid] ?? "",
  };
}

function generationOf({ transfers }: Database): number {
  return transfers?.generation ?? 0;
}

/** Returns the database that has taken an old one's place, after any number of moves, if the account has seen it. */
export function successorOf(inventory: Inventory, old: Database): Database | undefined {
  // `copy` marks an incomplete database. A recovery's target has replaced nothing until it is complete.
  const later = inventory.sidesOf(firstIdOf(old)).filter((each) =>
    each.id !== old.id && !isLeftBehind(each) && generationOf(each) >= generationOf(old) &&
    !each.copy?.move?.isRecovery
  ).sort((a, b) => generationOf(b) - generationOf(a));
  // Prefer a complete database, because a further move may still be filling its target.
  return later.find(({ copy }) => copy === undefined) ?? later[0];
}

/** Returns the move or the recovery with which `next` took the old database's place. */
export function completedMoveAfter(
  old: Database,
  next: Database,
  scope: ClassScope,
): CompletedMove | undefined {
  const generation = generationOf(old);
  // An import's ID comes from its name, so another tenant's import can reuse the ID of a dropped database.
  if (next.handmade && old.tags[TAG.namespace] !== next.tags[TAG.namespace]) return undefined;
  // Only a recovery in this class's scope counts. Another cluster's rehearsal must not get the real database locked.
  // A recovery supersedes a lower generation on any server. A move names its source, and gives both the same
  // generation.
  return next.transfers?.completedMoves?.find((each) =>
    each.isRecovery
      ? scope.includes(next) && each.generation > generation
      : each.from === old.id && each.generation >= generation
  );
}

/** Returns whether a recovery has replaced a database, whose own record does not say so yet. */
export function hasReturned(inventory: Inventory, old: Database, scope: ClassScope): boolean {
  const next = isLeftBehind(old) ? undefined : successorOf(inventory, old);
  return next !== undefined && completedMoveAfter(old, next, scope)?.isRecovery === true;
}

/** Returns the old database of the last known move, whose record names the newest ID. */
export function lastLeftBehind(inventory: Inventory, old: Database): Database {
  return inventory.sidesOf(firstIdOf(old)).filter(isLeftBehind)
    .reduce((last, each) => generationOf(each) > generationOf(last) ? each : last, old);
}

/**
 * Returns the old databases that are a holder's restore points. They come from the holder's own moves, or from the
 * moves of a lost database whose place the holder took. None comes from another namespace.
 */
export function leftBehindOf(inventory: Inventory, holder: PointHolder): Database[] {
  // `kept` has the locked and retained databases. A move ends by locking or retaining its old database.
  if (inventory.kept.size === 0) return [];
  const { id, firstId, namespace, uid, listed = [] } = holder;
  const live = inventory.get(id);
  const candidates = new Set([
    ...inventory.sidesOf(firstId),
    ...inventory.named(holder).flatMap(({ database }) => database ?? []),
    ...listed.flatMap((each) => inventory.get(each) ?? []),
  ]);

  return [...candidates].filter((old) => {
    if (!isLeftBehind(old) || old.tags[TAG.namespace] !== namespace) return false;
    if (isSameDatabase(firstIdOf(old), firstId)) return true;

    // `old` is left from another database. The holder took that database's place if the same resource had both, if its
    // status already says so, or if the same tenant skipped `old`. Anyone can skip, so a skip alone gives no access.
    const tookItsPlace = old.tags[TAG.uid] === uid || listed.includes(old.id) ||
      (live !== undefined && hasTakenPlaceOf(live, old));
    // While `old` has a successor, it is the successor's restore point.
    return tookItsPlace && successorOf(inventory, old) === undefined;
  });
}
