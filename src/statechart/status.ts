/**
 * Builds and compares resource statuses. Timestamps are added when a status is written.
 *
 * @module
 */
import { ANNOTATION, TAG } from "../api/constants.ts";
import type { Condition, ExternalDatabase, ExternalDatabaseStatus } from "../api/schema.ts";
import { equal } from "../util/equal.ts";
import { bindingStatus } from "./binding.ts";
import type { ConditionValue, Decision } from "./decision.ts";
import { driftOf } from "./model/drift.ts";
import {
  defaultDeletionPolicy,
  isReadDue,
  isRefreshDue,
  mayBeShown,
  policiesOf,
  presentDatabase,
  specOf,
  specProblem,
} from "./facts.ts";
import type { Knowledge } from "./knowledge.ts";
import { hasFinalizer } from "./model/resource.ts";
import { pendingAttempts } from "./model/update_attempts.ts";
import { quotaCondition } from "./model/quota.ts";
import { oneLine } from "./conditions.ts";
import { CONDITION_TYPES, type ConditionType } from "./vocabulary.ts";
import { isSameMessage } from "./provider_messages.ts";

/** A condition without `lastTransitionTime`. */
export type TimelessCondition = Omit<Condition, "lastTransitionTime">;
/** A status whose conditions have no `lastTransitionTime`. */
export type TimelessStatus = Omit<ExternalDatabaseStatus, "conditions"> & {
  readonly conditions: readonly TimelessCondition[];
};

type Draft = { -readonly [K in keyof TimelessStatus]: TimelessStatus[K] };

const OWN_CONDITIONS: readonly string[] = CONDITION_TYPES;

/** Returns the desired status for a decision. Fields without new data keep their values. */
export function statusOf(k: Knowledge, decision: Decision): TimelessStatus {
  const { object } = k;
  const before = object.status ?? {};
  const generation = object.metadata.generation;
  const database = presentDatabase(k);
  const conditions = [
    condition("Ready", decision.ready, object),
    condition("Synced", decision.synced, object),
  ];
  const status: Draft = {
    ...before,
    state: decision.state,
    observedGeneration: generation,
    conditions,
  };
  if (database !== undefined && before.providerId === database.id) {
    // Publish details only of a database that the resource owns or is authorized to observe.
    const own = database.tags[TAG.uid] === object.metadata.uid;
    const shown = mayBeShown(k);
    if (own) {
      drop(status, "observeOnly");
      if (before.resourceUid !== undefined) status.resourceUid = object.metadata.uid;
      if (database.identifier !== undefined) status.identifier ??= database.identifier;
    }
    if (shown) {
      if (database.endpoint !== undefined) status.endpoint = database.endpoint;
      status.providerState = database.providerState;
      const { engine, version, sizeGb, usedGb } = database;
      status.observed = { engine, version, sizeGb, ...(usedGb !== undefined ? { usedGb } : {}) };
    }
    const quota = shown ? quotaCondition(database) : undefined;
    if (quota !== undefined) conditions.push(condition("WithinQuota", quota, object));
    if (database.state === "Available" && object.metadata.deletionTimestamp === undefined) {
      drop(status, "provisioningFailures");
      drop(status, "deletingProviderId");
      drop(status, "finalSnapshot");
    }
    // Clear the snapshot name after a policy change, unless a deletion that may take the snapshot has
    // started.
    if (policiesOf(object).deletion !== "Snapshot" && database.state !== "Deleting") {
      drop(status, "finalSnapshot");
    }
    // Drift cannot be computed from an invalid spec.
    const repair = specProblem(object) === undefined
      ? pendingAttempts(k.repair, driftOf(object.spec, database).change)
      : k.repair;
    if (repair.length > 0) status.updateAttempts = [...repair];
    else drop(status, "updateAttempts");
  }
  if (database === undefined && before.providerId !== undefined) {
    const last = before.conditions?.find(({ type }) => type === "WithinQuota");
    if (last !== undefined) conditions.push(withoutTime(last));
  }
  const policy = defaultDeletionPolicy(object);
  if (
    before.providerId !== undefined && policy !== "Delete" && policy !== object.class?.providerDeletionPolicy
  ) status.defaultDeletionPolicy = policy;
  if (k.copies.length > 0 && before.providerId !== undefined) status.copies = [...k.copies];
  else drop(status, "copies");
  // The retired ID stays ignored until the spec names the current database.
  const named = specOf(object).providerId;
  if (named !== undefined && named === before.providerId) drop(status, "supersededProviderId");
  if (decision.finalSnapshot !== undefined) status.finalSnapshot = decision.finalSnapshot;
  const binding = bindingStatus(k);
  if (binding !== undefined) status.binding = binding;
  else drop(status, "binding");
  const className = before.className ?? pinnedClassName(object);
  if (className !== undefined && className !== "") status.className = className;
  if (decision.removing !== undefined) status.deletingProviderId = decision.removing;
  // No delete was sent. Clear the intent so that the circuit breaker also blocks this deletion after a
  // restart.
  else if (decision.synced.reason === "MassAbsence") drop(status, "deletingProviderId");
  const asked = object.metadata.annotations?.[ANNOTATION.reconcile];
  if (asked !== undefined && isReconcileHandled(k)) status.lastHandledReconcile = asked;
  const confirmed = object.metadata.annotations?.[ANNOTATION.confirmAbsence];
  // Consume the confirmation once the database exists, so that it does not apply to a later absence.
  if (confirmed !== undefined && (decision.synced.status === "True" || isPresent(k, decision))) {
    status.lastHandledConfirmation = confirmed;
  }
  return status;
}

