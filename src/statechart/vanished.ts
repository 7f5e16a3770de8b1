/**
 * Cleans up after a resource that was removed despite its finalizer while its database was being created.
 *
 * The API server checks finalizers when a DELETE starts and ignores one added just afterward. On Kubernetes
 * 1.37, about 300 of 1,000 such races removed the resource. The operator deletes the new database only if its
 * ID was never recorded, because no client can be using it. Otherwise the database is reported as an orphan.
 *
 * @module
 */
import type { Decision } from "./decision.ts";
import { incarnationOf, isAdopted, isObserveOnly, policiesOf, specOf, wasAdopted } from "./facts.ts";
import type { Knowledge } from "./knowledge.ts";
import { hasFinalizer } from "./model/resource.ts";
import { forbiddenDeletion } from "./class_view.ts";
import { finalSnapshotName } from "./model/snapshot.ts";
import { ownedAmong } from "./model/ownership.ts";

/**
 * Returns a context in which the removed resource appears to be terminating, or `undefined` if there is no
 * database that is safe to delete.
 */
export function vanished(k: Knowledge): Knowledge | undefined {
  const { object } = k;
  const { metadata, status } = object;
  // Continue only if this process sent every create request for the resource.
  if (!k.gone || k.released || !k.bornHere || !k.mayExist) return undefined;
  if (k.crdTerminating) return undefined; // Deleting the CRD never deletes databases.
  if (!hasFinalizer(object) || metadata.deletionTimestamp !== undefined) return undefined;
  // The ID may have been published before the status was cleared or restored, so the database may be in use.
  if (k.named) return undefined;
  const id = madeId(k);
  if (status?.providerId !== undefined || incarnationOf(object) > 1 || isAdopted(object, id)) {
    return undefined;
  }
  const { observation: seen } = k;
  if (seen?.kind === "present" && wasAdopted(object, seen.database)) return undefined;
  const { deletion } = policiesOf(object, id);
  if (
    (deletion !== "Delete" && deletion !== object.class?.providerDeletionPolicy) ||
    forbiddenDeletion(object) !== undefined || specOf(object).paused || isObserveOnly(object)
  ) {
    return undefined;
  }
  if (specOf(object).deletionProtection === true) return undefined;
  return {
    ...k,
    gone: false,
    object: {
      ...object,
      metadata: { ...metadata, deletionTimestamp: metadata.creationTimestamp ?? "1970-01-01T00:00:00Z" },
      // The status can no longer be written, so record the deletion intent in memory.
      status: id === undefined
        ? status
        : { ...status, providerId: id, deletingProviderId: id, finalSnapshot: finalSnapshotName(object, id) },
    },
  };
}

/**
 * Adapts a deletion step to a removed resource: skips recording the ID, and ends instead of removing the
 * finalizer.
 */
export function withoutResource(decision: Decision, over: Decision): Decision {
  if (decision.step === "record") return { ...decision, step: "idle" };
  return decision.step === "release" ? over : decision;
}

/** Returns the ID of the database that was created for the resource. */
function madeId(k: Knowledge): string | undefined {
  const { observation } = k;
  if (observation === undefined) {
    return Object.keys(k.removals).at(-1) ?? ownedAmong(k.object, k.lookup?.found ?? [])?.id;
  }
  return observation.kind === "present" ? observation.database.id : observation.id;
}
