/**
 * Limits updates that the provider accepts but does not apply. Attempts are counted per field.
 *
 * @module
 */
import type { UpdateAttempt } from "../../api/schema.ts";
import type { Context } from "../context.ts";
import type { Change } from "./drift.ts";
import { reconcileDue } from "./resource.ts";

/** Maximum number of attempts to set a field to the same value. */
export const MAX_UPDATE_ATTEMPTS = 3;

/** Delay before retrying an update that reached the attempt limit, in milliseconds. */
export const UPDATE_RETRY_MS = 4 * 3_600_000;

const FIELDS: readonly UpdateAttempt["field"][] = ["version", "sizeGb", "deletionProtection"];

/**
 * Returns the part of a change that is within the attempt limit, and how long until a held-back field can be
 * retried.
 */
export function permittedChange(
  ctx: Context,
  change: Change,
): { readonly change: Change; readonly retryInMs: number | undefined } {
  // A spec edit or reconcile annotation allows a few more attempts. They are limited too, because the user's
  // request stays pending for as long as status writes fail.
  const retryRequested = ctx.backoff.acceptedUpdates < MAX_UPDATE_ATTEMPTS &&
    (reconcileDue(ctx.object) || ctx.object.status?.observedGeneration !== ctx.object.metadata.generation);
  const sent: Record<string, Change[UpdateAttempt["field"]]> = {};
  let retryInMs: number | undefined;
  for (const [field, value] of changedFields(change)) {
    const known = ctx.log.updateAttempts.find((r) => r.field === field && r.desired === String(value));
    const left = known === undefined || known.attempts < MAX_UPDATE_ATTEMPTS || retryRequested
      ? 0
      : Date.parse(known.lastAttemptTime) + UPDATE_RETRY_MS - ctx.view.wallNow;
    // A remaining time longer than the full delay means that the clock was set back, so do not wait.
    if (left > 0 && left <= UPDATE_RETRY_MS) retryInMs = Math.min(retryInMs ?? left, left);
    else sent[field] = value;
  }
  return { change: sent as Change, retryInMs };
}

function changedFields(
  change: Change,
): (readonly [UpdateAttempt["field"], NonNullable<Change[UpdateAttempt["field"]]>])[] {
  return FIELDS.flatMap((field) => {
    const value = change[field];
    return value === undefined ? [] : [[field, value] as const];
  });
}

/** Splits a change into single-field changes, starting with the one a provider is most likely to accept. */
export function partsOf(change: Change): readonly Change[] {
  return changedFields(change).map(([field, value]) => ({ [field]: value })).reverse();
}

/** Returns the attempt counts after the provider accepts a change. `time` is an RFC 3339 timestamp. */
export function countAttempts(
  repair: readonly UpdateAttempt[],
  change: Change,
  time: string,
): readonly UpdateAttempt[] {
  const wanted = new Map(changedFields(change).map(([field, value]) => [field, String(value)]));
  const kept = repair.filter((r) => !wanted.has(r.field));
  const counted = [...wanted].map(([field, value]): UpdateAttempt => {
    const before = repair.find((r) => r.field === field && r.desired === value);
    return { field, desired: value, attempts: (before?.attempts ?? 0) + 1, lastAttemptTime: time };
  });
  return [...kept, ...counted];
}

/** Drops the counts of fields that are in sync or have a new desired value. */
export function pendingAttempts(repair: readonly UpdateAttempt[], change: Change): readonly UpdateAttempt[] {
  return repair.filter((r) => change[r.field] !== undefined && String(change[r.field]) === r.desired);
}
