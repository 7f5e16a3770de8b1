/**
 * Decisions for a CR with a `providerId`: provisioning, in step, drifted, failed, missing (rules 7 to 12).
 *
 * @module
 */
import type { Decision } from "./decision.ts";
import { decideStray, strayOf } from "./decide_conflict.ts";
import { decideMissing } from "./decide_missing.ts";
import { afterFutile } from "./decide_removal.ts";
import { describeChange, type Drift, driftOf, isEmpty, quote } from "./model/drift.ts";
import {
  everAvailable,
  isDeleteRequested,
  isRefreshDue,
  isUnseen,
  ownership,
  policiesOf,
  pollMs,
  presentDatabase,
  transitionalPollMs,
} from "./facts.ts";
import type { ExternalState, Knowledge } from "./knowledge.ts";
import { reconcileDue } from "./model/resource.ts";
import { permitted } from "./model/update_attempts.ts";
import { isDeleteIntentRecorded } from "./model/snapshot.ts";
import {
  failureCondition,
  isUnread,
  lastReady,
  no,
  readiness,
  unknown,
  unknownWithError,
  UNREAD,
  UNREAD_PERIODS,
} from "./conditions.ts";
import type { View } from "./view.ts";
import type { Reason, TopState } from "./vocabulary.ts";
import { repointTarget } from "./model/ownership.ts";

/** Databases in a row that may fail before they were ever available (rule 7). */
export const MAX_PROVISIONING_FAILURES = 3;

/** A state with an unknown name is read by itself after a twentieth of its age, until the list does so as often. */
const LASTING_PARTS = 20;

/** Creating, Available or Drifted. */
export function decideObserved(k: Knowledge, view: View): Decision {
  if (k.observation?.kind === "absent" && k.observation.id === k.object.status?.providerId) {
    return decideMissing(k, view);
  }
  const database = presentDatabase(k);
  if (database === undefined) return unobserved(k, view);
  const sentAt = k.observation?.sentAt ?? Number.NEGATIVE_INFINITY;
  const stale = staleSpec(k, view);
  const unlisted = k.unlistedAt !== undefined && k.unlistedAt > sentAt;
  if (stale || isRefreshDue(k) || unlisted) return observe(k, view, top(k));
  const stray = strayOf(k, view);
  if (stray !== undefined) return decideStray(k, stray);
  if (ownership(k, database, view) !== "ours") {
    const verdict = no(
      "Conflict",
      `Database ${
        quote(database.id)
      } is tagged with another cluster's ID. If it belongs to this cluster, start the operator with that ID as --cluster-id.`,
    );
    return { state: "Drifted", step: "idle", ready: verdict, synced: verdict };
  }
  switch (database.state) {
    case "Provisioning": {
      const begun = no("Creating", `Database ${quote(database.id)} is being provisioned.`);
      return poll(k, view, "Creating", { ready: begun, synced: begun });
    }
    case "Deleting": {
      if (isDeleteRequested(k, database.id)) {
        const replaced = no(
          "ProvisioningFailed",
          `Deleting failed database ${quote(database.id)}.`,
        );
        return poll(k, view, "Creating", { ready: replaced, synced: replaced });
      }
      const leaving = `Database ${quote(database.id)} is being deleted at the provider.`;
      const gone = no("ExternalMissing", leaving);
      return poll(k, view, "Drifted", { ready: gone, synced: gone });
    }
    case "Failed":
      return failed(k, view, database);
    default:
      return serving(k, view, database);
  }
}

/**
 * Whether the spec was changed since the database was last looked at, and that is too long ago to judge it by. Once a read
 * for it failed, the generation is told, but not that the database is as that asks.
 */
export function staleSpec(k: Knowledge, view: View): boolean {
  const sentAt = k.observation?.sentAt ?? Number.NEGATIVE_INFINITY;
  const edited = k.object.status?.observedGeneration !== k.object.metadata.generation;
  const failed = sentAt < (k.failures.observe?.until ?? Number.NEGATIVE_INFINITY); // and nothing was seen since
  return (edited || failed) && view.now - sentAt > view.cacheTtlMs;
}

/** After a restart: the observer's first list brings what a single read need not. */
export function unobserved(k: Knowledge, view: View): Decision {
  const { status, metadata } = k.object;
  const transitional = status?.state !== "Available" || status.observedGeneration !== metadata.generation;
  const unlisted = k.unlistedAt !== undefined;
  const last = status?.conditions?.find((c) => c.type === "Synced");
  // F4: what a crash said of it is over as soon as it is read.
  const crashed = last === undefined || last.reason === "ActorFailed" ||
    lastReady(k)?.reason === "ActorFailed";
  // One of an older spec says nothing of this: it was written against a copy of before, and is not to be said anew.
  const old = (last?.observedGeneration ?? metadata.generation) !== metadata.generation;
  if (transitional || unlisted || crashed || old || isRefreshDue(k) || isUnseen(k)) {
    return observe(k, view, top(k));
  }
  // A status never says more than was seen: until the list comes, the last word stands.
  return idle(k, view, "Available", {
    ready: readiness(
      k,
      view,
      lastReady(k) ??
        unknown("ProviderUnavailable", "The database has not been read since the operator started."),
    ),
    synced: unreadable(k, view) ??
      { status: last.status, reason: last.reason as Reason, message: last.message },
  });
}

