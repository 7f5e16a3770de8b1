/**
 * Decides whether a resource gets back the database that was locked when an earlier resource with its
 * namespace and name was deleted.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import { majorVersionParts } from "../../api/engines.ts";
import type { Database } from "../../providers/provider.ts";
import { quote } from "../../util/text.ts";
import type { Context } from "../context.ts";
import { driftOf } from "../model/drift.ts";
import { isFromClass, isOriginal } from "../model/ownership.ts";
import { ifExistsOf } from "../model/policies.ts";
import { incarnationOf } from "../model/resource.ts";
import { desiredSpec, isManaged, specOf } from "../model/spec.ts";
import { matchVersion } from "../model/versions.ts";
import { presentDatabase } from "./observation.ts";

/**
 * Returns the locked database that the resource recovers, if any. A resource that records a locked database
 * can recover that one. This happens after the cluster or the database server is restored from a backup.
 */
export function recoveryTarget(ctx: Context): Database | undefined {
  const { object, resource, view } = ctx;
  if (object.status?.providerId !== undefined) {
    const database = presentDatabase(ctx);
    return database && isRecoverable(ctx, database) ? database : undefined;
  }
  const { providerId, restoreFrom } = specOf(object);
  // A resource that is replacing its own lost database must not fall back to older data.
  if (
    (providerId ?? restoreFrom) !== undefined || ifExistsOf(object) === "Create" || incarnationOf(object) > 1
  ) {
    return undefined;
  }
  const matches =
    view.predecessors?.filter(({ kept }) => kept === undefined || isOwnPredecessor(ctx, kept)) ?? [];
  // The recovery starts by reading the namespace, whose UID can narrow several matches down to one.
  if (matches.length > 1 && resource.namespaceUid !== undefined) return undefined;
  return matches.find(({ kept }) => kept && isRecoverable(ctx, kept))?.kept;
}

/** Returns whether the database is locked, and the resource can have it back without an adoption. */
export function isRecoverable(ctx: Context, database: Database): boolean {
  return database.state === "Locked" && isManaged(ctx.object) &&
    recoveryObstacle(ctx, database) === undefined;
}

/** Returns why a locked database is not recovered, as a clause for a message, if the cause is in the database. */
export function recoveryObstacle(ctx: Context, database: Database): string | undefined {
  if (!isOwnPredecessor(ctx, database)) {
    return "it is a copy, or comes from another cluster, another class or an earlier namespace with this name";
  }
  const spec = desiredSpec(ctx.object);
  const { immutable, irreparable } = driftOf(spec, database);
  if (immutable) return `the spec does not fit it (${irreparable.join("; ")})`;
  const parts = majorVersionParts(database.engine);
  const major = spec.version.split(".").slice(0, parts).join(".");
  return matchVersion(major, database.version, parts) === "satisfied"
    ? undefined
    : `it has version ${quote(database.version)}, but spec.version is ${quote(spec.version)}`;
}

/**
 * Returns whether the database belonged to a resource with the same cluster, namespace UID, name and class.
 * Until the namespace has been read, any UID matches.
 */
export function isOwnPredecessor({ object, resource, view }: Context, database: Database): boolean {
  const { [TAG.namespace]: namespace, [TAG.crName]: name, [TAG.namespaceUid]: namespaceUid } = database.tags;
  return namespace === object.metadata.namespace && name === object.metadata.name &&
    namespaceUid === (resource.namespaceUid ?? namespaceUid) &&
    isFromClass(database, view.clusterId, view.class.name) && isOriginal(database) !== false;
}
