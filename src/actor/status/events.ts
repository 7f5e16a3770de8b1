/**
 * Emits Kubernetes Events and log lines for changes in a resource's lifecycle.
 *
 * @module
 */
import { ANNOTATION } from "../../api/constants.ts";
import type { Condition, ExternalDatabase } from "../../api/schema.ts";
import type { EventRecord } from "../../kube/port.ts";
import type { Database } from "../../providers/provider.ts";
import { MAX_LINE } from "../../resource/conditions/condition.ts";
import { skippedNotice } from "../../resource/conditions/predecessors.ts";
import type { Context } from "../../resource/context.ts";
import { isServerNewer } from "../../resource/model/drift.ts";
import { wasAdopted } from "../../resource/model/policies.ts";
import { isObserveOnly, requestedId, specProblem } from "../../resource/model/spec.ts";
import { lostRightsWarning } from "../../resource/model/users.ts";
import { isDeleteRequested, presentDatabase } from "../../resource/queries/observation.ts";
import { unusedPredecessors } from "../../resource/queries/skips.ts";
import type { Reason } from "../../resource/vocabulary.ts";
import { quote, quoteAll } from "../../util/text.ts";
import type { OperationEnv } from "../env.ts";

/** Why the finalizer is removed. */
export type ReleaseCause =
  | "deleted"
  | "locked"
  | "neverCreated"
  | "retain"
  | "abandon"
  | "crdDeleted"
  | "observeOnly";

/** Returns whether the resource leaves no usable database behind. */
export function isDeletion(cause: ReleaseCause | undefined): cause is "deleted" | "locked" | "neverCreated" {
  return cause === "deleted" || cause === "locked" || cause === "neverCreated";
}

/** Records an Event for a resource. */
export function emit(
  env: OperationEnv,
  regarding: ExternalDatabase,
  event: Omit<EventRecord, "regarding">,
): void {
  env.recorder.record({ regarding, ...event });
}

/**
 * Maps the Event's `reason` to its `action`, for the Events emitted when a database ID is written to the
 * status.
 */
const RECORDED = {
  Observing: "Observe",
  Adopted: "Adopt",
  Undeleted: "Undelete",
  Created: "Create",
  Recorded: "Record",
} as const;

/**
 * Emits an Event after a database ID is written to the status. A database that was found again by its tags
 * gets the reason `Recorded` instead of a second `Created`.
 */
export function emitRecorded(
  env: OperationEnv,
  ctx: Context,
  after: ExternalDatabase,
  database: Database,
  created: boolean,
): void {
  const { id, identifier = "", engine, version, sizeGb } = database;
  const previous = ctx.object.status?.providerId;
  if (previous !== undefined && !isObserveOnly(after)) {
    const [reason, note] = previous === id
      ? ["Renamed", `Database ${quote(id)} was renamed to ${quote(identifier)}.`]
      : [
        "SwitchedOver",
        `The name ${quote(identifier)} moved from database ${quote(previous)} to ${quote(id)}, ` +
        "as in a blue/green switchover. This resource now manages the new database. " +
        "The previous database is no longer managed.",
      ];
    return emit(env, after, { type: "Normal", reason, action: "Record", note });
  }

  const reason = howRecorded(ctx, after, database, created);
  const found = reason === "Recorded" ? ", found by this resource's UID tag" : "";
  emit(env, after, {
    type: "Normal",
    reason,
    action: RECORDED[reason],
    note: `${reason} database ${quote(id)} (${engine} ${version}, ${sizeGb} GiB)${found}.`,
  });

  // The remaining Events explain the operator's choice of a database. With `spec.providerId`, the user chose.
  if (requestedId(after) !== undefined) return;
  if (reason !== "Undeleted" && specProblem(after) === undefined && isServerNewer(after.spec, database)) {
    emit(env, after, {
      type: "Normal",
      reason: "NewerVersion",
      action: RECORDED[reason],
      note: `The database runs version ${version}, because no open server of the class has version ` +
        `${after.spec.version}. Check that your application supports it, and update spec.version.`,
    });
  }
  for (const skipped of unusedPredecessors(ctx, id)) {
    emit(env, after, {
      type: "Warning",
      reason: "DatabaseSkipped",
      action: RECORDED[reason],
      note: skippedNotice(ctx, skipped),
    });
  }
}

