/**
 * Operations that delete a database, either with its resource or after provisioning failed.
 *
 * @module
 */
import { ANNOTATION } from "../../api/constants.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { ProviderError } from "../../providers/provider.ts";
import { quote } from "../../statechart/model/drift.ts";
import { everAvailable, ownership, policiesOf, specOf } from "../../statechart/facts.ts";
import type { OperationInput } from "../../statechart/context.ts";
import type { ExternalState } from "../../statechart/knowledge.ts";
import type { OperationResult } from "../../statechart/operation_result.ts";
import { learn } from "../../statechart/learn.ts";
import { isSnapshotRecorded, snapshotOf } from "../../statechart/model/snapshot.ts";
import { vanished } from "../../statechart/vanished.ts";
import {
  allowsCleanup,
  isManaged,
  type OperationEnv,
  type OperationFunction,
  readById,
  readObject,
  stillWanted,
  SupersededError,
  toOperationError,
  withCurrentClass,
  withResource,
} from "./env.ts";
import { emit } from "./events.ts";
import { PreconditionCheck, type Read, recheckResult } from "./precondition_check.ts";
import { absent } from "./reads.ts";
import { forbiddenDeletion } from "../../statechart/class_view.ts";

/** Deletes the database of a terminating resource. */
export const remove: OperationFunction = async (env, input, signal) => {
  const { knowledge } = input;
  const lost = vanished(knowledge)?.object;
  const readAt = env.clock.monotonic();
  const found = await readObject(env, knowledge.object, signal);
  if (found !== undefined && lost !== undefined) return { foundAlive: true };
  const object = found ?? lost;
  if (object === undefined) return { gone: true };
  // The placeholder for a removed resource must not be returned as a live read.
  const base: OperationResult = lost === undefined ? { object } : {};
  if (!mayRemove(object)) return base;
  const work = async () => {
    const crd = await crdState(env, signal);
    if (crd !== "established") return { ...base, crdTerminating: true }; // Deleting the CRD keeps databases.
    return await env.crd.whileWaiting(() => removeOne(env, input, { object, readAt }, base, signal));
  };
  return await (lost === undefined ? withResource(object, work) : work());
};

/** Reads the database and deletes it if the resource owns it. */
async function removeOne(
  env: OperationEnv,
  { knowledge, decision, latest }: OperationInput,
  { object, readAt }: Read,
  base: OperationResult,
  signal: AbortSignal,
): Promise<OperationResult> {
  const lost = vanished(knowledge)?.object;
  const id = object.status?.providerId;
  if (id === undefined || id !== (decision.database?.id ?? id)) return base;
  const observation = await readById(env, id, "urgent", signal);
  const seen = { ...base, observation };
  if (observation.kind === "absent") {
    absent(env, lost === undefined ? { ...knowledge, object } : knowledge);
    return seen;
  }
  env.notePresent(object.metadata.uid);
  const { database } = observation;
  const view = env.view(object.metadata.uid);
  if (ownership({ object }, database, view) !== "ours") return seen;
  // Wait for a stable state, unless the database is stuck in an unrecognized one.
  const stuck = database.unknownState === true && decision.database?.unknownState === true;
  if (database.state !== "Available" && database.state !== "Failed" && !stuck) return seen;

  if (lost !== undefined) {
    const { namespace, name, uid } = object.metadata;
    const what = "Deleting a new database because its resource was removed during the create";
    env.log.log("warn", what, { code: "UnrecordedDatabaseDeleted", namespace, name, uid, providerId: id });
  }
  const finalSnapshot = snapshotOf(object, database);
  if (finalSnapshot !== undefined) {
    // The snapshot name must be in the status first, so that it can be found after a crash.
    if (!isSnapshotRecorded(latest(), object, finalSnapshot)) return seen;
    if (view.provider?.snapshots !== true) return seen;
  }
  const requireDeletable = (now: ExternalDatabase) => {
    if (!mayRemove(now)) throw new SupersededError("The resource changed before the delete was sent");
    // Cancel if the policy now requires a snapshot. Taking one that is no longer required is harmless.
    if (finalSnapshot === undefined && snapshotOf(now, database) !== undefined) {
      throw new SupersededError("The deletion policy now requires a final snapshot");
    }
  };
  const beforeSend = () => {
    const now = vanished(latest()) ?? latest();
    if (now.gone) throw new SupersededError("The resource was removed before the delete was sent");
    requireDeletable(withCurrentClass(env, now.object));
    // The CRD can be deleted while this request waits in the rate limiter.
    if (!env.crd.isEstablished) throw new SupersededError("The CRD may be terminating");
  };
  const recheck = new PreconditionCheck(env, { object, readAt }, signal, (now) => {
    if ((now === undefined) !== (lost !== undefined)) {
      throw new SupersededError("The resource changed before the delete was sent");
    }
    if (now !== undefined) requireDeletable(now);
  });
  const canceledResult = (): OperationResult =>
    lost === undefined ? recheckResult(recheck) : recheck.reread?.object ? { foundAlive: true } : {};
  try {
    await unprotect(env, object, database, signal, beforeSend, recheck);
  } catch (error) {
    if (error instanceof SupersededError) return { ...seen, ...canceledResult() };
    throw toOperationError(error, seen);
  }
  return await send(env, { object, id, seen, beforeSend, recheck, canceledResult, finalSnapshot }, signal);
}

