/**
 * Decisions for a CR that is being deleted (rules 13 to 16; S2, S4).
 *
 * @module
 */
import { ANNOTATION, TAG } from "../api/constants.ts";
import { classlessDeletion, forbiddenDeletion } from "./class_view.ts";
import { boundReadiness } from "./decide_binding.ts";
import type { ConditionValue, Decision, ReleaseCause } from "./decision.ts";
import { strayOf, strayRereadMs } from "./decide_conflict.ts";
import { every, removeOne, type StatusReport } from "./decide_removal.ts";
import { quote } from "./model/drift.ts";
import {
  absenceConfirmed,
  absenceSettledAt,
  accountDiffers,
  isAccountConfirmed,
  isAccountVerifiedSince,
  isBeingRemoved,
  isDeleteRequested,
  isManagementKnown,
  isObserveOnly,
  isOfAnotherAccount,
  isReadDue,
  isUnseen,
  lookUpAgainMs,
  ownership,
  policiesOf,
  POLL_CAP_MS,
  presentDatabase,
  repointingSettlesInMs,
  settledAt,
  specOf,
  transitionalPollMs,
  unrecordedDatabase,
} from "./facts.ts";
import type { Knowledge } from "./knowledge.ts";
import { recordFound } from "./record_found.ts";
import { hasFinalizer } from "./model/resource.ts";
import { listedReadiness, no, unavailableReason, unknownWithError } from "./conditions.ts";
import { ACCOUNT_WAIT_MS, type View } from "./view.ts";
import { decideSwitchover } from "./decide_switchover.ts";
import { candidates, taggedDatabases } from "./model/ownership.ts";
import { unprovenOwnership } from "./decide_creation.ts";
import { lookAgain } from "./decide_account.ts";
import { awaitGracePeriod } from "./decide_missing.ts";

/** Deleting, until the owned database is gone or retained; then Finalized. */
export function decideDeletion(k: Knowledge, view: View): Decision {
  const { object } = k;
  const deleting = no("Deleting", "Deleting the database.");
  const said = { state: "Deleting" as const, ready: deleting, synced: deleting };
  if (!hasFinalizer(object)) {
    return { ...said, state: "Finalized", step: "end", database: presentDatabase(k) };
  }
  const release = (cause: ReleaseCause): Decision => ({
    ...said,
    step: "release",
    cause,
    database: presentDatabase(k),
  });
  const forbidden = forbiddenDeletion(object);
  if (forbidden !== undefined && object.status?.providerId !== undefined) {
    const verdict = no("NotAllowed", `Deletion is blocked. ${forbidden}`);
    return { ...said, step: "idle", ready: verdict, synced: verdict };
  }
  // Rule 16: the documented way out, whatever the cloud says.
  if (object.metadata.annotations?.[ANNOTATION.abandon] === object.metadata.uid) return release("abandon");
  // D4: what only observes leaves everything as it is. A pause holds it as it holds all others.
  if (isObserveOnly(object) && !specOf(object).paused) return release("observeOnly");
  const created = unrecordedDatabase(k);
  if (created !== undefined && created.state !== "Deleting") {
    return { ...said, step: "record", database: created }; // rule 6 holds here too: a crash must not lose the id
  }
  if (specOf(object).paused) {
    const paused = no(
      "Paused",
      "Deletion is paused. Set spec.paused to false to resume.",
    );
    const step = isReadDue(k) ? "confirm" : "idle";
    const ready = boundReadiness(k, view, listedReadiness(k, view, paused), paused);
    return { ...said, step, ready, synced: paused };
  }
  // Rule 15, "at once": no create was ever sent for it, or every one was refused by a definite answer.
  if (neverCreated(k)) return release("neverCreated");
  const unmet = unknownPolicy(k);
  if (unmet !== undefined) return { ...said, step: "idle", ready: unmet, synced: unmet };
  const classless = classlessDeletion(object, view);
  if (classless !== undefined) {
    return { ...said, step: "idle", ready: classless, synced: classless, quiet: view.class?.loading };
  }
  if (view.provider === undefined) {
    const why = view.providerError ?? "no response yet";
    const verdict = unknownWithError(unavailableReason(view), "Deletion is waiting for the provider", why);
    const quiet = view.providerError === undefined; // asked a moment ago: a restart alone is no news (S5)
    return { ...said, step: "idle", ready: verdict, synced: verdict, quiet };
  }
  if (accountDiffers(k, view)) return underAnother(k, view, said, "the database is in");
  if (object.status?.providerId === undefined) {
    const unresolved = resolveOwnership(k, view, said);
    if (unresolved !== undefined) return unresolved;
  }
  const waitMs = repointingSettlesInMs(k, view);
  if (waitMs > 0) return { ...said, step: "wait", waitMs };
  if (isUnseen(k)) return { ...said, step: "confirm" };
  if (strayOf(k, view) !== undefined) {
    if (isReadDue(k)) return { ...said, step: "confirm" };
    if (object.status?.observeOnly && object.status.repointingTo === undefined) {
      // An adoption with an unknown outcome can still write its tags.
      const settled = settledAt(k, view);
      const readAt = k.observation?.sentAt ?? view.now;
      return readAt >= settled
        ? release("observeOnly")
        : every(readAt, POLL_CAP_MS, settled, view, said, "confirm");
    }
  }
  const switchover = decideSwitchover(k, view);
  if (switchover !== undefined) return switchover;
  return policiesOf(object).deletion === "Retain" || k.crdTerminating
    ? retain(k, view, said, release)
    : remove(k, view, said, release);
}

