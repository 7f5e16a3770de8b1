/**
 * Operations that write the resource's finalizer and status.
 *
 * @module
 */
import { PINNED_CLASS } from "../../api/constants.ts";
import {
  addFinalizer,
  annotate,
  patchStatus,
  removeFinalizer,
  type StatusChange,
  type StatusGuard,
} from "../../kube/patches.ts";
import { type JsonPatchOperation, UNKNOWN_OUTCOME_KINDS } from "../../kube/port.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { messageOf } from "../../util/text.ts";
import { DeadlineError, withDeadline } from "../../util/wait.ts";
import { quote } from "../../statechart/model/drift.ts";
import {
  accountDiffers,
  belongsToOther,
  incarnationOf,
  isDeleteRequested,
  isObserveOnly,
  MAX_INT32,
  specOf,
} from "../../statechart/facts.ts";
import type { ExternalState, Knowledge, Observation } from "../../statechart/knowledge.ts";
import type { OperationResult } from "../../statechart/operation_result.ts";
import { hasFinalizer, isNew } from "../../statechart/model/resource.ts";
import { recentRecreateCount } from "../../statechart/model/recreation.ts";
import { recordedStatus } from "../../statechart/recorded.ts";
import { releasedStatus } from "../../statechart/released.ts";
import { statusChange, statusOf, type TimelessStatus, withTimes } from "../../statechart/status.ts";
import { OperationError } from "../../statechart/operation_error.ts";
import { UNRECORDED_MS } from "../../statechart/view.ts";
import {
  keyOf,
  lookUp,
  type OperationEnv,
  type OperationFunction,
  patchResource,
  readById,
  readObject,
  timestamp,
} from "./env.ts";
import { emit, emitRecorded, emitStatusEvents, reportFinalizerRemoved } from "./events.ts";
import { releaseSecrets } from "../connection_secret/archive.ts";
import { checkNamespaceSelector } from "./authorize.ts";
import { copiesOf, isSuccessor } from "../../statechart/model/ownership.ts";

/** Writes the finalizer, which records the intent to create, and pins the class. */
export const finalize: OperationFunction = async (env, { latest }, signal) => {
  // The finalizer pins the class, so check the namespace while the user can still choose another class.
  if (isNew(latest().object)) await checkNamespaceSelector(env, latest().object, signal);
  const { object } = latest();
  const finalizer = addFinalizer(object);
  if (finalizer === undefined) return { object };
  const operations = [...finalizer, ...annotate(object.metadata, PINNED_CLASS, env.classOf(object))];
  const wasNew = isNew(object) && isYoung(env, object);
  const written = await patchResource(
    env,
    object,
    signal,
    () => env.cluster.patch(keyOf(object), operations, { signal }),
  ).catch((error: unknown) => {
    const read = error instanceof OperationError ? error.result.object : undefined;
    if (read === undefined || !hasFinalizer(read)) throw error;
    return { object: read, finalizerOfAnother: true } as const;
  });
  if (written.object === undefined || "finalizerOfAnother" in written) return written;
  return { ...written, finalizerWritten: true, ...(wasNew ? { finalizerWrittenOnNew: true } : {}) };
};

/** Age in milliseconds after which a resource that looks new may have been restored from a backup. */
const YOUNG_MS = 60_000;

/** Returns whether the resource is recent enough to skip the lookup before its first create. */
function isYoung(env: OperationEnv, { metadata }: ExternalDatabase): boolean {
  const createdAt = Date.parse(metadata.creationTimestamp ?? "");
  return Number.isNaN(createdAt) || env.clock.now() - createdAt < YOUNG_MS;
}

/** Records the database ID and the rest of the status in one write. */
export const record: OperationFunction = async (env, { decision, knowledge, latest }, signal) => {
  if (decision.database === undefined) throw new OperationError("bug", "There is no database to record");
  const account = await accountOf(env, latest(), decision.database, signal);
  // Never replace the recorded ID while the credentials are for another account.
  if (
    replaces(latest(), decision.database) && accountDiffers(latest(), env.view(latest().object.metadata.uid))
  ) {
    return { object: latest().object };
  }
  const observing = isObserveOnly(knowledge.object);
  if (!observing && replaces(latest(), decision.database)) {
    await verifySuccessor(env, latest(), decision.database, signal);
  }
  const reread = observing ? undefined : await rereadIfStale(env, latest(), decision.database, signal);
  const database = reread?.database ?? decision.database;
  if (reread !== undefined && belongsToOther(latest(), database)) return { observation: reread };
  const k = latest();
  // The policy changed from ObserveOnly during this operation, so the database must be adopted first.
  if (observing && !isObserveOnly(k.object)) return {};
  const view = env.view(k.object.metadata.uid);
  const provider = view.provider && { ...view.provider, account };
  const { status } = recordedStatus(k, database, { ...view, provider });
  const written = await writeStatus(env, k.object, status, signal).catch((error) =>
    unrecorded(error, account)
  );
  if (written.object !== undefined) emitRecorded(env, k, written.object, database);
  return {
    ...written,
    ...(written.object === undefined ? {} : { recorded: true as const }),
    // Keep the account in memory too, because cleanup needs it if the resource was removed.
    account,
    // Use the lookup result as the observation, unless the database was read directly.
    observation: k.observation?.kind === "present" && k.observation.database.id === database.id
      ? reread
      : { kind: "present", database, sentAt: k.lookup?.sentAt ?? env.clock.monotonic() },
    copies: copiesOf(database.id, (k.lookup?.found ?? []).filter((d) => !belongsToOther(k, d))),
  };
};

