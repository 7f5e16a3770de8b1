/**
 * The statechart's events, and the classifier functions that choose which one to raise.
 *
 * The statechart is level-triggered. Watches, polls and operations only update cached data (the stores). A
 * classifier sums up that data as one event, such as `database.drifted`, and the statechart decides what to
 * do about it.
 *
 * @module
 */
import type { Database } from "../providers/provider.ts";
import type { Context } from "../resource/context.ts";
import { hasUnknownState } from "../resource/model/database.ts";
import { driftOf, isEmpty } from "../resource/model/drift.ts";
import { ownership, repointTarget } from "../resource/model/ownership.ts";
import { isTerminating } from "../resource/model/resource.ts";
import { desiredSpec, isObserveOnly, observedId, specProblem } from "../resource/model/spec.ts";
import {
  everAvailable,
  hasIdentifierMoved,
  isDeleteRequested,
  isStale,
  observationOf,
  presentDatabase,
} from "../resource/queries/observation.ts";
import { needsFinalizer, suspensionOf } from "../resource/queries/suspension.ts";
import { needsTransferStep } from "../resource/queries/transfer_steps.ts";

/** The meaning of each event, in the order in which the classifiers try them. The diagrams use this order. */
export const EVENTS = {
  "resync": "Cached data changed or a timer fired, so the resource and its database are evaluated again.",
  "resource.specChanged":
    "A user edited or deleted the resource. Like resync, but it also cancels a read in progress.",
  "read.due": "It is time to read the database again. States that do not poll treat this as resync.",
  "resource.removed": "The resource no longer exists.",
  "resource.deleting": "The resource has a deletion timestamp.",
  "resource.needsFinalizer": "The resource manages a database but lacks the operator's finalizer.",
  "resource.transferring":
    "A request for a transfer needs an answer, or a copy, restore or move has not ended.",
  "resource.suspended": "The resource is paused or invalid, or its class or provider is unavailable.",
  "resource.repointed": "spec.providerId names a database other than the one in the status.",
  "database.unrecorded": "The status has no database ID.",
  "cache.empty": "The status has a database ID, but that database has not been read yet.",
  "database.renamed": "The database was renamed, or another one took over its name.",
  "cache.stale": "The cached read is out of date, or a poll omitted the database.",
  "database.notFound": "A read by ID did not find the database.",
  "database.locked":
    "A resource that is not being deleted records a database that is locked until its purge.",
  "database.notOwned":
    "The database lacks the resource's UID tag or this cluster's tag, or has another owner on its server.",
  "database.unfinished": "The create stopped partway, and does not go on by itself.",
  "database.provisioning": "The database is not usable yet.",
  "database.awaitingCopy": "The database is to be a copy, and is not complete yet.",
  "database.provisioningFailed": "The database failed before it was ever usable, so it holds no data.",
  "database.deleting": "The provider is deleting the database.",
  "database.failed": "A database that may hold data has failed.",
  "database.unknownState":
    "The provider reports a state that the operator does not recognize, such as stopped.",
  "database.exposed": "Other tenants can connect to the database.",
  "database.modifying": "The provider is changing the database.",
  "database.drifted": "The database differs from the spec or from the parameters of its class.",
  "database.inSync": "The database is available and matches the spec.",
  "secret.outdated": "A connection Secret, its password or its database users must be updated.",
  "backup.due": "The actor is waiting, and a scheduled backup or a trial can take its next step.",
} as const;

/** The name of an event. */
export type EventType = keyof typeof EVENTS;

/** An event of the statechart. It has no payload, because guards read their data from the context. */
export interface DatabaseEvent {
  readonly type: EventType;
}

/**
 * Returns the event for a resource that needs special handling, such as deletion. Otherwise returns
 * `undefined`.
 */
export function classifyResource(ctx: Context): EventType | undefined {
  const { object } = ctx;
  if (ctx.resource.removed) return "resource.removed";
  if (isTerminating(object)) return "resource.deleting";
  if (needsFinalizer(ctx)) return "resource.needsFinalizer";
  // A transfer comes before a suspension. Otherwise, a pause during a move would leave the database closed.
  if (needsTransferStep(ctx)) return "resource.transferring";
  if (suspensionOf(ctx) !== undefined) return "resource.suspended";

  // Only a resource that manages a database can be repointed. A switch that has begun (`repointingTo`) must be finished
  // or undone, even if `spec.providerId` has been changed back.
  if (isObserveOnly(object) || object.status?.providerId === undefined) return undefined;
  const isRepointed = object.status.internal?.repointingTo !== undefined ||
    repointTarget(object) !== undefined;
  return isRepointed ? "resource.repointed" : undefined;
}

