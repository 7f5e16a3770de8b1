/**
 * Decides when a database's next backup and trial begin. Both follow from the bucket, so a restart starts neither early.
 *
 * @module
 */
import type { BackupSettings } from "../../api/backups.ts";
import type { ScheduledKind } from "../../api/transfer.ts";
import type { Database } from "../../providers/provider.ts";
import { LONG_AGO, NEVER, NOW } from "../../util/clock.ts";
import type { Context } from "../context.ts";
import { hasPassed } from "../model/backups.ts";
import { ownership } from "../model/ownership.ts";
import { RETRY_MS } from "../model/transfer.ts";
import { isTurnFree, scheduledTurn, type Turn } from "../model/turns.ts";
import { backupDueAt, diskFullWaitEndsAt, migrationWaitEndsAt, trialDueAt } from "./backup_due.ts";
import { backupFacts, whyNoBackups } from "./backups.ts";
import { fromWallTime } from "./deadlines.ts";
import { presentDatabase } from "./observation.ts";
import { serverView } from "./servers.ts";

/** The longest delay after a failure, in milliseconds, unless the class's interval is shorter. */
const MAX_RETRY_MS = 3_600_000;

/** How long a backup may wait for its turn and run before it is overdue, in milliseconds, unless the interval is longer. */
const MIN_GRACE_MS = 3_600_000;

/** The field of `status.internal` that has each kind's failures. */
export const FAILURE_FIELD = { ScheduledBackup: "backupFailure", Trial: "trialFailure" } as const;

/** A scheduled transfer, and when it is due, in monotonic milliseconds. */
export interface Scheduled {
  readonly kind: ScheduledKind;
  readonly at: number;
}

/** Returns the database if it can be backed up. */
export function dumpableDatabase(ctx: Context): Database | undefined {
  const database = presentDatabase(ctx);
  const { providerId, endpoint } = ctx.object.status ?? {};
  if (database === undefined || database.id !== providerId || endpoint === undefined) return undefined;
  return database.state === "Available" && ownership(ctx, database) === "ours" ? database : undefined;
}

/** Returns the next scheduled transfer. If its time has come, it also has a turn. */
export function nextScheduled(ctx: Context): Scheduled | undefined {
  return scheduleOf(ctx).find((each) => !lacksTurn(ctx, each));
}

/** Returns the turns that the due backup and the due trial wait for. */
export function awaitedScheduledTurns(ctx: Context): Turn[] {
  return scheduleOf(ctx).filter((each) => lacksTurn(ctx, each)).map(({ kind }) =>
    scheduledTurn(ctx.object, kind)
  );
}

/** Returns when `BackedUp` reports the next backup as overdue, in monotonic milliseconds. */
export function backupOverdueAt(ctx: Context): number {
  const newest = backupFacts(ctx)?.newest;
  if (newest === undefined || ctx.view.backups === undefined) return NEVER;
  const { intervalMs } = ctx.view.backups.settings;
  return fromWallTime(ctx, Date.parse(newest.dataTime) + intervalMs + Math.max(intervalMs, MIN_GRACE_MS));
}

function lacksTurn({ object, view }: Context, { kind, at }: Scheduled): boolean {
  return at <= view.now &&
    !isTurnFree(object, scheduledTurn(object, kind), view.takenTurns?.() ?? [], view.wallNow);
}

/** Returns the next backup and the next trial, the earlier one first. */
function scheduleOf(ctx: Context): Scheduled[] {
  const { backups } = ctx.view;
  if (backups === undefined || backups.problem !== undefined || whyNoBackups(ctx) !== undefined) return [];
  const [database, facts] = [dumpableDatabase(ctx), backupFacts(ctx)];
  if (database === undefined || facts === undefined) return [];

  const plan = (kind: ScheduledKind, dueAt: number, notBefore = LONG_AGO): Scheduled => {
    // Only a success clears a reported failure. So failed work is retried even if a longer interval has since been set.
    const at = dueAt === NEVER ? NEVER : retryAt(ctx, kind, backups.settings) ?? dueAt;
    return { kind, at: Math.max(at, notBefore) };
  };
  const backup = plan(
    "ScheduledBackup",
    backupDueAt(ctx, facts, backups.settings, database),
    migrationWaitEndsAt(ctx, backups.settings),
  );
  const trial = plan(
    "Trial",
    // A trial creates a database, which a read-only server must not get.
    serverView(ctx.view, database.id)?.readOnly ? NEVER : trialDueAt(ctx, facts, backups.settings),
    diskFullWaitEndsAt(ctx, facts, backups.settings),
  );

  // The cluster's folder in the bucket is full, which stops only new backups.
  if (backups.limitProblem !== undefined) return [trial];
  // Whichever has waited longer goes first, so that neither keeps the other from ever running.
  return trial.at < backup.at ? [trial, backup] : [backup, trial];
}

/** An edit of the resource or its class, a request to reconcile, or a restart ends the backoff. */
function retryAt(ctx: Context, kind: ScheduledKind, { intervalMs }: BackupSettings): number | undefined {
  const { object, view, backoff } = ctx;
  const failure = object.status?.internal?.[FAILURE_FIELD[kind]];
  if (failure === undefined) return undefined;
  const failedAt = fromWallTime(ctx, Date.parse(failure.time));
  const changedAt = Math.max(backoff.resetAt, view.class.changedAt ?? LONG_AGO);
  // A failure that a wrong clock has dated in the future must not delay the retry.
  if (!hasPassed(failure.time, view.wallNow) || changedAt > failedAt) return NOW;
  return failedAt +
    Math.min(RETRY_MS * 3 ** (failure.count - 1), Math.max(intervalMs, RETRY_MS), MAX_RETRY_MS);
}