const IN_STEP = "The database matches the spec.";
const PROTECTED_HERE =
  "Only the operator enforces deletion protection, because the provider does not support it.";

function failed(k: Knowledge, view: View, database: ExternalState): Decision {
  const id = quote(database.id);
  if (everAvailable(k)) {
    const verdict = no(
      "DatabaseFailed",
      `Database ${id} has failed. It may hold data, so the operator does not replace it. Repair it at the provider.`,
    );
    return idle(k, view, "Drifted", { ready: verdict, synced: verdict });
  }
  const { status, metadata } = k.object;
  const failures = status?.provisioningFailures ?? 0;
  const last = failures + 1 >= MAX_PROVISIONING_FAILURES;
  const next = last
    ? "Find the cause at the provider, then edit the spec or set the db.my.domain/reconcile annotation to retry."
    : "The operator is replacing it.";
  const verdict = no(
    "ProvisioningFailed",
    `Provisioning of database ${id} failed (${failures + 1} in a row). ${next}`,
  );
  // A person who edits the spec or asks for it gets one more try.
  const stirred = reconcileDue(k.object) || status?.observedGeneration !== metadata.generation;
  const begun = isDeleteIntentRecorded(k, k.object, database.id); // said so already, which also acknowledged the asking
  if (last && !stirred && !begun) {
    return idle(k, view, "Creating", { ready: verdict, synced: verdict });
  }
  const said = { state: "Creating", ready: verdict, synced: verdict } as const;
  const futile = afterFutile(k, view, said, database, k.observation?.sentAt, "observe");
  if (futile !== undefined) return futile;
  // Said before it is sent, as with every removal: a restart must not take it for a loss (rule 12).
  if (!begun) {
    return { state: "Creating", step: "report", removing: database.id, ready: verdict, synced: verdict };
  }
  return { state: "Creating", step: "discard", database, ready: verdict, synced: verdict };
}

function serving(k: Knowledge, view: View, database: ExternalState): Decision {
  if (database.unknownState) {
    const verdict = unknown(
      "ObserveFailed",
      `Database ${quote(database.id)} is in the unrecognized state ${
        quote(database.providerState)
      }, so updates are suspended. Check it at the provider.`,
    );
    const said = { ready: verdict, synced: verdict };
    const state = everAvailable(k) ? "Drifted" : "Creating";
    // One that was stopped may stay so for months: in the end the list tells when that is over (S5).
    const everyMs = (view.now - (k.transitionalSince ?? view.now)) / LASTING_PARTS;
    return everyMs >= view.pollMs ? idle(k, view, state, said) : poll(k, view, state, said, everyMs);
  }
  const drift = driftOf(k.object.spec, database);
  const ready = readiness(k, view, no("Creating", "Waiting for the provider to report an endpoint."));
  const changes = describeChange(drift.change, database);
  // What is pending may wait for a window of the provider's: no reason to keep the rest from it (L1).
  if (database.state === "Modifying" || drift.pending && isEmpty(drift.change)) {
    if (isEmpty(drift.change) && !drift.pending && !drift.engine && k.object.status?.state === "Available") {
      // The provider's own upkeep: in step all the while, so nothing is written; only looked at more often.
      return poll(k, view, "Available", { ready, synced: inStep(k, view) });
    }
    return poll(k, view, "Drifted", {
      ready,
      synced: no("Updating", "The provider is updating the database."),
    });
  }
  if (isEmpty(drift.change)) return settled(k, view, drift, database);
  if (policiesOf(k.object).drift === "Report") {
    return idle(k, view, "Drifted", {
      ready,
      synced: no(
        "DriftReported",
        `The database differs from the spec: ${
          [changes, ...drift.irreparable].join("; ")
        }. Edit the spec, or set spec.driftPolicy to Repair to apply it.`,
      ),
    });
  }
  const repair = permitted(k, view, drift.change);
  if (isEmpty(repair.change)) {
    return idle(k, view, "Drifted", {
      ready,
      synced: no(
        "DriftNotRepairable",
        `The provider accepted this update three times but did not apply it: ${changes}. The operator retries after 4 hours. To retry now, edit the spec or set the db.my.domain/reconcile annotation.`,
      ),
    }, repair.againMs);
  }
  const synced = no("Updating", `Updating ${describeChange(repair.change, database)}.`);
  const bound = view.provider?.effectBoundMs ?? 0;
  if (k.modifyUnknownSince !== undefined && view.now < k.modifyUnknownSince + bound) {
    // One mutation in flight per database (rule 8); why the last one may have to be sent again is told meanwhile (F2).
    const told = k.failures.modify === undefined ? synced : failureCondition(k.failures.modify);
    const since = k.transitionalSince ?? k.modifyUnknownSince;
    return poll({ ...k, transitionalSince: since }, view, "Drifted", { ready, synced: told });
  }
  return { state: "Drifted", step: "modify", change: repair.change, database, ready, synced };
}

