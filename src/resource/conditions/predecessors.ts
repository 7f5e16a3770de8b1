/**
 * Explains why the database of an earlier resource has not returned, and who can change that.
 *
 * A resource that is deleted and applied again normally gets its database back. If it cannot, it waits, so that its
 * application does not start on an empty database. `Blocker` in `model/choice.ts` describes each cause.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import { copyRequestOf } from "../../api/copy_request.ts";
import { restoreCommand } from "../../api/restore_points.ts";
import { SKIP_GUIDE, skipAdvice } from "../../api/skip_request.ts";
import { type Database, serverOf } from "../../providers/provider.ts";
import { quote, quoteAll } from "../../util/text.ts";
import type { Context } from "../context.ts";
import {
  type Blocker,
  expectedPredecessors,
  isSkipped,
  specMismatch,
  undeleteBlocker,
} from "../model/choice.ts";
import { isReleased } from "../model/database.ts";
import { belongsTo, sharedSecret } from "../model/predecessors.ts";
import { isNew } from "../model/resource.ts";
import { newDatabaseText, requestedId } from "../model/spec.ts";
import { tenancyOf, wasLostBy } from "../model/tenancy.ts";
import { choiceOf, situationOf, tenantOf } from "../queries/choice.ts";
import type { Predecessor } from "../view.ts";
import { type ConditionValue, no } from "./condition.ts";
import { causeThen } from "./provider_failure.ts";

/** Returns the condition to report if a predecessor prevents a new resource from getting a database. */
export function databaseExists(ctx: Context): ConditionValue | undefined {
  const choice = choiceOf(ctx);
  if (choice?.outcome === "blocked") return blocked(ctx, choice.predecessor, choice.blocker);
  if (choice?.outcome !== "ambiguous") return undefined;
  const ids = quoteAll(choice.matches.map(({ id }) => id));
  const cause = `Several databases have this namespace and name: ${ids}. Select one with spec.providerId.`;
  return waitsFor(ctx, choice.matches[0]!, cause);
}

function blocked(ctx: Context, predecessor: Predecessor, blocker: Blocker): ConditionValue {
  const { object } = ctx;
  const { id, database, className, error = "", recovery = {} } = predecessor;
  const because = (clause: string) => waitsFor(ctx, predecessor, `Database ${quote(id)} ${clause}`);
  switch (blocker) {
    case "unreadable":
      return because(`has this namespace and name, but cannot be read. ${error}`);
    case "secretInUse":
      return secretInUse(ctx, predecessor);
    case "moved":
      return movedAway(ctx, predecessor, database!);
    case "otherTenant":
      return waitsFor(
        ctx,
        predecessor,
        otherTenant(ctx, database!, recovery) ?? `Database ${quote(id)} has no owner. ${ADOPT}`,
      );
    case "clone":
      return because(`is a clone of an earlier resource's database. ${ADOPT}`);
    case "otherClass": {
      // Once a resource has had its finalizer, its class cannot change.
      const how = isNew(object)
        ? "set spec.className"
        : "delete this resource and apply it with that className";
      return because(`is in class ${quote(className)}. To get it back, ${how}`);
    }
    case "renamed": {
      const secret = quote(sharedSecret(object, predecessor) ?? "");
      return because(
        `is from resource ${resourceOf(predecessor)}, which also had Secret ` +
          `${secret}. To keep its data, set spec.providerId to its ID`,
      );
    }
    case "specMismatch":
      return because(`is not undeleted because ${specMismatch(object, database!)}. Correct the spec`);
    case "notRequested":
      return because("is from an earlier resource with this name. To use it, set spec.providerId to its ID");
  }
}

function waitsFor(ctx: Context, predecessor: Predecessor, cause: string): ConditionValue {
  return no("DatabaseExists", causeThen(cause, purgeNotice(ctx, predecessor), freshStartAdvice(ctx)));
}

/** Returns why the locked database that a resource records is not undeleted, as a clause for a message. */
export function whyNotUndeleted(ctx: Context, database: Database): string | undefined {
  switch (undeleteBlocker(database, situationOf(ctx))) {
    case undefined:
      return undefined;
    case "moved":
      return "it has moved to another server";
    case "specMismatch":
      return specMismatch(ctx.object, database);
    default:
      return "it is a clone, or comes from another cluster, another class or an earlier namespace with this name";
  }
}

