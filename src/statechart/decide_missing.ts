/**
 * Decisions for a recorded database that the provider says is not there (rules 7, 10 and 12; R7).
 *
 * @module
 */
import { lookAgain } from "./decide_account.ts";
import type { Decision } from "./decision.ts";
import { quote, quoteAll } from "./model/drift.ts";
import {
  absenceConfirmed,
  absenceSettledAt,
  isAccountConfirmed,
  isAccountVerifiedSince,
  isDeleteRequested,
  isOfAnotherAccount,
  isRefreshDue,
  LOOKUP_FIRST_MS,
  policiesOf,
  specOf,
  transitionalPollMs,
} from "./facts.ts";
import type { Knowledge } from "./knowledge.ts";
import { recentRecreateCount, recreationWaitMs } from "./model/recreation.ts";
import { no } from "./conditions.ts";
import { ACCOUNT_WAIT_MS, type View } from "./view.ts";
import { blockingDatabases } from "./decide_creation.ts";
import { every, type StatusReport } from "./decide_removal.ts";

/** An absence whose lookup is older than this, in milliseconds, is read again before it decides anything (S6). */
const ABSENCE_AGE_MS = 60_000;

/** Drifted, until the absence is certain; then a new incarnation. */
export function decideMissing(k: Knowledge, view: View): Decision {
  const id = k.object.status?.providerId ?? "";
  const gone = `Database ${quote(id)} was not found at the provider`;
  const missing = no("ExternalMissing", `${gone}. ${whatNext(k)}`);
  const said = { state: "Drifted" as const, ready: missing, synced: missing };
  const absentAt = k.observation?.sentAt ?? Number.NEGATIVE_INFINITY;
  const age = view.now - absentAt;
  // One that we removed ourselves (never available, failed) is not missing: the next incarnation may come.
  const elsewhere = isOfAnotherAccount(k, view, absentAt);
  if (isDeleteRequested(k, id) && !elsewhere) {
    const removed = no(
      "ExternalMissing",
      `Failed database ${quote(id)} was deleted. Creating a replacement.`,
    );
    const replacing = { state: "Creating" as const, ready: removed, synced: removed };
    if (isAccountConfirmed(k, view, absentAt)) return { ...replacing, step: "reincarnate" };
    return isAccountVerifiedSince(k, view, absentAt)
      ? { ...replacing, state: "Drifted", step: "confirm" }
      : { ...replacing, step: "wait", waitMs: ACCOUNT_WAIT_MS };
  }
  const lookup = k.lookup;
  // What was absent among many says nothing once they are back: that one may be back too (rule 12).
  const among = absentAt < view.massAbsenceOverAt;
  if (lookup === undefined || lookup.sentAt < absentAt || elsewhere || among || isRefreshDue(k)) {
    return { ...said, step: "confirm" };
  }
  const copies = blockingDatabases(k, view).map((d) => d.id).filter((each) => each !== id);
  if (copies.length > 0) {
    const verdict = no(
      "ExternalMissing",
      `Database ${
        quote(id)
      } is missing. Nothing is created because other databases carry this resource's tags: ${
        quoteAll(copies)
      }. ` +
        "To adopt one, set spec.providerId to its ID. A copy needs an administrator's grant in the class's spec.adoption.",
    );
    const reported = { ...said, ready: verdict, synced: verdict };
    return awaitGracePeriod(k, view, reported) ??
      every(absentAt, view.pollMs, undefined, view, reported, "confirm");
  }
  const settled = absenceSettledAt(k, view, id);
  if (lookup.sentAt < settled) {
    const everyMs = Math.min(Math.max(transitionalPollMs(k, view), 2_000), Math.max(settled - view.now, 0));
    return age >= everyMs ? { ...said, step: "confirm" } : { ...said, step: "wait", waitMs: everyMs - age };
  }
  const confirmed = absenceConfirmed(k.object);
  if (view.massAbsent && !confirmed) {
    const verdict = no(
      "MassAbsence",
      `Database ${
        quote(id)
      } and many others disappeared at once, so it is not recreated. Check the account, region and credentials. If it no longer exists, set the db.my.domain/confirm-absence annotation.`,
    );
    return { ...said, step: "idle", ready: verdict, synced: verdict };
  }
  const grace = awaitGracePeriod(k, view, said);
  if (grace !== undefined) return grace;
  if (policiesOf(k.object).missing === "Report") return { ...said, step: "idle" };
  // Rule 12 counts over a whole list: one that began after the absence was seen must have ended.
  if (view.roundAt < absentAt && !confirmed) return { ...said, step: "wait", waitMs: 5_000 };
  // A2: credentials that were changed under us show as absence first; the account must have said its name since.
  if (!isAccountConfirmed(k, view, absentAt)) {
    // It has said its name, but not shortly before: the absence is looked for again between two answers.
    return lookAgain(k, view, absentAt, said);
  }
  const wait = recreationWaitMs(k, view);
  if (wait > 0) {
    const again = no(
      "ExternalMissing",
      `${gone}. Recreation is delayed after repeated losses (${
        recentRecreateCount(k.object.status, view.wallNow)
      } before this one). Set the db.my.domain/reconcile annotation to recreate it now.`,
    );
    return { ...said, ready: again, synced: again, step: "wait", waitMs: wait };
  }
  // Not since the read: at a slow cloud with many to ask for, the lookup's turn alone comes later than that.
  if (view.now - lookup.sentAt > ABSENCE_AGE_MS) return { ...said, step: "confirm" };
  return { ...said, step: "reincarnate" };
}

/** What follows from the loss, or has to be done by a person. */
function whatNext({ object }: Knowledge): string {
  if (policiesOf(object).missing === "Recreate") {
    return "An empty replacement is created after the grace period, unless you set spec.onMissing to Report.";
  }
  const { providerId } = specOf(object);
  return providerId !== undefined
    ? "Restore it from a backup. The operator never recreates a database named in spec.providerId."
    : "Restore it from a backup, or set spec.onMissing to Recreate for a new, empty database.";
}

/**
 * Rereads a missing database at growing intervals. Returns `undefined` once a read sent after the grace period found
 * it missing. The period starts again after an operator restart, because the database may have returned in between.
 */
export function awaitGracePeriod(k: Knowledge, view: View, said: StatusReport): Decision | undefined {
  const readAt = k.observation?.sentAt ?? view.now;
  const since = Math.max(k.missingSince ?? readAt, view.accountSince);
  const end = since + view.missingGraceMs;
  if (readAt >= end) return undefined;
  const intervalMs = Math.min(Math.max(readAt - since, LOOKUP_FIRST_MS), view.pollMs);
  const waitMs = Math.min(readAt + intervalMs, end) - view.now;
  return waitMs > 0 ? { ...said, step: "wait", waitMs } : { ...said, step: "confirm" };
}
