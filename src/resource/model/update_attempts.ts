/**
 * Limits updates that the provider accepts but does not apply. Attempts are counted per field.
 *
 * For example, a cloud accepts an upgrade and then rolls it back. The database still differs from the spec, so the
 * operator would send the upgrade forever. If a change is *disruptive*, each attempt can also interrupt the service.
 *
 * @module
 */
import type { ExternalDatabaseSpec, UpdateAttempt } from "../../api/schema.ts";
import type { Database } from "../../providers/provider.ts";
import { checksum } from "../../util/checksum.ts";
import type { Context } from "../context.ts";
import { type Change, changedFields, driftOf, formatValue } from "./drift.ts";
import { isEdited, reconcileDue } from "./resource.ts";

/** Maximum number of attempts to set a field to the same value. A disruptive change gets only one. */
export const MAX_UPDATE_ATTEMPTS = 3;

/** Delay before retrying an update that reached the attempt limit, in milliseconds. */
export const UPDATE_RETRY_MS = 4 * 3_600_000;

/**
 * Returns the fields of `change` that have not reached the attempt limit, and the time until one of the other
 * fields can be retried.
 */
export function permittedChange(
  ctx: Context,
  change: Change,
): { readonly change: Change; readonly retryInMs: number | undefined } {
  // A spec edit or reconcile annotation overrides the attempt limit, but only for a few more attempts.
  // Otherwise, updates would repeat endlessly while status writes fail, because only a status write marks the
  // edit or annotation as handled.
  const retryRequested = reconcileDue(ctx.object) || isEdited(ctx.object);
  const { acceptedUpdates } = ctx.backoff;
  const { observation } = ctx.cache;
  const { disruptive = [] } = observation?.kind === "present" ? observation.database.updates ?? {} : {};

  const sent: Record<string, unknown> = {};
  let retryInMs: number | undefined;
  for (const [field, value] of changedFields(change)) {
    const known = ctx.log.updateAttempts.find((r) => r.field === field && r.desired === desiredText(value));
    // A disruptive change has been tried. Only a user's request repeats it, and only once.
    if (known && disruptive.includes(field) && !(retryRequested && acceptedUpdates === 0)) continue;
    const left = known === undefined || known.attempts < MAX_UPDATE_ATTEMPTS ||
        (retryRequested && acceptedUpdates < MAX_UPDATE_ATTEMPTS)
      ? 0
      : Date.parse(known.lastAttemptTime) + UPDATE_RETRY_MS - ctx.view.wallNow;
    // A remaining time longer than the full delay means that the clock was set back, so do not wait.
    if (left > 0 && left <= UPDATE_RETRY_MS) retryInMs = Math.min(retryInMs ?? left, left);
    else sent[field] = value;
  }
  return { change: sent as Change, retryInMs };
}

/**
 * Returns the attempt counts to keep after a read of the database. A disruptive update can still be rolled
 * back while it is pending or in progress, so its count is kept. Given a `time`, a missing count is added,
 * because a crash or a lost response can hide that the provider accepted the update.
 */
export function openAttempts(
  attempts: readonly UpdateAttempt[],
  spec: ExternalDatabaseSpec,
  database: Database,
  time?: string,
): readonly UpdateAttempt[] {
  if (attempts.length === 0 && time === undefined) return attempts;

  // `change` is what must still be sent. `unapplied` also has the changes that are pending at the provider.
  const { change, fields } = driftOf(spec, database);
  const unapplied: Readonly<Record<string, unknown>> = {
    ...driftOf(spec, { ...database, updates: undefined }).change,
  };

  // A disruptive field that needs no request is either pending, in progress or done.
  const running = (database.updates?.disruptive ?? []).filter((field) => !(field in change)).flatMap(
    (field) => {
      const known = attempts.find((r) => r.field === field);
      if (known === undefined) {
        return time && field in unapplied
          ? countAttempts([], { [field]: unapplied[field] } as Change, time)
          : [];
      }
      const { failure: _, ...attempt } = known;
      // The update is done only when the database is available again and the field matches the spec.
      return database.state !== "Available" || fields.includes(field) ? [attempt] : [];
    },
  );
  return [...pendingAttempts(attempts, change), ...running];
}

/** Returns a value as it is stored in `status.internal.updateAttempts`, which holds at most 63 characters. */
function desiredText(value: unknown): string {
  const text = formatValue(value);
  return text.length <= 63 ? text : checksum(text).slice(0, 16);
}

/** Splits a change into single-field changes, starting with the one a provider is most likely to accept. */
export function partsOf(change: Change): readonly Change[] {
  return changedFields(change).map(([field, value]) => ({ [field]: value }) as Change).reverse();
}

/** Returns the attempt counts after the provider accepts a change. `time` is an RFC 3339 timestamp. */
export function countAttempts(
  attempts: readonly UpdateAttempt[],
  change: Change,
  time: string,
): readonly UpdateAttempt[] {
  const desired = new Map(changedFields(change).map(([field, value]) => [field, desiredText(value)]));
  const kept = attempts.filter((r) => !desired.has(r.field));
  const counted = [...desired].map(([field, value]): UpdateAttempt => {
    const before = attempts.find((r) => r.field === field && r.desired === value);
    return { field, desired: value, attempts: (before?.attempts ?? 0) + 1, lastAttemptTime: time };
  });
  return [...kept, ...counted];
}

/**
 * Returns the attempt counts that still apply: those of fields that `change` sets to the same value as
 * before.
 */
export function pendingAttempts(
  attempts: readonly UpdateAttempt[],
  change: Change,
): readonly UpdateAttempt[] {
  const desired = new Map(changedFields(change).map(([field, value]) => [field, desiredText(value)]));
  return attempts.filter((r) => desired.get(r.field) === r.desired);
}
