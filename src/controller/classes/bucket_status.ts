/**
 * The parts of a class's status that describe its bucket. This module does no I/O.
 *
 * @module
 */
import { clusterWarnings } from "../../account/backups/cluster_warnings.ts";
import type { BucketReport } from "../../account/backups/keeper.ts";
import {
  type ClassBackupsStatus,
  MAX_FOLDERS,
  MAX_OTHER_CLUSTERS,
  MAX_UNRECOVERED,
} from "../../api/backup_schema.ts";
import { PATHS_SHOWN, UNCLAIMED_GUIDE } from "../../api/backups.ts";
import type { Condition } from "../../api/schema.ts";
import { normalize, oneLine } from "../../resource/conditions/condition.ts";

type Verdict = Pick<Condition, "status" | "reason" | "message">;

const PENDING: Verdict = {
  status: "Unknown",
  reason: "Pending",
  message: "Waiting for the bucket to respond.",
};

/**
 * Returns the value of `Ready` if the bucket keeps the class from creating databases. Until the bucket is listed, a new
 * resource could get an empty database although backups of its lost database exist.
 */
export function blockedCreates({ createProblem, isListed }: BucketReport): Verdict | undefined {
  if (createProblem === undefined) return isListed ? undefined : PENDING;
  const effect = "No database is created until the bucket has been listed. Existing databases keep working.";
  return { status: "False", reason: "BucketUnavailable", message: `${normalize(createProblem)} ${effect}` };
}

/** Returns the value of `BackupsReady`. */
export function backupsReady(bucket: BucketReport): Verdict {
  const { url, isTested, problem, expiryProblem, unreadable, newer } = bucket;
  const result = (status: Verdict["status"], reason: string, message: string) => ({
    status,
    reason,
    message: message + unclaimedNote(bucket),
  });

  // `result` adds a note about unclaimed backups, which can lead a person to remove them. The next three cases leave
  // the note out, because the survey of the bucket may be outdated or incomplete.
  if (problem !== undefined) {
    return { status: "False", reason: "BucketUnavailable", message: normalize(problem) };
  }
  if (!isTested) return PENDING;
  if (newer.length > 0) {
    const message = `A newer operator wrote documents in a later format to ${somePaths(newer)}. ` +
      "The backups that they concern are neither used nor expired. Upgrade the operator.";
    return { status: "False", reason: "UnreadableBackups", message };
  }

  if (unreadable.length > 0) {
    return result(
      "False",
      "UnreadableBackups",
      `The backups in ${somePaths(unreadable)} are damaged or archived, or have another key, ` +
        "so they are neither used nor expired. " +
        `Add their key to ageIdentity, after the current one. If nobody needs them, see ${UNCLAIMED_GUIDE}.`,
    );
  }
  if (expiryProblem === undefined) return result("True", "Available", `Backups are stored in ${url}.`);
  return result(
    "False",
    "ExpiryFailed",
    `Backups go on, but none can be removed. ${normalize(expiryProblem)}`,
  );
}

/**
 * Returns whether to keep the stored `BackupsReady` condition, because this process has not yet read enough
 * of the bucket to confirm or replace it. This happens after a restart.
 */
export function knowsLess(bucket: BucketReport, stored: Verdict): boolean {
  const { status } = backupsReady(bucket);
  if (status !== "True") return status === "Unknown";
  // The bucket works, but the part that has not been read yet may have unreadable or unclaimed backups.
  return bucket.isReading && ["Available", "UnreadableBackups"].includes(stored.reason);
}

/** Returns `status.backups`, once the bucket has responded or failed. */
export function backupsStatusOf(
  { survey, missingClusters, folders }: BucketReport,
): ClassBackupsStatus | undefined {
  const byCluster = Map.groupBy(survey?.takenOver ?? [], ({ cluster }) => cluster);
  const takenOver = [...byCluster].map(([cluster, all]) => {
    const names = [...new Set(all.map(({ name }) => name))];
    return { cluster, count: names.length, names: names.slice(0, MAX_UNRECOVERED) };
  });

  // The lists are cut to the schema's limits. The counts still give the totals.
  return survey && {
    complete: survey.complete,
    unrecoveredCount: survey.unrecovered.length,
    unrecovered: survey.unrecovered.slice(0, MAX_UNRECOVERED),
    otherClusters: survey.otherClusters.toSorted((a, b) => b.lastBackupAt.localeCompare(a.lastBackupAt))
      .slice(0, MAX_OTHER_CLUSTERS),
    ...(missingClusters.length > 0 && { missingClusters: [...missingClusters] }),
    ...(takenOver.length > 0 && { takenOver: takenOver.slice(0, MAX_OTHER_CLUSTERS) }),
    // This list is omitted instead of cut, because the plugin checks the IDs in `--ignore-cluster` against it.
    ...(folders && folders.length <= MAX_FOLDERS && { folders: folders.toSorted() }),
  };
}

/** Returns warnings about what would block a recovery. Do not `normalize` them, which removes the clusters' IDs. */
export function recoveryWarnings(
  { survey, missingClusters: missing, unlistable = [] }: BucketReport,
): string[] {
  const unchecked = survey?.unrecovered.flatMap(({ problem }) => problem ?? []) ?? [];
  return [...clusterWarnings({ ...survey?.concerns, missing, unlistable }), ...unchecked.slice(0, 1)]
    .map((each) => oneLine(each));
}

function somePaths(paths: readonly string[]): string {
  const more = paths.length > PATHS_SHOWN ? ` and ${paths.length - PATHS_SHOWN} more` : "";
  return paths.slice(0, PATHS_SHOWN).join(", ") + more;
}

function unclaimedNote({ survey }: BucketReport): string {
  const unclaimed = survey?.unclaimed.map(({ series }) => series) ?? [];
  if (unclaimed.length === 0) return "";
  const folders = somePaths(unclaimed);
  return ` The backups in ${folders} never expire, because they may be the last data of a database ` +
    "that is on none of the class's servers. To recover it, apply its manifest again. " +
    `The other choices are in ${UNCLAIMED_GUIDE}.`;
}
