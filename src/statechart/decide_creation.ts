/**
 * Decisions for a CR that has no `providerId`: look up, adopt, create (rules 3 to 5 and 18).
 *
 * @module
 */
import { TAG } from "../api/constants.ts";
import type { ConditionValue, Decision } from "./decision.ts";
import { quote, quoteAll } from "./model/drift.ts";
import {
  ifExistsOf,
  incarnationOf,
  isAboutToken,
  isCreatedElsewhere,
  isProvenNew,
  LOOKUP_FIRST_MS,
  lookUpAgainMs,
  settledAt,
  transitionalPollMs,
} from "./facts.ts";
import type { ExternalState, Knowledge } from "./knowledge.ts";
import { recordFound } from "./record_found.ts";
import { failureCondition, no, unavailableReason, unknown, unknownWithError } from "./conditions.ts";
import type { View } from "./view.ts";
import { isOriginal, ownedAmong, taggedDatabases } from "./model/ownership.ts";
import type { ExternalDatabase } from "../api/schema.ts";

/** Pending or Creating. */
export function decideCreation(k: Knowledge, view: View): Decision {
  const { spec } = k.object;
  const creating = unknown("Creating", "Creating the database.");
  const predecessors = predecessorsOf(k.object, view);
  const create: Decision = predecessors === undefined ? awaitFirstList(view) : {
    state: "Creating",
    step: "create",
    ready: no("Creating", creating.message),
    synced: creating,
  };
  const named = spec.providerId;
  const proven = isProvenNew(k, view.now);
  if (named !== undefined && (proven || k.adopting === named)) return adopt(named);
  if (proven) return decideIfExists(k, view, predecessors) ?? create;

  const owned = ownedAmong(k.object, taggedDatabases(k, view));
  if (owned !== undefined) {
    if (owned.state === "Deleting") return afterDying(k, view, owned);
    const verdict = no("Creating", `Found database ${quote(owned.id)} by its tags.`);
    return recordFound(k, view, owned, { state: "Pending", ready: verdict, synced: verdict });
  }
  if (named !== undefined) return adoptOnceSettled(k, view, named);
  const blocking = blockingDatabases(k, view);
  if (blocking.some((d) => d.state !== "Deleting")) {
    return lookUpEvery(k, view, view.pollMs, unprovenOwnership(blocking));
  }
  if (blocking[0] !== undefined) return afterDying(k, view, blocking[0]);
  const existing = decideIfExists(k, view, predecessors);
  if (existing !== undefined) return existing;

  const account = view.provider?.account;
  if (account !== undefined && isCreatedElsewhere(k, view)) {
    return underAnother(k.seenUnder ?? k.unknownUnder ?? "", account);
  }
  if (k.createExists !== undefined) return afterExists(k, view, k.createExists);
  // Rule 5, with tokens too: one need be remembered no longer than the effect bound after its last use, and the second
  // create may itself take that long, so that it meets neither the token nor, given any lag, a list that shows the first.
  const settled = settledAt(k, view);
  if (view.now >= settled) return create; // its own pass looks up once more, after the window
  const failed = k.failures.create;
  const verdict = failed === undefined
    ? unknown("Pending", "Checking whether an earlier request already created the database.")
    : failureCondition(failed); // L4: why it is not there yet
  return lookUpUntil(k, view, settled, verdict);
}

/** Returns the tagged databases that prevent a create: all except copies that are being deleted. */
export function blockingDatabases(k: Knowledge, view: View): readonly ExternalState[] {
  return taggedDatabases(k, view).filter((d) => d.state !== "Deleting" || isOriginal(d) !== false);
}

/** Returns the condition for tagged databases of which none provably belongs to the resource. */
export function unprovenOwnership(databases: readonly ExternalState[]): ConditionValue {
  return no(
    "Duplicate",
    `Cannot prove that this resource owns any of the databases with its tags: ${
      quoteAll(databases.map((d) => d.id))
    }. Set spec.providerId to select one.`,
  );
}

/** Returns the IDs that `ifExists` applies to, or `undefined` while the account has not been listed. */
export function predecessorsOf(object: ExternalDatabase, view: View): readonly string[] | undefined {
  return ifExistsOf(object) === "Create" ? [] : view.predecessors;
}

function awaitFirstList({ listError }: View): Decision {
  const message = "Waiting for the first list of the account's databases";
  const verdict = listError === undefined ? unknown("Pending", message) : unknownWithError(
    unavailableReason({ providerErrorClass: listError.errorClass }),
    message,
    listError.message,
  );
  return { state: "Pending", step: "idle", ready: verdict, synced: verdict, quiet: listError === undefined };
}

