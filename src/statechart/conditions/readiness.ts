/**
 * Computes the `Ready` condition, and the `Synced` condition of a database that matches its spec.
 *
 * @module
 */
import type { Context } from "../context.ts";
import type { ExternalState } from "../model/database.ts";
import { repointTarget } from "../model/ownership.ts";
import { isObserveOnly, secretName } from "../model/spec.ts";
import { isOtherAccount } from "../queries/account.ts";
import {
  needsSecret,
  passwordDueAt,
  passwordSupport,
  secretProblem,
  secretWriteDueAt,
} from "../queries/connection_secret.ts";
import { pollMs, unreadAt } from "../queries/deadlines.ts";
import { mayBeShown, observationOf, presentDatabase, quotedId } from "../queries/observation.ts";
import { classLimit } from "../queries/suspension.ts";
import { type ConditionValue, no, providerError, storedCondition, unknown } from "./condition.ts";
import { failureCondition } from "./failure.ts";

/** The value of `Ready` and `Synced` when the database has not been read successfully for too long. */
export const UNREAD = unknown(
  "ProviderUnavailable",
  "The provider has not responded for three poll intervals. The status shows the last known endpoint.",
);

/** The condition of a resource whose name is too long for the default Secret name. */
export const SECRET_NAME_TOO_LONG: ConditionValue = no(
  "InvalidSpec",
  "The default connection Secret name is longer than 253 characters. Set spec.connectionSecretRef.name.",
);

/** The condition of an available database that has no endpoint yet. */
export const NO_ENDPOINT: ConditionValue = no("Creating", "Waiting for the provider to report an endpoint.");

/** Returns `Ready` for a database that accepts connections, or `otherwise` if it does not. */
export function readiness(ctx: Context, otherwise: ConditionValue, periodMs = pollMs(ctx)): ConditionValue {
  const ready = databaseReadiness(ctx);
  if (ready === undefined) return otherwise;
  if (ctx.view.now >= unreadAt(ctx, periodMs)) return UNREAD;
  return ready.status === "True" ? secretCondition(ctx, otherwise) ?? ready : ready;
}

/**
 * Returns `Ready` for a resource that relies on the account-wide poll alone, for example while it is paused.
 */
export function polledReadiness(ctx: Context, otherwise: ConditionValue): ConditionValue {
  const { object, cache, view } = ctx;
  if (object.status?.providerId === undefined) return otherwise;
  const trusted = !isOtherAccount(view, ctx.log.account);
  if (trusted && observationOf(ctx)?.kind === "absent") {
    return no("ExternalMissing", `Database ${quotedId(ctx)} was not found at the provider.`);
  }
  const stored = storedCondition(object, "Ready");
  if (trusted && cache.observation === undefined && stored?.reason === "ExternalMissing") return stored;
  return readiness(ctx, otherwise, Math.max(pollMs(ctx), view.pollMs));
}

function databaseReadiness(ctx: Context): ConditionValue | undefined {
  const { object, cache } = ctx;
  if (cache.observation === undefined && object.status?.providerId !== undefined) {
    // After a restart, the stored condition applies until the first read.
    const stored = storedCondition(object, "Ready");
    const unread = stored?.reason === UNREAD.reason && object.status.state === "Available";
    return stored?.status === "True" || unread ? stored : undefined;
  }
  const database = presentDatabase(ctx);
  if (database === undefined || !isServing(database) || !mayBeShown(ctx)) return undefined;
  return storageFull(database) ?? {
    status: "True",
    reason: "Available",
    message: `The database accepts connections at ${database.endpoint}`,
  };
}

/** A full database keeps the state `Available`, so that it can be resized. */
function storageFull(database: ExternalState | undefined): ConditionValue | undefined {
  return database && /^storage[-_ ]?full$/i.test(database.providerState)
    ? no("StorageFull", `The database has used all of its ${database.sizeGb} GiB. Increase its size.`)
    : undefined;
}

/**
 * Returns whether a database accepts connections. An unrecognized state, such as `Stopped`, counts as not
 * serving.
 */
function isServing(database: ExternalState): boolean {
  return database.endpoint !== undefined && !database.unknownState &&
    (database.state === "Available" || database.state === "Modifying");
}

/** Returns why clients cannot log in with the connection Secret, if they cannot. */
function secretCondition(ctx: Context, otherwise: ConditionValue): ConditionValue | undefined {
  const { object, view } = ctx;
  const wasReady = storedCondition(object, "Ready")?.status === "True";
  const needed = needsSecret(ctx);
  const undetermined = needed === undefined && view.provider === undefined;
  if (undetermined && object.status?.binding === undefined) return wasReady ? undefined : otherwise;
  if (!needed && !undetermined) return undefined;
  if (secretName(object) === undefined) return SECRET_NAME_TOO_LONG;
  if (
    view.provider !== undefined && presentDatabase(ctx) !== undefined && passwordSupport(ctx) === undefined
  ) {
    return no(
      "SecretPending",
      "Cannot create a connection Secret because the provider cannot set passwords. Remove spec.connectionSecretRef.",
    );
  }
  const problem = secretProblem(ctx, wasReady);
  if (problem === undefined) return undefined;
  const failure = ctx.backoff.failures.writeSecret ?? ctx.backoff.failures.setPassword;
  return failure === undefined
    ? no("SecretPending", problem)
    : { ...failureCondition(failure), status: "False" };
}

/**
 * Returns a condition if listing the account's databases failed, unless direct reads of this database still
 * work.
 */
export function pollFailure(ctx: Context): ConditionValue | undefined {
  const { cache: { error, lastReadAt }, backoff, view } = ctx;
  if (error === undefined) return undefined;
  const readsItself = pollMs(ctx) < view.pollMs && !backoff.failures.observe &&
    view.now - lastReadAt < 2 * pollMs(ctx);
  return readsItself
    ? undefined
    : providerError(error.errorClass, "Cannot read from the provider", error.message, "ObserveFailed");
}

/** Returns `Synced` for a database that matched its spec when it was last read. */
export function inSyncCondition(ctx: Context): ConditionValue {
  const { object, backoff: { failures }, view } = ctx;
  const unreachable = pollFailure(ctx) ?? (view.now >= unreadAt(ctx) ? UNREAD : undefined);
  if (unreachable !== undefined) return unreachable;
  const full = storageFull(presentDatabase(ctx));
  if (isObserveOnly(object)) {
    return repointTarget(object) === undefined
      ? full ?? synced(" The management policy is ObserveOnly.")
      : no(
        "Conflict",
        "Cannot repoint a resource that owns a database while it is ObserveOnly. Set spec.managementPolicy to Full.",
      );
  }
  const failure = failures.writeSecret && secretWriteDueAt(ctx) < Infinity
    ? failures.writeSecret
    : failures.setPassword && passwordDueAt(ctx) < Infinity
    ? failures.setPassword
    : undefined;
  const emulated = object.spec.deletionProtection === true &&
    presentDatabase(ctx)?.deletionProtection === undefined;
  return classLimit(ctx) ?? (failure && failureCondition(failure)) ?? full ??
    synced(
      emulated
        ? " Only the operator enforces deletion protection, because the provider does not support it."
        : "",
    );
}

function synced(note: string): ConditionValue {
  return { status: "True", reason: "Available", message: `The database matches the spec.${note}` };
}