/** Records the owned database, because only a recorded database is deleted or retained. Returns `undefined` if there is none. */
function resolveOwnership(k: Knowledge, view: View, said: StatusReport): Decision | undefined {
  const found = candidates(k.object, taggedDatabases(k, view));
  const live = found.find((d) => d.state !== "Deleting");
  const lookedAt = k.lookup?.sentAt ?? view.now;
  if (found.length === 0) return undefined;
  if (live === undefined) {
    return every(lookedAt, transitionalPollMs(k, view), undefined, view, said, "lookup");
  }
  if (found.length > 1) {
    const verdict = unprovenOwnership(found);
    return every(
      lookedAt,
      view.pollMs,
      undefined,
      view,
      { ...said, ready: verdict, synced: verdict },
      "lookup",
    );
  }
  // Another account can hold a copy with the same tags.
  if (!isAccountConfirmed(k, view, lookedAt)) return lookAgain(k, view, lookedAt, said, "lookup");
  return recordFound(k, view, live, said, "Deleting");
}

/** Deletion waits for a person, or for the account: another's words say nothing of what is in it (A2). */
function underAnother(k: Knowledge, view: View, said: StatusReport, what: string): Decision {
  const verdict = no(
    "Conflict",
    `Deletion is blocked. The credentials are for account ${
      quote(view.provider?.account ?? "")
    }, but ${what} account ${quote(k.account ?? "")}. Restore the credentials for that account.`,
  );
  return { ...said, step: "wait", waitMs: 30_000, ready: verdict, synced: verdict };
}

/**
 * No account is recorded that holds it, and a create of unknown outcome was sent, or its record was refused: what that
 * create brought is in the account that was last heard of then, whose word alone counts (rule 15, A2).
 */
function heldByCreate(k: Knowledge, view: View, said: StatusReport, lookedAt: number): Decision | undefined {
  const account = k.seenUnder ?? k.unknownUnder;
  if (k.account !== undefined || account === undefined || Object.keys(k.removals).length > 0) {
    return undefined;
  }
  const under = { ...k, account };
  if (accountDiffers(under, view)) {
    return underAnother(under, view, said, "an unconfirmed create request was sent to");
  }
  return heldBack(under, view, said, undefined, lookedAt);
}

type Release = (cause: ReleaseCause) => Decision;

