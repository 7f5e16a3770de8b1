/**
 * Recognizes disruptive updates that the provider accepted and then did not apply.
 *
 * For example, a cloud accepts a version upgrade, rolls it back, and reports the old version as available again. Each
 * attempt can interrupt service, so the operator reports the cause from the provider's events instead of retrying.
 *
 * @module
 */
import type { UpdateAttempt } from "../../api/schema.ts";
import type { Context } from "../context.ts";
import { driftOf } from "../model/drift.ts";
import { desiredSpec, specProblem } from "../model/spec.ts";
import { pendingAttempts } from "../model/update_attempts.ts";
import { presentDatabase } from "./observation.ts";

/** Returns the disruptive updates that were sent, are no longer in progress and are still needed. */
export function failedAttempts(ctx: Context): readonly UpdateAttempt[] {
  const database = presentDatabase(ctx);
  const sent = ctx.log.updateAttempts.filter(({ field }) => database?.updates?.disruptive?.includes(field));
  if (sent.length === 0 || database?.state !== "Available" || specProblem(ctx.object)) return [];
  return pendingAttempts(sent, driftOf(desiredSpec(ctx.object), database).change);
}

/** Returns the failed updates for which the provider's events have not been read. */
export function unexplainedAttempts(ctx: Context): readonly UpdateAttempt[] {
  return failedAttempts(ctx).filter(({ failure }) => failure === undefined);
}
