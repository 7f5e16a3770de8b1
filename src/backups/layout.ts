/**
 * Where a backup's objects are, below the bucket's prefix.
 *
 * ```text
 * CLUSTER-ID/NAMESPACE/NAME/DATABASE-KEY/                a series
 *                                        ended.age       the database was purged
 *                                        dismissed.age   a tenant does not need it back
 *                                        ID/             a backup's folder, with the FILES
 * ```
 *
 * @module
 */
import { BACKUP_ID } from "../api/backups.ts";
import { type FirstId, lastingId } from "../api/provider_id.ts";
import type { ObjectKey } from "../api/schema.ts";
import { checksum } from "../util/checksum.ts";

/** The objects in a backup's folder, in the order in which they are written. */
export const FILES = {
  /** What the provider must know about the source before it loads the dump. */
  description: "description.age",
  /** A compressed archive of `pg_dump`, in its custom format. */
  dump: "dump.age",
  privileges: "privileges.age",
  /** Without it, there is no backup. */
  manifest: "manifest.age",
  /** The result of the last trial. */
  trial: "trial.age",
} as const;

/** The object in a series that says that its database was purged. */
export const END_MARKER = "ended.age";

/** The object in a series that says that its database was skipped, restored into another, or replaced. */
export const DISMISSAL = "dismissed.age";

/** Returns whether a cluster's ID is safe as a part of a path. Every UID and every valid `--cluster-id` is. */
export function isClusterFolder(id: string): boolean {
  return /^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/.test(id);
}

/** Returns the path segment that distinguishes databases with the same resource name. No move or recovery changes it. */
export function databaseKeyOf(id: FirstId): string {
  return checksum(lastingId(id)).slice(0, 20);
}

/** Returns the folder that has a database's backups from the time when its resource had this name. */
export function seriesOf(cluster: string, key: ObjectKey, id: FirstId): string {
  return seriesIn(cluster, { ...key, databaseKey: databaseKeyOf(id) });
}

/** Returns the path that a series has in a cluster's folder. */
export function seriesIn(
  cluster: string,
  { namespace, name, databaseKey }: Pick<Series, "namespace" | "name" | "databaseKey">,
): string {
  return `${cluster}/${namespace}/${name}/${databaseKey}`;
}

/** Returns the ID of a backup that begins at `time`, in milliseconds since the epoch. `unique` names its attempt. */
export function newBackupId(time: number, unique: string): string {
  return `${new Date(time).toISOString().replace(/[-:]|\.\d+/g, "")}-${checksum(unique).slice(0, 6)}`;
}

/** Returns the time in a backup's ID, in RFC 3339 format. */
export function timeInBackupId(id: string): string {
  return id.replace(/^(....)(..)(..)T(..)(..)(..)Z.*/, "$1-$2-$3T$4:$5:$6Z");
}

/** The parts of a series' path. */
export interface Series extends ObjectKey {
  readonly series: string;
  /** The ID of the cluster that wrote it. */
  readonly cluster: string;
  readonly databaseKey: string;
}

/** The parts of the path of a backup's folder. */
export interface Folder extends Series {
  readonly id: string;
  readonly folder: string;
  /** When its dump was written, by the bucket's clock, in milliseconds since the epoch. */
  readonly writtenAt?: number | undefined;
}

const KEY =
  /^(([^/]+)\/([a-z0-9-]{1,63})\/([a-z0-9][a-z0-9.-]{0,252})\/([0-9a-f]{20}))\/(?:([^/]+)\/)?([a-z]+\.age)$/;

/** Returns where an object belongs, or `undefined` if the operator never writes such a key. */
export function placeOf(key: string): Series | Folder | undefined {
  const [, series, cluster = "", namespace = "", name = "", databaseKey = "", id, file] = KEY.exec(key) ?? [];
  if (series === undefined) return undefined;
  const place = { series, cluster, namespace, name, databaseKey };
  if (id === undefined) return file === END_MARKER || file === DISMISSAL ? place : undefined;
  const isKnown = BACKUP_ID.test(id) && Object.values(FILES).some((each) => each === file);
  return isKnown ? { ...place, id, folder: `${series}/${id}` } : undefined;
}
