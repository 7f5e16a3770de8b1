/**
 * Questions that tests ask about the state of a simulated cloud.
 *
 * @module
 */
import { TAG } from "../../src/api/constants.ts";
import type { SimulatedCloud } from "../../src/providers/simulated/cloud.ts";
import { type CloudRecord, passwordDigest } from "../../src/providers/simulated/types.ts";

/** Groups databases by their resource's UID, omitting those being deleted. Use it to find duplicates. */
export function liveByUid(cloud: SimulatedCloud): Map<string, CloudRecord[]> {
  return byUid(cloud.databases().filter(({ state }) => state !== "Deleting"));
}

/** Groups all databases by their resource's UID. Use it to find databases that were left behind. */
export function presentByUid(cloud: SimulatedCloud): Map<string, CloudRecord[]> {
  return byUid(cloud.databases());
}

function byUid(records: readonly CloudRecord[]): Map<string, CloudRecord[]> {
  return Map.groupBy(records.filter(({ tags }) => tags[TAG.uid] !== undefined), ({ tags }) => tags[TAG.uid]!);
}

/** Returns true if the database has an endpoint and would accept this master password. */
export function loginWorks(cloud: SimulatedCloud, id: string, password: string): boolean {
  const record = cloud.get(id);
  return record?.endpoint !== undefined && record.login?.password === passwordDigest(password);
}