function howRecorded(
  { object, log }: Context,
  after: ExternalDatabase,
  database: Database,
  created: boolean,
): keyof typeof RECORDED {
  if (after.status?.internal?.observeOnly === true) return "Observing";
  if (wasAdopted(object, database)) return "Adopted";
  if (log.sent("adopt", database.id)) return "Undeleted";
  return created ? "Created" : "Recorded";
}

/** Emits Events for the problems that start or end in a status change. */
export function emitStatusEvents(env: OperationEnv, before: ExternalDatabase, after: ExternalDatabase): void {
  emitQuotaEvent(env, before, after);
  emitRelatedEvent(env, before, after);
  measureTimeToReady(env, before, after);
  emitSyncEvent(env, before, after);
  emitLostRestore(env, before, after);
  emitLostRights(env, before, after);
}

/** The status remembers the groups, so that neither a poll nor a restart repeats the Warning. */
function emitLostRights(env: OperationEnv, before: ExternalDatabase, after: ExternalDatabase): void {
  const reported = before.status?.internal?.groupsWithoutRights ?? [];
  const groups = after.status?.internal?.groupsWithoutRights ?? [];
  if (groups.every((group) => reported.includes(group))) return;
  const note = lostRightsWarning(groups);
  emit(env, after, { type: "Warning", reason: "UserRightsLost", action: "Observe", note });
}

/** Only `lostRestores` changes a result after its transfer has ended. */
function emitLostRestore(env: OperationEnv, before: ExternalDatabase, after: ExternalDatabase): void {
  const wasComplete = (request: string) =>
    before.status?.transferHistory?.some((each) => each.request === request && each.phase === "Complete");
  const lost = after.status?.transferHistory?.find((each) =>
    each.phase === "Failed" && wasComplete(each.request)
  );
  if (lost?.message === undefined) return;
  emit(env, after, { type: "Warning", reason: "RestoreFailed", action: "Restore", note: lost.message });
}

function measureTimeToReady(env: OperationEnv, before: ExternalDatabase, after: ExternalDatabase): void {
  if (before.status?.internal?.wasReady || !after.status?.internal?.wasReady) return;
  const age = env.clock.now() - Date.parse(after.metadata.creationTimestamp ?? "");
  if (Number.isFinite(age)) env.metrics.ready(env.client.databaseClass, age / 1_000);
}

/** Emits an Event when more databases turn out to carry the resource's tags. */
function emitRelatedEvent(env: OperationEnv, before: ExternalDatabase, after: ExternalDatabase): void {
  const clones =
    after.status?.observed?.related?.filter((id) => !before.status?.observed?.related?.includes(id)) ?? [];
  if (clones.length > 0) {
    const note = `Other databases carry this resource's tags: ${quoteAll(clones)}. They may be replicas or ` +
      "restored snapshots. The operator does not modify or delete them.";
    emit(env, after, { type: "Normal", reason: "CopyFound", action: "Observe", note });
  }
}

/** Emits an Event when the resource becomes available, or has a new problem. */
function emitSyncEvent(env: OperationEnv, before: ExternalDatabase, after: ExternalDatabase): void {
  const was = condition(before, "Synced");
  const is = condition(after, "Synced");
  if (is === undefined) return;
  const ready = condition(after, "Ready");
  if (is.status === "True" && ready?.status === "True") {
    if (was?.status === "True" && condition(before, "Ready")?.status === "True") return;
    emit(env, after, {
      type: "Normal",
      reason: "Available",
      action: "Observe",
      note: ready.message,
    });
    return;
  }
  if (is.status === "True") return; // Waiting for readiness needs no warning.

  // Report an existing problem again when it starts to block deletion.
  const deletionStarted = before.status?.state !== "Deleting" && after.status?.state === "Deleting";
  if ((was?.reason === is.reason && !deletionStarted) || QUIET.has(is.reason)) return;
  emit(env, after, {
    type: is.reason === "Paused" ? "Normal" : "Warning",
    reason: is.reason,
    action: after.metadata.deletionTimestamp === undefined ? "Reconcile" : "Delete",
    // SQL that is cut off must not be run.
    note: is.message.length > MAX_LINE ? "The cause and the fix are in the Synced condition." : is.message,
  });
}

