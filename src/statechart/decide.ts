/**
 * The operator's mind: one pure function from what is known to the one next thing to do.
 *
 * `decide` reads nothing but its arguments. It is called in every `deciding` state of the machine, and names the
 * top-level state, the step (an effect or a rest) and what the conditions say meanwhile.
 *
 * @module
 */
import { boundReadiness, heedBinding } from "./decide_binding.ts";
import {
  classCondition,
  enforceClassLimits,
  inheriting,
  mayAddFinalizer,
  mayBeResolved,
  notAllowed,
} from "./class_view.ts";
import { decideCreation } from "./decide_creation.ts";
import { decideDeletion } from "./decide_deletion.ts";
import { decideObserved } from "./decide_observed.ts";
import { decideObserveOnly } from "./decide_observe_only.ts";
import { type ConditionValue, type Decision, isOperation } from "./decision.ts";
import {
  accountDiffers,
  incarnationOf,
  isObserveOnly,
  isReadDue,
  MAX_INT32,
  ownership,
  pollMs,
  presentDatabase,
  repointingSettlesInMs,
  specOf,
  specProblem,
  unrecordedDatabase,
} from "./facts.ts";
import type { Knowledge } from "./knowledge.ts";
import { hasFinalizer, isNew } from "./model/resource.ts";
import { statusChange, statusDiffers, statusOf } from "./status.ts";
import {
  failureCondition,
  isRefusal,
  listedReadiness,
  no,
  readiness,
  unavailableReason,
  unknown,
  unknownWithError,
} from "./conditions.ts";
import type { View } from "./view.ts";
import { quote } from "./model/drift.ts";
import { vanished, withoutResource } from "./vanished.ts";
import type { TopState } from "./vocabulary.ts";
import { decideSwitchover } from "./decide_switchover.ts";
import { repointTarget } from "./model/ownership.ts";

/** The next thing to do. A failed effect is not tried again before its time, and a rest first says what it is about. */
export function decide(known: Knowledge, view: View): Decision {
  const k = inheriting(known, view);
  const lost = vanished(k);
  if (lost !== undefined) {
    // What no longer carries its UID is not touched, and there is no resource left to say so on (S3).
    const made = presentDatabase(lost);
    if (made !== undefined && ownership(lost, made, view) !== "ours") return end(lost);
    return withoutResource(heedFailure(lost, view, plan(lost, view)), end(lost));
  }
  const next = withinLimits(k, plan(k, view));
  const planned = heedFailure(k, view, next);
  if (isOperation(planned.step) || planned.step === "end" || planned.quiet) return planned;
  // Rule 6: nothing is written before the id; and the write that records it will say all there is to say.
  if (next.step === "record" || !mustReport(k, planned)) return planned;
  // A status write that failed is tried again in its time; meanwhile the rest goes on as it would.
  const left = (k.failures.report?.until ?? view.now) - view.now;
  if (left > 0) return { ...planned, waitMs: Math.min(planned.waitMs ?? left, left) };
  return { ...planned, step: "report" };
}

/** A number that is at its end leaves no other incarnation: said, rather than refused by the API server again and again. */
function withinLimits(k: Knowledge, planned: Decision): Decision {
  if (planned.step !== "reincarnate" || incarnationOf(k.object) < MAX_INT32) return planned;
  const verdict = no(
    "ProvisioningFailed",
    `Cannot recreate the database because status.incarnation reached its limit of ${MAX_INT32}. Delete the resource and apply it again.`,
  );
  return { state: planned.state, step: "idle", ready: verdict, synced: verdict };
}

/** The next thing to do, failures and reports apart. */
export function plan(k: Knowledge, view: View): Decision {
  if (k.gone) return end(k);
  const { object } = k;
  if (object.metadata.deletionTimestamp !== undefined) return decideDeletion(k, view);
  const problem = specProblem(object);
  // Rule 1: a finalizer that was stripped is put back before anything else, whatever else is the matter.
  // One that only observes needs none, but keeps the one that it has.
  const observes = isObserveOnly(object);
  if (!observes && !hasFinalizer(object) && !isNew(object) && mayAddFinalizer(object, view)) {
    return finalize(k, view);
  }
  // Rule 6: an id is recorded before anything else, a pause too; a dying one starts over when that is over.
  const created = hasFinalizer(object) ? unrecordedDatabase(k) : undefined;
  const held = problem !== undefined || specOf(object).paused === true;
  if (created !== undefined && (!held || created.state !== "Deleting")) {
    return recordOrStartOver(k, view, created);
  }
  if (problem !== undefined) {
    return holding(
      k,
      view,
      no("InvalidSpec", `${problem.replace(/\.$/, "")}. Edit the resource to fix the spec.`),
    );
  }
  if (specOf(object).paused) {
    const verdict = no(
      "Paused",
      "Reconciliation is paused. Set spec.paused to false to resume.",
    );
    return holding(k, view, verdict);
  }
  const classless = classCondition(object, view);
  if (classless !== undefined) {
    const ready = boundReadiness(k, view, readiness(k, view, classless), classless);
    return { ...resting(k), step: "idle", ready, synced: classless, quiet: view.class?.loading };
  }
  if (!observes && isNew(object)) {
    const barred = notAllowed(object, view);
    return barred === undefined ? finalize(k, view) : holding(k, view, no("NotAllowed", barred));
  }
  if (view.provider === undefined) {
    const why = view.providerError ?? "no response yet";
    const verdict = unknownWithError(unavailableReason(view), "Waiting for the provider", why);
    const quiet = view.providerError === undefined; // asked a moment ago: a restart alone is no news (S5)
    return {
      ...resting(k),
      step: "idle",
      ready: boundReadiness(k, view, readiness(k, view, verdict), verdict),
      synced: verdict,
      quiet,
    };
  }
  if (accountDiffers(k, view)) {
    const verdict = no(
      "Conflict",
      `The credentials are for account ${
        quote(view.provider.account ?? "")
      }, but the database is in account ${
        quote(k.account ?? "")
      }. Restore the credentials for the database's account.`,
    );
    return {
      ...resting(k),
      step: "wait",
      waitMs: 30_000,
      ready: boundReadiness(k, view, readiness(k, view, verdict, Math.max(pollMs(k, view), view.pollMs))),
      synced: verdict,
    };
  }
  if (observes) {
    const closed = view.class?.closed ? notAllowed(object, view) : undefined;
    return closed === undefined ? decideObserveOnly(k, view) : holding(k, view, no("NotAllowed", closed));
  }
  if (object.status?.providerId === undefined) {
    return heedBinding(k, view, enforceClassLimits(k, view, decideCreation(k, view)));
  }
  if (object.status.repointingTo !== undefined) return enforceClassLimits(k, view, repoint(k, view));
  const switchover = decideSwitchover(k, view);
  if (repointTarget(object) !== undefined && (switchover === undefined || !isOperation(switchover.step))) {
    // While the target is refused, the Secret is maintained but the spec is not applied to the current database.
    return heedBinding(k, view, heedFailure(k, view, enforceClassLimits(k, view, repoint(k, view))));
  }
  return switchover ?? heedBinding(k, view, enforceClassLimits(k, view, decideObserved(k, view)));
}

