/**
 * The machine's events, and the classifiers that derive them from the stores.
 *
 * The machine is level-triggered. Watches, polls and operations update the stores, and a classifier then describes
 * what the stores show. A classifier never sees the current state and never selects a target or an operation.
 *
 * @module
 */
import type { Context } from "./context.ts";
import { driftOf, isEmpty } from "./model/drift.ts";
import { ownership, repointTarget } from "./model/ownership.ts";
import { isTerminating } from "./model/resource.ts";
import { isObserveOnly, observedId, specProblem } from "./model/spec.ts";
import {
  everAvailable,
  hasIdentifierMoved,
  isDeleteRequested,
  isStale,
  observationOf,
  presentDatabase,
} from "./queries/observation.ts";
import { needsFinalizer, suspensionOf } from "./queries/suspension.ts";

/** The meaning of each event. */
export const EVENTS = {
  "resync": "A store changed or a deadline passed. The classifiers run again.",
  "resource.specChanged":
    "A user edited or deleted the resource. Like resync, but it also cancels a read in progress.",
  "read.due": "The next read of a polling state is due. Any other state treats it as resync.",
  "resource.removed": "The resource no longer exists.",
  "resource.deleting": "The resource has a deletion timestamp.",
  "resource.needsFinalizer": "The resource manages a database but lacks the operator's finalizer.",
  "resource.suspended": "The resource is paused or invalid, or its class or account is unavailable.",
  "resource.repointed": "spec.providerId names a database other than the recorded one.",
  "cache.empty": "The recorded database has not been read.",
  "cache.stale": "The cached read expired, was invalidated or was contradicted by a poll.",
  "database.unrecorded": "The status has no database ID.",
  "database.provisioning": "The database is not usable yet.",
  "database.provisioningFailed": "The database failed before it was ever usable, so it holds no data.",
  "database.inSync": "The database is available and matches the spec.",
  "database.drifted": "The database differs from the spec.",
  "database.modifying": "The provider is changing the database.",
  "database.failed": "A database that may hold data has failed.",
  "database.unknownState":
    "The provider reports a state that the operator does not recognize, such as stopped.",
  "database.deleting": "The provider is deleting the database.",
  "database.notFound": "A read by ID did not find the database.",
  "database.notOwned": "The database lacks the resource's UID tag or this cluster's tag.",
  "database.renamed": "The recorded identifier changed or moved to another database.",
  "secret.outdated": "The connection Secret or its password must be written.",
} as const;

/** The name of an event. */
export type EventType = keyof typeof EVENTS;

/** Events carry no data. Guards read the stores. */
export type DatabaseEvent = { [T in EventType]: { readonly type: T } }[EventType];

/** Describes the resource. Returns `undefined` if it is active, in which case the database is classified. */
export function classifyResource(ctx: Context): EventType | undefined {
  const { object } = ctx;
  if (ctx.resource.removed) return "resource.removed";
  if (isTerminating(object)) return "resource.deleting";
  if (needsFinalizer(ctx)) return "resource.needsFinalizer";
  if (suspensionOf(ctx) !== undefined) return "resource.suspended";
  if (isObserveOnly(object) || object.status?.providerId === undefined) return undefined;
  return (object.status.repointingTo ?? repointTarget(object)) === undefined
    ? undefined
    : "resource.repointed";
}

/** Describes the resource's database. */
export function classifyDatabase(ctx: Context): EventType {
  const { object } = ctx;
  const id = object.status?.providerId;
  const observing = isObserveOnly(object);
  if (id === undefined || (observing && id !== observedId(object))) return "database.unrecorded";
  if (observationOf(ctx) === undefined) return "cache.empty";
  if (hasIdentifierMoved(ctx)) return "database.renamed";

  const database = presentDatabase(ctx);
  // Polls omit a database that is only observed, so each poll is a reason to read it, even if it was missing.
  if ((database !== undefined || observing) && isStale(ctx)) return "cache.stale";
  // The operator deletes the database of a live resource only after provisioning failed.
  const discarded = !observing && !isTerminating(object) && isDeleteRequested(ctx);
  if (database === undefined) return discarded ? "database.provisioningFailed" : "database.notFound";
  if (!observing && ownership(ctx, database) !== "ours") return "database.notOwned";
  switch (database.state) {
    case "Provisioning":
      return "database.provisioning";
    case "Deleting":
      return discarded ? "database.provisioningFailed" : "database.deleting";
    case "Failed":
      return observing || everAvailable(ctx) ? "database.failed" : "database.provisioningFailed";
  }
  if (database.unknownState) return everAvailable(ctx) ? "database.unknownState" : "database.provisioning";
  if (database.state === "Modifying" && !observing) return "database.modifying";
  if (specProblem(object) !== undefined) return "database.drifted";

  const { change, pending, irreparable } = driftOf(object.spec, database);
  // A pending change can wait days for a maintenance window, so it does not hold back other changes.
  if (pending && isEmpty(change)) return "database.modifying";
  if (!isEmpty(change) || irreparable.length > 0) return "database.drifted";
  return database.endpoint === undefined ? "database.provisioning" : "database.inSync";
}
