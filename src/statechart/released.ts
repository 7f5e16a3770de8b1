/**
 * What a CR says once its deletion is carried out and a finalizer of others holds it: pure.
 *
 * @module
 */
import type { ExternalDatabase } from "../api/schema.ts";
import type { Knowledge } from "./knowledge.ts";
import { hasFinalizer } from "./model/resource.ts";
import { statusOf, type TimelessStatus } from "./status.ts";
import { no } from "./conditions.ts";

/**
 * The last status of a released CR: nobody waits for a database that is gone or kept (L4). `undefined` where no other's
 * finalizer holds it, for then it is gone. `note` says what became of the database.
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
    `${note}; the resource waits for the finalizers of others: ${others.join(", ")}`,
  );
  return statusOf({ ...k, object }, { state: "Finalized", step: "end", ready: done, synced: done });
}
