/**
 * Operations that add and remove the operator's finalizer. Without the finalizer, a deleted resource would vanish at
 * once, and its database would be an orphan.
 *
 * The statechart decides when they run:
 *
 * - `Pending.addingFinalizer` in src/statechart/states/pending.ts comes before any create.
 * - `Deleting.removingFinalizer` in src/statechart/states/deleting.ts comes after the deletion policy was carried out.
 *
 * @module
 */
import * as patches from "../../kube/patches.ts";
import { PINNED_CLASS } from "../../api/constants.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import type { JsonPatchOperation } from "../../kube/port.ts";
import { no } from "../../resource/conditions/condition.ts";
import type { Context } from "../../resource/context.ts";
import {
  isAbandoned,
  isAdoptionUnfinished,
  isLocked,
  keepsDatabase,
  leftUnrecordedCreate,
  wasNeverCreated,
} from "../../statechart/guards/deletion.ts";
import { hasFinalizer, incarnationOf, isNew, isTerminating } from "../../resource/model/resource.ts";
import { isObserveOnly } from "../../resource/model/spec.ts";
import { needsFinalizer } from "../../resource/queries/suspension.ts";
import { OperationError } from "../../resource/stores/backoff.ts";
import type { LogEntry } from "../../resource/stores/operation_log.ts";
import { messageOf } from "../../util/text.ts";
import { releaseSecrets } from "../connection_secret/archive.ts";
import { type OperationRun } from "../env.ts";
import { precondition } from "../preconditions.ts";
import { mayHaveSucceeded, patchResource, readResource } from "../requests.ts";
import { statusOf } from "../status/desired_status.ts";
import { type ReleaseCause, reportFinalizerRemoved } from "../status/events.ts";
import { StatusWriter } from "../status/status_writer.ts";
import { checkClassIfAppliedAgain, checkNamespaceSelector } from "./authorize.ts";
import { claimCopyIfRequested } from "./copy_source.ts";

/**
 * Adds the finalizer before a database is created. The same patch pins the resource to its *class*, the
 * ExternalDatabaseClass that names its provider.
 */
export async function addFinalizer(run: OperationRun): Promise<void> {
  const { env, stores, signal } = run;
  const { resource } = stores;
  // Provisioning has already started, as when someone removed the finalizer, so the class is settled.
  if (!isNew(resource.object)) return await patchFinalizer(run);

  // The class cannot change after the patch, so check now that it allows the resource's namespace.
  const checked = env.classOf(resource.object);
  await checkClassIfAppliedAgain(run);
  await checkNamespaceSelector(env, resource.object, signal);
  // The class first gets a finalizer of its own, so that it outlives the resource. The resource can change meanwhile.
  await env.holdClass(resource.object, () => {
    precondition("classUnchanged", env.classOf(resource.object) === checked);
    precondition("stillWanted", !isNew(resource.object) || needsFinalizer(stores.context()));
    return patchFinalizer(run);
  }, signal);
}

/** Cleans up the connection Secrets and removes the finalizer, so that Kubernetes deletes the resource. */
export async function removeFinalizer(run: OperationRun): Promise<void> {
  const { env, ctx, signal } = run;
  const { object } = ctx;
  // The resource has already vanished, so there is nothing to patch. See ../removed_resource.ts.
  if (leftUnrecordedCreate(ctx)) return logRemoval(run, "accepted");

  const cause = releaseCause(ctx);
  const id = object.status?.providerId;
  await releaseSecrets(env, ctx, cause, signal);
  if (id !== undefined && cause === "deleted") env.noteDeleted(id);

  const written = await patchResource(run, "patch", [
    // If someone has just corrected `status.providerId`, the patch must fail, or that database would be an orphan.
    ...patches.testRecordedId(object),
    ...sameSpec(object, cause),
    ...patches.removeFinalizer(object.metadata) ?? [],
  ]).catch((error: unknown) => rethrowUnlessRemoved(run, error));
  logRemoval(run, "accepted");

  // A drain warns about the databases that have no resource, and only a poll counts them.
  if (ctx.view.servers?.some(({ cordoned }) => cordoned)) env.requestPoll();
  const note = reportFinalizerRemoved(env, object, cause, ctx);
  if (written?.metadata.finalizers?.length && !hasFinalizer(written)) {
    await reportOtherFinalizers(run, written, note);
  }
}