/** The earlier resource's database has moved, and only the one that it left behind can be seen. */
function movedAway(ctx: Context, { className, recovery = {} }: Predecessor, old: Database): ConditionValue {
  const { to = "", address = serverOf(to) } = old.transfers?.move ?? {};
  const isListed = ctx.view.servers?.some(({ identity }) => identity === serverOf(to));
  const fix = isListed
    ? "That server no longer has it. Ask an administrator whether a backup of the server does."
    : `Ask an administrator to add that server to class ${quote(className)}.`;
  return no(
    "DatabaseExists",
    [
      `The earlier resource's database has moved to the server ${address}, as ${quote(to)}.`,
      fix,
      otherTenant(ctx, old, recovery),
      freshStartAdvice(ctx),
    ].filter(Boolean).join(" "),
  );
}

function secretInUse({ object }: Context, predecessor: Predecessor): ConditionValue {
  const earlierResource = resourceOf(predecessor);
  const earlierId = quote(predecessor.id);
  return no(
    "SecretConflict",
    `Secret ${quote(sharedSecret(object, predecessor) ?? "")} belongs to resource ${earlierResource}. ` +
      "Choose another name for this resource's Secret. If you are renaming that resource, follow " +
      `docs/tasks/developer/gitops.md#rename-a-resource with the ID ${earlierId} instead.`,
  );
}

function purgeNotice(ctx: Context, predecessor: Predecessor): string | undefined {
  const { view } = ctx;
  const { lock, dropAdvice } = predecessor.database ?? {};
  // Another cluster's purge does not wait for this one's resources.
  const isPurgedHere = predecessor.tags[TAG.cluster] === view.clusterId ||
    belongsTo(tenantOf(ctx), predecessor);
  // `dropAdvice` marks a database that the operator did not create, and so never purges.
  if (lock === undefined || dropAdvice !== undefined || !isPurgedHere) return undefined;
  return Date.parse(lock.purgeAt) > view.wallNow
    ? `The purge is due at ${lock.purgeAt}, but waits for this resource.`
    : "The purge waits for this resource.";
}

/** Returns a sentence on how to skip all the earlier data that a new resource knows of. */
export function freshStartAdvice(ctx: Context): string {
  const { object } = ctx;
  // A copy from `kubectl edb copy` is made only once, so a skip would not give it new data.
  if (copyRequestOf(object) !== undefined) return `Otherwise, ${COPY_AGAIN}.`;
  const situation = situationOf(ctx);
  const earlier = [
    ...expectedPredecessors(situation),
    ...situation.lost.filter((each) => !isSkipped(each, situation)),
  ];
  if (earlier.length === 0 && requestedId(object) !== undefined) {
    return `For ${newDatabaseText(object)} instead, remove spec.providerId.`;
  }
  const skip = skipAdvice(earlier.map(({ id }) => id));
  const first = requestedId(object) === undefined ? "" : "remove spec.providerId and ";
  return `For ${newDatabaseText(object)} instead, ${first}${skip}.`;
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
  // A database that was taken from this tenant needs a grant, or two clusters could keep taking it from each other.
  if (wasLostBy(tags, local ? tenant.namespaceUid : tenant.clusterId)) {
    return `${subject} was taken over by cluster ${quote(cluster)}. ${ADOPT}.`;
  }
  // A *released* database was locked or retained. `namespaceMatch` covers only this cluster's released databases.
  return local && released
    ? `${subject} is from an earlier namespace with this name. If it is yours, ask an administrator to set recovery.namespaceMatch to Name ${where}`
    : `${subject} belongs to ${local ? "an earlier namespace in " : ""}cluster ${quote(cluster)}. ` +
      `Only if that ${local ? "namespace" : "cluster"} is gone for good, ` +
      `ask an administrator to add the cluster's ID to recovery.previousClusters ${where}`;
}

/** Returns the text of the Warning about a predecessor that the resource has skipped. */
export function skippedNotice(ctx: Context, predecessor: Predecessor): string {
  const { id, database, recovery = {} } = predecessor;
  // The tenant's own old database becomes a restore point of the resource that skips it.
  if (database?.transfers?.left !== undefined && belongsTo(tenantOf(ctx), predecessor)) {
    const earlierResource = resourceOf(predecessor);
    const command = restoreCommand(ctx.object, database.transfers.left);
    return `Skipped the database of the earlier resource ${earlierResource}, which has moved and cannot be ` +
      `found. To get back its data from before the move, run "${command}".`;
  }
  const purge = database?.lock && !database.dropAdvice && `It will be purged at ${database.lock.purgeAt}.`;
  return [
    `Skipped database ${quote(id)} of the earlier resource ${resourceOf(predecessor)}.`,
    purge,
    database && otherTenant(ctx, database, recovery),
    `If you still need its data, see ${SKIP_GUIDE}.`,
  ].filter(Boolean).join(" ");
}

function resourceOf({ tags }: Predecessor): string {
  return quote(tags[TAG.crName] ?? "");
}
