/**
 * Tells the pending changes that the operator requested from those of others. RDS does not record who
 * requested a change, so the operator lists checksums of its own in a tag.
 *
 * @module
 */
import type { DBInstance } from "@aws-sdk/client-rds";
import { TAG } from "../../api/constants.ts";
import type { TagPatch } from "../provider.ts";
import { digest, tagsOf } from "./tags.ts";

/** Returns an instance's pending values by RDS field, apart from the password, which never waits. */
export function pendingValues({ PendingModifiedValues = {} }: DBInstance): [field: string, value: unknown][] {
  return Object.entries(PendingModifiedValues)
    .filter(([field, value]) => field !== "MasterUserPassword" && typeof (value ?? {}) !== "object");
}

/** Returns the RDS fields whose pending value the operator requested. */
export function requestedFields(instance: DBInstance): string[] {
  return pendingValues(instance)
    .filter((entry) => tagsOf(instance)[TAG.requested]?.includes(digest(entry.join("="))))
    .map(([field]) => field);
}

/** Returns the patch that records `fields` as requested, and forgets the changes that are no longer pending. */
export function requestedPatch(instance: DBInstance, fields: readonly string[]): TagPatch {
  const own = pendingValues(instance).filter(([field]) => fields.includes(field));
  return { [TAG.requested]: own.map((entry) => digest(entry.join("="))).sort().join(" ") || null };
}

/** The request fields whose change cannot be undone or causes an outage, so that it must stay cancelable. */
const RECORDED_FIRST = ["AllocatedStorage", "Iops", "StorageThroughput", "EngineVersion", "DBInstanceClass"];

/** Returns the patch that records `fields` before `input` is sent, in case the operator stops right after. */
export function intentPatch(instance: DBInstance, input: object, fields: readonly string[]): TagPatch {
  const added = Object.entries(input).filter(([field]) =>
    fields.includes(field) && RECORDED_FIRST.includes(field)
  );
  if (added.length === 0) return {};
  const kept = pendingValues(instance).filter(([field]) => requestedFields(instance).includes(field));
  return { [TAG.requested]: [...kept, ...added].map((entry) => digest(entry.join("="))).sort().join(" ") };
}