/** Clears a field. Avoids `delete`, which makes V8 objects slower on this hot path. */
function drop(status: Draft, field: Exclude<keyof Draft, "state" | "conditions">): void {
  if (status[field] !== undefined) status[field] = undefined;
}

/** Returns the class name if provisioning may have started. */
function pinnedClassName(object: ExternalDatabase): string | undefined {
  const begun = hasFinalizer(object) || object.status?.providerId !== undefined;
  return begun ? object.class?.name : undefined;
}

/** Returns whether the recorded database was observed and no later poll missed it. */
function isPresent(k: Knowledge, { synced }: Decision): boolean {
  const database = presentDatabase(k);
  return database !== undefined && database.id === k.object.status?.providerId &&
    synced.status !== "Unknown" && !isReadDue(k);
}

/** Returns whether a reconcile request was handled, by a read or by an attempt to create the database. */
function isReconcileHandled(k: Knowledge): boolean {
  if (!isRefreshDue(k)) return true;
  // A reconcile request clears failures, so any stored failure happened after it.
  return k.object.status?.providerId === undefined && k.failure !== undefined;
}

function condition(
  type: ConditionType,
  { status, reason, message, fromProvider: theirs }: ConditionValue,
  object: ExternalDatabase,
): TimelessCondition {
  const text = oneLine(message);
  // Keep the previous message if the provider error differs only in IDs or times, to avoid a status write.
  const previous = theirs &&
    object.status?.conditions?.find((c) =>
      c.type === type && c.status === status && c.reason === reason && isSameMessage(c.message, text)
    );
  const observedGeneration = object.metadata.generation;
  return { type, status, reason, message: previous ? previous.message : text, observedGeneration };
}

/** Returns whether two statuses differ, ignoring condition timestamps. */
export function statusDiffers(before: ExternalDatabaseStatus | undefined, after: TimelessStatus): boolean {
  return changedFields(before, after).length > 0;
}

/** Serializes the changed status fields, ignoring condition timestamps. Returns "" if none changed. */
export function statusChange(before: ExternalDatabaseStatus | undefined, after: TimelessStatus): string {
  const is: Readonly<Record<string, unknown>> = after;
  return changedFields(before, after).sort().map((field) => `${field}: ${canonical(is[field])}`).join("\n");
}

function changedFields(before: ExternalDatabaseStatus = {}, after: TimelessStatus): string[] {
  const was: Readonly<Record<string, unknown>> = before;
  const is: Readonly<Record<string, unknown>> = after;
  const changed: string[] = [];
  for (const field in is) {
    const same = field === "conditions"
      ? conditionsEqual(before.conditions ?? [], after.conditions)
      : equal(was[field], is[field]);
    if (!same) changed.push(field);
  }
  for (const field in was) if (!(field in is) && was[field] !== undefined) changed.push(field);
  return changed;
}

/** Compares the conditions that the operator owns, ignoring timestamps. */
function conditionsEqual(before: readonly Condition[], after: readonly TimelessCondition[]): boolean {
  const own = OWN_CONDITIONS.flatMap((type) => before.find((c) => c.type === type) ?? []);
  return own.length === after.length &&
    own.every((condition, n) => equal({ ...condition, lastTransitionTime: undefined }, after[n]));
}

function withoutTime({ lastTransitionTime: _, ...rest }: Condition): TimelessCondition {
  return rest;
}

/**
 * Sets `lastTransitionTime` on conditions whose status changed. Preserves the conditions of other
 * controllers.
 */
export function withTimes(
  before: ExternalDatabaseStatus | undefined,
  after: readonly TimelessCondition[],
  time: string,
): Condition[] {
  const known = before?.conditions ?? [];
  const foreign = known.filter((c) => !OWN_CONDITIONS.includes(c.type));
  const own = after.map((c): Condition => {
    const same = known.find((k) => k.type === c.type);
    return { ...c, lastTransitionTime: same?.status === c.status ? same.lastTransitionTime : time };
  });
  return [...own, ...foreign];
}

/** Returns JSON with sorted keys. */
function canonical(value: unknown): string | undefined {
  return JSON.stringify(ordered(value));
}

function ordered(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(ordered);
  const entries = Object.entries(value).sort(([a], [b]) => a < b ? -1 : 1);
  return Object.fromEntries(entries.map(([key, inner]) => [key, ordered(inner)]));
}
