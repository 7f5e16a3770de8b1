/**
 * Compares a request with a database's record.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { TAG } from "../../api/constants.ts";
import type { CreateRequest, Database, ModifyRequest } from "../provider.ts";

type Tags = Database["tags"];

/** Hashes a create request's parameters, ignoring tag order. */
export function requestDigest({ name, engine, version, sizeGb, tags }: CreateRequest): string {
  const parts = [name, engine.toLowerCase(), version, sizeGb, Object.entries(tags).toSorted()];
  return createHash("sha256").update(JSON.stringify(parts)).digest("base64url").slice(0, 22);
}

/** Returns whether a database in this state accepts the change. Tags can change in any state. */
export function allowsChange({ state }: Database, request: ModifyRequest): boolean {
  const { version, sizeGb, password, disableLogins, extensions, unlock, postponePurgeSeconds } = request;
  if (state === "Locked" && unlock !== undefined) return true;
  if (state !== "Locked" && (unlock ?? postponePurgeSeconds) !== undefined) return false;
  return state === "Available" ||
    (version ?? sizeGb ?? password ?? disableLogins ?? extensions) === undefined;
}

/** Returns whether new tags give a database to another namespace or cluster. */
export function changesHands(before: Tags, after: Tags): boolean {
  return [TAG.cluster, TAG.namespace, TAG.namespaceUid]
    .some((tag) => tag in before && tag in after && before[tag] !== after[tag]);
}

/**
 * Returns true if a new database may take the name of a dropped one. While another resource still records the
 * dropped database, the name stays reserved, because an administrator may be about to restore it.
 */
export function releasesName(dropped: Tags, wanted: Tags): boolean {
  const same = (key: string) => key in dropped && dropped[key] === wanted[key];
  return TAG.retained in dropped || same(TAG.uid) || (same(TAG.namespaceUid) && same(TAG.crName));
}
