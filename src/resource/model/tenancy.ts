/**
 * Decides who counts as the tenant that left a database behind, according to the class's `spec.recovery`.
 *
 * A namespace's name is not enough. If team A deletes `shop` and team B creates a namespace with that name, B must
 * not get A's data. So the cluster's ID and the namespace's UID must match, unless the class relaxes that.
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
  // `spec.recovery` covers only a namespace with the same name, and never one that lost the database (see `lostByTag`).
  if (tags[TAG.namespace] !== namespace || (local && wasLostBy(tags, namespaceUid))) return undefined;
  // The namespace was re-created, and the administrator trusts its name.
  if (local && released && recovery.namespaceMatch === "Name") return "own";
  return isInherited(tags, clusterId, recovery) ? "inherited" : undefined;
}

/** Returns whether a database is tagged with a cluster that this one replaces, and was not taken from this one. */
export function isInherited(tags: Tags, clusterId: string, recovery: ClassRecovery = {}): boolean {
  const cluster = tags[TAG.cluster] ?? "";
  return (recovery.previousClusters?.includes(cluster) ?? false) &&
    // A rebuilt cluster can list its own ID. `tenancyOf` then recognizes the loser by the namespace's UID instead.
    (cluster === clusterId || !wasLostBy(tags, clusterId));
}

/** Returns whether another cluster once took the database from the cluster, or the namespace, with this ID. */
export function wasLostBy(tags: Tags, id = ""): boolean {
  return tags[TAG.lostBy]?.split(" ").includes(shortChecksum(id)) ?? false;
}

/**
 * Returns the tag that keeps the cluster which loses a database from taking it back. Otherwise, two running clusters
 * that list each other could take it in turns. Two clusters can have the same ID, and then differ only in the UID of
 * the namespace.
 */
export function lostByTag(tags: Tags, clusterId: string, inherited: boolean): Record<string, string> {
  const { [TAG.cluster]: cluster = clusterId, [TAG.namespaceUid]: namespaceUid, [TAG.lostBy]: earlier } =
    tags;
  // The database stays in its cluster, as in an ordinary undelete.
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
