/**
 * Finds a resource's backups in what is known of its class's bucket.
 *
 * The bucket files backups by namespace and name. The folder of `orders` can thus also hold backups of an earlier
 * `orders`, even another tenant's. `backupsOf` keeps what the tenant may restore, and the status lists these backups.
 * `ownBackups` keeps only the current database's, so that older backups cannot make a new database seem protected.
 *
 * @module
 */
import {
  BACKUP_PREFIX,
  MAX_LISTED_BACKUPS,
  MAX_REQUESTED_BACKUPS,
  type TrialKind,
} from "../../api/backups.ts";
import { TAG } from "../../api/constants.ts";
import { pointsByPlace } from "../../api/listed_points.ts";
import type { ListedPoint } from "../../api/point_schema.ts";
import { firstIdOf, isSameDatabase, recordedFirstId } from "../../api/provider_id.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { databaseKeyOf } from "../../backups/layout.ts";
import {
  type Backup,
  hadFullTrial,
  hasData,
  isVerified,
  newestFirst,
  type Trial,
  wasScheduled,
} from "../../backups/manifest.ts";
import {
  includes,
  latestTimeline,
  parseTimeline,
  plausibleTime,
  type Timeline,
  timelineOf,
} from "../../backups/timeline.ts";
import { LONG_AGO, NEVER, rfc3339 } from "../../util/clock.ts";
import type { Context } from "../context.ts";
import {
  backupPolicyOf,
  expiryTimes,
  hasFullTrials,
  hasPassed,
  isBackupOf,
  keptAfterGaps,
  predatesRecovery,
  type Retention,
  trialKindOf,
} from "../model/backups.ts";
import { monthlyBackups, type MonthlyChoice } from "../model/monthly_backups.ts";
import { isObserveOnly } from "../model/spec.ts";
import { presentDatabase } from "./observation.ts";

/** How many places in the status the monthly and the requested backups leave for recent ones. */
const RECENT_PLACES = 14;

/** Returns whether the resource's series are still being read. A result or a failure wakes the actor. */
export function isBucketPending({ view: { backups } }: Context): boolean {
  return backups !== undefined && backups.series === undefined && backups.problem === undefined;
}

/** Returns the cause and the fix if the class or the resource's policies rule out backups. */
export function whyNoBackups({ object, view }: Pick<Context, "object" | "view">): string | undefined {
  if (view.backups === undefined) {
    return "The operator takes no backups in this class. For PostgreSQL, ask an administrator to set its spec.backups.";
  }
  return whyUnwanted(object);
}

/** Returns the cause and the fix if the resource's own policies rule out backups. Only that silences their alerts. */
export function whyUnwanted(object: ExternalDatabase): string | undefined {
  if (isObserveOnly(object)) {
    return "An ObserveOnly resource gets no backups. Set spec.managementPolicy to Full.";
  }
  if (backupPolicyOf(object) === "Scheduled") return undefined;
  return "The backup policy is None. For backups, set spec.backupPolicy to Scheduled.";
}

/**
 * Returns the tenant's backups of the resource's database and of others with its name, newest first. Returns `undefined`
 * until both the bucket and the tenant are known.
 */
export function backupsOf(ctx: Context, series = ctx.view.backups?.series): Backup[] | undefined {
  const { object: { metadata: { namespace, uid } }, resource, view } = ctx;
  const all = series?.flatMap(({ backups }) => backups);
  if (all === undefined || all.length === 0) return all;

  // A re-created namespace has a new UID, and is by default another tenant. See `isBackupOf` for the use of `known`.
  const known = [presentDatabase(ctx) ?? [], all.map(({ database }) => database)].flat();
  // After a restart, the tags save a read of the namespace.
  const namespaceUid = resource.namespaceUid ??
    known.find(({ tags }) => tags[TAG.uid] === uid)?.tags[TAG.namespaceUid];
  if (namespaceUid === undefined) return undefined;
  const tenant = { clusterId: view.clusterId, namespace, namespaceUid };
  return all.filter((backup) => isBackupOf(tenant, backup, view.class.recovery, known)).sort(newestFirst);
}

/** Returns the key in the bucket of the resource's database, if it has one. */
export function ownKeyOf({ object }: Pick<Context, "object">): string | undefined {
  const firstId = recordedFirstId(object);
  return firstId === undefined ? undefined : databaseKeyOf(firstId);
}

/** Returns the timeline of the resource's database. The status keeps it for when the database is lost. */
export function ownTimeline(ctx: Context): Timeline {
  const { metadata, status } = ctx.object;
  const database = presentDatabase(ctx);
  return database?.tags[TAG.uid] === metadata.uid
    ? timelineOf(database)
    : parseTimeline(status?.internal?.timeline);
}

/** A backup that has had a trial. */
export type TriedBackup = Backup & { readonly trial: Trial };

