/**
 * Explains why a resource waits for a recovery, and how to start one.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import { newestFirst } from "../../backups/manifest.ts";
import { quote } from "../../util/text.ts";
import type { Context } from "../context.ts";
import { newDatabaseText, specOf } from "../model/spec.ts";
import { lostBackups, lostSeries, outdatedBy } from "../queries/loss.ts";
import { type ConditionValue, no, transient, unknown } from "./condition.ts";
import { otherTenant } from "./predecessors.ts";
import { causeThen } from "./provider_failure.ts";
import { recoveryAdvice } from "./recovery_advice.ts";

/** Returns the condition of a new resource whose earlier database has only its backups left. */
export function backupsExist(ctx: Context): ConditionValue {
  const [outdated] = lostSeries(ctx).flatMap((series) => outdatedBy(ctx, series) ?? []);
  if (outdated !== undefined) {
    return no(
      "AwaitingRecovery",
      `Database ${quote(outdated)} was replaced by one that has backups, but is on no listed server. ` +
        "To recover that, ask an administrator to remove the older one's server from the class until the recovery ends. " +
        "To use the older data instead, set spec.providerId to its ID.",
    );
  }
  const fix = lostBackups(ctx).length > 0 ? recoveryAdvice(ctx) : obstacle(ctx);
  return no(
    "AwaitingRecovery",
    `An earlier database with this namespace and name has backups, but is on no listed server. ${fix} ${
      startEmpty(ctx)
    }`,
  );
}

/** Returns the condition of a new resource until the bucket has been listed. */
export function awaitingBucket(ctx: Context): ConditionValue {
  const message = "Waiting for the list of the class's bucket, which may have backups of this database.";
  const problem = ctx.view.backups?.problem;
  return problem === undefined
    ? transient(unknown("Pending", message))
    : unknown("ProviderUnavailable", causeThen(problem, message, startEmpty(ctx)));
}

function startEmpty({ object }: Context): string {
  const how = specOf(object).ifExists === "Create"
    ? "remove spec.ifExists, and then set it to Create again"
    : "set spec.ifExists to Create";
  return `For ${newDatabaseText(object)}, ${how}.`;
}

function obstacle(ctx: Context): string {
  const [newest] = lostSeries(ctx).flatMap(({ backups }) => backups).sort(newestFirst);
  if (newest === undefined) {
    return "They cannot be read. Ask an administrator to check the class's ageIdentity and its condition BackupsReady.";
  }
  const { database } = newest;
  return otherTenant(ctx, database, ctx.view.class.recovery, true) ??
    `To recover it, delete this resource and apply it with the className ${
      quote(database.tags[TAG.className] ?? "")
    }.`;
}