function neverCreated(k: Knowledge): boolean {
  return k.bornHere && !k.mayExist && k.unknownSince === undefined && k.observation === undefined;
}

/** What is not known to be allowed is not done: a policy of another build's schema must be met. */
function unknownPolicy({ object }: Knowledge): ConditionValue | undefined {
  const { deletion } = policiesOf(object);
  if (!isManagementKnown(object)) {
    return no(
      "InvalidSpec",
      `Deletion is blocked because spec.managementPolicy ${
        quote(String(specOf(object).managementPolicy))
      } is not supported. Set it to Full or ObserveOnly.`,
    );
  }
  if (deletion === "Delete" || deletion === "Retain" || deletion === "Snapshot") return undefined;
  return no(
    "InvalidSpec",
    `Deletion is blocked because spec.deletionPolicy ${
      quote(String(deletion))
    } is not supported. Set it to Delete, Retain or Snapshot.`,
  );
}

/** Retain: an unknown create is resolved first, then what was found is tagged, then the finalizer goes (rule 16). */
function retain(k: Knowledge, view: View, said: StatusReport, release: Release): Decision {
  const id = k.object.status?.providerId;
  // One that is not there could not be marked: that it is gone must be as sure as for a deletion.
  const absentAt = k.observation?.kind === "absent" ? k.observation.sentAt : undefined;
  if (id !== undefined && absentAt !== undefined) {
    // A status that was edited names what is gone while lists do not show yet what is to be marked (S2).
    const sure = Math.max(absenceSettledAt(k, view, id), absentAt);
    if ((k.lookup?.sentAt ?? Number.NEGATIVE_INFINITY) < sure) {
      return every(k.lookup?.sentAt, lookUpAgainMs(view, sure), sure, view, said, "confirm");
    }
    if (k.retained) {
      if (absentAt < view.massAbsenceOverAt) return { ...said, step: "retain" };
      const held = heldBack(k, view, said, id, absentAt);
      if (held !== undefined) return held;
    }
  }
  if (k.retained) return release(k.crdTerminating ? "crdDeleted" : "retain");
  if (id === undefined) {
    const settled = settledAt(k, view);
    if (k.lookup !== undefined && k.lookup.sentAt >= settled) {
      return heldByCreate(k, view, said, k.lookup.sentAt) ??
        heldBack(k, view, said, undefined, k.lookup.sentAt) ??
        release(k.crdTerminating ? "crdDeleted" : "retain");
    }
    return every(k.lookup?.sentAt, lookUpAgainMs(view, settled), settled, view, said, "lookup");
  }
  const keeping = no("Deleting", "Keeping the database and tagging it as retained.");
  return { ...said, step: "retain", ready: keeping, synced: keeping };
}