function repoint(k: Knowledge, view: View): Decision {
  const synced = no("Pending", "Repointing the resource to the database that spec.providerId names.");
  const step = isReadDue(k) ? "observe" : "repoint";
  const said = { state: "Drifted", ready: listedReadiness(k, view, synced), synced } as const;
  const rollsBack = k.object.status?.repointingTo !== repointTarget(k.object);
  const waitMs = rollsBack ? repointingSettlesInMs(k, view) : 0;
  return waitMs > 0 ? { ...said, step: "wait", waitMs } : { ...said, step };
}

/** Rule 6: the id of a created database is recorded before anything else; a dying one starts over (rule 7). */
function recordOrStartOver(
  k: Knowledge,
  view: View,
  database: NonNullable<ReturnType<typeof presentDatabase>>,
): Decision {
  const verdict = no("Creating", `Creating database ${quote(database.id)}.`);
  const said = { state: "Creating" as const, ready: readiness(k, view, verdict), synced: verdict };
  if (database.state === "Deleting") return { ...said, step: "reincarnate" };
  if (ownership(k, database, view) === "otherCluster") {
    const conflict = no(
      "Conflict",
      `Database ${
        quote(database.id)
      } is tagged with another cluster's ID. If it belongs to this cluster, start the operator with that ID as --cluster-id.`,
    );
    return { state: "Pending", step: "idle", ready: conflict, synced: conflict };
  }
  return { ...said, step: "record", database };
}

function finalize(k: Knowledge, view: View): Decision {
  const verdict = unknown("Pending", "Reconciliation is starting.");
  return { state: "Pending", step: "finalize", ready: readiness(k, view, verdict), synced: verdict };
}

function end(k: Knowledge): Decision {
  const verdict = unknown("Deleting", "The resource was deleted.");
  return { state: "Finalized", step: "end", ready: verdict, synced: verdict, database: presentDatabase(k) };
}

/** Changes nothing until a person acts; yet what a list missed is read, so that `Ready` never speaks of a database that is gone. */
function holding(k: Knowledge, view: View, verdict: ConditionValue): Decision {
  const step = isReadDue(k) ? "observe" : "idle";
  return {
    ...resting(k),
    step,
    ready: boundReadiness(k, view, listedReadiness(k, view, verdict), verdict),
    synced: verdict,
  };
}

/** The state to rest in while nothing can be done: where the CR says it was. */
function resting(k: Knowledge): { readonly state: TopState } {
  const { status } = k.object;
  if (status?.providerId === undefined) return { state: "Pending" };
  const state = status.state;
  return { state: state === "Creating" || state === "Drifted" ? state : "Available" };
}

function heedFailure(k: Knowledge, view: View, planned: Decision): Decision {
  if (!isOperation(planned.step)) return planned;
  const failure = k.failures[planned.step];
  if (failure === undefined || view.now >= failure.until) return planned;
  if (mayBeResolved(failure, view)) return planned;
  const verdict = failureCondition(failure);
  // While repointing is blocked, only the list refreshes the current database.
  const readinessOf = planned.step === "repoint" ? listedReadiness : readiness;
  return {
    ...planned,
    step: "backOff",
    waitMs: failure.until - view.now,
    ready: planned.state === "Deleting" || (planned.step === "observe" && isRefusal(failure))
      ? verdict
      : boundReadiness(k, view, readinessOf(k, view, verdict)),
    synced: verdict,
  };
}

/** Whether a rest has something new to say. A write that changed nothing of what it was to change is never repeated. */
export function mustReport(k: Knowledge, rest: Decision): boolean {
  const { object, reported } = k;
  const status = statusOf(k, rest);
  if (!statusDiffers(object.status, status)) return false;
  return reported === undefined || reported.resourceVersion !== object.metadata.resourceVersion ||
    reported.text !== statusChange(object.status, status);
}
