/**
 * Decides when a database's next backup and trial begin. Both follow from the bucket, so a restart starts neither early.
 *
 * @module
 */
import type { BackupSettings } from "../../api/backups.ts";
import { isScheduled, type ScheduledKind } from "../../api/transfer.ts";
import { type Database, serverOf } from "../../providers/provider.ts";
import { shortChecksum } from "../../util/checksum.ts";
import { LONG_AGO, NEVER, NOW } from "../../util/clock.ts";
import type { Context } from "../context.ts";
import { hasPassed } from "../model/backups.ts";
import { ownership } from "../model/ownership.ts";
import { hasRoom, JOBS_PER_SERVER, phaseTime, RETRY_MS } from "../model/transfer.ts";
import { type BackupFacts, backupFacts, whyNoBackups } from "./backups.ts";
import { fromWallTime } from "./deadlines.ts";
import { presentDatabase } from "./observation.ts";

/** How often work that is due looks for a free turn, in milliseconds. It makes no request. */
const TURN_CHECK_MS = 5_000;

/** How long a recovered database leaves its server's turns to other recoveries, in milliseconds. */
const AFTER_RECOVERY_MS = 1_800_000;

/** The longest delay after a failure, in milliseconds, unless the class's interval is shorter. */
const MAX_RETRY_MS = 3_600_000;

/** The field of `status.internal` that has each kind's failures. */
export const FAILURE_FIELD = { ScheduledBackup: "backupFailure", Trial: "trialFailure" } as const;

/** A scheduled transfer, and when to consider it next, in monotonic milliseconds. */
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
  const { backups, now } = ctx.view;
  if (backups === undefined || backups.problem !== undefined || whyNoBackups(ctx) !== undefined) {
    return undefined;
  }
  const [database, facts] = [dumpableDatabase(ctx), backupFacts(ctx)];
  if (database === undefined || facts === undefined) return undefined;
  const plan = (kind: ScheduledKind, dueAt: number): Scheduled => {
    // Only a success clears a failure, so that is retried even if a longer interval has made the work less urgent.
    const at = dueAt === NEVER ? NEVER : retryAt(ctx, kind, backups.settings) ?? dueAt;
    return { kind, at: at > now || hasTurn(ctx, kind, database) ? at : nextTurnCheckAt(ctx) };
  };
  const backup = plan("ScheduledBackup", backupDueAt(ctx, facts, backups.settings, database));
  const trial = plan("Trial", trialDueAt(ctx, facts, backups.settings));
  // Whichever has waited longer goes first, so that neither keeps the other from ever running.
  return trial.at < backup.at ? trial : backup;
}

/** Each request for a restore or a move raises the generation, and the backups may then lack the live data. */
function backupDueAt(
  ctx: Context,
  { newest }: BackupFacts,
  settings: BackupSettings,
  database: Database,
): number {
  if (newest === undefined) return NOW;
  const takenAt = fromWallTime(ctx, Date.parse(newest.dataTime));
  if (newest.database.generation === (database.transfers?.generation ?? 0)) {
    return takenAt + settings.intervalMs;
  }
  // While the clock is behind that backup, no other would become the newest, and they would never stop.
  return takenAt > ctx.view.now ? takenAt : NOW;
}

/** After a failed trial, each new backup gets one, to show whether the cause was cured. */
function trialDueAt(
  ctx: Context,
  { newest, lastTried, getsTrials }: BackupFacts,
  settings: BackupSettings,
): number {
  if (newest === undefined || !getsTrials) return NEVER;
  const isUnproven = lastTried === undefined || !hasPassed(lastTried.trial.time, ctx.view.wallNow) ||
    (lastTried.trial.error !== undefined && lastTried !== newest);
  return fromWallTime(
    ctx,
    isUnproven ? Date.parse(newest.dataTime) : Date.parse(lastTried.trial.time) + settings.verifyIntervalMs,
  );
}

/** An edit of the resource or its class, a request to reconcile, or a restart ends the backoff. */
function retryAt(ctx: Context, kind: ScheduledKind, { intervalMs }: BackupSettings): number | undefined {
  const { object, view, backoff } = ctx;
  const failure = object.status?.internal?.[FAILURE_FIELD[kind]];
  if (failure === undefined) return undefined;
  const failedAt = fromWallTime(ctx, Date.parse(failure.time));
  const changedAt = Math.max(backoff.resetAt, view.class.changedAt ?? LONG_AGO);
  if (!hasPassed(failure.time, view.wallNow) || changedAt > failedAt) return NOW;
  return failedAt +
    Math.min(RETRY_MS * 3 ** (failure.count - 1), Math.max(intervalMs, RETRY_MS), MAX_RETRY_MS);
}

/** A tenant can make its Jobs slow, and restart them at will. Neither may stop the backups and trials of the others. */
function hasTurn(ctx: Context, kind: ScheduledKind, { id }: Database): boolean {
  const { object, view, backoff } = ctx;
  // Everyone who waits gets one look before the resource takes the same turn again.
  if (view.now < backoff.turnEndedAt[kind] + TURN_CHECK_MS) return false;
  const others = view.activeTransfers?.().filter(({ servers }) => servers.includes(serverOf(id))) ?? [];
  // After the loss of a server, the applications that are still down come first.
  if (isNewlyRecovered(ctx) && others.some((other) => other.kind === "Recovery")) return false;
  const scheduled = others.filter((other) => isScheduled(other.kind));
  const { namespace } = object.metadata;
  return hasRoom(others, namespace) && scheduled.length < JOBS_PER_SERVER.scheduled &&
    !scheduled.some((other) => other.namespace === namespace || (kind === "Trial" && other.kind === kind));
}

function isNewlyRecovered({ object, view }: Context): boolean {
  const last = object.status?.transfer;
  return last?.kind === "Recovery" && Math.abs(view.wallNow - phaseTime(last)) < AFTER_RECOVERY_MS;
}

/** Each resource looks at another moment, so a free turn is soon taken. */
function nextTurnCheckAt({ object, view: { now } }: Context): number {
  const offset = Number.parseInt(shortChecksum(object.metadata.uid), 16) % TURN_CHECK_MS;
  return now + TURN_CHECK_MS - (Math.floor(now) + offset) % TURN_CHECK_MS;
}
