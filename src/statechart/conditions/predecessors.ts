/**
 * Explains why the database of an earlier resource has not returned, and who can change that.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import type { Database } from "../../providers/provider.ts";
import { quote, quoteAll, sentence } from "../../util/text.ts";
import type { Context } from "../context.ts";
import { isReleased } from "../model/database.ts";
import { isOriginal } from "../model/ownership.ts";
import { isNew } from "../model/resource.ts";
import { newDatabaseText } from "../model/spec.ts";
import { tenancyOf, wasLostBy } from "../model/tenancy.ts";
import { latePredecessors, matchesOf, recoveryObstacle, tenantOf } from "../queries/recovery.ts";
import type { Predecessor } from "../view.ts";
import { type ConditionValue, no } from "./condition.ts";

/** Returns the condition of a resource that creates nothing because it has predecessors. */
export function databaseExists(ctx: Context): ConditionValue {
  const { object, view: { predecessors = [], clusterId, wallNow } } = ctx;
  const matches = matchesOf(object, predecessors, tenantOf(ctx));
  const local = predecessors.filter(({ database }) => database?.tags[TAG.cluster] === clusterId);
  const found = [matches, local].find(({ length }) => length > 0) ?? predecessors;
  const error = found.find(({ error }) => error !== undefined)?.error;
  const database = found[0]?.database;
  if (error !== undefined || database === undefined) {
    const message = "A database for this namespace and name exists, but cannot be read.";
    return no("DatabaseExists", `${message} ${sentence(error ?? "")}`);
  }
  const cause = matches.length > 1
    ? `Several databases have this namespace and name: ${idsOf(matches)}. Select one with spec.providerId.`
    : otherTenant(ctx, database, found[0]!.recovery ?? {}) ??
      `Database ${quote(database.id)} ${obstacleOf(ctx, found[0]!, database)}.`;
  const { lock } = database;
  const purge = lock === undefined || !matches.concat(local).includes(found[0]!)
    ? ""
    : Date.parse(lock.purgeAt) > wallNow
    ? ` The purge is due at ${lock.purgeAt}, but waits for this resource.`
    : " The purge waits for this resource.";
  return no(
    "DatabaseExists",
    `${cause} Otherwise, set spec.ifExists to Create for ${newDatabaseText(object)}.${purge}`,
  );
}

const ADOPT = "To use it, set spec.providerId and ask an administrator for a grant";

/**
 * Says why the database of an earlier resource with this name counts as another tenant's, and which setting
 * changes that. Returns `undefined` for any other database, whose origin the resource must not learn.
 */
export function otherTenant(
  ctx: Context,
  database: Database,
  recovery = ctx.view.class.recovery,
): string | undefined {
  const { [TAG.cluster]: cluster = "", [TAG.className]: className = "", ...tags } = database.tags;
  const tenant = tenantOf(ctx);
  const released = isReleased(database);
  if (tags[TAG.namespace] !== tenant.namespace || tags[TAG.crName] !== ctx.object.metadata.name) {
    return undefined;
  }
  if (tenancyOf(database.tags, released, tenant, recovery) !== undefined) return undefined;
  const [subject, where] = [`Database ${quote(database.id)}`, `in class ${quote(className)}.`];
  const local = cluster === tenant.clusterId;
  if (wasLostBy(tags, local ? tenant.namespaceUid : tenant.clusterId)) {
    return `${subject} was taken over by cluster ${quote(cluster)}. ${ADOPT}.`;
  }
  return local && released
    ? `${subject} is from an earlier namespace with this name. If it is yours, ask an administrator to set recovery.namespaceMatch to Name ${where}`
    : `${subject} belongs to ${local ? "an earlier namespace in " : ""}cluster ${quote(cluster)}. ` +
      `Only if that is gone for good, ask an administrator to add this ID to recovery.previousClusters ${where}`;
}

/** Completes a sentence about the tenant's own database with the one cause that applies, and its fix. */
function obstacleOf(ctx: Context, { className }: Predecessor, database: Database): string {
  const { object, view } = ctx;
  if (isOriginal(database) === false) return `is a copy of an earlier resource's database. ${ADOPT}`;
  if (className !== view.class.name) {
    const how = isNew(object)
      ? "set spec.className"
      : "delete this resource and apply it with that className";
    return `is in class ${quote(className)}. To get it back, ${how}`;
  }
  const obstacle = recoveryObstacle(ctx, database);
  return obstacle === undefined
    ? "is from an earlier resource with this name. To use it, set spec.providerId to its ID"
    : `is not recovered because ${obstacle}. Correct the spec`;
}

/** Returns the `Synced` condition of a resource that got a new database although it had a predecessor. */
export function predecessorFound(ctx: Context): ConditionValue | undefined {
  const late = latePredecessors(ctx);
  return late.length === 0 ? undefined : no(
    "DatabaseExists",
    `This resource got a new database, but class ${quote(late[0]!.className)} has an earlier one: ` +
      `${idsOf(late)}. To get that back, delete this resource and apply it with that spec.providerId. ` +
      "To keep the new one, set spec.ifExists to Create. Until then, the earlier one is not purged.",
  );
}

function idsOf(predecessors: readonly Predecessor[]): string {
  return quoteAll(predecessors.slice(0, 5).map(({ id }) => id));
}
