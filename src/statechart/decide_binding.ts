/**
 * Decisions about the connection Secret (K1 to K4): it is written before its password is set, and the resource is ready
 * only when a client can log in by it.
 *
 * @module
 */
import {
  appliedRevision,
  desiredDetails,
  desiredRevision,
  isPasswordPending,
  isSecretInSync,
  needsSecret,
  obsoleteSecrets,
  passwordSupport,
  restartWindowMs,
  secretName,
  secretProblem,
} from "./binding.ts";
import { isComplete } from "./model/connection_secret.ts";
import { type ConditionValue, type Decision, isOperation } from "./decision.ts";
import { ownership, presentDatabase } from "./facts.ts";
import type { Failure, Knowledge } from "./knowledge.ts";
import { failureCondition, lastReady, no } from "./conditions.ts";
import type { View } from "./view.ts";

/** How long the first list of Secrets is waited for before each is read alone, in milliseconds. */
const LIST_PATIENCE_MS = 60_000;

/**
 * `Ready` with the Secret counted in (K4). `unheard` is said where nobody knows whether there is to be one and the
 * resource was not ready before: a Secret that could never be written has left nothing in the status.
 */
export function boundReadiness(
  k: Knowledge,
  view: View,
  ready: ConditionValue,
  unheard?: ConditionValue,
): ConditionValue {
  // Until the provider has said whether there is to be one, one that is there is to be in order.
  const said = needsSecret(k, view);
  const awaited = view.provider === undefined;
  const asked = said ?? (awaited && k.object.status?.binding !== undefined);
  if (ready.status !== "True") return ready;
  if (said === undefined && awaited && !asked && lastReady(k)?.status !== "True") return unheard ?? ready;
  if (!asked) return ready;
  if (secretName(k.object) === undefined) return nameless();
  if (!awaited && presentDatabase(k) !== undefined && passwordSupport(k, view) === undefined) {
    return UNSUPPORTED;
  }
  const lack = secretProblem(k, view, lastReady(k)?.status === "True");
  if (lack === undefined) return ready;
  const failure = k.failures.bind ?? k.failures.setPassword;
  return failure === undefined
    ? no("SecretPending", lack)
    : { ...failureCondition(failure), status: "False" };
}

const UNSUPPORTED = no(
  "SecretPending",
  "Cannot create a connection Secret because the provider cannot set passwords. Remove spec.connectionSecretRef.",
);

function nameless(): ConditionValue {
  return no(
    "InvalidSpec",
    "The default connection Secret name is longer than 253 characters. Set spec.connectionSecretRef.name.",
  );
}

/** The next thing to do about the Secret where nothing else is to be done first, or what was planned. */
export function heedBinding(k: Knowledge, view: View, planned: Decision): Decision {
  const asked = needsSecret(k, view);
  if (asked === undefined) return planned;
  if (!asked) {
    const told = k.object.status?.binding !== undefined && k.secret?.kind !== "unasked";
    const done = !told && obsoleteSecrets(k, view).length === 0;
    const rests = !isOperation(planned.step) && planned.step !== "end" && planned.state !== "Pending";
    return done || !rests ? planned : attempt(k, view, planned, "bind");
  }
  const ready = boundReadiness(k, view, planned.ready);
  const said = ready === planned.ready ? planned : { ...planned, ready };
  if (passwordSupport(k, view) === undefined) return said;
  if (planned.step === "create") return beforeCreate(k, view, planned);
  const database = presentDatabase(k);
  if (isOperation(planned.step) || planned.step === "end" || secretName(k.object) === undefined) return said;
  const recorded = database !== undefined && database.id === k.object.status?.providerId;
  if (!recorded || ownership(k, database, view) !== "ours") return said;
  if (database.state === "Deleting" || database.state === "Failed") return said;
  if (isSecretInSync(k, view) && obsoleteSecrets(k, view).length > 0) return attempt(k, view, said, "bind");
  if (!isSecretInSync(k, view)) {
    const patience = view.settleSince + LIST_PATIENCE_MS - view.now;
    const listed = k.secret !== undefined || view.secretsListed || k.bornHere ||
      lastReady(k)?.status !== "True";
    // A restart is no reason to read thousands of Secrets one by one: the list of all is under way.
    return listed || patience <= 0 ? attempt(k, view, said, "bind") : sooner(said, patience);
  }
  const applied = appliedRevision(k) === desiredRevision(k);
  if ((applied && !k.passwordSet?.provisional) || isPasswordPending(k)) return said;
  if (!isComplete(desiredDetails(k, view))) return said; // Nobody could log in with the new password.
  if (database.state !== "Available" || database.unknownState) return said;
  // The first password after a restart is sent at once, because the database may already have it.
  const wait = Math.max(passwordWaitMs(k, view), k.passwordSet?.provisional ? restartWindowMs(k, view) : 0);
  return wait > 0 ? sooner(said, wait) : attempt(k, view, said, "setPassword");
}

/** K1: the create carries the password that the Secret holds already. */
function beforeCreate(k: Knowledge, view: View, planned: Decision): Decision {
  if (secretName(k.object) === undefined) {
    return { ...planned, step: "idle", ready: nameless(), synced: nameless() };
  }
  return isSecretInSync(k, view) ? planned : { ...planned, step: "bind" };
}

/** The step, or a rest until its failure's next try, which does not hold up what else there is to do. */
function attempt(k: Knowledge, view: View, planned: Decision, step: "bind" | "setPassword"): Decision {
  const failure: Failure | undefined = k.failures[step];
  if (failure === undefined || view.now >= failure.until) return { ...planned, step };
  const verdict = failureCondition(failure);
  return {
    ...sooner(planned, failure.until - view.now),
    synced: planned.synced.status === "True" ? verdict : planned.synced,
  };
}

function sooner(planned: Decision, ms: number): Decision {
  return { ...planned, waitMs: Math.min(planned.waitMs ?? ms, ms) };
}

/**
 * Wait until no earlier change can take effect any more, in milliseconds: a password that is set late would undo the
 * next one, and nobody could see that (rule 8).
 */
function passwordWaitMs(k: Knowledge, view: View): number {
  const since = k.modifyUnknownSince ?? Number.NEGATIVE_INFINITY;
  return since + (view.provider?.effectBoundMs ?? 0) - view.now;
}
