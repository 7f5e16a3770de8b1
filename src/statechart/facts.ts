/**
 * Shared queries about a resource, its policies and its database.
 *
 * @module
 */
import { ANNOTATION, TAG } from "../api/constants.ts";
import { isDuration, parseDuration } from "../api/duration.ts";
import { validateSpec } from "../api/validate.ts";
import { type ExternalDatabase, type ExternalDatabaseSpec, POLL_INTERVAL_MS } from "../api/schema.ts";
import { quote } from "./model/drift.ts";
import type { ExternalState, Knowledge } from "./knowledge.ts";
import { ACCOUNT_BRACKET_MS, consistencyWindowMs, type View } from "./view.ts";

/** The effective policies. Defaults depend on whether the database was created or adopted. */
export interface Policies {
  readonly deletion: "Delete" | "Retain" | "Snapshot";
  readonly drift: "Repair" | "Report";
  readonly missing: "Recreate" | "Report";
}

/** Returns the stored spec. Any field can be missing, because an older CRD schema may have accepted it. */
export function specOf(object: ExternalDatabase): Partial<ExternalDatabaseSpec> {
  return (object.spec as ExternalDatabaseSpec | undefined | null) ?? {};
}

/** Returns `spec.className` if it is a non-empty string. */
export function requestedClass(object: ExternalDatabase): string | undefined {
  const { className } = specOf(object);
  return typeof className === "string" && className !== "" ? className : undefined;
}

/** Returns `spec.connectionSecretRef` if it is an object. */
export function secretRef(object: ExternalDatabase): { readonly name?: string | undefined } | undefined {
  const ref: unknown = specOf(object).connectionSecretRef;
  if (typeof ref !== "object" || ref === null) return undefined;
  const { name } = ref as { readonly name?: unknown };
  return typeof name === "string" ? { name } : {};
}

const problems = new WeakMap<object, { readonly message: string | undefined }>();

/** Returns the spec's validation error, if any. The result is cached. */
export function specProblem(object: ExternalDatabase): string | undefined {
  const key = typeof object.spec === "object" && object.spec !== null ? object.spec : object;
  let known = problems.get(key);
  if (known === undefined) {
    const result = validateSpec(object.spec);
    known = { message: result.ok ? undefined : result.message };
    problems.set(key, known);
  }
  return known.message;
}

/** Returns whether the management policy forbids all changes at the provider. */
export function isObserveOnly(object: ExternalDatabase): boolean {
  return specOf(object).managementPolicy === "ObserveOnly";
}

/** Returns whether this operator version supports the resource's management policy. */
export function isManagementKnown(object: ExternalDatabase): boolean {
  const management: string | undefined = specOf(object).managementPolicy;
  return management === undefined || management === "Full" || management === "ObserveOnly";
}

/** Returns the ID that an ObserveOnly resource reads: the database that it owns, else the one that its spec names. */
export function observedId(object: ExternalDatabase): string | undefined {
  const { providerId, observeOnly } = object.status ?? {};
  const named = specOf(object).providerId;
  return observeOnly ? named ?? providerId : providerId ?? named;
}

/** Returns whether the status may describe the observed database: the resource owns it or was authorized to observe it. */
export function mayBeShown({ object, observation }: Knowledge): boolean {
  if (observation?.kind !== "present") return false;
  if (observation.onlyObserved && isObserveOnly(object)) return true;
  return observation.database.tags[TAG.uid] === object.metadata.uid &&
    !isRenamed(object, observation.database);
}

/** Returns whether the recorded database no longer has the recorded identifier. */
export function isRenamed(
  { metadata, status }: ExternalDatabase,
  { id, identifier, tags }: ExternalState,
): boolean {
  return id === status?.providerId && tags[TAG.uid] === metadata.uid &&
    (status.identifier ?? identifier) !== identifier;
}

/**
 * Returns whether the database's current owner retained it. A retained tag with another UID is a delayed
 * write from a previous owner and is ignored.
 */
export function isRetained({ tags }: Pick<ExternalState, "tags">): boolean {
  return tags[TAG.retained] !== undefined && tags[TAG.retained] === tags[TAG.uid];
}

/**
 * Returns the effective policies for a database. A database named in `spec.providerId` is never recreated.
 */
export function policiesOf(object: ExternalDatabase, id?: string): Policies {
  const { status } = object;
  const spec = specOf(object);
  const adopted = isAdopted(object, id);
  const inherited = adopted ? undefined : object.class?.defaults; // Class defaults must not delete adopted data.
  return {
    deletion: status?.repointingTo !== undefined
      ? "Retain"
      : spec.deletionPolicy ?? (adopted ? "Retain" : defaultDeletionPolicy(object)),
    drift: spec.driftPolicy ?? inherited?.driftPolicy ?? (adopted ? "Report" : "Repair"),
    missing: spec.providerId !== undefined
      ? "Report"
      : spec.onMissing ?? inherited?.onMissing ?? (adopted ? "Report" : "Recreate"),
  };
}

