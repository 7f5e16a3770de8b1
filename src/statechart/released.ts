/**
 * Builds the final status of a resource that other finalizers still hold.
 *
 * @module
 */
import type { ExternalDatabase } from "../api/schema.ts";
import type { Knowledge } from "./knowledge.ts";
import { hasFinalizer } from "./model/resource.ts";
import { statusOf, type TimelessStatus } from "./status.ts";
import { no } from "./conditions.ts";

/**
 * Returns the final status, or `undefined` if no other finalizer remains. `note` describes what happened to
 * the database.
 */
export function releasedStatus(
  k: Knowledge,
  object: ExternalDatabase,
  note: string,
): TimelessStatus | undefined {
  const others = object.metadata.finalizers ?? [];
  if (others.length === 0 || hasFinalizer(object)) return undefined;
  const done = no(
    "Deleting",
    `${note} Waiting for other finalizers: ${others.join(", ")}`,
  );
  return statusOf({ ...k, object }, { state: "Finalized", step: "end", ready: done, synced: done });
}
