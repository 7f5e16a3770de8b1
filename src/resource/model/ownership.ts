/**
 * Determines which database a resource owns.
 *
 * Snapshots, replicas and clones inherit tags, so the resource's tags are necessary but not sufficient. A tagged
 * database that the resource does not own is a clone. The operator reports clones and never changes them.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import { hasHadId, isImportId } from "../../api/provider_id.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { hasFormerId } from "../../providers/database.ts";
import { type Database } from "../../providers/provider.ts";
import type { Context } from "../context.ts";
import { isRenamed, isRetained } from "./database.ts";
import { hasFinalizer, incarnationOf } from "./resource.ts";
import { requestedId } from "./spec.ts";

/**
 * Returns who owns a database, judging by its tags and name. The operator changes a database only if the
 * result is `ours`. A replica or clone inherits the tags and is also `ours`, so callers must check that the
 * database's ID equals `status.providerId`.
 */
export function ownership(
  { object, view }: Pick<Context, "object" | "view">,
  database: Database,
): "ours" | "renamed" | "otherCluster" | "foreign" {
  if (database.tags[TAG.uid] !== object.metadata.uid) return "foreign";
  // A cloned cluster has resources with the same UIDs, and must not manage the original cluster's databases.
  if ((database.tags[TAG.cluster] ?? view.clusterId) !== view.clusterId) return "otherCluster";
  return isRenamed(object, database) ? "renamed" : "ours";
}

/** Returns whether the database is tagged with another resource's UID. */
export function belongsToOther(ctx: Context, database: Database): boolean {
  const owner = database.tags[TAG.uid];
  return owner !== undefined && owner !== ctx.object.metadata.uid;
}

/** Maximum number of entries in `status.observed.related`. */
const MAX_REPORTED_COPIES = 10;

/**
 * Returns the value for the `original` tag: the database's own name. A clone inherits the tag but has another
 * name, so it can be recognized.
 */
export function originalTag(database: Pick<Database, "id" | "identifier">): string {
  return database.identifier ?? database.id;
}

/**
 * Returns true for an original database, false for a clone that inherited its tags, and `undefined` if
 * unknown.
 */
export function isOriginal(
  database: Pick<Database, "id" | "identifier" | "original" | "tags">,
): boolean | undefined {
  const tag = database.tags[TAG.original];
  return tag === undefined ? database.original : tag === originalTag(database);
}

/**
 * Returns the tagged databases that the resource could own, when its status has no database ID. That happens after a
 * crash during a create, or if the status was erased. The operator could later delete a wrongly chosen clone.
 */
export function candidates(
  object: ExternalDatabase,
  tagged: readonly Database[],
): readonly Database[] {
  // A retained database still has the tags, but the resource has given it up, as in a repoint.
  const unretained = tagged.filter((d) => !isRetained(d));
  const named = unretained.find((d) => d.id === requestedId(object));
  if (named !== undefined) {
    // In a blue/green switchover, a new instance takes over the name of the old one. `spec.providerId`
    // still refers to the old instance, so prefer the new one. An adopted instance has its former name in a tag.
    const moved = unretained.find((d) =>
      d.identifier !== undefined &&
      (named.tags[TAG.adopted] === undefined
        ? isOriginal(d) && named.updates?.retiredFrom === d.identifier
        : d.identifier === named.tags[TAG.original])
    );
    return [moved ?? unretained.find((d) => isLiveImportOf(d, named)) ?? named];
  }

  // Prefer a proven original. An original that is being deleted may already have a replacement.
  const proven = unretained.filter((d) => isOriginal(d) === true);
  const live = proven.filter((d) => d.state !== "Deleting");
  if (proven.length > 0) return live.length > 0 ? live : proven;

  // No database is a proven original. Rule out known clones, and databases from before the last recreation.
  return unretained.filter((d) =>
    isOriginal(d) === undefined && Number(d.tags[TAG.incarnation] ?? 1) >= incarnationOf(object)
  );
}

