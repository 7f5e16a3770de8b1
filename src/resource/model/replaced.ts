/**
 * How long the data that a restore or a move has taken out of service is kept.
 *
 * @module
 */
import { parseDuration } from "../../api/duration.ts";
import { MIN_REPLACED_WINDOW, replacedWindow } from "../../api/replaced_window.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import type { Database, ReplacedDatabase, TransferRecord } from "../../providers/provider.ts";
import { deletionPolicyOf } from "./policies.ts";
import { recoveryWindowOf } from "./recovery_window.ts";
import { specOf } from "./spec.ts";

/** Returns how long the current policies keep replaced data, in seconds, or `undefined` if they never purge it. */
export function replacedWindowSeconds(object: ExternalDatabase): number | undefined {
  const policies = { deletionPolicy: deletionPolicyOf(object), recoveryWindow: recoveryWindowOf(object) };
  const window = replacedWindow(specOf(object), policies);
  return window === undefined ? undefined : parseDuration(window) / 1_000;
}

/**
 * Returns the age at which a replaced database is purged, in seconds, or `undefined` if it is kept. A later change
 * of the policies can lengthen the window that the restore promised, but never shortens it.
 */
export function purgeAgeOf(
  object: ExternalDatabase,
  { recreatedAt }: TransferRecord,
  { windowSeconds, replacedAt }: ReplacedDatabase,
): number | undefined {
  if (isBefore(replacedAt, recreatedAt)) return undefined;
  const current = replacedWindowSeconds(object);
  return windowSeconds === undefined || current === undefined ? undefined : Math.max(windowSeconds, current);
}

/** Returns the oldest replaced database whose window has ended. */
export function dueReplaced(
  object: ExternalDatabase,
  database: Database | undefined,
): ReplacedDatabase | undefined {
  const record = database?.transfers;
  return record?.replaced.find((each) => each.ageSeconds >= (purgeAgeOf(object, record, each) ?? Infinity));
}

/** Returns whether a move's old database has data from before someone dropped its successor and created it again. */
export function predatesRecreation({ transfers: old }: Database, { transfers }: Database): boolean {
  return isBefore(old?.replaced[0]?.replacedAt ?? old?.left?.time, transfers?.recreatedAt);
}

function isBefore(dataTime: string | undefined, recreatedAt: string | undefined): boolean {
  return dataTime !== undefined && recreatedAt !== undefined &&
    Date.parse(dataTime) <= Date.parse(recreatedAt);
}

/** Returns for how many more seconds a deletion must keep the database, because its replaced data goes with it. */
export function promisedSeconds(
  database: Database | undefined,
  leftBehind: readonly Database[] = [],
): number {
  const least = parseDuration(MIN_REPLACED_WINDOW) / 1_000;
  const remaining = [database, ...leftBehind].flatMap((each) => each?.transfers?.replaced ?? [])
    .map(({ windowSeconds = least, ageSeconds }) => windowSeconds - ageSeconds);
  // On an earlier server, the status gives replaced data the expiry of the database that was left with it.
  const listed = leftBehind.map(({ transfers, lock }) =>
    transfers?.replaced.length ? lock?.remainingSeconds ?? 0 : 0
  );
  return Math.ceil(Math.max(0, ...remaining, ...listed));
}

/**
 * Returns whether the database that a move has left behind must outlast its window: the resource has since been
 * retained or protected, or its new database may be lost.
 */
export function keepsOldDatabase(object: ExternalDatabase): boolean {
  const { policies, conditions } = object.status ?? {};
  const isReady = conditions?.some(({ type, status }) => type === "Ready" && status === "True");
  return !isReady || replacedWindow(specOf(object), policies) === undefined;
}