/** The state of the backups of a resource's current database. */
export interface BackupFacts {
  readonly newest: Backup | undefined;
  readonly newestScheduled: Backup | undefined;
  readonly newestWithData: Backup | undefined;
  /** Whether a scheduled backup has data. */
  readonly hasScheduledData: boolean;
  /** The newest backup that has had a trial. */
  readonly lastTried: TriedBackup | undefined;
  /** The newest backup that has had a full trial, if the class still runs those. */
  readonly lastFullyTried: TriedBackup | undefined;
  /** The kind of trial that the newest backup can get, if any. */
  readonly trialKind: TrialKind | undefined;
}

/** Returns `undefined` like {@linkcode backupsOf}. */
export function backupFacts(ctx: Context): BackupFacts | undefined {
  const { backups } = ctx.view;
  const own = ownBackups(ctx);
  if (own === undefined || backups === undefined) return undefined;
  const scheduled = own.filter(wasScheduled);
  const tried = own.filter((each): each is TriedBackup => each.trial !== undefined);
  return {
    newest: own[0],
    newestScheduled: scheduled[0],
    newestWithData: own.find(hasData),
    hasScheduledData: scheduled.some(hasData),
    lastTried: tried[0],
    lastFullyTried: hasFullTrials(backups.settings) ? tried.find(hadFullTrial) : undefined,
    trialKind: own[0] && trialKindOf(own[0], backups.settings),
  };
}

/**
 * Returns the backups that show whether the current database is protected. A database that was recovered or taken over
 * must prove its own backups. A backup that a wrong clock has dated in the future does not count either.
 */
function ownBackups(ctx: Context): Backup[] | undefined {
  const { start } = ownTimeline(ctx);
  return backupsOf(ctx)
    ?.filter((each) => !predatesRecovery(each, presentDatabase(ctx)))
    .filter(({ database }) => isSameDatabase(firstIdOf(database), recordedFirstId(ctx.object)))
    .filter(({ database }) => timelineOf(database).start === start)
    .filter(({ dataTime }) => hasPassed(dataTime, ctx.view.wallNow));
}

/** Returns whether the class is unknown for now, so that the status must keep what it says about backups. */
function isClassUnknown({ view }: Context): boolean {
  return view.class.loading === true || view.class.missing !== undefined;
}

/** Returns the backups for the status. Until the bucket has been listed, they stay as they are. */
export function backupsStatus(ctx: Context): readonly ListedPoint[] {
  const { object, view } = ctx;
  if (isObserveOnly(object) || (view.backups === undefined && !isClassUnknown(ctx))) return [];
  const backups = backupsOf(ctx);
  if (backups === undefined) return pointsByPlace(object.status).backups;

  const outlooks = outlooksOf(ctx, backups);
  const listed = chooseListed(backups, outlooks);
  const strays = ofOtherTimelines(ctx, backups);
  return listed.map((backup) => asListedPoint(ctx, backup, outlooks.get(backup), strays.includes(backup)));
}

/** Chooses the backups to list, oldest first. The bucket can hold more than the status has room for. */
function chooseListed(backups: readonly Backup[], outlooks: ReadonlyMap<Backup, Outlook>): Backup[] {
  // Years of monthly backups must not hide the requested backup from before a bad release.
  const requestedPlaces = Math.min(
    backups.filter((each) => !wasScheduled(each)).length,
    MAX_REQUESTED_BACKUPS,
  );
  const monthlyPlaces = MAX_LISTED_BACKUPS - RECENT_PLACES - requestedPlaces;

  // Frequent scheduled backups must not hide those that are monthly, were requested, have no expiry or precede a gap.
  const monthly = backups.filter((each) => outlooks.get(each)?.monthly).slice(0, monthlyPlaces);
  const notable = backups.filter((each) => !wasScheduled(each) || outlooks.get(each)?.expiresAt === NEVER);
  const beforeGaps = backups.filter((each) => outlooks.get(each)?.isKeptAfterGap);
  const recent = backups.slice(0, RECENT_PLACES);
  const byPriority = new Set([...monthly, ...notable, ...recent, ...beforeGaps, ...backups]);
  return [...byPriority].slice(0, MAX_LISTED_BACKUPS).sort(newestFirst).reverse();
}

/** Returns a backup's entry in the status. A backup that this class will not remove, such as another cluster's, shows no expiry. */
function asListedPoint(
  ctx: Context,
  backup: Backup,
  outlook: Outlook | undefined,
  isOfOtherTimeline: boolean,
): ListedPoint {
  const { id, database, dataTime, digests, trial } = backup;
  // A requested backup beyond the limit expires at LONG_AGO, which is not a date that the status can show.
  const expiresAt = Math.max(outlook?.expiresAt ?? NEVER, Date.parse(dataTime));
  return {
    name: BACKUP_PREFIX + id,
    kind: "Backup",
    providerId: firstIdOf(database),
    dataTime: rfc3339(Date.parse(dataTime)),
    bytes: digests.dump.bytes,
    ...(!wasScheduled(backup) && { requested: true }),
    ...(outlook?.monthly === "final" && { monthly: true }),
    ...(isOfOtherTimeline && { otherTimeline: true }),
    ...(!hasData(backup) && { empty: true }),
    ...(expiresAt !== NEVER && isSweptHere(ctx, backup) && { expiresAt: rfc3339(expiresAt) }),
    ...(trial &&
      {
        trial: trial.kind,
        [isVerified(backup) ? "verifiedAt" : "trialFailedAt"]: rfc3339(Date.parse(trial.time)),
      }),
  };
}

