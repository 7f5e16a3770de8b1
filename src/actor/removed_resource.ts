/**
 * Handles a resource that was removed despite its finalizer, while its first database was being created.
 *
 * This is a race in the API server: it checks for finalizers when a DELETE starts and removes the object
 * moments later, even if the operator added its finalizer in between. The new database's ID never reached the
 * status, so no application uses the database and it can be deleted. If a resource vanishes in any other
 * situation, its database is kept and reported as an orphan.
 *
 * @module
 */
import type { ExternalDatabase } from "../api/schema.ts";
import type { Context } from "../resource/context.ts";
import { forbiddenDeletion } from "../resource/model/class.ts";
import { idOf } from "../resource/model/database.ts";
import { candidates, ownedAmong, ownership } from "../resource/model/ownership.ts";
import { isAdopted, policiesOf, wasAdopted } from "../resource/model/policies.ts";
import { hasFinalizer, incarnationOf, isTerminating } from "../resource/model/resource.ts";
import { isObserveOnly, specOf } from "../resource/model/spec.ts";
import { presentDatabase } from "../resource/queries/observation.ts";

/**
 * Returns a stand-in for a vanished resource, marked for deletion so that the statechart deletes its new
 * database. Returns `undefined` if the database must be kept.
 */
export function placeholderFor(ctx: Context): ExternalDatabase | undefined {
  const { object, cache: { observation, lookup }, log } = ctx;
  if (!vanishedDuringFirstCreate(ctx)) return undefined;

  // A database that was adopted, or that has another owner by now, may hold someone's data.
  const database = presentDatabase(ctx);
  if (database && (wasAdopted(object, database) || ownership(ctx, database) !== "ours")) return undefined;
  const id = observation
    ? idOf(observation)
    : log.sent("delete")?.id ?? ownedAmong(object, lookup?.found ?? [])?.id;
  // Several databases carry the resource's tags. Keep them all, because a user can no longer select one in
  // the deleted resource's spec.
  if (id === undefined && candidates(object, lookup?.found ?? []).length > 1) return undefined;
  if (!permitsDeletion(object, id)) return undefined;

  const { metadata, status } = object;
  const deletionTimestamp = metadata.creationTimestamp ?? "1970-01-01T00:00:00Z";
  return { ...object, metadata: { ...metadata, deletionTimestamp }, status: { ...status, providerId: id } };
}

/** Returns whether this process sent the resource's first create, and nobody can have learned the database's ID. */
function vanishedDuringFirstCreate({ object, resource, log }: Context): boolean {
  if (!resource.seenSinceNew || resource.idPublished || resource.crdTerminating) return false;
  if (!log.sent("create") || log.sent("removeFinalizer")) return false;
  return hasFinalizer(object) && !isTerminating(object) && incarnationOf(object) <= 1;
}

/** Returns whether an ordinary deletion of the resource would have deleted the database `id`. */
function permitsDeletion(object: ExternalDatabase, id: string | undefined): boolean {
  const { deletion } = policiesOf(object, id);
  const { paused, deletionProtection } = specOf(object);
  // `providerDeletionPolicy` is a provider's default of Snapshot, which also deletes the database.
  if (deletion !== "Delete" && deletion !== object.class?.providerDeletionPolicy) return false;
  if (paused || deletionProtection || isObserveOnly(object) || isAdopted(object, id)) return false;
  return forbiddenDeletion(object) === undefined;
}
