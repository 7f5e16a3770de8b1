/**
 * Samples the ages of the databases' backups.
 *
 * @module
 */
import type { ActorRunner } from "../../actor/runner.ts";
import { storedCondition } from "../../resource/conditions/condition.ts";
import { backupTimes } from "../../resource/queries/backup_times.ts";
import type { BackupSample } from "../../telemetry/samples.ts";

/** Returns a sample for each database that should get backups, or has had them. */
export function readBackups(runners: Iterable<ActorRunner>): BackupSample[] {
  return [...runners].flatMap(({ stores }) => {
    const condition = storedCondition(stores.resource.object, "BackedUp");
    if (condition === undefined) return [];
    const ctx = stores.context();
    const times = backupTimes(ctx);
    if (times === undefined) return [];
    const { namespace, name, creationTimestamp = "" } = ctx.object.metadata;
    const since = (time = creationTimestamp) => ctx.view.wallNow - Date.parse(time);
    const lastProof = [times.verifiedAt, times.emptyAt].filter((time) => time !== undefined).sort().at(-1);
    return {
      databaseClass: ctx.view.class.name,
      namespace,
      name,
      ageMs: since(times.backedUpAt),
      verifiedAgeMs: times.getsTrials ? since(lastProof) : undefined,
      problem: condition.status === "False" ? condition.reason : undefined,
    };
  });
}
