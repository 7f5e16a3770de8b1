/**
 * Identifiers of instances and snapshots, and what tags can hold.
 *
 * An instance has two names. Its *identifier* is chosen, can be changed and is free again once the instance is gone: a
 * create is idempotent by it. Its *resource id* (`DbiResourceId`) is RDS's, never changes and is never given again: it is
 * the port's id, so that a namesake made later is `absent` and one that was renamed is not.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { clientTokenOf, TAG } from "../../api/constants.ts";

/** How an identifier of ours begins; a policy of IAM may lean on it. */
export const IDENTIFIER_PREFIX = "edb-";

/**
 * Derives an instance identifier from a client token. It has at most 33 of the 63 characters that RDS allows, which
 * leaves room for blue/green suffixes. It starts with the first characters of the UID so that people can recognize it.
 */
export function instanceIdentifier(clientToken: string, tags: Readonly<Record<string, string>>): string {
  const hint = /^[a-z0-9]{1,8}/.exec(clientToken)?.[0] ?? "db";
  return `${IDENTIFIER_PREFIX}${hint}-${digest(clientToken, tags).slice(0, 20)}`;
}

/** Returns whether `identifier` was derived from these tags, in the current format or the earlier, longer format. */
export function isDerivedIdentifier(identifier: string, tags: Readonly<Record<string, string>>): boolean {
  const token = clientTokenOf(tags);
  return identifier === instanceIdentifier(token, tags) ||
    identifier === `${IDENTIFIER_PREFIX}${token}-${digest(token, tags).slice(0, 8)}`;
}

/** Includes the cluster ID, because a cluster restored from an etcd backup has the same UIDs. */
function digest(clientToken: string, tags: Readonly<Record<string, string>>): string {
  return createHash("sha256").update(JSON.stringify([clientToken, tags[TAG.cluster] ?? ""])).digest("hex");
}

/** Whether a text can be a resource id. */
export function isResourceId(id: string): boolean {
  return /^db-[0-9A-Za-z]{2,250}$/.test(id);
}

/** Whether RDS takes it as the name of a snapshot. */
export function isSnapshotName(name: string): boolean {
  return name.length <= 255 && /^[A-Za-z][A-Za-z0-9]*(-[A-Za-z0-9]+)*$/.test(name);
}

/** What is wrong with a tag for RDS, or `undefined`: key 1 to 128 and value at most 256 of some characters. */
export function tagFault(key: string, value: string): string | undefined {
  const allowed = /^[\p{L}\p{Z}\p{N}_.:/=+\-@]*$/u;
  if (key.length < 1 || key.length > 128 || !allowed.test(key) || /^aws:/i.test(key)) {
    return `the tag "${key}" has a key that RDS does not take`;
  }
  return value.length > 256 || !allowed.test(value)
    ? `the tag "${key}" has a value that RDS does not take`
    : undefined;
}
