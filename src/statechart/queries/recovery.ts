/**
 * The rule for a returning resource: it takes back the database that an earlier resource of the same tenant
 * and name left behind, whether that is locked, retained or still in use.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import { majorVersionParts } from "../../api/engines.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import type { Database } from "../../providers/provider.ts";
import { quote } from "../../util/text.ts";
import type { Context } from "../context.ts";
import { isReleased } from "../model/database.ts";
import { driftOf, isServerNewer } from "../model/drift.ts";
import { isOriginal } from "../model/ownership.ts";
import { ifExistsOf } from "../model/policies.ts";
import { incarnationOf } from "../model/resource.ts";
import { desiredSpec, isManaged, requestedId, specOf } from "../model/spec.ts";
import { tenancyOf, type Tenant } from "../model/tenancy.ts";
import { matchVersion } from "../model/versions.ts";
import type { Predecessor } from "../view.ts";
import { presentDatabase } from "./observation.ts";

/** Returns the resource's tenant. */
export function tenantOf({ object, resource, view }: Context): Tenant {
  return {
    clusterId: view.clusterId,
    namespace: object.metadata.namespace,
    namespaceUid: resource.namespaceUid,
  };
}

/** Returns the predecessors that can return to the resource. One that cannot be read may be any of them. */
export function matchesOf(
  object: ExternalDatabase,
  predecessors: readonly Predecessor[],
  tenant: Tenant,
): readonly Predecessor[] {
  const wanted = requestedId(object);
  return predecessors.filter(({ id, database, recovery }) => {
    if (wanted !== undefined && ![id, database?.identifier, database?.databaseName].includes(wanted)) {
      return false;
    }
    if (database === undefined) return true;
    const released = isReleased(database);
    // A manifest with `restoreFrom` that was deleted and applied again may ask for a fresh copy.
    if (released && wanted === undefined && specOf(object).restoreFrom !== undefined) return false;
    return tenancyOf(database.tags, released, tenant, recovery) !== undefined &&
      isOriginal(database) !== false;
  });
}

/** Returns the only match. Until the namespace's UID is known, which can rule out the others, returns the first. */
export function soleMatch(
  ...[object, predecessors, tenant]: Parameters<typeof matchesOf>
): Predecessor | undefined {
  const matches = matchesOf(object, predecessors, tenant);
  return matches.length > 1 && tenant.namespaceUid !== undefined ? undefined : matches[0];
}

/**
 * Returns the database that the resource takes back, if any. A resource that records a locked database can
 * recover that one. This happens after the cluster or the database server is restored from a backup.
 */
export function recoveryTarget(ctx: Context): Database | undefined {
  const { object, view } = ctx;
  if (object.status?.providerId !== undefined) {
    const database = presentDatabase(ctx);
    return database && isRecoverable(ctx, database) ? database : undefined;
  }
  // A resource that is replacing its own lost database must not fall back to older data.
  if (incarnationOf(object) > 1) return undefined;
  const { database, inAccount } = soleMatch(object, view.predecessors ?? [], tenantOf(ctx)) ?? {};
  return database && inAccount && isRecoverable(ctx, database) ? database : undefined;
}

/** Returns whether the resource can have the database back without an adoption. */
export function isRecoverable(ctx: Context, database: Database): boolean {
  const { object } = ctx;
  return isManaged(object) && (object.status?.providerId !== undefined || ifExistsOf(object) !== "Create") &&
    recoveryObstacle(ctx, database) === undefined;
}

/** Returns why a database is not recovered, as a clause for a message, if the cause is in the database. */
export function recoveryObstacle(ctx: Context, database: Database): string | undefined {
  if (!isOwnPredecessor(ctx, database)) {
    return "it is a copy, or comes from another cluster, another class or an earlier namespace with this name";
  }
  const spec = desiredSpec(ctx.object);
  const { immutable, irreparable } = driftOf(spec, database);
  if (immutable) return `the spec does not fit it (${irreparable.join("; ")})`;
  const parts = majorVersionParts(database.engine);
  const major = spec.version.split(".").slice(0, parts).join(".");
  return matchVersion(major, database.version, parts) === "satisfied" || isServerNewer(spec, database)
    ? undefined
    : `it has version ${quote(database.version)}, but spec.version is ${quote(spec.version)}`;
}

/** Returns whether the database belonged to a resource with the same tenant, name and class. */
function isOwnPredecessor(ctx: Context, database: Database): boolean {
  const { object: { metadata }, view } = ctx;
  const { tags } = database;
  return TAG.uid in tags && tags[TAG.namespace] === metadata.namespace &&
    tags[TAG.crName] === metadata.name &&
    tags[TAG.className] === view.class.name && isOriginal(database) !== false &&
    tenancyOf(tags, isReleased(database), tenantOf(ctx), view.class.recovery) !== undefined;
}

/**
 * Returns the predecessors that could not be seen when the resource got a new database, for example because
 * their class was failing. A younger namesake, as in another cluster that shares the server, is not one.
 */
export function latePredecessors(ctx: Context): readonly Predecessor[] {
  const { object, view: { predecessors = [] } } = ctx;
  if (object.status?.internal?.ignoresPredecessors || ifExistsOf(object) === "Create") return [];
  const createdAt = Date.parse(presentDatabase(ctx)?.createdAt ?? "");
  return predecessors.filter(({ id, database }) =>
    database !== undefined && id !== object.status?.providerId && isOriginal(database) !== false &&
    Date.parse(database.createdAt) <= createdAt
  );
}
