/**
 * Samples the ages of the databases' backups.
 *
 * @module
 */
import type { ActorRunner } from "../../actor/runner.ts";
import { backupTimes } from "../../resource/queries/backup_times.ts";
import type { BackupSample } from "../../telemetry/samples.ts";

/** Returns a sample for each database that should get backups. */
export function readBackups(runners: Iterable<ActorRunner>): BackupSample[] {
  return [...runners].flatMap(({ stores }) => {
    const ctx = stores.context();
    const times = backupTimes(ctx);
    if (times === undefined) return [];
    const { namespace, name, creationTimestamp = "" } = ctx.object.metadata;
    const since = (time = creationTimestamp) => ctx.view.wallNow - Date.parse(time);
    return {
      databaseClass: ctx.view.class.name,
      namespace,
      name,
      ageMs: since(times.backedUpAt),
      verifiedAgeMs: times.getsTrials ? since(times.verifiedAt) : undefined,
    };
  });
}
