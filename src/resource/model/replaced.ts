/**
 * Gathers the facts from which `kept_until.ts` decides when replaced data may be purged.
 *
 * A restore keeps the data that it replaces, so that the restore can be undone. A move keeps the old database. Both
 * stay for a *window*, which is the resource's recovery window, but at least a day. With deletion protection, or a
 * deletion policy other than `Delete`, they have no window and never expire.
 *
 * @module
 */
import { parseDuration } from "../../api/duration.ts";
import { MIN_REPLACED_WINDOW, replacedWindow } from "../../api/replaced_window.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import type { Database, ReplacedDatabase, TransferRecord } from "../../providers/provider.ts";
import { storedCondition } from "../conditions/condition.ts";
import { type Expiry, keptUntil, type ResourceFacts } from "./kept_until.ts";
import { deletionPolicyOf } from "./policies.ts";
import { recoveryWindowOf } from "./recovery_window.ts";
import { specOf } from "./spec.ts";

/** Returns how long the current policies keep replaced data, in seconds, or `undefined` if they never purge it. */
export function replacedWindowSeconds(object: ExternalDatabase): number | undefined {
  const policies = { deletionPolicy: deletionPolicyOf(object), recoveryWindow: recoveryWindowOf(object) };
  return secondsOf(replacedWindow(specOf(object), policies));
}

/** Returns the input for `keptUntil` as if the resource were Ready. The status shows the resulting expiry. */
export function factsWhenReady(object: ExternalDatabase): ResourceFacts {
  return { windowSeconds: replacedWindowSeconds(object), isReady: true };
}

/**
 * Returns a resource's readiness, and how long it keeps replaced data. It takes the class's defaults from
 * `status.policies`, so the caller does not need the class.
 */
export function publishedFacts(object: ExternalDatabase): ResourceFacts {
  return {
    windowSeconds: secondsOf(replacedWindow(specOf(object), object.status?.policies)),
    isReady: isReady(object),
  };
}

function secondsOf(window: string | undefined): number | undefined {
  return window === undefined ? undefined : parseDuration(window) / 1_000;
}

function isReady(object: ExternalDatabase): boolean {
  return storedCondition(object, "Ready")?.status === "True";
}

/** Returns until when one of a record's replaced databases is kept. */
export function replacedExpiry(
  { recreatedAt }: TransferRecord,
  replaced: ReplacedDatabase,
  resource: ResourceFacts,
): Expiry {
  // Someone has since dropped the live database and created it again, so the replaced data may be the last good data.
  const successor = isBefore(replaced.replacedAt, recreatedAt) ? "recreatedByHand" : "inService";
  return keptUntil({ replaced, successor, resource });
}

/** Returns the oldest replaced database whose window has ended. */
export function dueReplaced(
  object: ExternalDatabase,
  database: Database | undefined,
): ReplacedDatabase | undefined {
  const record = database?.transfers;
  if (!record?.replaced.length) return undefined;
  const resource = { windowSeconds: replacedWindowSeconds(object), isReady: isReady(object) };
  return record.replaced.find((each) => replacedExpiry(record, each, resource).isDue);
}

/** Returns whether a move's old database has data from before someone dropped its successor and created it again. */
export function predatesRecreation({ transfers: old }: Database, { transfers }: Database): boolean {
  return isBefore(old?.replaced[0]?.replacedAt ?? old?.left?.time, transfers?.recreatedAt);
}

function isBefore(dataTime: string | undefined, recreatedAt: string | undefined): boolean {
  return dataTime !== undefined && recreatedAt !== undefined &&
    Date.parse(dataTime) <= Date.parse(recreatedAt);
}

/**
 * Returns for how many more seconds a deletion must keep the database. Its purge also drops its replaced data, even
 * on earlier servers. A deletion with `recoveryWindow: 0s` would otherwise drop data that a restore promised to keep.
 */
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
