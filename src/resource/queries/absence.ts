/**
 * Decides whether a missing database is really gone. Recreation and finalizer removal both depend on this.
 *
 * A provider also says "not found" if its reads lag, or if the credentials lead to another account. Believing that too
 * early would create a duplicate, or remove the finalizer while the database still runs.
 *
 * @module
 */
import { LONG_AGO, NEVER, NOW } from "../../util/clock.ts";
import type { Context } from "../context.ts";
import { isTerminating, userConfirmedAbsence } from "../model/resource.ts";
import { consistencyWindowMs, DEFAULT_MISSING_GRACE, type View } from "../view.ts";
import {
  expectedAccount,
  isAccountConfirmed,
  isAccountVerifiedSince,
  wasDeletedOnServer,
} from "./account.ts";
import { clamp, consistentAt, LOOKUP_MIN_MS, nextLookupAt, nextPollAt } from "./deadlines.ts";
import { isDeleteRequested, observationOf, wasJustDeleted } from "./observation.ts";

/** What dispels each kind of doubt, in the order in which {@linkcode doubtOf} checks. */
export const ABSENCE_CHECKS = {
  unchecked: "A read by ID finds nothing, and a search by tag follows it.",
  listed: "That search does not list the database either.",
  consistencyWindow:
    "The provider has had time to apply and show every earlier request (its consistency window).",
  circuitBreaker: "An unexpected loss is not one of many at once, or a user confirmed it.",
  gracePeriod: `An unexpected loss has lasted ${DEFAULT_MISSING_GRACE} (--missing-grace-period).`,
  poll: "A complete poll of the account followed an unexpected loss, or a user confirmed it.",
  account: "The credentials led to the right account both before and after the read and the search.",
} as const;

/** A reason not to trust "not found" yet. */
export interface Doubt {
  readonly kind: keyof typeof ABSENCE_CHECKS;
  /**
   * When to read the database again. NEVER if a read cannot help, for example while waiting for a poll.
   */
  readonly recheckAt: number;
}

/** Returns whether every check agrees that the resource has no database. */
export function isAbsenceConfirmed(ctx: Context): boolean {
  return doubtOf(ctx) === undefined;
}

/** Returns the first reason not to believe that the database is gone, or `undefined` if there is none. */
export function doubtOf(ctx: Context): Doubt | undefined {
  const { object, cache, view } = ctx;
  const { lookup, lookedUpAt } = cache;
  const id = object.status?.providerId;
  const absentAt = id === undefined ? lookedUpAt : cache.readAt;
  const account = expectedAccount(ctx);
  const unexpected = id !== undefined && !isDeleteRequested(ctx);

  const unread = id !== undefined && (observationOf(ctx)?.kind !== "absent" || cache.invalid);
  // A "not found" from before a change of account, or from during a mass disappearance, proves nothing now.
  const outdated = (account !== undefined && absentAt < view.accountSince) ||
    (unexpected && absentAt < view.breakerClosedAt);
  if (unread || outdated || lookup === undefined || lookedUpAt < absentAt) {
    return { kind: "unchecked", recheckAt: NOW };
  }
  if (lookup.found.some((d) => d.id === id || wasJustDeleted(ctx, d.id))) {
    return { kind: "listed", recheckAt: nextPollAt(ctx, lookedUpAt) };
  }

  const windowEnd = absenceConsistentAt(ctx);
  if (lookedUpAt < windowEnd) return { kind: "consistencyWindow", recheckAt: nextLookupAt(ctx, windowEnd) };
  if (wasDeletedOnServer(ctx)) return undefined;
  return (unexpected ? lossDoubt(ctx, absentAt) : undefined) ?? accountDoubt(view, account, absentAt) ??
    accountDoubt(view, account, lookedUpAt);
}

/** Makes the further checks for a database that the operator did not delete, and that was missing at `absentAt`. */
function lossDoubt({ object, cache, view }: Context, absentAt: number): Doubt | undefined {
  const unconfirmed = !userConfirmedAbsence(object);
  // The circuit breaker opens when many databases disappear at once. It does not track which terminating
  // resources are affected, so all of them wait while it is open.
  if (unconfirmed && (isTerminating(object) ? view.breakerOpen : view.heldByBreaker)) {
    return { kind: "circuitBreaker", recheckAt: NEVER };
  }

  const missingSince = Math.max(cache.phaseSince, view.accountSince);
  const graceEnd = missingSince + view.missingGraceMs;
  if (absentAt < graceEnd) {
    const intervalMs = clamp(absentAt - missingSince, LOOKUP_MIN_MS, view.pollMs);
    return { kind: "gracePeriod", recheckAt: Math.min(absentAt + intervalMs, graceEnd) };
  }
  // Wait for a complete poll of the provider account. If many other databases are missing too, the cause is
  // probably an outage or wrong credentials.
  if (unconfirmed && view.polledAt < absentAt) return { kind: "poll", recheckAt: NEVER };
  return undefined;
}

/**
 * Returns a `Doubt` if a request sent at `at` may have reached a provider account other than `account`.
 * Returns `undefined` if the credentials were verified both shortly before and after that time.
 */
export function accountDoubt(view: View, account: string | undefined, at: number): Doubt | undefined {
  if (isAccountConfirmed(view, account, at)) return undefined;
  // If the provider account was verified only after the request, repeat the request now. Otherwise, wait for
  // the next verification.
  return { kind: "account", recheckAt: isAccountVerifiedSince(view, account, at) ? NOW : NEVER };
}

/**
 * Returns the time from which "not found" can be trusted. A provider can briefly report a recently created or
 * changed database as not found, so there is normally a wait. The operator's own delete adds no wait, because
 * a lagging read would still show the database.
 */
function absenceConsistentAt(ctx: Context): number {
  const { object, log, view } = ctx;
  const windowMs = consistencyWindowMs(view);
  const id = object.status?.providerId;
  const deletedAt = log.sent("delete")?.at ?? LONG_AGO;
  if (!isDeleteRequested(ctx) || log.mutatedAt > deletedAt) {
    // The previous leader may just have changed a recorded database, even if the leader change was clean.
    const inheritedAt = id === undefined || ctx.resource.seenSinceNew ? LONG_AGO : view.leaderSince;
    return Math.max(consistentAt(ctx), Math.max(log.mutatedAt, deletedAt, inheritedAt) + windowMs);
  }
  // After an operator restart, there is normally a wait in case the previous process sent a create. Skip it
  // if the provider accepted a delete of this database, which proves that the create has finished.
  const accepted = log.last((e) => e.kind === "delete" && e.outcome === "accepted")?.id === id;
  return accepted ? log.uncertainSince + windowMs : consistentAt(ctx);
}
