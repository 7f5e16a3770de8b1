/**
 * Explains why the database of an earlier resource has not returned, and who can change that.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import { copyRequestOf } from "../../api/copy_request.ts";
import { restoreCommand } from "../../api/restore_points.ts";
import { type Database, isLeftBehind, serverOf } from "../../providers/provider.ts";
import { quote, quoteAll, sentence } from "../../util/text.ts";
import type { Context } from "../context.ts";
import { isReleased } from "../model/database.ts";
import { isOriginal } from "../model/ownership.ts";
import { belongsTo, hasSkipped, isNamesake, isSkippable, sharedSecret } from "../model/predecessors.ts";
import { isNew } from "../model/resource.ts";
import { newDatabaseText } from "../model/spec.ts";
import { tenancyOf, wasLostBy } from "../model/tenancy.ts";
import { quotedId } from "../queries/observation.ts";
import {
  expectedPredecessors,
  latePredecessors,
  matchesOf,
  recoveryObstacle,
  tenantOf,
} from "../queries/recovery.ts";
import type { Predecessor } from "../view.ts";
import { type ConditionValue, no } from "./condition.ts";

/** Returns the condition of a resource that creates nothing because it expects the data of a predecessor. */
export function databaseExists(ctx: Context): ConditionValue {
  const { object, view: { clusterId } } = ctx;
  const expected = expectedPredecessors(ctx);
  const matches = matchesOf(object, expected, tenantOf(ctx));
  const local = expected.filter(({ tags }) => tags[TAG.cluster] === clusterId);
  const found = [matches, local].find(({ length }) => length > 0) ?? expected;
  const first = found.find((each) => !found.some((other) => hasSkipped(other, each))) ?? found[0];
  const error = found.find(({ error }) => error !== undefined)?.error;
  if (error !== undefined || first?.database === undefined) {
    const message = "A database for this namespace and name exists, but cannot be read.";
    return no("DatabaseExists", `${message} ${sentence(error ?? "")}`);
  }
  if (first.hasResource && !isNamesake(object, first)) return secretInUse(ctx, first);
  if (matches.length <= 1 && isLeftBehind(first.database)) return movedAway(ctx, first, first.database);
  const cause = matches.length > 1
    ? `Several databases have this namespace and name: ${idsOf(matches)}. Select one with spec.providerId.`
    : otherTenant(ctx, first.database, first.recovery ?? {}) ??
      `Database ${quote(first.id)} ${obstacleOf(ctx, first, first.database)}.`;
  const purge = found === expected ? "" : purgeNotice(ctx, first.database);
  return no("DatabaseExists", `${cause} ${freshStartAdvice(ctx)}${purge}`);
}

/** The earlier resource's database has moved, and only the one that it left behind can be seen. */
function movedAway(ctx: Context, { className, recovery = {} }: Predecessor, old: Database): ConditionValue {
  const { to = "", address = serverOf(to) } = old.transfers?.move ?? {};
  const isListed = ctx.view.servers?.some(({ identity }) => identity === serverOf(to));
  const fix = isListed
    ? "That server no longer has it. Ask an administrator whether a backup of the server does."
    : `Ask an administrator to list that server in the Secret of class ${quote(className)}.`;
  const tenancy = otherTenant(ctx, old, recovery);
  const canRestore = tenancy === undefined && old.transfers?.left !== undefined;
  return no(
    "DatabaseExists",
    [
      `The earlier resource's database has moved to the server ${address}, as ${quote(to)}.`,
      fix,
      tenancy,
      freshStartAdvice(ctx),
      canRestore &&
      `You can then get back the data from before the move with "${
        restoreCommand(ctx.object, old.transfers.left)
      }".`,
    ].filter(Boolean).join(" "),
  );
}

function secretInUse({ object }: Context, predecessor: Predecessor): ConditionValue {
  return no(
    "SecretConflict",
    `Secret ${quote(sharedSecret(object, predecessor) ?? "")} belongs to resource ${
      resourceOf(predecessor)
    }. ` +
      "Choose another name for this resource's Secret. If you are renaming that resource, set spec.providerId " +
      `to ${
        quote(predecessor.id)
      } instead. Then set that resource's deletionPolicy to Retain, and delete it.`,
  );
}

function purgeNotice({ view }: Context, { lock, dropStatement }: Database): string {
  if (lock === undefined || dropStatement !== undefined) return "";
  return Date.parse(lock.purgeAt) > view.wallNow
    ? ` The purge is due at ${lock.purgeAt}, but waits for this resource.`
    : " The purge waits for this resource.";
}

