/**
 * Decides who counts as the tenant that left a database behind, according to the class's `spec.recovery`.
 *
 * @module
 */
import type { ClassRecovery } from "../../api/class_schema.ts";
import { TAG } from "../../api/constants.ts";
import type { Database } from "../../providers/provider.ts";
import { CHECKSUMS_PER_TAG, shortChecksum } from "../../util/checksum.ts";

type Tags = Database["tags"];

/** A namespace in a cluster. */
export interface Tenant {
  readonly clusterId: string;
  readonly namespace: string;
  /** Until the namespace has been read, any UID matches. Nothing is changed before then. */
  readonly namespaceUid: string | undefined;
}

/**
 * Returns whether a database or snapshot is the tenant's `own`, or `inherited` from a cluster that this one
 * replaces. `released` means that no resource was using it: it is locked, retained or a snapshot.
 */
export function tenancyOf(
  tags: Tags,
  released: boolean,
  { clusterId, namespace, namespaceUid = tags[TAG.namespaceUid] }: Tenant,
  recovery: ClassRecovery = {},
): "own" | "inherited" | undefined {
  const local = tags[TAG.cluster] === clusterId;
  if (local && tags[TAG.namespaceUid] === namespaceUid) return "own";
  if (tags[TAG.namespace] !== namespace || (local && wasLostBy(tags, namespaceUid))) return undefined;
  if (local && released && recovery.namespaceMatch === "Name") return "own";
  return isInherited(tags, clusterId, recovery) ? "inherited" : undefined;
}

/** Returns whether a database is tagged with a cluster that this one replaces, and was not taken from this one. */
export function isInherited(tags: Tags, clusterId: string, recovery: ClassRecovery = {}): boolean {
  const cluster = tags[TAG.cluster] ?? "";
  return (recovery.previousClusters?.includes(cluster) ?? false) &&
    (cluster === clusterId || !wasLostBy(tags, clusterId));
}

/** Returns whether another cluster once took the database from the cluster, or the namespace, with this ID. */
export function wasLostBy(tags: Tags, id = ""): boolean {
  return tags[TAG.lostBy]?.split(" ").includes(shortChecksum(id)) ?? false;
}

/**
 * Returns the tag that keeps the cluster which loses a database from taking it back. Two clusters can have the
 * same ID, and then differ only in the UID of the namespace.
 */
export function lostByTag(tags: Tags, clusterId: string, inherited: boolean): Record<string, string> {
  const { [TAG.cluster]: cluster = clusterId, [TAG.namespaceUid]: namespaceUid, [TAG.lostBy]: earlier } =
    tags;
  if (cluster === clusterId && !inherited) return {};
  const loser = cluster === clusterId ? namespaceUid : cluster;
  if (loser === undefined || wasLostBy(tags, loser)) return {};
  return {
    [TAG.lostBy]: [...earlier?.split(" ") ?? [], shortChecksum(loser)].slice(-CHECKSUMS_PER_TAG).join(" "),
  };
}

/**
 * Returns the patch of the `undeleted-from` tag for a database that a namespace with another UID takes over.
 * An undelete adds the old namespace to the tag, which lets the new one read the existing backups. An
 * adoption removes the tag, because it gives no access to those backups.
 */
export function undeletedFromTag(
  tags: Tags,
  namespaceUid: string,
  isUndelete: boolean,
): Record<string, string | null> {
  const { [TAG.namespaceUid]: former = "", [TAG.undeletedFrom]: earlier } = tags;
  if (former === namespaceUid) return {};
  if (!isUndelete) return earlier === undefined ? {} : { [TAG.undeletedFrom]: null };
  const entries = [...earlier?.split(" ") ?? [], shortChecksum(former)];
  return { [TAG.undeletedFrom]: entries.slice(-CHECKSUMS_PER_TAG).join(" ") };
}

/** Returns whether a database was undeleted from the namespace in the tags `former`. */
export function wasUndeletedFrom(tags: Tags, former: Tags): boolean {
  return tags[TAG.undeletedFrom]?.split(" ").includes(shortChecksum(former[TAG.namespaceUid] ?? "")) ?? false;
}
