/**
 * Decisions for a database whose identifier was renamed or moved to another instance.
 *
 * @module
 */
import { ANNOTATION } from "../api/constants.ts";
import { every } from "./decide_removal.ts";
import type { Decision } from "./decision.ts";
import { quote } from "./model/drift.ts";
import { isDeleteRequested, ownership, POLL_CAP_MS, presentDatabase } from "./facts.ts";
import type { Knowledge } from "./knowledge.ts";
import { isSuccessor, taggedDatabases } from "./model/ownership.ts";
import { no } from "./conditions.ts";
import type { View } from "./view.ts";

/** Returns the next step, or `undefined` if the recorded database still has the recorded identifier. */
export function decideSwitchover(k: Knowledge, view: View): Decision | undefined {
  const { object, observation, lookup } = k;
  const { providerId: id, identifier, previousIdentifier } = object.status ?? {};
  if (id === undefined || identifier === undefined || observation === undefined) return undefined;
  if (isDeleteRequested(k, id) && observation.kind === "absent") return undefined;
  const database = presentDatabase(k);
  const owned = database && ownership(k, database, view);
  if (owned === "foreign" || owned === "otherCluster") return undefined;

  const deleting = object.metadata.deletionTimestamp !== undefined;
  const state = deleting ? "Deleting" as const : "Drifted" as const;
  const report = (message: string) => ({
    state,
    ready: no("Conflict", message),
    synced: no("Conflict", message),
  });
  const recheck = (message: string) =>
    every(observation.sentAt, POLL_CAP_MS, undefined, view, report(message), "confirm");
  const changed = report(`The identifier ${quote(identifier)} no longer names database ${quote(id)}.`);

  const successor = taggedDatabases(k, view).find((d) =>
    isSuccessor(object, d) && d.identifier !== database?.identifier
  );
  const mayHaveMoved = owned === "renamed" || successor !== undefined ||
    (deleting && previousIdentifier !== undefined);
  if (mayHaveMoved && (lookup === undefined || lookup.sentAt < observation.sentAt)) {
    return { ...changed, step: "lookup" };
  }
  if (successor !== undefined) {
    if (!deleting) return { ...changed, step: "record", database: successor };
    return recheck(
      `Deletion is blocked because the identifier of database ${quote(id)} moved to ${
        quote(successor.id)
      }. ` +
        `To keep both and remove the resource, annotate it with ${ANNOTATION.abandon}=${object.metadata.uid}.`,
    );
  }
  if (owned !== "renamed") return undefined;
  // RDS renames the retired instance before it renames the new one. Following that rename would select stale data.
  if (database?.identifier?.startsWith(`${identifier}-old`)) {
    return recheck(
      `Database ${quote(id)} was retired as ${quote(database.identifier)}. Waiting for an instance named ` +
        `${quote(identifier)} with this resource's tags. Finish the switchover, or rename the database back.`,
    );
  }
  return { ...changed, step: "record", database };
}