async function patchFinalizer(run: OperationRun): Promise<void> {
  const { env, stores: { resource, log } } = run;
  const { object } = resource;
  const finalizer = patches.addFinalizer(object);
  precondition("finalizerUnchanged", finalizer !== undefined);
  // The API server also refuses a new finalizer during a deletion, but that would be reported as a failure.
  precondition("deletionUnchanged", !isTerminating(object));

  const className = env.classOf(object);
  const pin = patches.annotate(object.metadata, PINNED_CLASS, className);
  // Without room for the annotation, the status must record the class first.
  if (pin === undefined) await new StatusWriter(run).patch(object, { className }, { resourceVersion: true });

  try {
    await patchResource(run, "patch", [...finalizer, ...pin ?? [], ...claimCopyIfRequested(object)]);
  } catch (error) {
    if (!(error instanceof OperationError && hasFinalizer(resource.object))) throw error;
    // Another operator process added the finalizer first. Delay the create, in case that process has sent one.
    return log.reopenWindow(env.clock.monotonic());
  }

  // Let the create skip its search for an earlier database. The search stays necessary if another process started the
  // resource, if the finalizer was removed, or if the resource may come from a backup.
  if (resource.seenSinceNew && isNew(object) && arrivedYoung(run)) log.proveNew(env.clock.monotonic());
}

/** Returns why the statechart is removing the finalizer. */
function releaseCause(ctx: Context): ReleaseCause {
  if (isAbandoned(ctx)) return "abandon";
  if (isObserveOnly(ctx.object) || isAdoptionUnfinished(ctx)) return "observeOnly";
  if (wasNeverCreated(ctx)) return "neverCreated";
  if (ctx.resource.crdTerminating) return "crdDeleted";
  if (keepsDatabase(ctx)) return "retain";
  return isLocked(ctx) ? "locked" : "deleted";
}

/**
 * Returns a JSON Patch `test` operation that fails after a spec edit, if an edit can still change the outcome.
 * An ObserveOnly resource may come to own a database, and a locked database may have to be retained.
 */
function sameSpec({ metadata }: ExternalDatabase, cause: ReleaseCause): JsonPatchOperation[] {
  if (cause !== "observeOnly" && cause !== "locked") return [];
  return [{ op: "test", path: "/metadata/generation", value: metadata.generation }];
}

/** A patch can succeed despite an error. This reads the resource to tell, so that the Event about the deletion is not lost. */
async function rethrowUnlessRemoved(
  run: OperationRun,
  error: unknown,
): Promise<ExternalDatabase | undefined> {
  if (!mayHaveSucceeded(error)) throw error;
  const after = await readResource(run).catch(() => {
    logRemoval(run, "unknown");
    throw error;
  });
  if (after !== undefined && hasFinalizer(after)) throw error;
  return after;
}

function logRemoval({ env, stores, ctx }: OperationRun, outcome: LogEntry["outcome"]): void {
  const incarnation = incarnationOf(ctx.object);
  stores.log.append({ kind: "removeFinalizer", outcome, at: env.clock.monotonic(), incarnation });
}

/**
 * Reports in the status that the resource now waits only for other controllers' finalizers. A failed write is
 * not retried, because the actor stops next.
 */
async function reportOtherFinalizers(
  run: OperationRun,
  object: ExternalDatabase,
  note: string,
): Promise<void> {
  const others = object.metadata.finalizers?.join(", ");
  const done = no("Deleting", `${note} Waiting for other finalizers: ${others}`);
  const status = statusOf({ ...run.ctx, object }, { state: "Finalized", ready: done, synced: done });
  await new StatusWriter(run).write(object, status).catch((error: unknown) =>
    run.env.log.log("debug", "Failed to write the final status after removing the finalizer", {
      code: "FinalStatusFailed",
      error: messageOf(error),
    })
  );
}

/**
 * A resource with no finalizer or status looks new. If it is older than this many milliseconds, it may
 * instead have been restored from a backup and already have a database.
 */
const YOUNG_MS = 60_000;
/** `creationTimestamp` is rounded down to a multiple of this many milliseconds. */
const TIMESTAMP_STEP_MS = 1_000;

/**
 * Returns whether the resource was created while this process was the leader, and first received within a
 * minute. Such a resource is unlikely to come from a backup, even if the previous process has just exited
 * because of a restore. Time spent in the reconcile queue afterward does not count.
 */
function arrivedYoung({ env: { clock }, stores: { resource, receivedAt }, ctx }: OperationRun): boolean {
  const ageMs = clock.now() - Date.parse(resource.object.metadata.creationTimestamp ?? "");
  const createdAt = clock.monotonic() - ageMs;
  return Number.isNaN(ageMs) ||
    (createdAt + TIMESTAMP_STEP_MS > ctx.view.leaderSince && receivedAt - createdAt < YOUNG_MS);
}