/**
 * Returns the backups outside the history of the resource's timeline or, for another database, of its latest. For
 * example, `orders` was recovered from Monday's backup. The lost database's backup from Tuesday then has rows that the
 * recovered database never had.
 */
function ofOtherTimelines(ctx: Context, backups: readonly Backup[]): Backup[] {
  return [...Map.groupBy(backups, ({ databaseKey }) => databaseKey)].flatMap(([key, group]) => {
    const timeline = key === ownKeyOf(ctx)
      ? ownTimeline(ctx)
      : latestTimeline(group.map(({ database }) => timelineOf(database)));
    return group.filter(({ database, dataTime, writtenAt }) =>
      !includes(timeline, timelineOf(database), plausibleTime(dataTime, writtenAt))
    );
  });
}

/** Returns whether the class removes a backup once it has expired. See `account/backups/expiry.ts`. */
function isSweptHere(
  { object, view }: Context,
  { id, cluster, series, databaseKey, database }: Backup,
): boolean {
  if (cluster !== view.clusterId || database.tags[TAG.className] !== view.class.name) return false;
  // Backups expire only if a server still has their database, or if a marker says that the operator purged it.
  if (view.isHeld?.(databaseKey)) return true;
  if (view.backups?.series?.some((each) => each.series === series && each.ended !== undefined)) return true;
  // Otherwise, the database is lost, and its backups may be the last copy. An unread server may still have the
  // database, so the status keeps its earlier answer until every server has been read.
  const stored = object.status?.restorePoints?.find(({ name }) => name === BACKUP_PREFIX + id);
  return view.predecessors === undefined && stored?.expiresAt !== undefined;
}

/** How long a backup stays. */
interface Outlook {
  /** The earliest time at which it can expire. */
  readonly expiresAt: number;
  readonly monthly: MonthlyChoice | undefined;
  readonly isKeptAfterGap: boolean;
}

/** Returns how long each backup stays. Those of earlier databases with the resource's name expire separately. */
function outlooksOf(ctx: Context, backups: readonly Backup[]): Map<Backup, Outlook> {
  const { object, view } = ctx;
  if (view.backups === undefined) return new Map();
  const { series = [], settings } = view.backups;
  const ownKey = ownKeyOf(ctx);
  return new Map([...Map.groupBy(backups, ({ databaseKey }) => databaseKey)].flatMap(([key, group]) => {
    const ended = series.filter(({ databaseKey, ended }) => databaseKey === key && ended !== undefined);
    const retention = {
      now: view.wallNow,
      settings,
      database: key === ownKey ? presentDatabase(ctx) : undefined,
      // The last good backups stay at any age, unless the user turned backups off or an earlier database was purged.
      keepsLast: key === ownKey ? backupPolicyOf(object) === "Scheduled" : ended.length === 0,
      ended,
    };
    return outlooksUnder(retention, group);
  }));
}

/**
 * Returns how long the backups of one database stay. A later backup or trial can still replace a provisional monthly
 * backup, so the status must not promise that it stays as long as a final one.
 */
function outlooksUnder(retention: Retention, backups: readonly Backup[]): [Backup, Outlook][] {
  const choices = monthlyBackups(backups, retention);
  const afterGaps = keptAfterGaps(backups, retention);
  return [...expiryTimes(backups, retention)].map(([backup, time]) => {
    const monthly = choices.get(backup);
    const mayGoSooner = monthly === "provisional" && time !== NEVER;
    const afterGap = afterGaps.get(backup) ?? LONG_AGO;
    const expiresAt = mayGoSooner
      ? Math.max(Date.parse(backup.dataTime) + retention.settings.monthlyAfterMs!, afterGap)
      : time;
    return [backup, { expiresAt, monthly, isKeptAfterGap: afterGap > retention.now }];
  });
}

/**
 * Returns whether dropping the database must wait until the bucket works. The *end marker* says that the drop was
 * deliberate. Without it, the database would seem lost, and the next resource with its name would await a recovery.
 */
export function awaitsEndMarker({ object, view: { backups } }: Context): boolean {
  if (backups === undefined) return false;
  if (backups.series === undefined) return true;
  const ownKey = ownKeyOf({ object });
  return backups.problem !== undefined && backups.series.some(({ databaseKey }) => databaseKey === ownKey);
}
