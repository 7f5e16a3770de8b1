/**
 * Decisions for a CR that only observes (`managementPolicy: ObserveOnly`): its database is read and never changed, not
 * even by a tag.
 *
 * Such a CR is given no finalizer: there is nothing to undo, so that its end need not wait for an operator. One that was
 * Full before keeps the finalizer that it has, and gives it up when it is deleted (D4). Its database carries no tag of
 * ours, so that no list shows it: each list that misses it is the reason for one read (rule 10). An absence of it says
 * so and decides nothing else.
 *
 * @module
 */
import type { Decision } from "./decision.ts";
import { idle, inStep, observe, poll, staleSpec, top, unobserved } from "./decide_observed.ts";
import { describeChange, driftOf, isEmpty, quote } from "./model/drift.ts";
import { everAvailable, isRefreshDue, mayBeShown, observedId, pollMs, presentDatabase } from "./facts.ts";
import type { ExternalState, Knowledge } from "./knowledge.ts";
import { isRefusal, no, readiness, unknown } from "./conditions.ts";
import type { View } from "./view.ts";

/** Pending until the database was seen; then Creating, Available or Drifted. */
export function decideObserveOnly(k: Knowledge, view: View): Decision {
  return k.object.status?.providerId === observedId(k.object) ? look(k, view) : firstLook(k, view);
}

/** The id is recorded once the database was seen: a mistaken one can be put right until then. */
function firstLook(k: Knowledge, view: View): Decision {
  const id = observedId(k.object) ?? "";
  const { observation } = k;
  const seen = observation?.kind === "present" ? observation.database.id : observation?.id;
  const everyMs = pollMs(k, view);
  const age = view.now - (observation?.sentAt ?? Number.NEGATIVE_INFINITY);
  if (
    observation === undefined || seen !== id || age >= everyMs || isRefreshDue(k) || needsAuthorization(k)
  ) {
    const verdict = unknown("Pending", `Reading database ${quote(id)}.`);
    return { state: "Pending", step: "observe", ready: verdict, synced: verdict };
  }
  const wait = (verdict: Decision["synced"]): Decision => ({
    state: "Pending",
    step: "wait",
    waitMs: everyMs - age,
    ready: verdict,
    synced: verdict,
  });
  if (observation.kind === "absent") {
    const what = `Database ${quote(id)} was not found at the provider. Check spec.providerId.`;
    return wait(no("ExternalMissing", what));
  }
  const { database } = observation;

  const verdict = no("Pending", `Found database ${quote(id)}. The operator observes it without changing it.`);
  return { state: "Pending", step: "record", database, ready: verdict, synced: verdict };
}

/** Returns whether the last read was refused, or the observation came from a list, which is not authorized per resource. */
function needsAuthorization(k: Knowledge): boolean {
  const failure = k.failures.observe;
  return (failure !== undefined && isRefusal(failure)) ||
    (k.observation?.kind === "present" && !mayBeShown(k));
}

function look(k: Knowledge, view: View): Decision {
  const id = k.object.status?.providerId ?? "";
  const { observation } = k;
  const sentAt = observation?.sentAt ?? Number.NEGATIVE_INFINITY;
  const unlisted = k.unlistedAt !== undefined && k.unlistedAt > sentAt;
  if (
    needsAuthorization(k) ||
    (observation !== undefined && (staleSpec(k, view) || isRefreshDue(k) || unlisted))
  ) {
    return observe(k, view, top(k));
  }
  if (observation?.kind === "absent" && observation.id === id) {
    const verdict = no(
      "ExternalMissing",
      `Observed database ${quote(id)} was not found at the provider. Restore it, or delete this resource.`,
    );
    return idle(k, view, "Drifted", { ready: verdict, synced: verdict });
  }
  const database = presentDatabase(k);
  if (database === undefined) return unobserved(k, view);
  return judged(k, view, database);
}

function judged(k: Knowledge, view: View, database: ExternalState): Decision {
  const id = quote(database.id);
  switch (database.state) {
    case "Provisioning": {
      const verdict = no("Creating", `Database ${id} is being provisioned.`);
      return poll(k, view, "Creating", { ready: verdict, synced: verdict });
    }
    case "Deleting": {
      const verdict = no("ExternalMissing", `Database ${id} is being deleted at the provider.`);
      return poll(k, view, "Drifted", { ready: verdict, synced: verdict });
    }
    case "Failed": {
      const verdict = no(
        "DatabaseFailed",
        `Database ${id} has failed. Repair it at the provider.`,
      );
      return idle(k, view, "Drifted", { ready: verdict, synced: verdict });
    }
  }
  if (database.unknownState) {
    const verdict = unknown(
      "ObserveFailed",
      `Database ${id} is in the unrecognized state ${
        quote(database.providerState)
      }. Check it at the provider.`,
    );
    return poll(k, view, everAvailable(k) ? "Drifted" : "Creating", { ready: verdict, synced: verdict });
  }
  const { change, pending, irreparable } = driftOf(k.object.spec, database);
  const otherwise = no("Creating", "Waiting for the provider to report an endpoint.");
  const ready = readiness(k, view, otherwise);
  if (pending && isEmpty(change)) {
    const synced = no("Updating", "The provider is updating the database.");
    return poll(k, view, "Drifted", { ready, synced });
  }
  const differences = [describeChange(change, database), ...irreparable].filter((each) => each !== "");
  if (differences.length > 0) {
    const synced = no(
      "DriftReported",
      `The database differs from the spec: ${
        differences.join("; ")
      }. Edit the spec, or change spec.managementPolicy from ObserveOnly to Full to apply it.`,
    );
    return idle(k, view, "Drifted", { ready, synced });
  }
  if (database.endpoint === undefined) return poll(k, view, "Creating", { ready, synced: otherwise });
  const synced = inStep(k, view);
  if (synced.status !== "True") return idle(k, view, "Available", { ready, synced });
  return idle(k, view, "Available", {
    ready,
    synced: { ...synced, message: `${synced.message} The management policy is ObserveOnly.` },
  });
}
