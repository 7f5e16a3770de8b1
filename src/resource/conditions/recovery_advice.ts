/**
 * Says how to recover a lost database, or why a person must choose its data.
 *
 * The operator never falls back to older data by itself, because that would silently lose writes. If the newest backup
 * has a flaw, or another cluster may have newer data, the message says so. `model/point_choice.ts` defines the
 * outcomes.
 *
 * @module
 */
import { MAX_OTHER_CLUSTERS } from "../../api/backup_schema.ts";
import { backupIdOf } from "../../api/point_names.ts";
import { restoreCommand, UNLOADABLE_ADVICE } from "../../api/restore_points.ts";
import type { ExternalDatabase, ExternalDatabaseStatus } from "../../api/schema.ts";
import { rfc3339 } from "../../util/clock.ts";
import { quote } from "../../util/text.ts";
import type { Context } from "../context.ts";
import {
  type Doubt,
  type Evidence,
  type Flaw,
  type Point,
  type PointChoice,
  verdictOf,
  wentOnAfter,
} from "../model/point_choice.ts";
import { isObserveOnly } from "../model/spec.ts";
import { openTransfer } from "../model/transfer.ts";
import { backupsOf } from "../queries/backups.ts";
import { awaitsRecovery } from "../queries/loss.ts";
import {
  databaseHistoryOf,
  latestBackup,
  type NewestData,
  newestData,
  newestDataOf,
} from "../queries/recovery_point.ts";
import { restoreAdvice } from "../queries/restore_points.ts";
import { lateLostDatabases } from "../queries/skips.ts";
import { oneLine } from "./condition.ts";

/** Each completes a sentence whose subject is the backup. */
const FLAWS: Readonly<Record<Flaw, string>> = {
  unreadable: "cannot be read. Ask an administrator to check the class's ageIdentity.",
  newerFormat: "has a newer format. Ask an administrator to upgrade the operator.",
  otherTenant: "belongs to another tenant. Ask an administrator who has used the database since.",
  trialFailed: "did not load in its trial restore.",
  needsAdministrator: `has objects that only an administrator can create. ${UNLOADABLE_ADVICE}`,
  recreated: "is from after someone dropped the database and created it again.",
  emptied: "is empty, but an older one has data.",
  predatesRestore: "was taken before the last restore, so it lacks the restored data.",
  future: "is dated in the future, so its age is unknown.",
  missing:
    "is not in the bucket. If the class had another spec.backups.url, ask an administrator to copy the backups here.",
};

/** `backup/latest` is refused if the newest backup has one of these flaws. The plugin warns of the other flaws. */
const REFUSED_AS_LATEST: readonly Flaw[] = ["future", "unreadable", "newerFormat", "otherTenant", "missing"];

/** What a resource says until the operator has listed the bucket. */
export const READING_BACKUPS = "The operator is reading its backups.";

/** A server that the class lacks may still run, and then has newer data than any backup. */
export const ADD_SERVER_FIRST = "If its server still exists, ask an administrator to add it to the class.";

const FLAW_GUIDE = "docs/reference/backups.md#if-the-newest-backup-has-a-problem";
const OTHER_CLUSTER_GUIDE = "docs/reference/backups.md#if-another-cluster-may-have-newer-data";

/** This advice has no command, because adding a running cluster to `previousClusters` can take over its databases. */
const ASK_ABOUT_CLUSTER =
  "Ask an administrator whether that cluster is lost, is in use or was only a test. " +
  `Each case is in ${OTHER_CLUSTER_GUIDE}.`;

/** Returns the command that recovers the newest data, or why there is none. `firstStep` can make a recovery needless. */
export function recoveryAdvice(ctx: Context, firstStep?: string): string {
  if (openTransfer(ctx.object)?.kind === "Recovery") return "A recovery is under way.";
  return [firstStep, newestDataAdvice(ctx)].filter(Boolean).join(" ");
}

function newestDataAdvice(ctx: Context): string {
  const { object } = ctx;
  const newest = newestData(ctx);
  if (newest?.outcome !== "chosen") return whyNoRecoveryPoint(ctx, newest) ?? READING_BACKUPS;
  const { point } = newest;
  const data = point.empty ? "empty backup" : "data";
  const command = restoreCommand(object, point);
  return `If the database is lost, recover the ${data} of ${point.dataTime} with "${command}".`;
}