/** Returns whether the status records a different database. */
function replaces({ object: { status } }: Knowledge, other: ExternalState): boolean {
  return status?.providerId !== undefined && status.providerId !== other.id;
}

/** Confirms with a read by ID that the identifier moved to `database`, because lists can lag. */
async function verifySuccessor(
  env: OperationEnv,
  { object }: Knowledge,
  { id }: ExternalState,
  signal: AbortSignal,
): Promise<void> {
  const seen = await readById(env, id, "create", signal);
  if (seen.kind === "present" && isSuccessor(object, seen.database)) return;
  const lookup = await lookUp(env, object.metadata.uid, "create", signal);
  throw new OperationError("retryable", `Database ${quote(id)} changed since it was listed`, {
    result: { lookup },
  });
}

/**
 * Rereads a database whose observation is old or predates a cleared status, because another resource may have
 * adopted it. Returns `undefined` if no read is needed or the database is not found.
 */
async function rereadIfStale(
  env: OperationEnv,
  { observation, unnamedAt }: Knowledge,
  { id }: ExternalState,
  signal: AbortSignal,
): Promise<Present | undefined> {
  const known = observation?.kind === "present" && observation.database.id === id ? observation : undefined;
  if (known === undefined) return undefined;
  const old = env.clock.monotonic() - known.sentAt > UNRECORDED_MS;
  if (!old && (unnamedAt === undefined || known.sentAt >= unnamedAt)) return undefined;
  const seen = await readById(env, id, "create", signal);
  return seen.kind === "present" ? seen : undefined;
}

type Present = Observation & { readonly kind: "present" };

/**
 * Maximum wait for an account check before recording an ID, in milliseconds. Throttling can last minutes, and
 * a crash would lose the unrecorded ID.
 */
const ACCOUNT_TIMEOUT_MS = 10_000;

/**
 * Returns the account that holds the database. If the credentials changed around the observation, a read by
 * ID determines whether that is the old or the new account.
 */
export async function accountOf(
  env: OperationEnv,
  k: Knowledge,
  database: ExternalState,
  signal: AbortSignal,
): Promise<string | undefined> {
  const { uid } = k.object.metadata;
  const before = env.view(uid).provider?.account;
  const { observation, lookup } = k;
  const read = observation?.kind === "present" && observation.database.id === database.id;
  const seenAt = (read ? observation.sentAt : lookup?.sentAt) ?? env.clock.monotonic();
  await withDeadline(
    { clock: env.clock, ms: ACCOUNT_TIMEOUT_MS, action: "Reading the provider's account", signal },
    (inner) => env.awaitAccountCheck(seenAt, inner),
  ).catch((error: unknown) => {
    if (!(error instanceof DeadlineError)) throw error;
  });
  const view = env.view(uid);
  const now = view.provider?.account;
  if (now === before && view.accountSince < seenAt) return now;
  return (await readById(env, database.id, "create", signal)).kind === "present" ? now : before;
}

/** Writes the status and emits Events for what changed. */
export const report: OperationFunction = async (env, { decision, latest }, signal) => {
  const k = latest();
  const status = statusOf(k, decision);
  const written = await writeStatus(env, k.object, status, signal, { resourceVersion: !k.confirmed });
  if (written.object === undefined) return written;
  emitStatusEvents(env, k.object, written.object);
  return {
    ...written,
    reported: {
      text: statusChange(k.object.status, status),
      resourceVersion: written.object.metadata.resourceVersion,
    },
  };
};

/** Raises the incarnation and clears the ID of the lost database. */
export const reincarnate: OperationFunction = async (env, { decision, latest }, signal) => {
  const k = latest();
  const { object } = k;
  const lost = object.status?.providerId;
  const failed = lost !== undefined && isDeleteRequested(k, lost);
  const conditions = statusOf(k, decision).conditions.filter(({ type }) => type !== "WithinQuota");
  const change: StatusChange = {
    state: "Pending",
    incarnation: incarnationOf(object) + 1,
    providerId: undefined,
    identifier: undefined,
    previousIdentifier: undefined,
    adopted: undefined,
    endpoint: undefined,
    providerState: undefined,
    deletingProviderId: undefined,
    finalSnapshot: undefined,
    observeOnly: undefined,
    observed: undefined,
    updateAttempts: undefined,
    conditions: withTimes(object.status, conditions, timestamp(env.clock)),
    ...(failed ? { provisioningFailures: (object.status?.provisioningFailures ?? 0) + 1 } : {}),
    ...(lost === undefined || failed ? {} : {
      recreateCount: Math.min(recentRecreateCount(object.status, env.clock.now()) + 1, MAX_INT32),
      lastRecreateTime: timestamp(env.clock),
      lostProviderId: lost,
    }),
  };
  const written = await statusPatch(
    env,
    object,
    signal,
    patchStatus(object, change),
  );
  // A provisioning failure already has its own Event.
  if (written.object !== undefined && lost !== undefined && !failed) {
    emit(env, written.object, {
      type: "Warning",
      reason: "DatabaseReplaced",
      action: "Recreate",
      note: `Database ${
        quote(lost)
      } is missing and its data is gone. Creating a new, empty database. Restore the data from a backup.`,
    });
  }
  return written;
};