function remove(k: Knowledge, view: View, said: StatusReport, release: Release): Decision {
  const id = k.object.status?.providerId;
  const recorded = presentDatabase(k);
  if (recorded !== undefined && recorded.id === id) {
    // A list that misses it is a reason to read it (rule 10), however long a refused delete backs off (L2).
    if (isReadDue(k)) return { ...said, step: "confirm" };
    if (ownership(k, recorded, view) !== "ours") {
      const verdict = no(
        "Conflict",
        `Cannot delete database ${
          quote(recorded.id)
        } because it does not have this resource's tags. Restore its ${TAG.uid} tag, or annotate the resource with ${ANNOTATION.abandon}=${k.object.metadata.uid} to remove it and keep the database.`,
      );
      // Its tags may be mended, or it is gone, and then the deletion goes on (L2).
      const stuck = { ...said, ready: verdict, synced: verdict };
      return every(k.observation?.sentAt, strayRereadMs(k), undefined, view, stuck, "confirm");
    }
    return removeOne(k, view, said, recorded, k.observation?.sentAt);
  }
  const asked = id !== undefined && isDeleteRequested(k, id);
  if (id !== undefined && k.observation === undefined) {
    // Never read here: what is to be removed is seen first. Asked for already: await its absence.
    return asked
      ? every(k.removals[id], transitionalPollMs(k, view), undefined, view, said, "confirm")
      : { ...said, step: "confirm" };
  }
  const absentAt = k.observation?.kind === "absent" ? k.observation.sentAt : Number.NEGATIVE_INFINITY;
  const lookup = k.lookup;
  const again = id === undefined ? "lookup" as const : "confirm" as const;
  // Without an id (never recorded, or its status was wiped) the lookup alone is what an account said.
  const saidAt = id === undefined ? lookup?.sentAt ?? absentAt : absentAt;
  const elsewhere = isOfAnotherAccount(k, view, saidAt);
  // What was absent among many says nothing once they are back: that one may be back too (rule 12).
  const among = id !== undefined && !asked && absentAt < view.massAbsenceOverAt;
  if (lookup === undefined || lookup.sentAt < absentAt || elsewhere || among) return { ...said, step: again };
  if (lookup.found.some((d) => d.id === id || isBeingRemoved(k, d.id, view))) {
    return every(lookup.sentAt, transitionalPollMs(k, view), undefined, view, said, again);
  }
  const settled = absenceSettledAt(k, view, id);
  if (lookup.sentAt < settled) {
    const verdict = no(
      "Deleting",
      "The database was not found. Waiting until no earlier request can still take effect.",
    );
    return every(
      lookup.sentAt,
      lookUpAgainMs(view, settled),
      settled,
      view,
      { ...said, ready: verdict, synced: verdict },
      again,
    );
  }
  return heldByCreate(k, view, said, lookup.sentAt) ??
    heldBack(k, view, said, id, saidAt, lookup.sentAt) ?? release("deleted");
}

/** Why an absence does not let the finalizer go yet: many are absent (rule 12), or the account is not sure (S4). */
function heldBack(
  k: Knowledge,
  view: View,
  said: StatusReport,
  id: string | undefined,
  absentAt: number,
  lookedAt: number = absentAt,
): Decision | undefined {
  // Rule 12: no finalizer goes on an absence that nobody asked for while many are absent.
  if (id !== undefined && !isDeleteRequested(k, id) && !absenceConfirmed(k.object)) {
    if (view.massAbsence) {
      const verdict = no(
        "MassAbsence",
        "Deletion is blocked because many databases in the account disappeared at once. Check the account, region and credentials. If the database no longer exists, set the db.my.domain/confirm-absence annotation.",
      );
      return { ...said, step: "idle", ready: verdict, synced: verdict };
    }
    if (view.roundAt < absentAt) return { ...said, step: "wait", waitMs: 5_000 };
  }
  if (id !== undefined && !isDeleteRequested(k, id)) {
    const verdict = no(
      "Deleting",
      `Database ${
        quote(id)
      } is missing, but the operator did not delete it. Waiting for the grace period in case it returns.`,
    );
    const grace = awaitGracePeriod(k, view, { ...said, ready: verdict, synced: verdict });
    if (grace !== undefined) return grace;
  }
  // S4: the absence counts only under the account that holds the database, as it said after the absence was seen (A2);
  // also where we asked for it, for a delete that answers "not found" proves nothing under another account.
  // So does the lookup that followed: credentials may have changed between the two.
  const unsure = [absentAt, lookedAt].find((at) => !isAccountConfirmed(k, view, at));
  if (unsure !== undefined) {
    if (isAccountVerifiedSince(k, view, unsure)) {
      return { ...said, step: id === undefined ? "lookup" : "confirm" }; // between two answers this time
    }
    const unheard = view.providerError ??
      (view.provider?.account === undefined ? "the response has no account ID" : undefined);
    const verdict = unheard === undefined ? said.synced : unknownWithError(
      "ProviderUnavailable",
      "Deletion is waiting for the provider to confirm the account",
      unheard,
    );
    return { ...said, step: "wait", waitMs: ACCOUNT_WAIT_MS, ready: verdict, synced: verdict };
  }
  return undefined;
}