/** Emits an Event when storage use crosses the quota in either direction. */
function emitQuotaEvent(env: OperationEnv, before: ExternalDatabase, after: ExternalDatabase): void {
  const is = condition(after, "WithinQuota");
  const within = is?.status !== "False";
  if (is === undefined || within === (condition(before, "WithinQuota")?.status !== "False")) return;
  const type = within ? "Normal" : "Warning";
  emit(env, after, { type, reason: is.reason, action: "Observe", note: is.message });
}

/** Condition reasons that mean normal progress and therefore cause no Warning Event. */
const QUIET: ReadonlySet<string> = new Set<Reason>([
  "Pending",
  "Creating",
  "CopyQueued",
  "Copying",
  "Restoring",
  "Moving",
  "Recovering",
  "BackingUp",
  "Updating",
  "Deleting",
]);

const RELEASED: Record<
  ReleaseCause,
  { readonly reason: string; readonly message: (id: string, database?: Database) => string }
> = {
  deleted: { reason: "Deleted", message: (id) => `Deleted database ${id}.` },
  locked: {
    reason: "Locked",
    message: (id, database) =>
      database?.dropAdvice
        ? `Locked database ${id}. The operator did not create it, so only an administrator drops it, after ${database.lock?.purgeAt}. To undo the deletion, apply the resource again.`
        : `Locked database ${id}. It will be purged at ${database?.lock?.purgeAt}. To undo the deletion, apply the resource again before then.`,
  },
  neverCreated: {
    reason: "Deleted",
    message: () => "No database was created, so there is nothing to delete.",
  },
  retain: {
    reason: "Retained",
    message: (id) => `Kept database ${id} and tagged it as retained because the deletion policy is Retain.`,
  },
  abandon: {
    reason: "Abandoned",
    message: (id) => `Kept database ${id} because the ${ANNOTATION.abandon} annotation is set.`,
  },
  observeOnly: {
    reason: "Released",
    message: (id) => `Kept database ${id} because the resource only observed it.`,
  },
  crdDeleted: {
    reason: "Retained",
    message: (id) => `Kept database ${id} because the CustomResourceDefinition is being deleted.`,
  },
};

/** Reports why the finalizer was removed in an Event, the log and a metric. Returns the message. */
export function reportFinalizerRemoved(
  env: OperationEnv,
  object: ExternalDatabase,
  cause: ReleaseCause,
  ctx: Context,
): string {
  const id = object.status?.providerId ?? presentDatabase(ctx)?.id;
  const { reason } = RELEASED[cause];
  const note = releaseNote(cause, id, ctx);
  emit(env, object, { type: cause === "abandon" ? "Warning" : "Normal", reason, action: "Delete", note });
  const left = !isDeletion(cause);
  if (left) env.metrics.released(cause);
  const { namespace, name, uid } = object.metadata;
  const fields = { namespace, name, uid, providerId: id, cause };
  env.log.log(left ? "warn" : "info", note, { code: "FinalizerRemoved", ...fields });
  return note;
}

function releaseNote(cause: ReleaseCause, id: string | undefined, ctx: Context): string {
  if (id === undefined && cause === "deleted") return "This resource owns no database.";
  if (id !== undefined && cause === "deleted" && !isDeleteRequested(ctx)) {
    return `Database ${quote(id)} was already gone, so there was nothing to delete.`;
  }
  if (!kept(cause, ctx)) {
    const quotedId = quote(id ?? "");
    return `Cannot retain database ${quotedId} because it is missing or being deleted at the provider.`;
  }
  return RELEASED[cause].message(id === undefined ? "(ID unknown)" : quote(id), presentDatabase(ctx));
}

/**
 * Returns false if the database was to be retained, but the last read showed it missing or being deleted.
 * Returns true in all other cases.
 */
function kept(cause: ReleaseCause, ctx: Context): boolean {
  const { observation } = ctx.cache;
  if (cause !== "retain" || observation === undefined) return true;
  return observation.kind === "present" && observation.database.state !== "Deleting";
}

function condition(object: ExternalDatabase, type: string): Condition | undefined {
  return object.status?.conditions?.find((c) => c.type === type);
}
