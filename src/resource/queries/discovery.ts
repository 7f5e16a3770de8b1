/**
 * Determines which database a resource without a recorded ID should get.
 *
 * @module
 */
import { copyRequestOf } from "../../api/copy_request.ts";
import { type Database, isLeftBehind } from "../../providers/provider.ts";
import { quoteAll } from "../../util/text.ts";
import { type ConditionValue, no } from "../conditions/condition.ts";
import type { Context } from "../context.ts";
import { ownedAmong } from "../model/ownership.ts";
import { ifExistsOf } from "../model/policies.ts";
import { isNamesake } from "../model/predecessors.ts";
import { incarnationOf } from "../model/resource.ts";
import { requestedId } from "../model/spec.ts";
import type { LogEntry } from "../stores/operation_log.ts";
import type { Predecessor } from "../view.ts";
import { taggedDatabases, unrecordedDatabase } from "./observation.ts";
import { expectedPredecessors, recoveryTarget } from "./recovery.ts";

/** Returns the predecessors whose data the resource expects. Undefined while it must wait for the lists. */
export function predecessorsOf(ctx: Context): readonly Predecessor[] | undefined {
  return ctx.view.predecessors === undefined && mayBeUndo(ctx) ? undefined : expectedPredecessors(ctx);
}

/**
 * Returns whether the resource may expect a database that the operator cannot see now. `Create` rules that out only
 * if a user added it to the waiting resource. In the original manifest, it may be left over from an earlier answer.
 */
export function mayBeUndo({ object, resource }: Context): boolean {
  return copyRequestOf(object)?.isSpent ?? !resource.createWasAdded;
}

/** Returns the ID of the existing database that the resource asks to adopt or recovers, if any. */
export function adoptionTarget(ctx: Context): string | undefined {
  const { object } = ctx;
  const predecessors = predecessorsOf(ctx)?.filter((each) => isNamesake(object, each));
  const sole = predecessors?.length === 1 && ifExistsOf(object) === "Adopt" ? predecessors[0] : undefined;
  return object.status?.providerId ?? requestedId(object) ?? recoveryTarget(ctx)?.id ??
    (sole?.inAccount && !isLeftBehind(sole.database ?? {}) ? sole.id : undefined);
}

/** Returns whether the operator has already sent the request that tags the database to adopt. */
export function isAdoptionStarted(ctx: Context): boolean {
  const last = ctx.log.last((e) => e.kind === "create" || (e.kind === "adopt" && e.outcome !== "refused"));
  return last?.kind === "adopt" && last.id === adoptionTarget(ctx) && last.at >= ctx.log.uncertainSince;
}

/** Returns the resource's own database, from the response to a mutation or from a lookup. */
export function discoveredDatabase(ctx: Context): Database | undefined {
  return unrecordedDatabase(ctx) ?? ownedAmong(ctx.object, taggedDatabases(ctx));
}

/**
 * Returns the log entry of the last create request if it failed with "already exists". If the cause was a
 * name conflict, the entry is ignored once a user changes the resource, so that the create is retried.
 */
export function duplicateCreate({ object, log, backoff }: Context): LogEntry | undefined {
  const last = log.last((e) => e.kind === "create");
  if (last?.outcome !== "exists" || last.incarnation !== incarnationOf(object)) return undefined;
  return isTokenError(last) || backoff.resetAt <= last.at ? last : undefined;
}

/** Returns whether a create failed because its idempotency token was already used. */
export function isTokenError(entry: LogEntry | undefined): boolean {
  return entry?.code === "TokenUsed" || entry?.code === "IdempotencyMismatch";
}

/**
 * Returns the condition for a resource whose tags are on databases that may all be clones, such as replicas.
 */
export function unprovenOwnership(databases: readonly Database[]): ConditionValue {
  return no(
    "Duplicate",
    "Cannot determine which database this resource owns. These have its tags, but may be clones such as " +
      `replicas: ${quoteAll(databases.map((d) => d.id))}. Set spec.providerId to select one.`,
  );
}
