/**
 * The deletion of one database (rule 9, S5): once its state allows it, said before it is sent, and in ever longer steps
 * where it does not help.
 *
 * @module
 */
import { type BackoffPolicy, growingMs } from "../util/backoff.ts";
import type { Decision } from "./decision.ts";
import { quote } from "./model/drift.ts";
import { isRemovalAsked, POLL_CAP_MS, specOf, transitionalPollMs } from "./facts.ts";
import type { ExternalState, Knowledge } from "./knowledge.ts";
import { isRemovalSaid, isSnapshotSaid, snapshotOf } from "./model/snapshot.ts";
import { no } from "./conditions.ts";
import type { View } from "./view.ts";

/** What a deletion says whatever it does next. */
export type Said = Pick<Decision, "state" | "ready" | "synced">;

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
  Deleting: "is being deleted at the provider; waiting for its end",
  Modifying: "is modifying at the provider and cannot be deleted yet; waiting",
  Provisioning: "is provisioning at the provider and cannot be deleted yet; waiting",
} as const;

function awaited({ unknownState, providerState }: ExternalState, state: keyof typeof AWAITED): string {
  return unknownState
    ? `is ${quote(providerState)} at the provider, a state in which nothing is known to be deleted; waiting`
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
  said: Said,
  database: ExternalState,
  seenAt: number | undefined,
): Decision {
  const { state } = database;
  if (
    state === "Deleting" || state === "Provisioning" || state === "Modifying" && !isStuck(k, view, database)
  ) {
    // What we asked for goes its ordinary way and is no news (L4).
    const verdict = database.state === "Deleting" && isRemovalAsked(k, database.id)
      ? said.synced
      : no("Deleting", `The database ${quote(database.id)} ${awaited(database, state)}`);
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
  const unsaid = !isRemovalSaid(k, k.object, database.id) &&
    (k.attempts.report ?? 0) < MAX_UNSAID;
  // Rule 17: a snapshot that nobody can find again is none, so that its name must be written, however long that takes.
  const unnamed = snapshot !== undefined && !isSnapshotSaid(k, k.object, snapshot);
  if (unsaid || unnamed) {
    return { ...said, step: "report", removing: database.id, finalSnapshot: snapshot };
  }
  return { ...said, step: "remove", database, finalSnapshot: snapshot };
}

/** What the spec itself holds back (D5), or asks for and cannot have (D7); only another spec helps. */
function heldBySpec(
  k: Knowledge,
  view: View,
  said: Said,
  database: ExternalState,
  snapshot: string | undefined,
): Decision | undefined {
  const verdict = specOf(k.object).deletionProtection === true
    ? no(
      "DeletionProtected",
      `The database ${
        quote(database.id)
      } is not deleted, as spec.deletionProtection is true: set it to false, or ` +
        "set deletionPolicy to Retain",
    )
    : snapshot !== undefined && view.provider?.snapshots !== true
    ? no(
      "SnapshotUnsupported",
      `The database ${
        quote(database.id)
      } is not deleted, as deletionPolicy is Snapshot and the provider takes no final ` +
        "snapshots: set it to Delete or Retain",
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
  said: Said,
  database: ExternalState,
  seenAt: number | undefined,
  look: "confirm" | "observe",
): Decision | undefined {
  const tries = k.removalTries[database.id] ?? 0;
  const askedAt = k.removals[database.id];
  if (tries === 0 || askedAt === undefined) return undefined;
  const waitMs = growingMs(FUTILE, tries - 1);
  if (view.now >= askedAt + waitMs) return undefined;
  const verdict = tries < FUTILE_TOLD ? said.synced : no(
    "DeleteFailed",
    `The provider accepts the deletion of the database ${
      quote(database.id)
    } again and again without effect; ` +
      "look at it at the provider",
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
  said: Said,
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
