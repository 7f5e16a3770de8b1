/**
 * Computes deadlines from stored timestamps, so that reentering a state never shortens or extends a wait.
 *
 * Deadlines are monotonic milliseconds. NOW means now, and NEVER means never.
 *
 * @module
 */
import { isDuration, parseDuration } from "../../api/duration.ts";
import { POLL_INTERVAL_MS } from "../../api/duration_schema.ts";
import type { BackoffPolicy } from "../../util/backoff.ts";
import { LONG_AGO, NEVER, NOW } from "../../util/clock.ts";
import type { Context } from "../context.ts";
import { specOf } from "../model/spec.ts";
import { ACCOUNT_WAIT_MS, consistencyWindowMs, inheritedEffectsEndAt, type PollNeed } from "../view.ts";

/** Longest interval between reads of a database that is changing, in milliseconds. */
export const POLL_CAP_MS = 30_000;

/** Shortest interval between lookups by tag, in milliseconds. */
export const LOOKUP_MIN_MS = 2_000;

/** The polling rate of a resource that repeatedly searches for its database by tag. */
export const SEARCH: PollNeed = { kind: "search", intervalMs: LOOKUP_MIN_MS };

/** Conditions become Unknown after this many poll intervals without a successful read. */
export const UNREAD_PERIODS = 3;

/** Delay before repeating a create whose name was taken, in milliseconds. */
export const NAME_TAKEN_RETRY_MS = 600_000;

/** How long to wait before deleting a database in an unrecognized state, in milliseconds. */
export const UNKNOWN_STATE_TIMEOUT_MS = 300_000;

/** Backoff for repeating a delete that the provider accepted but did not carry out. */
export const REPEAT_DELETE: BackoffPolicy = { baseMs: 5_000, capMs: 600_000 };

/** How often a resource that others block looks again although no change has woken it, in milliseconds. */
export const PREDECESSOR_RECHECK_MS = 600_000;

/** Limits a value to a range. The upper bound wins if the bounds cross. */
export function clamp(value: number, min: number, max: number): number {
  return Math.min(Math.max(value, min), max);
}

/**
 * Which changes can unblock a resource. With `namespace`, a change to any resource or database in its
 * namespace can. With `name`, only a change to one with the same namespace and name can.
 */
export type BlockingScope = "namespace" | "name";

/**
 * Returns which changes must wake a resource that has no database yet. Returns `undefined` if it has one, or
 * if no predecessor or earlier backup affects it.
 */
export function blockingScope({ object, view }: Context): BlockingScope | undefined {
  if (object.status?.providerId !== undefined) return undefined;
  if ((view.predecessors ?? view.partialPredecessors)?.length) return "namespace";
  // After the loss of a cluster, each recovery would otherwise wake all the others that wait for one.
  return view.backups?.unended?.length ? "name" : undefined;
}

/** Returns when a resource without a database looks at its predecessors again, unless a change wakes it first. */
export function predecessorRecheckAt(ctx: Context): number {
  const { object, view: { now, awaitedClass, predecessors = [] } } = ctx;
  if (object.status?.providerId === undefined && awaitedClass !== undefined) return now + ACCOUNT_WAIT_MS;
  if (blockingScope(ctx) === undefined) return NEVER;
  // The condition's message changes when a purge becomes due.
  const purgeTimes = predecessors.flatMap(({ database }) =>
    database?.lock ? fromWallTime(ctx, Date.parse(database.lock.purgeAt)) : []
  );
  return Math.min(now + PREDECESSOR_RECHECK_MS, ...purgeTimes.filter((at) => at > now));
}

/** Converts a wall-clock time in milliseconds since the epoch to a deadline. */
export function fromWallTime({ view }: Context, time: number): number {
  return view.now + (time - view.wallNow);
}

/**
 * Returns `spec.pollInterval` clamped to between 10 s and 24 h, in milliseconds. Defaults to the poll
 * interval of the provider account.
 */
export function pollMs(ctx: Context): number {
  const text: unknown = specOf(ctx.object).pollInterval;
  // Spec validation reports a malformed value. It must not crash the actor here.
  if (typeof text !== "string" || !isDuration(text)) return ctx.view.pollMs;
  return Math.min(Math.max(parseDuration(text), POLL_INTERVAL_MS.min), POLL_INTERVAL_MS.max);
}

/** Returns when to read a changing database again. The interval grows with the duration of the change. */
export function nextPollAt({ cache }: Context, last = cache.readAt, minMs = 500): number {
  return last + clamp((last - cache.phaseSince) / 3, minMs, POLL_CAP_MS);
}

/**
 * Returns when to read a stable database by ID. That is needed only if `spec.pollInterval` is shorter than
 * the interval at which all databases in the provider account are listed.
 */
export function nextIdleReadAt(ctx: Context): number {
  if (pollMs(ctx) >= ctx.view.pollMs) return NEVER;
  // After a failed read, the backoff alone times the retry.
  return ctx.backoff.failures.observe ? NOW : ctx.cache.lastReadAt + pollMs(ctx);
}

/** Returns when the conditions become Unknown if the database is not read successfully before then. */
export function unreadAt(ctx: Context, periodMs = pollMs(ctx)): number {
  return ctx.cache.lastReadAt + UNREAD_PERIODS * periodMs;
}

/**
 * Returns the time by which any earlier create must be visible at the provider. Before then, "not found"
 * cannot be trusted.
 */
export function consistentAt({ resource, log, view }: Context): number {
  const windowMs = consistencyWindowMs(view);
  // The previous leader, or another process that wrote to the resource, may have sent a create that the log lacks.
  const otherProcess = resource.seenSinceNew ? LONG_AGO : Math.max(
    inheritedEffectsEndAt(view) + (view.provider?.readLagMs ?? 0),
    (resource.foreignWrite?.at ?? LONG_AGO) + windowMs,
  );
  return Math.max(log.uncertainSince + windowMs, otherProcess);
}

/**
 * Returns when to repeat the search by tag. `end` is the latest time at which a database from an earlier
 * request can appear at the provider.
 */
export function nextLookupAt({ cache: { lookedUpAt }, view }: Context, end: number): number {
  if (lookedUpAt === LONG_AGO) return NOW;
  if (view.prefersPoll) return end; // Many resources are searching, so one poll covers them all.
  const elapsed = lookedUpAt - (end - consistencyWindowMs(view));
  return Math.min(end, lookedUpAt + clamp(elapsed / 9, LOOKUP_MIN_MS, POLL_CAP_MS));
}

/**
 * Returns when an update that got no clear response can no longer be applied. Until then, it could undo a
 * newer one.
 */
export function updateSettlesAt({ log, view }: Context): number {
  return log.unknownUpdateAt + (view.provider?.effectBoundMs ?? 0);
}

/**
 * Switching to a new `spec.providerId` changes the tags of the old and new databases. If a switch was
 * interrupted, returns the time after which the provider can no longer apply those tag requests.
 */
export function repointingSettlesAt(ctx: Context): number {
  if (ctx.object.status?.internal?.repointingTo === undefined) return NOW;
  return Math.max(consistentAt(ctx), ctx.log.unknownUpdateAt + consistencyWindowMs(ctx.view));
}
