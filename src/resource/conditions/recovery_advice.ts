/**
 * Says how to recover a lost database, or why a person must choose its data.
 *
 * @module
 */
import { MAX_OTHER_CLUSTERS } from "../../api/backup_schema.ts";
import { restoreCommand, UNLOADABLE_ADVICE } from "../../api/restore_points.ts";
import type { ExternalDatabase, ExternalDatabaseStatus } from "../../api/schema.ts";
import { rfc3339 } from "../../util/clock.ts";
import { quote } from "../../util/text.ts";
import type { Context } from "../context.ts";
import { openTransfer } from "../model/transfer.ts";
import { awaitsRecovery } from "../queries/loss.ts";
import {
  type BackupFlaw,
  type LaterCluster,
  type NewestData,
  newestData,
} from "../queries/recovery_point.ts";
import { restoreAdvice } from "../queries/restore_points.ts";
import { oneLine } from "./condition.ts";

/** Each completes a sentence whose subject is the backup. */
const FLAWS: Readonly<Record<BackupFlaw, string>> = {
  unreadable: "cannot be read. Ask an administrator to check the class's ageIdentity.",
  newerFormat: "has a newer format. Ask an administrator to upgrade the operator.",
  otherTenant: "belongs to another tenant. Ask an administrator who has used the database since.",
  trialFailed: `did not load in its trial. ${UNLOADABLE_ADVICE}`,
  needsAdministrator: `has objects that only an administrator can create. ${UNLOADABLE_ADVICE}`,
  recreated: "is from after someone dropped the database and created it again.",
  emptied: "is empty, but an older one has data.",
  predatesRestore: "is from before someone restored the backup of an earlier database with this name.",
};

/** How many clusters a message names. */
const CLUSTERS_SHOWN = 3;

/** What a resource says until the operator has listed the bucket. */
export const READING_BACKUPS = "The operator is reading its backups.";

/** Returns the command that recovers the newest data, or why there is none. */
export function recoveryAdvice(ctx: Context): string {
  const { object } = ctx;
  if (openTransfer(object)?.kind === "Recovery") return "A recovery is under way.";
  const newest = newestData(ctx);
  if (newest?.kind !== "usable") return whyNoRecoveryPoint(ctx, newest) ?? READING_BACKUPS;
  const { point } = newest;
  const data = point.empty ? "empty backup" : "data";
  return `If it is lost, recover the ${data} of ${point.dataTime} with "${restoreCommand(object, point)}".`;
}

/** Returns the status fields that tell `kubectl edb recover` which data to take. Without `newest`, all are unset. */
export function recoveryOffer(ctx: Context, newest: NewestData | undefined): ExternalDatabaseStatus {
  const pointIn = (data: NewestData | undefined) => data?.kind === "usable" ? data.point.name : undefined;
  const problem = whyNoRecoveryPoint(ctx, newest);
  const offer = { recoveryPoint: pointIn(newest), recoveryProblem: problem && oneLine(problem) };
  if (newest?.kind !== "blocked") return { ...offer, recoveryBlock: undefined };
  const clusters = newest.clusters.slice(0, MAX_OTHER_CLUSTERS).map(({ id }) => id);
  // Nobody can decide to ignore a cluster that the status does not name.
  const point = clusters.length === newest.clusters.length ? pointIn(newest.otherwise) : undefined;
  return { ...offer, recoveryBlock: { clusters, ...(point && { point }) } };
}

/** Returns why the operator chooses no data, and what a person can do. */
export function whyNoRecoveryPoint(ctx: Context, newest: NewestData | undefined): string | undefined {
  const { object } = ctx;
  switch (newest?.kind) {
    case undefined:
    case "usable":
      return undefined;
    case "unknown":
      return "The backups cannot be listed, so the newest data is unknown. " +
        `Ask an administrator to check the class's spec.backups and its conditions. ${listAdvice(object)}`;
    case "none":
      return `The resource has no backup that it may use. ${listAdvice(object)}`;
    case "flawed":
      return flawAdvice(object, newest);
    case "blocked": {
      const flags = newest.clusters.slice(0, CLUSTERS_SHOWN).map(({ id }) => `--ignore-cluster=${id}`).join(
        " ",
      );
      const problem = whyNoRecoveryPoint(ctx, newest.otherwise);
      const second = problem === undefined
        ? `Only if it is a rehearsal or still runs, they can add ${flags} to kubectl edb recover, which then takes older data.`
        : `Otherwise: ${problem}`;
      return `${laterClusterAdvice(ctx, newest.clusters)} ${second}`;
    }
  }
}

/** Names the clusters, and says when to list one. It gives no command, because listing a live cluster does harm. */
export function laterClusterAdvice({ view }: Context, clusters: readonly LaterCluster[]): string {
  const named = clusters.slice(0, CLUSTERS_SHOWN).map(({ id, time }) => `${quote(id)} (${rfc3339(time)})`);
  return `Another cluster has backed up, purged or skipped this database since its newest restore point: ` +
    `${
      named.join(", ")
    }. If such a cluster is lost and this one replaces it, an administrator must add its ID to ` +
    `recovery.previousClusters in class ${quote(view.class.name)}.`;
}

/** Returns a sentence with the command that lists a resource's restore points. */
export function listAdvice({ metadata: { name, namespace } }: ExternalDatabase): string {
  return `To list the restore points, run "kubectl edb status ${name} -n ${namespace}".`;
}

/** The first command leads to the newest rows. */
function flawAdvice(
  object: ExternalDatabase,
  { name, flaw, doubtful, older }: NewestData & { kind: "flawed" },
): string {
  const subject = flaw === "otherTenant" ? "The newest backup" : `The newest backup, ${name},`;
  const commands = [
    doubtful && `To try the data of ${doubtful.dataTime}, run "${restoreCommand(object, doubtful)}".`,
    older && `To accept the older data of ${older.dataTime}, run "${restoreCommand(object, older)}".`,
  ].filter(Boolean);
  if (commands.length === 0) commands.push(listAdvice(object));
  if (flaw === "emptied" || flaw === "predatesRestore") {
    commands.push(`To use the newest all the same, run "${restoreCommand(object, { name })}".`);
  }
  return `${subject} ${FLAWS[flaw]} ${commands.join(" ")}`;
}

/** Returns how to get missing data back, if there is a restore point. */
export function missingDataAdvice(ctx: Context): string | undefined {
  const hasOwnData = awaitsRecovery(ctx) && newestData(ctx)?.kind !== "none";
  return hasOwnData ? recoveryAdvice(ctx) : restoreAdvice(ctx);
}

/** Returns {@linkcode missingDataAdvice}, if there is any, followed by the alternative in `otherwise`. */
export function restoreFirst(ctx: Context, otherwise: string): string {
  const advice = missingDataAdvice(ctx);
  return advice === undefined ? otherwise : `${advice} Otherwise: ${otherwise}`;
}
