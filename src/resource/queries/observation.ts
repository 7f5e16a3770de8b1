/**
 * Interprets the cached read of a resource's database.
 *
 * The cache can be outdated, or hold a database that the resource does not own. These queries keep the statechart from
 * acting on such a read, and keep another tenant's details out of the status.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import type { Database } from "../../providers/provider.ts";
import { toState } from "../../providers/states.ts";
import { LONG_AGO } from "../../util/clock.ts";
import { quote } from "../../util/text.ts";
import { isRefusal } from "../conditions/failure.ts";
import type { Context } from "../context.ts";
import { idOf, isRenamed, type Observation } from "../model/database.ts";
import { isOriginal, isSuccessor, ownership } from "../model/ownership.ts";
import { isAdopted, wasAdopted } from "../model/policies.ts";
import { isEdited, isTerminating } from "../model/resource.ts";
import { isObserveOnly } from "../model/spec.ts";
import { consistencyWindowMs } from "../view.ts";

type Cached = Pick<Context, "object" | "cache">;

/** Returns the cached read, unless the status records a different ID. */
export function observationOf({ object, cache: { observation } }: Cached): Observation | undefined {
  const id = object.status?.providerId;
  return observation && (id === undefined || id === idOf(observation)) ? observation : undefined;
}

/** Returns the database if the cached read found it. */
export function presentDatabase(ctx: Cached): Database | undefined {
  const observation = observationOf(ctx);
  return observation?.kind === "present" ? observation.database : undefined;
}

/**
 * Returns the cached database. Throws if there is none, so call it only in states that require a database.
 */
export function databaseOf(ctx: Context): Database {
  const database = presentDatabase(ctx);
  if (database === undefined) {
    throw new Error("Bug in the statechart: the current state needs a database, but none is cached");
  }
  return database;
}

/** Returns the recorded ID, quoted for use in a message. */
export function quotedId({ object }: Context): string {
  return quote(object.status?.providerId ?? "");
}

/**
 * Returns the cached database if the resource owns it but the status has no database ID yet. The database
 * must have the resource's UID tag, or be the result of a create that has no UID tag yet. An untagged
 * database that was read for an ObserveOnly resource does not count.
 */
export function unrecordedDatabase({ object, cache: { observation } }: Context): Database | undefined {
  if (object.status?.providerId !== undefined || observation?.kind !== "present") return undefined;
  const { database, onlyObserved = false } = observation;
  const owner = database.tags[TAG.uid];
  if (owner === object.metadata.uid) return database;
  return owner === undefined && !onlyObserved && !isObserveOnly(object) ? database : undefined;
}

/**
 * Returns whether the status may show details of the cached database, such as its endpoint. The resource must
 * own the database or be authorized to observe it.
 */
export function mayBeShown({ object, cache: { observation } }: Cached): boolean {
  if (observation?.kind !== "present") return false;
  if (observation.onlyObserved && isObserveOnly(object)) return true;
  return observation.database.tags[TAG.uid] === object.metadata.uid &&
    !isRenamed(object, observation.database);
}

/**
 * Returns whether the database may hold data, in which case it is never replaced after a failure. That
 * applies if it was adopted, had an endpoint, was available or was already reported as failed or stopped.
 */
export function everAvailable(ctx: Context): boolean {
  const { object } = ctx;
  const { providerId, endpoint, providerState = "", conditions = [] } = object.status ?? {};
  const database = presentDatabase(ctx);
  if (endpoint !== undefined || database?.endpoint !== undefined || database?.mayHoldData) return true;
  if (database === undefined ? isAdopted(object) : wasAdopted(object, database)) return true;
  // The remaining evidence is in the status, which describes only the recorded database.
  if (providerId === undefined || (database !== undefined && database.id !== providerId)) return false;
  return toState(providerState).state === "Available" ||
    conditions.some((c) => c.reason === "DatabaseFailed" || c.reason === "DatabaseStopped");
}