/** Returns the status fields that tell `kubectl edb recover` which data to take. Without `newest`, all are unset. */
export function recoveryOffer(ctx: Context, newest: NewestData | undefined): ExternalDatabaseStatus {
  const problem = whyNoRecoveryPoint(ctx, newest);
  return {
    recoveryPoint: newest?.outcome === "chosen" ? newest.point.name : undefined,
    recoveryProblem: problem && oneLine(problem),
    recoveryBlock: newest === undefined || newest.outcome === "unknown" ? undefined : blockOf(newest),
  };
}

/**
 * Returns what `kubectl edb recover --ignore-cluster` needs: the clusters that may have newer data, and the point to
 * take if an administrator ignores them. After a fork, `ends` has the newest point of each branch.
 */
function blockOf(choice: PointChoice): ExternalDatabaseStatus["recoveryBlock"] {
  const verdict = verdictOf(choice);
  const doubts = choice.outcome === "blocked" ? choice.doubts : [];
  const takers = verdict.outcome === "takenOver" ? verdict.by : [];
  const clusters = [...new Set([...doubts, ...takers].map(({ cluster }) => cluster.slice(0, 63)))];
  // If not all clusters fit, offer no point. Nobody can decide to ignore a cluster that the status does not name.
  if (clusters.length > MAX_OTHER_CLUSTERS) return { clusters: clusters.slice(0, MAX_OTHER_CLUSTERS) };
  if (verdict.outcome === "forked" && verdict.ends.length <= MAX_OTHER_CLUSTERS) {
    return {
      clusters,
      ends: verdict.ends.map(({ cluster, name, flaw }) => ({ cluster, ...(!flaw && { point: name }) })),
    };
  }
  if (clusters.length === 0) return undefined;
  return { clusters, ...(verdict.outcome === "chosen" && { point: verdict.point.name }) };
}

/** Returns `status.latestBackup`, given the name of the last backup that the status lists. */
export function latestBackupStatus(
  ctx: Context,
  last: string | undefined,
): ExternalDatabaseStatus["latestBackup"] {
  if (isObserveOnly(ctx.object)) return undefined;
  if (backupsOf(ctx) === undefined) return last === undefined ? undefined : ctx.object.status?.latestBackup;

  // `backup/latest` normally means the last listed backup. The field is set only if it means another backup, or none.
  const choice = doubtAboutLostData(ctx) ?? latestBackup(ctx);
  const means = (point: string | undefined) => point === last ? undefined : { point };
  if (choice.outcome === "chosen") return means(choice.point.name);
  if (choice.outcome === "flawed" && !REFUSED_AS_LATEST.includes(choice.flaw)) return means(choice.name);
  if (choice.outcome === "none" && last === undefined) return undefined;
  return { problem: oneLine(whyNoRecoveryPoint(ctx, choice)!) };
}

/** Returns why other clusters leave it unclear which data a resource that started empty should get. */
function doubtAboutLostData(ctx: Context): NewestData | undefined {
  if (ctx.object.status?.providerId === undefined) return undefined;
  const keys = lateLostDatabases(ctx).filter(({ isForeign }) => !isForeign).map(({ databaseKey }) =>
    databaseKey
  );
  const choice = keys.length > 0 ? newestDataOf(ctx, keys) : undefined;
  return choice && ["blocked", "takenOver", "forked"].includes(choice.outcome) ? choice : undefined;
}

/** Returns a warning if a database that this one has replaced is still being backed up, or was. */
export function olderTimelineNotices(ctx: Context): string[] {
  const { own, points, unlisted = [] } = databaseHistoryOf(ctx);
  const backups: Evidence[] = [...points, ...unlisted.filter(({ kind }) => kind !== "marker")];
  return (own === undefined ? [] : wentOnAfter(own, backups)).slice(0, 1).map(({ cluster, time }) =>
    `Cluster ${quote(cluster)} has gone on backing up the database that this one replaced, ` +
    `last at ${rfc3339(time)}. ` +
    "Rows that applications wrote there are only in its backups."
  );
}

/** Returns why the operator chooses no data, and what a person can do. */
export function whyNoRecoveryPoint(ctx: Context, newest: NewestData | undefined): string | undefined {
  const { object } = ctx;
  switch (newest?.outcome) {
    case undefined:
    case "chosen":
      return undefined;
    case "unknown":
      return "The backups cannot be listed, so the newest data is unknown. " +
        "Ask an administrator to check the class's spec.backups and its conditions.";
    case "none":
      return `The operator has no backup that this resource may use. ${listAdvice(object)}`;
    case "flawed":
      return flawAdvice(object, newest);
    case "takenOver":
      return "Another cluster has taken this database over, " +
        `and has its newest data: ${withTimes(newest.by)}. ${ASK_ABOUT_CLUSTER}`;
    case "forked":
      return [
        "The database's history has forked into versions with different data. Restore the one that the applications last used.",
        ...newest.ends.map((end) => endAdvice(object, end)),
      ].join(" ");
    case "blocked": {
      const problem = whyNoRecoveryPoint(ctx, newest.otherwise);
      const advice = doubtAdvice(newest.doubts);
      return problem === undefined ? advice : `${advice} Also: ${problem}`;
    }
  }
}

