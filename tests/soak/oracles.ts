/**
 * The soak test's final checks: resources converge, no database leaks, writes stop, and the log is clean.
 *
 * @module
 */
import { FINALIZER, TAG } from "../../src/api/constants.ts";
import type { ExternalDatabase } from "../../src/api/schema.ts";
import type { CloudRecord } from "../../src/providers/simulated/types.ts";
import type { LogCode } from "../../src/telemetry/log.ts";

/**
 * Lists the ways in which the system has not converged. `isExempt` selects the resources that may leave a
 * database behind, because the API server removed them despite their finalizer.
 */
export function convergenceProblems(
  objects: readonly ExternalDatabase[],
  databases: readonly CloudRecord[],
  isForeign: (id: string) => boolean,
  isExempt: (uid: string) => boolean,
): string[] {
  const problems: string[] = [];
  const byId = new Map(databases.map((d) => [d.id, d]));
  const uids = new Set<string>();
  for (const object of objects) {
    uids.add(object.metadata.uid);
    const problem = problemOf(object, byId);
    if (problem !== undefined) problems.push(`${object.metadata.name}: ${problem}`);
  }
  for (const { id, state, tags } of databases) {
    const uid = tags[TAG.uid];
    if (isForeign(id) || (uid !== undefined && uids.has(uid))) continue;
    if (tags[TAG.retained] !== undefined || (uid !== undefined && isExempt(uid))) continue;
    problems.push(`${id} (${state}) outlives its resource ${tags[TAG.crName]} (${uid})`);
  }
  return problems;
}

function problemOf(object: ExternalDatabase, byId: ReadonlyMap<string, CloudRecord>): string | undefined {
  const { metadata, spec, status } = object;
  const ready = condition(object, "Ready");
  const synced = condition(object, "Synced");
  if (metadata.deletionTimestamp !== undefined) return `is still being deleted: ${synced}`;
  if (metadata.finalizers?.includes(FINALIZER) !== true) return "has no finalizer";
  if (status?.observedGeneration !== metadata.generation) {
    return `observedGeneration ${status?.observedGeneration}, not ${metadata.generation}: ${synced}`;
  }
  const record = byId.get(status.providerId ?? "");
  if (record === undefined) return `has no database ${status.providerId ?? ""}: ${synced}`;
  if (record.tags[TAG.uid] !== metadata.uid) return `${record.id} belongs to ${record.tags[TAG.uid]}`;
  if (record.state !== "Available") return `${record.id} is ${record.state}: ${synced}`;
  if (record.version !== spec.version || record.sizeGb < spec.sizeGb) {
    return `${record.version}, ${record.sizeGb} GiB, not ${spec.version}, ${spec.sizeGb} GiB: ${synced}`;
  }
  if (ready !== "True/Available" || synced !== "True/Available") return `Ready ${ready}, Synced ${synced}`;
  if (status.endpoint !== record.endpoint) return `endpoint ${status.endpoint}, not ${record.endpoint}`;
  return undefined;
}

function condition(object: ExternalDatabase, type: "Ready" | "Synced"): string {
  const c = object.status?.conditions?.find((c) => c.type === type);
  return c === undefined ? "none" : `${c.status}/${c.reason}`;
}

/** Describes the resources that differ between two lists. */
export function changes(
  previous: readonly ExternalDatabase[],
  current: readonly ExternalDatabase[],
): string[] {
  const versions = new Map(previous.map((o) => [o.metadata.uid, o.metadata.resourceVersion]));
  const changed = current
    .filter((o) => versions.get(o.metadata.uid) !== o.metadata.resourceVersion)
    .map((o) => `${o.metadata.name} changed: Synced ${condition(o, "Synced")}`);
  const left = new Set(current.map((o) => o.metadata.uid));
  for (const o of previous) if (!left.has(o.metadata.uid)) changed.push(`${o.metadata.name} was removed`);
  return changed;
}

function hasCode(text: string, code: LogCode): boolean {
  return text.includes(`"code":"${code}"`);
}

function uidOf(line: string): string {
  return (JSON.parse(line) as { readonly uid: string }).uid;
}

/** Returns the UIDs whose databases the log reports as orphans. */
export function reportedOrphans(log: string): Set<string> {
  return new Set(log.split("\n").filter((line) => hasCode(line, "OrphanFound")).map(uidOf));
}

export function lostLease(log: string): boolean {
  return hasCode(log, "LeaseLost");
}

/**
 * Returns the error lines of an operator log. Ignores errors about a lost Lease, and reports of an orphaned
 * database if `isExempt` returns true for its resource's UID.
 */
export function unexpectedErrors(log: string, isExempt: (uid: string) => boolean): string[] {
  const isExemptOrphan = (line: string) =>
    (hasCode(line, "OrphanFound") || hasCode(line, "PossibleOrphan")) && isExempt(uidOf(line));
  return log.split("\n").filter((line) =>
    /ActorFailed|"level":"error"|Uncaught|unhandled/i.test(line) && !lostLease(line) && !isExemptOrphan(line)
  );
}