/** Applies `ifExists`. Returns `undefined` if no earlier resource with this namespace and name left a database. */
function decideIfExists(
  k: Knowledge,
  view: View,
  predecessors: readonly string[] = [],
): Decision | undefined {
  const [id, ...others] = predecessors;
  if (id === undefined) return undefined;
  if (others.length === 0 && ifExistsOf(k.object) === "Adopt") {
    return isProvenNew(k, view.now) || k.adopting === id ? adopt(id) : adoptOnceSettled(k, view, id);
  }
  const reuse = others.length === 0
    ? "Set spec.ifExists to Adopt to use it"
    : "Set spec.providerId to adopt one";
  const verdict = no(
    "DatabaseExists",
    `A database for this namespace and name already exists: ${
      quoteAll(predecessors)
    }. ${reuse}, or set spec.ifExists to Create for a new, empty database.`,
  );
  // The timer makes no provider call. It detects that another actor deleted or adopted the database.
  return { state: "Pending", step: "wait", waitMs: 5_000, ready: verdict, synced: verdict };
}

/** What a create of unknown outcome brought is in the account that it was sent to: another's lookups say nothing (A2). */
function underAnother(under: string, account: string): Decision {
  const verdict = no(
    "Conflict",
    `The credentials are for account ${
      quote(account)
    }, but an earlier request may have created the database in account ${
      quote(under)
    }. Restore the credentials for that account, or recreate the resource.`,
  );
  return { state: "Pending", step: "wait", waitMs: 30_000, ready: verdict, synced: verdict };
}

function adopt(id: string): Decision {
  const verdict = unknown("Pending", `Adopting database ${quote(id)}.`);
  return { state: "Pending", step: "adopt", target: id, ready: verdict, synced: verdict };
}

/**
 * The spec may have named the database after a create was sent: what that brings is this CR's one database (S1), so it
 * is looked for through the settle window before another is adopted.
 */
function adoptOnceSettled(k: Knowledge, view: View, id: string): Decision {
  const settled = settledAt(k, view);
  const looked = k.lookup !== undefined && k.lookup.sentAt >= settled;
  if (settled === Number.NEGATIVE_INFINITY || looked) return adopt(id);
  const verdict = unknown(
    "Pending",
    `Checking that no earlier request created a database before adopting ${quote(id)}.`,
  );
  return view.now >= settled
    ? { state: "Pending", step: "lookup", ready: verdict, synced: verdict }
    : lookUpUntil(k, view, settled, verdict);
}

/** Lookups through the settle window. */
function lookUpUntil(k: Knowledge, view: View, settled: number, verdict: Decision["synced"]): Decision {
  const again = lookUpAgainMs(view, settled);
  const asked = lookUpEvery(k, view, again, verdict);
  if (asked.step !== "wait") return asked;
  return { ...asked, waitMs: Math.min(asked.waitMs ?? again, settled - view.now), settling: true };
}

/** An own database in `Deleting` is waited out, never taken (rule 7). */
function afterDying(k: Knowledge, view: View, dying: ExternalState): Decision {
  const verdict = no("Pending", `Waiting for the provider to finish deleting database ${quote(dying.id)}.`);
  const ofThisIncarnation = Number(dying.tags[TAG.incarnation] ?? 1) >= incarnationOf(k.object);
  if (ofThisIncarnation) return { state: "Pending", step: "reincarnate", ready: verdict, synced: verdict };
  return lookUpEvery(k, view, Math.max(LOOKUP_FIRST_MS, transitionalPollMs(k, view)), verdict);
}

/** After a create that the provider says exists, and that shows nowhere, it is sent again so long after the settle window, in milliseconds. */
const EXISTS_AGAIN_MS = 600_000;

/**
 * The provider says that our create is known already (rule 4): look up until it shows. A token whose database stays
 * unseen past the settle window has lost it; only a new incarnation can bring another.
 */
function afterExists(k: Knowledge, view: View, code: string): Decision {
  const verdict = no(
    "CreateFailed",
    `The create request returned ${
      quote(code)
    }, but no database is tagged with this resource's UID. Waiting for the database to appear.`,
  );
  const lookup = k.lookup;
  const unseen = lookup !== undefined && lookup.sentAt >= settledAt(k, view);
  if (isAboutToken(code) && unseen) {
    return { state: "Pending", step: "reincarnate", ready: verdict, synced: verdict };
  }
  // Not about ours, as it seems: a namesake may have been in the way and be gone (C8, L1).
  if (
    unseen && predecessorsOf(k.object, view) !== undefined && view.now >= settledAt(k, view) + EXISTS_AGAIN_MS
  ) {
    return { state: "Creating", step: "create", ready: verdict, synced: verdict };
  }
  const quick = view.now < settledAt(k, view) + LOOKUP_FIRST_MS * 2;
  return lookUpEvery(k, view, quick ? LOOKUP_FIRST_MS : 60_000, verdict);
}

/** A lookup now, or a wait until the last one is `everyMs` old. */
function lookUpEvery(
  k: Knowledge,
  view: View,
  everyMs: number,
  verdict: Decision["synced"],
): Decision {
  const age = k.lookup === undefined ? Number.POSITIVE_INFINITY : view.now - k.lookup.sentAt;
  const said = { state: "Pending" as const, ready: verdict, synced: verdict };
  return age >= everyMs ? { ...said, step: "lookup" } : { ...said, step: "wait", waitMs: everyMs - age };
}
