/**
 * A *restore point* is data that the operator keeps and can put back: a copy, data that a restore replaced, the
 * database that a move left behind, or a backup. The conditions, the plugin and the dashboard all show this one list.
 *
 * @module
 */
import { copyRequestOf } from "./copy_request.ts";
import { placeOfPoint } from "./listed_points.ts";
import type { ListedPoint } from "./point_schema.ts";
import {
  asFirstId,
  hasHadId,
  isSameDatabase,
  recordedFirstId,
  recordedIds,
  sourceFirstIdOf,
} from "./provider_id.ts";
import type { ExternalDatabase } from "./schema.ts";
import type { IntentOf, TransferIntent } from "./transfer_request.ts";

/** What to do about a backup that the operator cannot load. */
export const UNLOADABLE_ADVICE =
  "To get its rows, follow docs/tasks/administrator/recover.md#if-a-backup-does-not-load.";

/** An entry of `status.restorePoints`, or a copy. A copy has its resource's name, and never expires. */
export interface RestorePoint extends Omit<ListedPoint, "kind"> {
  readonly kind: ListedPoint["kind"] | "Copy";
  /** The reason why a copy cannot be restored now, such as `Copying`. */
  readonly unready?: string | undefined;
  /** Whether a backup is from a database that the resource, or one with its name, had before the current one. */
  readonly isOfEarlierDatabase?: boolean | undefined;
  /** The request that restores it. */
  readonly intent: TransferIntent;
}

/** Returns a resource's restore points, newest data first. `resources` must include those of its namespace. */
export function restorePointsOf(
  object: ExternalDatabase,
  resources: readonly ExternalDatabase[],
): RestorePoint[] {
  const hasDatabase = object.status?.providerId !== undefined;
  const listed = (object.status?.restorePoints ?? []).map((point): RestorePoint => ({
    ...point,
    ...(point.kind === "Backup" &&
      { isOfEarlierDatabase: hasDatabase && !isOfCurrentDatabase(point, object) }),
    intent: placeOfPoint(point) === "replaced"
      ? { kind: "Undo", point: point.name }
      : { kind: "Restore", point: point.name },
  }));
  const points = [...resources.filter((each) => isCopyOf(each, object)).map(asRestorePoint), ...listed];
  // The status has whole seconds, and lists the oldest first.
  return points.reverse().sort((a, b) => Date.parse(b.dataTime) - Date.parse(a.dataTime));
}

/** Returns whether a backup is of the database that the resource has now. A backup's `providerId` is a first ID. */
export function isOfCurrentDatabase({ providerId = "" }: ListedPoint, object: ExternalDatabase): boolean {
  return isSameDatabase(asFirstId(providerId), recordedFirstId(object));
}

/**
 * Returns whether a restore point's name refers to a copy. All other names have a slash, as in `backup/ID`.
 */
export function isCopyName(name: string): boolean {
  return !name.includes("/");
}

/** Returns any resource as a restore point. */
export function asRestorePoint(copy: ExternalDatabase): RestorePoint {
  const { metadata: { name, uid, deletionTimestamp }, status } = copy;
  const ready = status?.conditions?.find(({ type }) => type === "Ready");
  const unready = ready?.status === "True" ? undefined : ready?.reason ?? "Pending";
  return {
    name,
    kind: "Copy",
    dataTime: momentOf(copy),
    unready: deletionTimestamp === undefined ? unready : "Deleting",
    intent: { kind: "Restore", copy: { name, uid } },
  };
}

/** Returns whether `copy` was made from the resource's name or, before a rename, from its database. */
export function isCopyOf(copy: ExternalDatabase, object: ExternalDatabase): boolean {
  const { metadata, status } = object;
  const { namespace, uid } = copy.metadata;
  const source = copy.spec.restoreFrom?.database;
  if (source === undefined || uid === metadata.uid) return false;
  if (namespace !== metadata.namespace || (source.namespace ?? namespace) !== namespace) return false;
  const sourceId = copy.status?.internal?.copySource?.providerId;
  return source.name === metadata.name || hasHadId(recordedIds(object), sourceFirstIdOf(copy)) ||
    hasHadId({ providerId: status?.lostProviderId }, sourceId);
}

/** Returns the time that a copy's data is from or, until that is known, when the copy was requested. */
function momentOf(copy: ExternalDatabase): string {
  const { metadata, spec, status } = copy;
  const copiedAt = status?.copiedFrom?.time ?? spec.restoreFrom?.time;
  return copiedAt ?? copyRequestOf(copy)?.id ?? metadata.creationTimestamp ?? "";
}

/**
 * Returns the restore point that messages suggest for a restore in place. It is never restored automatically.
 * A `Returned` point is not suggested, because the age of its data is unknown. An empty backup is suggested
 * only if no backup has data.
 */
export function suggestedPoint(points: readonly RestorePoint[]): RestorePoint | undefined {
  const candidates = points.some(isBackupWithData) ? points.filter(({ empty }) => !empty) : points;
  return candidates.find((point) => point.kind !== "Returned" && !point.otherTimeline && isRestorable(point));
}

/** Returns whether a point is a backup that is neither empty nor from another timeline. */
export function isBackupWithData({ kind, empty, otherTimeline }: RestorePoint): boolean {
  return kind === "Backup" && !empty && !otherTimeline;
}

/** Returns whether nothing is known to keep a point from being restored now. */
export function isRestorable(
  { unready, trialFailedAt }: Pick<RestorePoint, "unready" | "trialFailedAt">,
): boolean {
  return unready === undefined && trialFailedAt === undefined;
}

/** Returns the command that restores a point. */
export function restoreCommand({ metadata }: ExternalDatabase, point: Pick<RestorePoint, "name">): string {
  return `kubectl edb restore ${metadata.name} --from=${point.name} -n ${metadata.namespace}`;
}

/** Returns the name of the point that a restore or a recovery asks for. */
export function pointNameOf(intent: IntentOf<"Restore" | "Undo" | "Recovery">): string {
  return "copy" in intent ? intent.copy.name : intent.point;
}

/** Returns whether the status says which data a recovery takes, or why a person must choose. */
export function offersRecovery({ status }: ExternalDatabase): boolean {
  return status?.recoveryPoint !== undefined || status?.recoveryProblem !== undefined;
}