/**
 * Returns whether the database `id` is adopted rather than created. An unrecorded database counts only if the
 * spec names it. Otherwise, setting `spec.providerId` during a create would cause the new database to be
 * retained.
 */
export function isAdopted(object: ExternalDatabase, id = object.status?.providerId): boolean {
  const { status } = object;
  if (id !== undefined && id === status?.providerId) return status.adopted ?? false;
  const wanted = specOf(object).providerId;
  return wanted !== undefined && (id === undefined || id === wanted);
}

/**
 * Like {@linkcode isAdopted}, but also checks an unrecorded database's adoption tag, which survives a spec
 * edit or a cleared status.
 */
export function wasAdopted(
  object: ExternalDatabase,
  { id, tags }: Pick<ExternalState, "id" | "tags">,
): boolean {
  return isAdopted(object, id) ||
    (id !== object.status?.providerId && tags[TAG.adopted] === object.metadata.uid);
}

/** Deletion policies, from the one that keeps the least data to the one that keeps the most. */
const DELETION_POLICIES = ["Delete", "Snapshot", "Retain"] as const;

/**
 * Returns the default policy of a created database. It is at least as safe as the default recorded in the status. If
 * the class does not allow it, returns the next safer policy that the class allows.
 */
export function defaultDeletionPolicy({ class: inherited, status }: ExternalDatabase): Policies["deletion"] {
  const current = inherited?.defaults?.deletionPolicy ?? inherited?.providerDeletionPolicy ?? "Delete";
  const policy =
    DELETION_POLICIES.findLast((each) => each === current || each === status?.defaultDeletionPolicy) ??
      current;
  const asSafe = DELETION_POLICIES.slice(DELETION_POLICIES.indexOf(policy));
  return asSafe.find((each) => inherited?.deletionPolicies?.includes(each)) ?? policy;
}

/** Returns the `ifExists` policy in force. */
export function ifExistsOf(object: ExternalDatabase): NonNullable<ExternalDatabaseSpec["ifExists"]> {
  return specOf(object).ifExists ?? object.class?.defaults?.ifExists ?? "Report";
}

/** Maximum value of a counter in the status. */
export const MAX_INT32 = 2 ** 31 - 1;

/** Returns the incarnation, which starts at 1 and increases each time the database is recreated. */
export function incarnationOf(object: ExternalDatabase): number {
  return object.status?.incarnation ?? 1;
}

/** Returns the idempotency token for the next create request. */
export function clientToken(object: ExternalDatabase): string {
  return `${object.metadata.uid}-${incarnationOf(object)}`;
}

/** Returns the last observed database, unless the status records a different ID. */
export function presentDatabase(k: Knowledge): ExternalState | undefined {
  if (k.observation?.kind !== "present") return undefined;
  const { database } = k.observation;
  const id = k.object.status?.providerId;
  return id === undefined || id === database.id ? database : undefined;
}

/**
 * Returns an owned database whose ID is not in the status yet. It either has the resource's UID tag or is the
 * untagged result of a create. Observing a database does not make the resource its owner.
 */
export function unrecordedDatabase({ object, observation }: Knowledge): ExternalState | undefined {
  if (object.status?.providerId !== undefined || observation?.kind !== "present") return undefined;
  const { database, onlyObserved = false } = observation;
  const owner = database.tags[TAG.uid];
  if (owner === object.metadata.uid) return database;
  return owner === undefined && !onlyObserved && !isObserveOnly(object) ? database : undefined;
}

/**
 * Returns whether the last read was of a different ID than the recorded one, as happens after a status edit.
 */
export function isUnseen(k: Knowledge): boolean {
  const { observation, object } = k;
  const id = object.status?.providerId;
  if (id === undefined || observation === undefined) return false;
  return id !== (observation.kind === "present" ? observation.database.id : observation.id);
}

/**
 * Compares a database's tags and identifier with the resource. Only `ours` permits a mutation, and only of the recorded
 * database: copies carry the same tags.
 */
export function ownership(
  { object }: Pick<Knowledge, "object">,
  database: ExternalState,
  view: View,
): "ours" | "renamed" | "otherCluster" | "foreign" {
  if (database.tags[TAG.uid] !== object.metadata.uid) return "foreign";
  if ((database.tags[TAG.cluster] ?? view.clusterId) !== view.clusterId) return "otherCluster";
  return isRenamed(object, database) ? "renamed" : "ours";
}