/** Returns whether this or an earlier operator process requested the deletion of the recorded database. */
export function isDeleteRequested({ object: { status }, resource, log }: Context): boolean {
  const id = status?.providerId;
  // `inheritedIntent` is `deletingProviderId` as this process first saw it. The status must still have that field,
  // because the operator clears it if the database is to stay, or if many databases seem to be missing.
  return id !== undefined &&
    (log.sent("delete", id) !== undefined ||
      (resource.inheritedIntent === id && status?.internal?.deletingProviderId === id));
}

/**
 * Returns whether the database must be read by ID, because the last poll did not list it or the cache was
 * invalidated.
 */
export function isReadDue({ object, cache }: Context): boolean {
  return object.status?.providerId !== undefined &&
    (cache.invalid || (cache.observation?.kind !== "absent" && cache.unlistedAt > cache.readAt));
}

/**
 * Returns whether the database must be read again. Polls normally refresh the cache, so its age matters only
 * after a spec edit or a failed read.
 */
export function isStale(ctx: Context): boolean {
  const { object, cache, backoff, view } = ctx;
  const failure = backoff.failures.observe;
  if (cache.invalid || cache.unlistedAt > cache.readAt || needsAuthorization(ctx)) return true;
  if (isTerminating(object)) return false; // Cleanup reads the database before it changes anything.
  if (isEdited(object) && cache.isExpired(backoff.resetAt, view.cacheTtlMs)) return true;
  return failure !== undefined && cache.readAt < failure.until && cache.isExpired(view.now, view.cacheTtlMs);
}

/**
 * Returns whether an ObserveOnly resource's access to its database was denied or has not been checked yet.
 */
export function needsAuthorization(ctx: Context): boolean {
  return isObserveOnly(ctx.object) &&
    (isRefusal(ctx.backoff.failures.observe) ||
      (ctx.cache.observation?.kind === "present" && !mayBeShown(ctx)));
}

/** Returns the databases from the last lookup that carry the resource's UID and cluster tags. */
export function taggedDatabases(ctx: Context): readonly Database[] {
  return (ctx.cache.lookup?.found ?? []).filter((d) =>
    ownership(ctx, d) === "ours" && !wasJustDeleted(ctx, d.id)
  );
}

/** Returns the tagged databases that prevent a create: all except clones that are being deleted. */
export function blockingDatabases(ctx: Context): readonly Database[] {
  return taggedDatabases(ctx).filter((d) => d.state !== "Deleting" || isOriginal(d) !== false);
}

/** Returns whether the database was deleted so recently that a list may still include it. */
export function wasJustDeleted({ log, view }: Context, id: string): boolean {
  return view.now - (log.sent("delete", id)?.at ?? LONG_AGO) <= consistencyWindowMs(view);
}

/**
 * Returns the tagged database that took over the name in `status.identifier`, as in a blue/green switchover.
 */
export function successorOf(ctx: Context): Database | undefined {
  const current = presentDatabase(ctx)?.identifier;
  return taggedDatabases(ctx).find((d) => isSuccessor(ctx.object, d) && d.identifier !== current);
}

/**
 * Returns whether the database was renamed, or another database may have taken over its name. In a blue/green
 * switchover, a new instance gets the name and the applications, and the old instance is renamed. Following only the ID
 * would leave the resource with the unused instance.
 */
export function hasIdentifierMoved(ctx: Context): boolean {
  const { object, cache } = ctx;
  if (object.status?.identifier === undefined || isObserveOnly(object) || observationOf(ctx) === undefined) {
    return false;
  }
  const database = presentDatabase(ctx);
  if (database === undefined && isDeleteRequested(ctx)) return false;
  const owner = database === undefined ? "ours" : ownership(ctx, database);
  if (owner !== "ours") return owner === "renamed";
  // An earlier rename may have been part of a blue/green switchover. Before deleting, check whether another
  // database took over the old name.
  const unchecked = isTerminating(object) && object.status.internal?.previousIdentifier !== undefined &&
    cache.lookedUpAt < cache.readAt;
  return unchecked || successorOf(ctx) !== undefined;
}