/** Returns a sentence that says how to get a new database instead of a predecessor. */
export function freshStartAdvice(ctx: Context): string {
  const { object } = ctx;
  if (copyRequestOf(object) !== undefined) return `Otherwise, ${COPY_AGAIN}.`;
  const unskippable = expectedPredecessors(ctx).filter((each) => !isSkippable(object, each, tenantOf(ctx)));
  if (unskippable.length === 0) {
    return `Otherwise, set spec.ifExists to Create for ${newDatabaseText(object)}.`;
  }
  const subject = unskippable.some((each) => isNamesake(object, each))
    ? "this resource and its Secrets"
    : "this resource's Secrets";
  return `For ${newDatabaseText(object)}, give ${subject} other names. ` +
    "Setting spec.ifExists to Create is not enough, because the earlier resource had it too.";
}

const COPY_AGAIN = "delete this resource, and run kubectl edb copy for a copy of the current data";

/** Returns the condition of a copy that was applied again after its data was lost. */
export function copyGone({ object }: Context): ConditionValue {
  return no(
    "ExternalMissing",
    `The copy that was requested at ${copyRequestOf(object)?.id} is gone or was never completed. It is not ` +
      `made again, because it would hold other data. To go on, ${COPY_AGAIN}.`,
  );
}

const ADOPT = "To use it, set spec.providerId and ask an administrator for a grant";

/**
 * Says why the database of an earlier resource with this name counts as another tenant's, and which setting
 * changes that. Returns `undefined` for any other database, whose origin the resource must not learn.
 */
export function otherTenant(
  ctx: Context,
  database: Pick<Database, "id" | "tags" | "lock">,
  recovery = ctx.view.class.recovery,
  released = isReleased(database),
): string | undefined {
  const { [TAG.cluster]: cluster = "", [TAG.className]: className = "", ...tags } = database.tags;
  const tenant = tenantOf(ctx);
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
function obstacleOf(ctx: Context, predecessor: Predecessor, database: Database): string {
  const { object, view } = ctx;
  const { className } = predecessor;
  if (isOriginal(database) === false) return `is a clone of an earlier resource's database. ${ADOPT}`;
  if (className !== view.class.name) {
    const how = isNew(object)
      ? "set spec.className"
      : "delete this resource and apply it with that className";
    return `is in class ${quote(className)}. To get it back, ${how}`;
  }
  if (!isNamesake(object, predecessor)) {
    return `is from resource ${resourceOf(predecessor)}, which also had Secret ` +
      `${quote(sharedSecret(object, predecessor) ?? "")}. To keep its data, set spec.providerId to its ID`;
  }
  const obstacle = recoveryObstacle(ctx, database);
  return obstacle === undefined
    ? "is from an earlier resource with this name. To use it, set spec.providerId to its ID"
    : `is not recovered because ${obstacle}. Correct the spec`;
}

/** Returns the `Synced` condition of a resource that got a new database although it had a predecessor. */
export function predecessorFound(ctx: Context): ConditionValue | undefined {
  const late = latePredecessors(ctx);
  if (late.length === 0) return undefined;
  const answer = late.every((each) => isSkippable(ctx.object, each, tenantOf(ctx)))
    ? "spec.ifExists to Create"
    : `spec.providerId to ${quotedId(ctx)}`;
  const old = late.map(({ database }) => database!).find(isLeftBehind);
  if (old !== undefined) {
    return no(
      "DatabaseExists",
      `This resource got a new database, but an earlier one has moved to the server ${old.transfers?.move?.address}. ` +
        `To get that back, ask an administrator to list that server in the class. To keep the new one, set ${answer}.`,
    );
  }
  return no(
    "DatabaseExists",
    `This resource got a new database, but class ${quote(late[0]!.className)} has an earlier one: ` +
      `${idsOf(late)}. To get that back, delete this resource and apply it with that spec.providerId. ` +
      `To keep the new one, set ${answer}. Until then, the earlier one is not purged.`,
  );
}

/** Returns the text of the Warning about a predecessor that the resource has skipped. */
export function skippedNotice(ctx: Context, predecessor: Predecessor): string {
  const { id, database, recovery = {} } = predecessor;
  if (database?.transfers?.left !== undefined && belongsTo(tenantOf(ctx), predecessor)) {
    return `Skipped the database of the earlier resource ${
      resourceOf(predecessor)
    }, which has moved and cannot be ` +
      `found. To get back its data from before the move, run "${
        restoreCommand(ctx.object, database.transfers.left)
      }".`;
  }
  const purge = database?.lock && !database.dropStatement && `It will be purged at ${database.lock.purgeAt}.`;
  return [
    `Skipped database ${quote(id)} of the earlier resource ${resourceOf(predecessor)}.`,
    purge,
    database && otherTenant(ctx, database, recovery),
    "To get its data back instead of this resource's, delete this resource and apply the earlier manifest with that ID as spec.providerId.",
  ].filter(Boolean).join(" ");
}

function resourceOf({ tags }: Predecessor): string {
  return quote(tags[TAG.crName] ?? "");
}

function idsOf(predecessors: readonly Predecessor[]): string {
  return quoteAll(predecessors.slice(0, 5).map(({ id }) => id));
}