/** Returns whether the database is tagged with another resource's UID. */
export function belongsToOther(k: Knowledge, database: ExternalState): boolean {
  const owner = database.tags[TAG.uid];
  return owner !== undefined && owner !== k.object.metadata.uid;
}

/** Returns whether a read requested by the reconcile annotation is still outstanding. */
export function isRefreshDue(k: Knowledge): boolean {
  return k.refreshSince !== undefined && (k.observation?.sentAt ?? Number.NEGATIVE_INFINITY) < k.refreshSince;
}

/** Returns whether this or an earlier operator process requested the database's deletion. */
export function isDeleteRequested(k: Knowledge, id: string): boolean {
  return k.removals[id] !== undefined ||
    (k.removingAtStart === id && k.object.status?.deletingProviderId === id);
}

/**
 * Returns whether the database must be read by ID, because a poll missed it or the user requested a
 * reconcile.
 */
export function isReadDue(k: Knowledge): boolean {
  if (k.object.status?.providerId === undefined) return false;
  if (isRefreshDue(k)) return true;
  const { observation, unlistedAt } = k;
  return unlistedAt !== undefined && observation?.kind !== "absent" &&
    unlistedAt > (observation?.sentAt ?? Number.NEGATIVE_INFINITY);
}

/** Returns whether the database was deleted so recently that a list may still include it. */
export function isBeingRemoved(k: Knowledge, id: string, view: View): boolean {
  const at = k.removals[id];
  return at !== undefined && view.now - at <= consistencyWindowMs(view);
}

/** How long a successful finalizer write substitutes for a live read of the resource, in milliseconds. */
export const PROOF_MS = 10_000;

/**
 * Returns whether the finalizer was just added to a new resource, which proves that no earlier create exists.
 */
export function isProvenNew(k: Knowledge, now: number): boolean {
  return k.provenNew && now - (k.provenAt ?? now) <= PROOF_MS;
}

/**
 * Returns whether the database may hold data, in which case it is never replaced after a failure. That
 * applies if it was adopted, had an endpoint, was available or was already reported as `DatabaseFailed`.
 */
export function everAvailable(k: Knowledge): boolean {
  const { object } = k;
  const { providerId, endpoint, providerState = "", conditions = [] } = object.status ?? {};
  const database = presentDatabase(k);
  if (endpoint !== undefined || database?.endpoint !== undefined || database?.mayHoldData) return true;
  if (database === undefined ? isAdopted(object) : wasAdopted(object, database)) return true;
  if (providerId === undefined || (database !== undefined && database.id !== providerId)) return false;
  return /^available$/i.test(providerState) ||
    conditions.some((c) => c.reason === "DatabaseFailed" && c.message.includes(quote(providerId)));
}

/**
 * Returns the monotonic time from which an empty lookup can be trusted: one consistency window after the last
 * create with an unknown outcome.
 */
export function settledAt(k: Knowledge, view: View): number {
  const last = Math.max(
    k.unknownSince ?? Number.NEGATIVE_INFINITY,
    k.lifeSeen?.at ?? Number.NEGATIVE_INFINITY,
  );
  const since = k.bornHere ? last : Math.max(last, view.settleSince);
  return since + consistencyWindowMs(view);
}

/**
 * Returns the monotonic time from which "not found" can be trusted for the database `id`. Reads can lag
 * behind a mutation by one consistency window. The window is skipped after the operator's own delete of the
 * recorded database.
 */
export function absenceSettledAt(k: Knowledge, view: View, id: string | undefined): number {
  const settled = settledAt(k, view);
  if (id === undefined) {
    return Math.max(settled, (k.unseenRemovedAt ?? Number.NEGATIVE_INFINITY) + consistencyWindowMs(view));
  }
  // A mutation after the delete means that the status may have been edited to an old ID, so the full window
  // applies.
  const removed = Math.max(Number.NEGATIVE_INFINITY, ...Object.values(k.removals));
  if (isDeleteRequested(k, id) && k.mutatedAt <= removed) {
    // A recorded ID means that the previous process's create finished, so a restart alone is no reason to wait.
    return k.deleteAccepted === id
      ? (k.unknownSince ?? Number.NEGATIVE_INFINITY) + consistencyWindowMs(view)
      : settled;
  }
  return Math.max(settled, Math.max(k.mutatedAt, removed) + consistencyWindowMs(view));
}

/** Returns how long a tag write of an unfinished repointing can still take effect. Cleanup must wait that long. */
export function repointingSettlesInMs(k: Knowledge, view: View): number {
  if (k.object.status?.repointingTo === undefined) return 0;
  const lastWrite = (k.modifyUnknownSince ?? Number.NEGATIVE_INFINITY) + consistencyWindowMs(view);
  return Math.max(settledAt(k, view), lastWrite, view.now) - view.now;
}

