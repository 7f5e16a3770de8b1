/**
 * Builds the values of the `Ready` and `Synced` conditions.
 *
 * @module
 */
import { truncateText, withoutUnsafe } from "../util/text.ts";
import type { ConditionValue } from "./decision.ts";
import { quote } from "./model/drift.ts";
import { mayBeShown, pollMs, presentDatabase } from "./facts.ts";
import type { ExternalState, Failure, Knowledge } from "./knowledge.ts";
import type { Operation, Reason } from "./vocabulary.ts";
import { LAST_STEP, longestDelayMs } from "./operation_error.ts";
import type { View } from "./view.ts";

/** `Ready` becomes Unknown after this many poll intervals without a successful read. */
export const UNREAD_PERIODS = 3;

/** Returns a condition with status `False`. */
export function no(reason: Reason, message: string): ConditionValue {
  return { status: "False", reason, message };
}

/** Returns a condition with status `Unknown`. */
export function unknown(reason: Reason, message: string): ConditionValue {
  return { status: "Unknown", reason, message };
}

/** Returns a condition with status `Unknown` whose message ends with a provider error. */
export function unknownWithError(reason: Reason, message: string, error: string): ConditionValue {
  return { ...unknown(reason, `${message}: ${normalize(error)}`), fromProvider: true };
}

/**
 * Returns whether a database accepts connections. An unrecognized state, such as `Stopped`, counts as not
 * serving.
 */
export function isServing(database: ExternalState): boolean {
  return database.endpoint !== undefined && !database.unknownState &&
    (database.state === "Available" || database.state === "Modifying");
}

/** Returns the condition reason for a failed request for account information. */
export function unavailableReason(view: Pick<View, "providerErrorClass">): Reason {
  switch (view.providerErrorClass) {
    case "unauthorized":
      return "Unauthorized";
    case "throttled":
      return "Throttled";
    default:
      return "ProviderUnavailable";
  }
}

/** The value of both conditions when the last successful read is too old. */
export const UNREAD = unknown(
  "ProviderUnavailable",
  "The provider has not responded for three poll intervals. The status shows the last known endpoint.",
);

/** Returns whether the last successful read is too old to trust. */
export function isUnread(k: Knowledge, view: View, periodMs = pollMs(k, view)): boolean {
  return view.now - k.lastReadAt >= UNREAD_PERIODS * periodMs;
}

/** Returns the `Ready` condition if the last read did not find the recorded database. */
export function missing(k: Knowledge): ConditionValue | undefined {
  const id = k.object.status?.providerId;
  if (k.observation?.kind !== "absent" || k.observation.id !== id) return undefined;
  return no("ExternalMissing", `Database ${quote(id)} was not found at the provider.`);
}

/**
 * Returns `Ready` for a database that only the account-wide poll refreshes. Ignores a shorter
 * `spec.pollInterval`, which would make the condition Unknown between polls.
 */
export function listedReadiness(k: Knowledge, view: View, otherwise: ConditionValue): ConditionValue {
  if (k.object.status?.providerId === undefined) return otherwise; // The poll reports only recorded databases.
  return missing(k) ?? previouslyMissing(k) ??
    readiness(k, view, otherwise, Math.max(pollMs(k, view), view.pollMs));
}

/** Keeps an `ExternalMissing` condition after a restart, until the database is read again. */
function previouslyMissing(k: Knowledge): ConditionValue | undefined {
  const last = lastReady(k);
  return k.observation === undefined && last?.reason === "ExternalMissing" ? last : undefined;
}

/** Returns `Ready` for a usable database, or `otherwise` if the database is not usable. */
export function readiness(
  k: Knowledge,
  view: View,
  otherwise: ConditionValue,
  periodMs = pollMs(k, view),
): ConditionValue {
  const database = presentDatabase(k);
  const last = lastReady(k);
  // After a restart, keep the previous condition until the first read, unless the ID was removed from the
  // status.
  const keepsPrevious = k.observation === undefined && k.object.status?.providerId !== undefined &&
    (last?.status === "True" || last?.message === UNREAD.message);
  if (database === undefined ? keepsPrevious : isServing(database) && mayBeShown(k)) {
    if (isUnread(k, view, periodMs)) return UNREAD;
    return database === undefined ? last as ConditionValue : {
      status: "True",
      reason: "Available",
      message: `The database accepts connections at ${database.endpoint}`,
    };
  }
  return otherwise;
}

/** Returns the `Ready` condition stored in the resource's status. */
export function lastReady(k: Knowledge): ConditionValue | undefined {
  const c = k.object.status?.conditions?.find((c) => c.type === "Ready");
  return c && { status: c.status, reason: c.reason as Reason, message: c.message };
}

const OPERATION_LABELS = {
  finalize: "Adding the finalizer",
  lookup: "Looking up the database by tag",
  adopt: "Adopting the database",
  repoint: "Repointing the resource",
  create: "Creating the database",
  record: "Recording the database ID",
  observe: "Reading the database",
  confirm: "Checking whether the database exists",
  modify: "Updating the database",
  bind: "Writing the connection Secret",
  setPassword: "Setting the password",
  discard: "Deleting the failed database",
  reincarnate: "Preparing to recreate the database",
  remove: "Deleting the database",
  retain: "Marking the database as retained",
  release: "Removing the finalizer",
  report: "Writing the status",
} as const;

