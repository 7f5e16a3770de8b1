/**
 * Determines whether a response came from the provider account that holds the database. The credentials can
 * switch to another account at any time.
 *
 * In the wrong account, every database seems to be missing, and the operator would create duplicates there. So the
 * operator trusts "not found" only if the credentials were verified both before and after the request.
 *
 * @module
 */
import { serverOf } from "../../api/provider_id.ts";
import { quote } from "../../util/text.ts";
import { type ConditionValue, no } from "../conditions/condition.ts";
import type { Context } from "../context.ts";
import { MAX_ACCOUNT_CHECK_GAP_MS, type View } from "../view.ts";

/**
 * Returns the provider account that holds the database, or that received a create with an unknown outcome.
 */
export function expectedAccount({ log }: Context): string | undefined {
  return log.account ?? log.unrecorded?.account;
}

/** Returns whether the credentials are for an account other than `account`. */
export function isOtherAccount({ provider }: View, account: string | undefined): boolean {
  return account !== undefined && provider?.account !== undefined && provider.account !== account;
}

/**
 * Returns whether a listed server has accepted the operator's own delete. No check of the account needs to follow:
 * each query checks the server's identity, so its answer about the database cannot come from another account.
 */
export function wasDeletedOnServer({ object, log, view }: Context): boolean {
  const id = object.status?.providerId;
  if (id === undefined || log.sent("delete", id)?.outcome !== "accepted") return false;
  return view.servers?.some(({ identity }) => identity === serverOf(id)) === true;
}

/** Returns whether the provider confirmed at or after `at` that the credentials belong to `account`. */
export function isAccountVerifiedSince(view: View, account: string | undefined, at: number): boolean {
  return view.provider?.account === account && view.accountCheckedAt >= at;
}

/**
 * Returns whether a request sent at `at` reached the provider account `account`. That requires the
 * credentials to have been verified shortly before the request and again after it.
 */
export function isAccountConfirmed(view: View, account: string | undefined, at: number): boolean {
  return account === undefined ||
    (isAccountVerifiedSince(view, account, at) &&
      view.accountCheckTimes.some((time) => time <= at && time >= at - MAX_ACCOUNT_CHECK_GAP_MS));
}

/**
 * Returns whether the credentials moved to another account after a create whose database ID is not in the
 * status yet.
 */
export function isCreatedElsewhere({ log: { unrecorded, uncertainSince }, view }: Context): boolean {
  if (unrecorded === undefined || !isOtherAccount(view, unrecorded.account)) return false;
  const previous = view.previousAccount;
  // The create went to the earlier account if the database was seen there, or if the credentials still led there after
  // the request had ended.
  return unrecorded.seen || (previous?.account === unrecorded.account && previous.sentAt >= uncertainSince);
}

/** Returns the condition for credentials that are not for `account`. */
export function accountConflict(view: View, account = ""): ConditionValue {
  return no(
    "Conflict",
    `The provider credentials are for account ${quote(view.provider?.account ?? "")}, but this resource ` +
      `uses account ${quote(account)}. Ask an administrator to restore the credentials for the resource's ` +
      "account.",
  );
}
