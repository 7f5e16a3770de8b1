/**
 * Warns of what would hold back a recovery, before one is needed. This module does no I/O.
 *
 * Clusters can share a bucket. If another cluster has its own version of `orders`, or a folder cannot be checked, a
 * recovery cannot tell which data is newest. An *unlisted* cluster is another cluster outside `previousClusters`.
 *
 * @module
 */
import { isTrusted, lastBackupTime, type SeriesContents } from "../../backups/series.ts";
import type { Timeline } from "../../backups/timeline.ts";
import { quoteAll } from "../../util/text.ts";

/** For each concern, the cause and the fix. The clusters' IDs follow the cause. */
const WARNINGS = {
  unlistable: [
    "These folders below spec.backups.url cannot be listed, or have too many objects",
    "Allow the list, or move other tools' objects away. Until then, kubectl edb recover needs --ignore-cluster for each.",
  ],
  missing: [
    "These entries of previousClusters have no backups below spec.backups.url",
    "If the class has changed its bucket, copy their folders, or remove the IDs once every database has a backup here. " +
    "Otherwise, correct the URL or the ID.",
  ],
  writing: [
    "These previous clusters still back up their own copies of this class's databases",
    "Make sure that no application uses those, and stop their operators.",
  ],
  later: [
    "These unlisted clusters have recovered or taken over databases of this class",
    "Check which databases the applications use. Only if a cluster was a rehearsal, remove its folder from the bucket.",
  ],
} as const;

/** The clusters that give rise to each warning. */
export type Concerns = Partial<Record<keyof typeof WARNINGS, readonly string[]>>;

/** Returns one warning for each concern that has clusters. */
export function clusterWarnings(concerns: Concerns): string[] {
  return Object.entries(WARNINGS).flatMap(([concern, [cause, fix]]) => {
    const clusters = [...new Set(concerns[concern as keyof Concerns])].sort();
    return clusters.length === 0 ? [] : `${cause}: ${quoteAll(clusters)}. ${fix}`;
  });
}

/**
 * Returns whether a cluster that this cluster replaced still runs its own version of the database. It does if it has
 * backed up another timeline after `own` started, and after the time `since`.
 */
export function isStillWriting(series: SeriesContents, own: Timeline, since: number): boolean {
  if (series.origin !== "previous" || series.ended !== undefined) return false;
  return series.timeline?.start !== own.start && lastBackupTime(series) > Math.max(own.start, since);
}

/**
 * Returns whether an unlisted cluster has recovered or taken over the database after `own` started. A version that the
 * cluster has purged, as at the end of a rehearsal, no longer competes.
 */
export function hasLaterTimeline(series: SeriesContents, own: Timeline): boolean {
  return !isTrusted(series) && series.ended === undefined && (series.timeline ?? own).start > own.start;
}