/** Cleans up the connection Secrets and removes the operator's finalizer. */
export const release: OperationFunction = async (env, { decision, latest, knowledge }, signal) => {
  const { object } = latest();
  const operations = removeFinalizer(object.metadata);
  if (operations === undefined) return { object };
  await releaseSecrets(env, latest(), decision.cause, signal);
  const id = object.status?.providerId;
  if (id !== undefined && decision.cause === "deleted") env.noteDeleted(id);
  const guarded = [...stillObserved(object), ...operations];
  const written = await patchResource(
    env,
    object,
    signal,
    () => env.cluster.patch(keyOf(object), guarded, { signal }),
  ).catch((error: unknown) => confirmFinalizerRemoved(env, object, error, signal));
  const note = reportFinalizerRemoved(env, object, decision.cause ?? "deleted", knowledge);
  const finalStatus = written.object && releasedStatus(latest(), written.object, note);
  if (written.object !== undefined && finalStatus !== undefined) {
    // This write is best effort, because the actor stops once the finalizer is removed.
    await writeStatus(env, written.object, finalStatus, signal).catch((error: unknown) =>
      env.log.log("debug", "Failed to write the final status after removing the finalizer", {
        code: "FinalStatusFailed",
        error: messageOf(error),
      })
    );
  }
  return { ...written, released: true };
};

/**
 * Makes the patch fail if the resource is no longer ObserveOnly, so that a stale cache cannot leak a
 * database.
 */
function stillObserved(object: ExternalDatabase): JsonPatchOperation[] {
  if (!isObserveOnly(object)) return [];
  return [{ op: "test", path: "/spec/managementPolicy", value: specOf(object).managementPolicy }];
}

/**
 * Rethrows a failed ID write with the account and whether the write may have succeeded. A database whose ID
 * may have been published must be kept if its resource disappears.
 */
function unrecorded(error: unknown, account: string | undefined): never {
  if (!(error instanceof OperationError)) throw error;
  const asked = mayHaveSucceeded(error) ? { recordAsked: true as const } : {};
  throw error.withResult({ ...error.result, seenUnder: account, ...asked });
}

/**
 * Returns whether a failed write may have succeeded: its response was lost, or a proxy may have sent it
 * twice.
 */
function mayHaveSucceeded({ errorClass, code }: OperationError): boolean {
  const unread = errorClass === "kubernetes" && (code === "conflict" || code === "invalid");
  return unread || UNKNOWN_OUTCOME_KINDS.has(code);
}

/**
 * Checks whether a finalizer removal with an unknown outcome succeeded, so that its Event is still emitted.
 */
async function confirmFinalizerRemoved(
  env: OperationEnv,
  object: ExternalDatabase,
  error: unknown,
  signal: AbortSignal,
): Promise<OperationResult> {
  if (!(error instanceof OperationError) || !mayHaveSucceeded(error)) throw error;
  let after: ExternalDatabase | undefined;
  try {
    after = await readObject(env, object, signal);
  } catch {
    throw error.withResult({ releaseAsked: true }); // The original error is more useful.
  }
  if (after !== undefined && hasFinalizer(after)) throw error.withResult({ object: after });
  return after === undefined ? { gone: true } : { object: after };
}

/** Adds condition timestamps and writes the status. */
export function writeStatus(
  env: OperationEnv,
  object: ExternalDatabase,
  status: TimelessStatus,
  signal: AbortSignal,
  guard?: StatusGuard,
): Promise<OperationResult & { readonly object?: ExternalDatabase | undefined }> {
  const change: StatusChange = {
    // Remove the fields that the new status omits.
    ...Object.fromEntries(Object.keys(object.status ?? {}).map((field) => [field, undefined])),
    ...status,
    conditions: withTimes(object.status, status.conditions, timestamp(env.clock)),
  };
  return statusPatch(env, object, signal, patchStatus(object, change, guard));
}

/** Sends a status patch. Does nothing if `operations` is undefined. */
export async function statusPatch(
  env: OperationEnv,
  object: ExternalDatabase,
  signal: AbortSignal,
  operations: readonly JsonPatchOperation[] | undefined,
): Promise<OperationResult & { readonly object?: ExternalDatabase | undefined }> {
  if (operations === undefined) return { object };
  return await patchResource(
    env,
    object,
    signal,
    () => env.cluster.patchStatus(keyOf(object), operations, { signal }),
  );
}