/**
 * Returns `spec.pollInterval` clamped to between 10 s and 24 h, or the operator's default, in milliseconds.
 */
export function pollMs(k: Knowledge, view: View): number {
  const text: unknown = specOf(k.object).pollInterval;
  // Spec validation reports a malformed value. It must not crash the actor here.
  if (typeof text !== "string" || !isDuration(text)) return view.pollMs;
  return Math.min(Math.max(parseDuration(text), POLL_INTERVAL_MS.min), POLL_INTERVAL_MS.max);
}

/** First wait between reads of a transitional state, in milliseconds. */
const POLL_FIRST_MS = 500;
/** Maximum interval between reads of a database in a transitional state, in milliseconds. */
export const POLL_CAP_MS = 30_000;

/**
 * Returns the read interval for a transitional state: a quarter of the time spent in it, between 0.5 s and 30
 * s.
 */
export function transitionalPollMs(k: Knowledge, view: View): number {
  const age = view.now - (k.transitionalSince ?? view.now);
  return Math.min(POLL_CAP_MS, Math.max(POLL_FIRST_MS, age / 4));
}

/** Initial interval between lookups during a consistency window, in milliseconds. */
export const LOOKUP_FIRST_MS = 2_000;

/**
 * Returns the lookup interval during a consistency window: a tenth of the elapsed time, between 2 s and 30 s.
 * If many resources are waiting, the account-wide poll replaces their lookups.
 */
export function lookUpAgainMs(view: View, settled: number): number {
  if (view.crowded) return Number.POSITIVE_INFINITY;
  const age = view.now - (settled - consistencyWindowMs(view));
  return Number.isFinite(age) ? Math.min(POLL_CAP_MS, Math.max(LOOKUP_FIRST_MS, age / 10)) : LOOKUP_FIRST_MS;
}

/** Error codes meaning that the provider has already seen the idempotency token. */
const ABOUT_TOKEN: ReadonlySet<string> = new Set(["TokenUsed", "IdempotencyMismatch"]);

/** Returns whether an "exists" error refers to the idempotency token rather than to a name collision. */
export function isAboutToken(code: string): boolean {
  return ABOUT_TOKEN.has(code);
}

/** Returns whether the confirm-absence annotation has a value that has not been handled yet. */
export function absenceConfirmed(object: ExternalDatabase): boolean {
  const value = object.metadata.annotations?.[ANNOTATION.confirmAbsence];
  return value !== undefined && value !== object.status?.lastHandledConfirmation;
}

/**
 * Returns whether a "not found" response predates the last account change, so it may be from another account.
 */
export function isOfAnotherAccount(k: Knowledge, view: View, absentAt: number): boolean {
  return k.account !== undefined && absentAt < view.accountSince;
}

/**
 * Returns whether the account was verified both shortly before and after a "not found" response. Otherwise
 * the response could have come from another account while the credentials were briefly wrong.
 */
export function isAccountConfirmed(k: Knowledge, view: View, absentAt: number): boolean {
  const stored = k.account;
  return stored === undefined ||
    (isAccountVerifiedSince(k, view, absentAt) && wasAccountVerifiedBefore(view, absentAt));
}

function wasAccountVerifiedBefore(view: View, at: number): boolean {
  return view.accountCheckTimes.some((checkedAt) => checkedAt <= at && checkedAt >= at - ACCOUNT_BRACKET_MS);
}

/** Returns whether the database's account was verified at or after `absentAt`. */
export function isAccountVerifiedSince(k: Knowledge, view: View, absentAt: number): boolean {
  return view.provider?.account === k.account && view.accountAt >= absentAt;
}

/**
 * Returns whether an unrecorded create certainly went to a different account than the current one. That
 * requires that the database was seen in that account, or that the account was verified after the create.
 */
export function isCreatedElsewhere(k: Knowledge, view: View): boolean {
  const { previousAccount: left, provider } = view;
  if (k.seenUnder !== undefined) {
    return provider?.account !== undefined && provider.account !== k.seenUnder;
  }
  return k.unknownUnder !== undefined && k.unknownSince !== undefined &&
    provider?.account !== k.unknownUnder &&
    left?.account === k.unknownUnder && left.sentAt >= k.unknownSince;
}

/** Returns whether the credentials are for a different account than the one that holds the database. */
export function accountDiffers(k: Knowledge, view: View): boolean {
  const stored = k.account;
  const seen = view.provider?.account;
  return stored !== undefined && seen !== undefined && stored !== seen;
}