/** Returns the event that describes the state of the resource's database. */
export function classifyDatabase(ctx: Context): EventType {
  const { object } = ctx;
  const id = object.status?.providerId;
  const observing = isObserveOnly(object);
  // An ObserveOnly resource whose spec now names another database starts over with that database.
  if (id === undefined || (observing && id !== observedId(object))) return "database.unrecorded";
  if (observationOf(ctx) === undefined) return "cache.empty";
  if (hasIdentifierMoved(ctx)) return "database.renamed";

  const database = presentDatabase(ctx);
  // The poll of the provider account does not list an ObserveOnly resource's database, and only marks the
  // cached read as stale. Read the database again in that case, even if it was missing before.
  if ((database !== undefined || observing) && isStale(ctx)) return "cache.stale";
  if (database === undefined) return isDiscarded(ctx) ? "database.provisioningFailed" : "database.notFound";
  return observing ? classifyObserved(ctx, database) : classifyManaged(ctx, database);
}

/** The operator deletes the database of a live resource only to replace it after provisioning failed. */
function isDiscarded(ctx: Context): boolean {
  return !isObserveOnly(ctx.object) && !isTerminating(ctx.object) && isDeleteRequested(ctx);
}

/** Classifies a database that the resource may change. */
function classifyManaged(ctx: Context, database: Database): EventType {
  const problem = database.problem?.kind;
  // A lock is expected during a deletion. Otherwise, it is tested before ownership, because the database can still have
  // the tags of the deleted resource that locked it.
  if (database.state === "Locked" && !isTerminating(ctx.object)) return "database.locked";
  if (ownership(ctx, database) !== "ours" || problem === "Conflict") return "database.notOwned";
  switch (database.state) {
    case "Provisioning":
      // The create was interrupted, or waits for an administrator. For a copy, the transfer reports such a wait.
      if (problem === "Unfinished" || (problem === "Blocked" && !database.copy)) return "database.unfinished";
      return classifyIncomplete(database);
    case "Deleting":
      return isDiscarded(ctx) ? "database.provisioningFailed" : "database.deleting";
    case "Failed":
      // `provisioningFailed` deletes the database, so it is only for a database that cannot hold data.
      return everAvailable(ctx) ? "database.failed" : "database.provisioningFailed";
    default:
      if (hasUnknownState(database)) return classifyUnknownState(ctx);
      if (problem === "Exposed") return "database.exposed";
      return database.state === "Modifying" ? "database.modifying" : classifyDrift(ctx, database);
  }
}

/** Classifies the database of an ObserveOnly resource, which gets no event that asks for a repair. */
function classifyObserved(ctx: Context, database: Database): EventType {
  if (database.state === "Locked" && !isTerminating(ctx.object)) return "database.failed";
  switch (database.state) {
    case "Provisioning":
      return classifyIncomplete(database);
    case "Deleting":
      return "database.deleting";
    case "Failed":
      return "database.failed";
    default:
      return hasUnknownState(database) ? classifyUnknownState(ctx) : classifyDrift(ctx, database);
  }
}

function classifyIncomplete({ copy }: Database): EventType {
  return copy === undefined ? "database.provisioning" : "database.awaitingCopy";
}

function classifyUnknownState(ctx: Context): EventType {
  return everAvailable(ctx) ? "database.unknownState" : "database.provisioning";
}

/** Compares a running database with the spec. */
function classifyDrift({ object }: Context, database: Database): EventType {
  // An invalid spec cannot be compared with the database.
  if (specProblem(object) !== undefined) return "database.drifted";

  const { change, pending, irreparable, reported, notices } = driftOf(desiredSpec(object), database);
  // A scheduled update can wait days for its maintenance window. Meanwhile, keep reporting any differences
  // from the class's parameters instead of only `database.modifying`.
  const reports = reported.length + notices.length > 0;
  const hidesDrift = reports && database.updates?.pending?.window !== undefined;
  if (pending && isEmpty(change) && !hidesDrift) return "database.modifying";
  if (!isEmpty(change) || irreparable.length > 0 || reports) return "database.drifted";
  return database.endpoint === undefined ? "database.provisioning" : "database.inSync";
}