/** Returns the condition reason for a failed operation. */
export function failureReason(failure: Failure): Reason {
  if (isRefusal(failure) && failure.code === "NotAllowed") return "NotAllowed";
  switch (failure.code) {
    case "DeletionProtected":
    case "SnapshotFailed":
      return failure.code;
    case "SnapshotExists":
      return "Conflict";
    case "DatabaseFailed": // The database to adopt has failed.
      return "CreateFailed";
  }
  switch (failure.errorClass) {
    case "taken":
      return failure.effect === "bind" ? "SecretConflict" : "Conflict";
    case "throttled":
      return "Throttled";
    case "unauthorized":
      return "Unauthorized";
    case "bug":
      return "ActorFailed";
  }
  const busy = failure.errorClass === "busy"; // A busy database only delays the operation.
  const cluster = failure.errorClass === "kubernetes" || failure.errorClass === "conflict";
  switch (failure.effect) {
    case "create":
    case "adopt":
    case "repoint":
      return busy || cluster ? "Pending" : "CreateFailed";
    case "record":
      return "Creating";
    case "bind":
    case "setPassword":
      return "SecretPending";
    case "modify":
      return busy || cluster ? "Updating" : "UpdateFailed";
    case "discard":
    case "remove":
    case "retain":
      return busy || cluster ? "Deleting" : "DeleteFailed";
    default:
      return cluster ? "Pending" : "ProviderUnavailable";
  }
}

/** Advice to append to a failure message, by error class. */
const CLASS_HINTS: Readonly<Record<string, string>> = {
  throttled: ". Requests to this account resume automatically",
  unauthorized: ". Update the operator's credentials or permissions; no restart is needed",
};

/** Operations that a provider can reject because of the spec. */
const BY_SPEC: ReadonlySet<Operation> = new Set<Operation>(["create", "modify"]);

function hintOf({ code = "", errorClass, effect }: Failure): string {
  return HINTS[code] ?? CLASS_HINTS[errorClass] ??
    (errorClass === "rejected" && BY_SPEC.has(effect) ? ". Edit the spec to retry immediately" : "");
}

/** Advice to append to a failure message, by provider error code. */
const HINTS: Readonly<Record<string, string>> = {
  DeletionProtected:
    ". Set spec.deletionProtection to false, disable protection at the provider, or set spec.deletionPolicy to Retain",
  SnapshotFailed:
    ". The database was not deleted. Wait for the retry, or set spec.deletionPolicy to Delete or Retain",
  SnapshotExists:
    ". The database was not deleted. Remove the existing snapshot, or set spec.deletionPolicy to Delete or Retain",
};

/** Returns the condition for a failed operation: the error, advice and the backoff step. */
export function failureCondition(failure: Failure): ConditionValue {
  const reason = failureReason(failure);
  if (isRefusal(failure) && failure.effect !== "bind") return no(reason, oneLine(failure.message));
  const what = OPERATION_LABELS[failure.effect];
  // Ownership errors contain UIDs that the user needs, so they are not normalized.
  const detail = failure.errorClass === "taken" ? oneLine(failure.message) : normalize(failure.message);
  // Avoid naming the operation twice.
  const why = detail.startsWith(`${what}: `) ? detail.slice(what.length + 2) : detail;
  // Truncate the error so that the advice always fits.
  const rest = `${hintOf(failure)} (${describeBackoff(failure)})`;
  const begin = `${what} failed: `;
  const message = `${begin}${truncateText(why, MAX_LINE - begin.length - rest.length)}${rest}`;
  const read = failure.effect === "lookup" || failure.effect === "observe" || failure.effect === "confirm";
  const condition = read || failure.errorClass === "kubernetes" || failure.errorClass === "conflict"
    ? unknown(reason, message)
    : no(reason, message);
  return failure.errorClass === "taken" ? condition : { ...condition, fromProvider: true };
}

/** Describes the backoff. The text contains no timestamp, so it causes at most one status write per step. */
function describeBackoff({ attempt, effect, errorClass, asked }: Failure): string {
  const step = attempt < LAST_STEP ? `retry step ${attempt}` : `retry step ${LAST_STEP} or later`;
  const ms = asked ? undefined : longestDelayMs(effect, errorClass, attempt);
  if (ms === undefined) return step;
  return `${step}, next attempt within ${
    ms > 120_000 ? `${Math.ceil(ms / 60_000)} min` : `${Math.ceil(ms / 1_000)} s`
  }`;
}

/** Maximum length of a condition message, in UTF-16 code units. */
const MAX_LINE = 512;

/** Removes control characters from a message and truncates it. */
export function oneLine(message: string): string {
  return truncateText(withoutUnsafe(message), MAX_LINE);
}

/**
 * Removes request IDs, times and durations from a provider error, so that a repeated error causes no status
 * write.
 */
export function normalize(message: string): string {
  const lasting = message
    .replace(/[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}/gi, "…")
    .replace(/\b\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:?\d\d)\b/g, "…")
    .replace(/\b(request[ -]?id)\b["':= ]*[\w-]+/gi, "$1 …")
    .replace(/\bwithin \d+(\.\d+)? ?(ms|s|seconds?)\b/gi, "in time")
    .replace(/\b(in|after) \d+(\.\d+)? ?(ms|s|seconds?)\b/gi, "$1 …");
  return oneLine(lasting);
}

/** Returns a database's quoted ID for use in messages. */
export function nameOf(database: ExternalState): string {
  return quote(database.id);
}

/** Returns whether the operator itself denied the resource access to a class, database or Secret. */
export function isRefusal({ errorClass, code }: Failure): boolean {
  return errorClass === "taken" || (errorClass === "retryable" && code === "NotAllowed");
}