function settled(k: Knowledge, view: View, drift: Drift, database: ExternalState): Decision {
  const otherwise = no("Creating", "Waiting for the provider to report an endpoint.");
  const ready = readiness(k, view, otherwise);
  if (drift.irreparable.length > 0) {
    const reason = drift.engine ? "ImmutableFieldChanged" : "DriftNotRepairable";
    return idle(k, view, "Drifted", {
      ready,
      synced: no(
        reason,
        `The database differs from the spec: ${
          drift.irreparable.join("; ")
        }. Edit the spec to match the database.`,
      ),
    });
  }
  if (database.endpoint === undefined) return poll(k, view, "Creating", { ready, synced: otherwise });
  return idle(k, view, "Available", { ready, synced: inStep(k, view) });
}

/** `Synced` of a database in step: true, unless it cannot be read or the spec names another database. */
export function inStep(k: Knowledge, view: View): Decision["synced"] {
  const bad = unreadable(k, view);
  if (bad !== undefined) return bad;
  if (isUnread(k, view)) return UNREAD; // not in step for all that anybody knows, though no list has failed yet
  if (repointTarget(k.object) !== undefined) {
    return no(
      "Conflict",
      "Cannot repoint a resource that owns a database while it is ObserveOnly. Set spec.managementPolicy to Full.",
    );
  }
  const alone = k.object.spec.deletionProtection === true &&
    presentDatabase(k)?.deletionProtection === undefined;
  return { status: "True", reason: "Available", message: alone ? `${IN_STEP} ${PROTECTED_HERE}` : IN_STEP };
}

function unreadable(k: Knowledge, view: View): Decision["synced"] | undefined {
  if (k.unreadable === undefined) return undefined;
  // One that reads by itself does not hang on the list (rule 11).
  const own = pollMs(k, view);
  if (own < view.pollMs && k.failures.observe === undefined && view.now - k.lastReadAt < 2 * own) {
    return undefined;
  }
  const { errorClass, message } = k.unreadable;
  const reason = errorClass === "throttled"
    ? "Throttled"
    : errorClass === "unauthorized"
    ? "Unauthorized"
    : "ObserveFailed";
  return unknownWithError(reason, "Cannot read from the provider", message);
}

/** Reads the recorded database now. */
export function observe(k: Knowledge, view: View, state: TopState): Decision {
  const verdict = unknown("Pending", "Reading the database.");
  return { state, step: "observe", ready: readiness(k, view, verdict), synced: verdict };
}

/** Reads a transitional state by its own, growing interval (design.md 4), which is not shorter than `leastMs`. */
export function poll(
  k: Knowledge,
  view: View,
  state: TopState,
  said: Pick<Decision, "ready" | "synced">,
  leastMs = 0,
): Decision {
  const age = view.now - (k.observation?.sentAt ?? Number.NEGATIVE_INFINITY);
  const every = Math.max(transitionalPollMs(k, view), leastMs);
  return age >= every
    ? { state, ...said, step: "observe" }
    : { state, ...said, step: "wait", waitMs: every - age };
}

/**
 * Nothing to do: the next list brings news. A poll interval shorter than the list's reads by itself (rule 11), and
 * silence is noticed after three periods.
 */
export function idle(
  k: Knowledge,
  view: View,
  state: TopState,
  said: Pick<Decision, "ready" | "synced">,
  againMs?: number,
): Decision {
  const own = pollMs(k, view);
  const age = view.now - k.lastReadAt;
  if (own < view.pollMs) {
    const failing = k.failures.observe !== undefined;
    if (age >= own || failing) return { state, ...said, step: "observe" };
  }
  const waits = [staleIn(k, view), own < view.pollMs ? own - age : undefined, againMs];
  const waitMs = waits.reduce((a, b) => a === undefined ? b : b === undefined ? a : Math.min(a, b));
  return { state, ...said, step: "idle", waitMs };
}

/** Milliseconds until nothing was read for three periods, or `undefined` when that is so already. */
function staleIn(k: Knowledge, view: View): number | undefined {
  return isUnread(k, view) ? undefined : UNREAD_PERIODS * pollMs(k, view) - (view.now - k.lastReadAt);
}

/** The top-level state to read from: where the CR says it was. */
export function top(k: Knowledge): TopState {
  const state = k.object.status?.state;
  return state === "Creating" || state === "Drifted" ? state : "Available";
}