/** Returns whether the spec, class and annotations allow deleting the database. */
function mayRemove(object: ExternalDatabase): boolean {
  const { deletion } = policiesOf(object);
  return object.metadata.deletionTimestamp !== undefined && allowsCleanup(object) &&
    specOf(object).deletionProtection !== true && forbiddenDeletion(object) === undefined &&
    (deletion === "Delete" || deletion === "Snapshot") &&
    object.metadata.annotations?.[ANNOTATION.abandon] !== object.metadata.uid;
}

/**
 * Disables deletion protection at the provider if the spec sets it to false. Shares the backoff of the
 * delete.
 */
async function unprotect(
  env: OperationEnv,
  object: ExternalDatabase,
  database: ExternalState,
  signal: AbortSignal,
  beforeSend: () => void,
  recheck: PreconditionCheck,
): Promise<void> {
  if (database.deletionProtection !== true || specOf(object).deletionProtection !== false) return;
  if (database.state !== "Available") return; // Other states reject updates.
  const prepare = () => recheck.runIfStale();
  await env.client.modify(database.id, { deletionProtection: false }, "urgent", signal, beforeSend, prepare);
}

/** Deletes a database that failed before it was ever available, so that it can be replaced. */
export const discard: OperationFunction = async (env, { knowledge, latest }, signal) => {
  const readAt = env.clock.monotonic();
  const object = await readObject(env, knowledge.object, signal);
  if (object === undefined) return { gone: true };
  const id = object.status?.providerId;
  if (id === undefined || !isManaged(object)) return { object };
  const observation = await withResource(object, () => readById(env, id, "followUp", signal));
  if (observation.kind === "absent") return { object, observation }; // A later step confirms the absence.
  const view = env.view(object.metadata.uid);
  const k = learn(knowledge, { object, observation }, view.now);
  if (
    observation.database.state !== "Failed" || everAvailable(k) ||
    ownership(k, observation.database, view) !== "ours"
  ) {
    return { object, observation };
  }
  const recheck = new PreconditionCheck(env, { object, readAt }, signal, (now) => {
    if (now === undefined || now.status?.providerId !== id || !isManaged(now)) {
      throw new SupersededError("The resource changed before the delete was sent");
    }
  });
  const seen = { object, observation };
  const beforeSend = stillWanted(latest, "removal");
  return await send(env, {
    object,
    id,
    seen,
    beforeSend,
    recheck,
    canceledResult: () => recheckResult(recheck),
  }, signal);
};

/** A delete request and its precondition checks. */
interface DeleteRequest {
  readonly object: ExternalDatabase;
  /** The provider's id of the database. */
  readonly id: string;
  /** The operation's result so far. */
  readonly seen: OperationResult;
  /** Runs immediately before sending. Throws {@linkcode SupersededError} to cancel the delete. */
  readonly beforeSend: () => void;
  readonly recheck: PreconditionCheck;
  /** Returns the result to report if the delete is canceled. */
  readonly canceledResult: () => OperationResult;
  readonly finalSnapshot?: string | undefined;
}

async function send(
  env: OperationEnv,
  { object, id, seen, beforeSend, recheck, canceledResult, finalSnapshot }: DeleteRequest,
  signal: AbortSignal,
): Promise<OperationResult> {
  const prepare = () => recheck.runIfStale();
  try {
    const { receivedAt: answeredAt } = await env.client.delete(
      id,
      "urgent",
      signal,
      beforeSend,
      prepare,
      finalSnapshot,
    );
    emit(env, object, {
      type: "Normal",
      reason: "Deleting",
      action: "Delete",
      note: `Deleting database ${quote(id)}${
        finalSnapshot === undefined ? "" : ` with final snapshot ${quote(finalSnapshot)}`
      }.`,
    });
    return { ...seen, observation: undefined, removed: { id, at: answeredAt } };
  } catch (error) {
    if (error instanceof SupersededError) return { ...seen, ...canceledResult() };
    const at = env.clock.monotonic();
    if (!(error instanceof ProviderError)) throw toOperationError(error, seen);
    // The provider did not accept the delete, so the absence must be confirmed like any other.
    if (error.errorClass === "absent") return { ...seen, observation: { kind: "absent", id, sentAt: at } };
    // The delete may have succeeded, so a later "not found" is expected.
    throw toOperationError(error, error.errorClass === "unknown" ? { ...seen, asked: { id, at } } : seen);
  }
}

async function crdState(env: OperationEnv, signal: AbortSignal) {
  try {
    return await env.crd.read(signal);
  } catch (error) {
    throw toOperationError(error); // Never delete while the CRD's state is unknown.
  }
}
