/**
 * Explains why a resource waits for a recovery, and how to start one.
 *
 * A new `orders` finds backups of an earlier `orders`, but no server has that database, as after the loss of both a
 * cluster and its server. The resource waits, so that its application does not start on an empty database.
 *
 * @module
 */
import { ANNOTATION, TAG } from "../../api/constants.ts";
import { END_WAIT_ADVICE, unskipCommand } from "../../api/skip_request.ts";
import { newestFirst } from "../../backups/manifest.ts";
import { isTrusted } from "../../backups/series.ts";
import { quote } from "../../util/text.ts";
import type { Context } from "../context.ts";
import type { LostDatabase } from "../model/lost_databases.ts";
import { isNamedAmong } from "../model/skips.ts";
import { choiceOf, situationOf } from "../queries/choice.ts";
import { lostBackups } from "../queries/loss.ts";
import { type ConditionValue, no, transient, unknown } from "./condition.ts";
import { freshStartAdvice, otherTenant } from "./predecessors.ts";
import { causeThen } from "./provider_failure.ts";
import { ADD_SERVER_FIRST, recoveryAdvice } from "./recovery_advice.ts";

/**
 * Returns the `AwaitingRecovery` condition if the resource is new, and an earlier database with its name
 * exists only as backups.
 */
export function backupsExist(ctx: Context): ConditionValue | undefined {
  const choice = choiceOf(ctx);
  if (choice?.outcome !== "awaitRecovery") return undefined;
  const { lost, outdated } = choice;
  // The database moved from server A to B, and the class has only A. Using A's database would lose the writes on B.
  if (outdated !== undefined) {
    return no(
      "AwaitingRecovery",
      `Database ${quote(outdated.id)} was replaced in a move or a recovery, so its data may be outdated. ` +
        "The newer database has backups, but is on none of the class's servers. Ask an administrator to get it back, " +
        "as described in docs/reference/backups.md#if-a-server-has-an-outdated-database.",
    );
  }

  // Backups that the resource may not restore, such as another tenant's, make it wait too.
  const fix = lostBackups(ctx).length > 0
    ? recoveryAdvice(ctx, ADD_SERVER_FIRST)
    : [skippedBackups(ctx), backupBlocker(ctx, lost)].filter(Boolean).join(" ");
  const cause =
    `A database with this namespace and name has backups, but is on none of the class's servers. ${fix}`;
  return no("AwaitingRecovery", causeThen(cause, otherClusters(lost), freshStartAdvice(ctx)));
}

/**
 * Returns a notice if the `skip-database` annotation names a lost database, because that can be a mistake.
 * For example, staging adds the annotation to ignore production's backups. If both clusters apply the same
 * manifest, a rebuilt production cluster then skips its own database.
 */
function skippedBackups(ctx: Context): string | undefined {
  const situation = situationOf(ctx);
  const skipped = situation.lost.find((each) => isNamedAmong(ctx.object, each, situation));
  if (skipped === undefined) return undefined;
  const cluster = quote(skipped.series[0]!.cluster);
  return `The annotation ${ANNOTATION.skipDatabase} skips another database with this name, from cluster ${cluster}. ` +
    `If you want its data, run "${unskipCommand(ctx.object)}".`;
}

/**
 * Returns a sentence that names the clusters that have backups of these databases and are not in
 * `previousClusters`. It names all of them, because the newest backup is more likely to come from a running
 * staging cluster than from the lost cluster.
 */
export function otherClusters(lost: readonly LostDatabase[]): string | undefined {
  const foreign = lost.flatMap(({ series }) => series).filter((each) => !isTrusted(each));
  const clusters = [...Map.groupBy(foreign, ({ cluster }) => cluster)].map(([cluster, series]) => {
    const last = series.map(({ lastBackupAt }) => lastBackupAt).sort().at(-1);
    return `${quote(cluster)} (last backup ${last})`;
  });
  return clusters.length === 0
    ? undefined
    : `Other clusters with such backups: ${clusters.sort().join(", ")}.`;
}

/** Returns the condition of a new resource until the bucket has been listed. */
export function awaitingBucket(ctx: Context): ConditionValue {
  const message = "Waiting for the list of the class's bucket, which may have backups of this database.";
  const problem = ctx.view.backups?.problem;
  if (problem === undefined) return transient(unknown("Pending", message));
  const effect =
    "The resource waits until an administrator fixes this, because the bucket may have backups of its database.";
  return unknown("ProviderUnavailable", causeThen(problem, effect, END_WAIT_ADVICE));
}

/** Says why the resource may not read the backups of these databases, and who can change that. */
export function backupBlocker(ctx: Context, lost: readonly LostDatabase[]): string {
  const listed = lost.filter(({ isForeign }) => !isForeign);
  if (listed.length === 0) {
    return "The backups are from another cluster. Only if this cluster replaces a cluster that is gone for good, " +
      "ask an administrator to add that cluster's ID to recovery.previousClusters " +
      `in class ${quote(ctx.view.class.name)}.`;
  }
  if (listed.some(({ series }) => series.some(({ hasNewerFormat }) => hasNewerFormat))) {
    return "The backups have a newer format. Ask an administrator to upgrade the operator.";
  }
  const [newest] = listed.flatMap((each) => each.newest ?? []).sort(newestFirst);
  if (newest === undefined) {
    return "The backups cannot be read. Ask an administrator to check the class's ageIdentity and its condition BackupsReady.";
  }

  // The backup is readable, so it is another tenant's or another class's. If a tenant of this cluster has claimed a
  // previous cluster's backup, `heirTags` names that tenant.
  const { database, heirTags } = newest;
  const className = quote(database.tags[TAG.className] ?? "");
  return otherTenant(
    ctx,
    { ...database, tags: { ...database.tags, ...heirTags } },
    ctx.view.class.recovery,
    true,
  ) ??
    `To recover it, save any data that this resource has, and then re-create it with the className ${className}.`;
}
