/**
 * The deletion of one database (rule 9, S5): once its state allows it, said before it is sent, and in ever longer steps
 * where it does not help.
 *
 * @module
 */
import { type BackoffPolicy, exponentialMs } from "../util/backoff.ts";
import type { Decision } from "./decision.ts";
import { quote } from "./model/drift.ts";
import { isDeleteRequested, POLL_CAP_MS, specOf, transitionalPollMs } from "./facts.ts";
import type { ExternalState, Knowledge } from "./knowledge.ts";
import { isDeleteIntentRecorded, isSnapshotRecorded, snapshotOf } from "./model/snapshot.ts";
import { no } from "./conditions.ts";
import type { View } from "./view.ts";

/** What a deletion says whatever it does next. */
export type StatusReport = Pick<Decision, "state" | "ready" | "synced">;

/** First and longest wait before a delete that did not help is sent again. */
const FUTILE: BackoffPolicy = { baseMs: 5_000, capMs: 600_000 };
/** Accepted deletes without effect after which the status says so (as R6 for repairs). */
const FUTILE_TOLD = 3;

/** How long a state with an unknown name keeps a database from being deleted, in milliseconds. */
const STUCK_MS = 300_000;

/** Status writes that may fail before a removal is sent unsaid. */
const MAX_UNSAID = 3;

/** What is waited for while a database is in a transitional state. */
const AWAITED = {
  Deleting: "is already being deleted at the provider. Waiting for that to finish.",
  Modifying: "cannot be deleted during an update. Waiting for the update to finish.",
  Provisioning: "cannot be deleted during provisioning. Waiting for provisioning to finish.",
} as const;

function awaited({ unknownState, providerState }: ExternalState, state: keyof typeof AWAITED): string {
  return unknownState
    ? `is in the unrecognized state ${quote(providerState)}. Waiting up to five minutes before deleting it.`
    : AWAITED[state];
}

/**
 * Whether a database has been in a state with an unknown name for so long that it is tried to delete it all the same: a
 * provider that does not take that says so (L2).
 */
function isStuck(k: Knowledge, view: View, { unknownState }: ExternalState): boolean {
  return unknownState === true && view.now - (k.transitionalSince ?? view.now) >= STUCK_MS;
}

/** Deletes one database once its state allows it (`busy` is no error: Q4). */
export function removeOne(
  k: Knowledge,
  view: View,
  said: StatusReport,
  database: ExternalState,
  seenAt: number | undefined,
): Decision {
  const { state } = database;
  if (
    state === "Deleting" || state === "Provisioning" || state === "Modifying" && !isStuck(k, view, database)
  ) {
    // What we asked for goes its ordinary way and is no news (L4).
    const verdict = database.state === "Deleting" && isDeleteRequested(k, database.id)
      ? said.synced
      : no("Deleting", `Database ${quote(database.id)} ${awaited(database, state)}`);
    return every(seenAt, transitionalPollMs(k, view), undefined, view, {
      ...said,
      ready: verdict,
      synced: verdict,
    }, "confirm");
  }
  // Nothing is done, whoever holds it: it is said whatever the account says meanwhile (L4).
  const snapshot = snapshotOf(k.object, database);
  const held = heldBySpec(k, view, said, database, snapshot);
  if (held !== undefined) return held;
  const futile = afterFutile(k, view, said, database, seenAt, "confirm");
  if (futile !== undefined) return futile;
  // Said before it is sent, so that a restart takes the absence that follows for one that we asked for (rule 12).
  // A status that cannot be written holds no deletion up for long (L2).
  const unsaid = !isDeleteIntentRecorded(k, k.object, database.id) &&
    (k.attempts.report ?? 0) < MAX_UNSAID;
  // Rule 17: a snapshot that nobody can find again is none, so that its name must be written, however long that takes.
  const unnamed = snapshot !== undefined && !isSnapshotRecorded(k, k.object, snapshot);
  if (unsaid || unnamed) {
    return { ...said, step: "report", removing: database.id, finalSnapshot: snapshot };
  }
  return { ...said, step: "remove", database, finalSnapshot: snapshot };
}

/** What the spec itself holds back (D5), or asks for and cannot have (D7); only another spec helps. */
function heldBySpec(
  k: Knowledge,
  view: View,
  said: StatusReport,
  database: ExternalState,
  snapshot: string | undefined,
): Decision | undefined {
  const verdict = specOf(k.object).deletionProtection === true
    ? no(
      "DeletionProtected",
      `Cannot delete database ${
        quote(database.id)
      } because spec.deletionProtection is true. Set it to false, or set spec.deletionPolicy to Retain.`,
    )
    : snapshot !== undefined && view.provider?.snapshots !== true
    ? no(
      "SnapshotUnsupported",
      `Cannot delete database ${
        quote(database.id)
      } because the provider does not support final snapshots. Set spec.deletionPolicy to Delete or Retain.`,
    )
    : undefined;
  return verdict && { ...said, step: "idle", ready: verdict, synced: verdict };
}

/**
 * A delete that the provider accepted and that did not help is sent again in ever longer steps, with reads between, by
 * `look` (S5). `undefined` when it may be sent now.
 */
export function afterFutile(
  k: Knowledge,
  view: View,
  said: StatusReport,
  database: ExternalState,
  seenAt: number | undefined,
  look: "confirm" | "observe",
): Decision | undefined {
  const tries = k.removalTries[database.id] ?? 0;
  const askedAt = k.removals[database.id];
  if (tries === 0 || askedAt === undefined) return undefined;
  const waitMs = exponentialMs(FUTILE, tries - 1);
  if (view.now >= askedAt + waitMs) return undefined;
  const verdict = tries < FUTILE_TOLD ? said.synced : no(
    "DeleteFailed",
    `The provider accepted several requests to delete database ${
      quote(database.id)
    }, but it still exists. Check it at the provider.`,
  );
  const everyMs = Math.min(waitMs / 2, POLL_CAP_MS);
  return every(seenAt, everyMs, undefined, view, { ...said, ready: verdict, synced: verdict }, look);
}

/** A step each `everyMs` after `last`; never later than `settled`, so that the decisive one is sent as soon as it can be. */
export function every(
  last: number | undefined,
  everyMs: number,
  settled: number | undefined,
  view: View,
  said: StatusReport,
  step: "lookup" | "confirm" | "observe",
): Decision {
  if (last === undefined) return { ...said, step };
  const age = view.now - last;
  const due = settled !== undefined && last < settled && view.now >= settled;
  if (age >= everyMs || due) return { ...said, step };
  const left = everyMs - age;
  const waitMs = settled !== undefined && settled > view.now ? Math.min(left, settled - view.now) : left;
  return { ...said, step: "wait", waitMs, settling: settled !== undefined };
}