/**
 * Returns whether `database` is where the import in `spec.providerId` lives now. After a move or a recovery from
 * server A to B, the manifest still has the ID on A. The `named` database there is then outdated (its generation is
 * no later than the arrival on B), or is the incomplete target of a move back (`copy` is set).
 */
function isLiveImportOf(database: Database, named: Database): boolean {
  if (!isImportId(named.id) || database.copy !== undefined || !hasFormerId(database, named.id)) return false;
  const arrival = database.transfers?.completedMoves?.at(-1)?.generation ?? 0;
  return named.copy !== undefined || arrival >= (named.transfers?.generation ?? 0);
}

/** Returns the database that a resource with no recorded ID owns, or `undefined` unless there is exactly one candidate. */
export function ownedAmong(
  object: ExternalDatabase,
  tagged: readonly Database[],
): Database | undefined {
  const found = candidates(object, tagged);
  return found.length === 1 ? found[0] : undefined;
}

/**
 * Returns the IDs of the other databases that carry the resource's tags. Omits databases that the resource
 * used earlier and then retained or replaced, and the other side of a move.
 */
export function clonesOf(id: string, tagged: readonly Database[]): readonly string[] {
  return tagged
    .filter((d) => d.id !== id && d.state !== "Deleting" && !(isRetained(d) && isOriginal(d)))
    // The incomplete target of a move or a recovery has the same tags. Its ID or its record identifies it.
    .filter((d) => d.copy === undefined || !hasHadId({ providerId: id }, d.id))
    .filter((d) => !d.copy?.move?.isRecovery && d.copy?.move?.from !== id)
    // A poll can read the old server before a move's switch, and the new one after it.
    .filter((d) => d.transfers?.move?.to !== id)
    .map((d) => d.id).sort().slice(0, MAX_REPORTED_COPIES);
}

/**
 * Returns whether `database` has taken over the name of the database in `status.providerId`, as in a
 * blue/green switchover.
 */
export function isSuccessor({ metadata, status }: ExternalDatabase, database: Database): boolean {
  const { id, identifier, state, tags } = database;
  return identifier !== undefined && id !== status?.providerId && tags[TAG.uid] === metadata.uid &&
    (identifier === status?.identifier || identifier === status?.internal?.previousIdentifier) &&
    state !== "Deleting" && !isRetained(database);
}

/** Returns `spec.providerId` if it asks the resource to switch from its current database to another one. */
export function repointTarget(object: ExternalDatabase): string | undefined {
  const wanted = requestedId(object);
  const { providerId: recorded, internal } = object.status ?? {};
  // After a blue/green switchover, the unchanged spec names the old instance. That is no request to switch back.
  return recorded === undefined || wanted === recorded || wanted === internal?.supersededProviderId
    ? undefined
    : wanted;
}

/**
 * Returns whether the resource may try to adopt the database in `status.providerId`, which lacks the
 * resource's UID tag. A resource never takes a database back from a later owner, because two clusters would
 * then take it from each other indefinitely.
 */
export function mayReclaim({ metadata, status }: ExternalDatabase, { tags }: Database): boolean {
  const restoredFromBackup = (status?.internal?.resourceUid ?? metadata.uid) !== metadata.uid;
  // No later owner is known if the tag was removed, if the resource has only observed the database so far, or if a
  // restore of the resource has changed its UID.
  return tags[TAG.uid] === undefined || status?.internal?.observeOnly === true || restoredFromBackup;
}

/**
 * Returns whether the resource's status has this database ID. Set `mayBePartial` if the database's record may be
 * lost. Only the record has the last part of the ID of a database with a chosen name, so `<id>/…` then matches too.
 */
export function recordsId({ status }: ExternalDatabase, id: string, mayBePartial = false): boolean {
  const recorded = status?.providerId;
  return recorded === id || (mayBePartial && recorded?.startsWith(`${id}/`) === true);
}

/** Returns whether the resource manages a database in `account`, according to its status. */
export function managesIn(object: ExternalDatabase, account: string | undefined): boolean {
  const { status } = object;
  return status !== undefined && !status.internal?.observeOnly && hasFinalizer(object) &&
    (status.account ?? account) === account;
}