function doubtAdvice(doubts: readonly Doubt[]): string {
  const named = (reason: Doubt["reason"]) =>
    doubts.filter((each) => each.reason === reason).map(({ cluster }) => quote(cluster)).join(", ");
  const [unlistable, noFolder] = [named("unlistable"), named("noFolder")];
  const used = withTimes(doubts.filter((each) => each.reason === "used"));
  return [
    unlistable && `A folder in the bucket cannot be read, and may have newer data: ${unlistable}.`,
    noFolder &&
    `A previous cluster has no backups in the bucket, and may have newer ones elsewhere: ${noFolder}.`,
    used &&
    `Another Kubernetes cluster has used this database, and may have newer data than this cluster: ${used}.`,
    used
      ? ASK_ABOUT_CLUSTER
      : `Ask an administrator to check the class's spec.backups, as described in ${OTHER_CLUSTER_GUIDE}.`,
  ].filter(Boolean).join(" ");
}

function withTimes(clusters: readonly Pick<Evidence, "cluster" | "time">[]): string {
  return clusters.map(({ cluster, time }) => `${quote(cluster)} (${rfc3339(time)})`).join(", ");
}

function endAdvice(object: ExternalDatabase, end: Point): string {
  const { cluster, server = "unknown", dataTime, flaw } = end;
  const which = `from Kubernetes cluster ${quote(cluster)} (backed up from ${server} at ${dataTime})`;
  if (flaw === undefined) return `For the version ${which}, run "${restoreCommand(object, end)}".`;
  const command = flaw === "otherTenant" ? "" : ` To try it, run "${restoreCommand(object, end)}".`;
  return `The version ${which} ${FLAWS[flaw]}${command} See ${FLAW_GUIDE}.`;
}

/** Returns a sentence with the command that lists a resource's restore points. */
export function listAdvice({ metadata: { name, namespace } }: ExternalDatabase): string {
  return `To list the restore points, run "kubectl edb status ${name} -n ${namespace}".`;
}

/** Says what is wrong with the newest backup, and gives the command for the newest data that may be usable. */
function flawAdvice(
  object: ExternalDatabase,
  { name, flaw, points }: NewestData & { outcome: "flawed" },
): string {
  const mayLoad = (point: Point) =>
    point.flaw === undefined || point.flaw === "recreated" || point.flaw === "trialFailed";
  const older = points.find((point) => point.flaw === undefined && point.name !== name);
  // A flawed backup that may still load is offered first if it is newer than every sound point.
  const doubtful = points.find(mayLoad) === older ? undefined : points.find(mayLoad);
  // Another tenant's backup is not named. The newest data can also be a copy or an old database instead of a backup.
  const subject = flaw === "otherTenant" || backupIdOf(name) === undefined
    ? "The newest data"
    : `The newest backup, ${name},`;
  const next = doubtful ?? older;
  const purpose = doubtful === undefined ? "To accept the older data" : "To try the data";
  const step = next && `${purpose} of ${next.dataTime}, run "${restoreCommand(object, next)}".`;
  return `${subject} ${FLAWS[flaw]} ${step ?? listAdvice(object)} The other choices are in ${FLAW_GUIDE}.`;
}

/** Returns how to get missing data back, if there is a restore point. */
export function missingDataAdvice(ctx: Context): string | undefined {
  // A recovery chooses only among backups and old databases. Without either, a copy may still have the data.
  const hasOwnData = awaitsRecovery(ctx) && newestData(ctx)?.outcome !== "none";
  return hasOwnData ? recoveryAdvice(ctx) : restoreAdvice(ctx);
}

/** Returns {@linkcode missingDataAdvice}, if there is any, followed by the alternative in `otherwise`. */
export function restoreFirst(ctx: Context, otherwise: string): string {
  const advice = missingDataAdvice(ctx);
  return advice === undefined ? otherwise : `${advice} Otherwise: ${otherwise}`;
}
