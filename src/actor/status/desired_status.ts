/**
 * Builds and compares resource statuses. Timestamps are added when a status is written.
 *
 * The status is also the operator's memory across restarts, mostly in `status.internal`. The cache is empty after a
 * restart, so a new status starts from the previous status, and changes only what the operator has learned.
 *
 * @module
 */
import { ANNOTATION, MAX_CONDITION_MESSAGE, TAG } from "../../api/constants.ts";
import { withPoints } from "../../api/listed_points.ts";
import { outdatedCrdMessage } from "../../api/dropped_fields.ts";
import { offersRecovery } from "../../api/restore_points.ts";
import type {
  Condition,
  ExternalDatabase,
  ExternalDatabaseStatus,
  InternalStatus,
} from "../../api/schema.ts";
import { MAX_USERS } from "../../api/users.ts";
import { hasFormerId } from "../../providers/database.ts";
import type { Database } from "../../providers/provider.ts";
import { needsUserAction } from "../../resource/conditions/attention.ts";
import { backedUp } from "../../resource/conditions/backups.ts";
import { type ConditionValue, oneLine, unknown } from "../../resource/conditions/condition.ts";
import { isOnlyBackingUp, progressOf } from "../../resource/conditions/progress.ts";
import { isSameMessage } from "../../resource/conditions/provider_messages.ts";
import { latestBackupStatus, recoveryOffer } from "../../resource/conditions/recovery_advice.ts";
import { type Context, forSecret } from "../../resource/context.ts";
import { UNRESOLVED_CLASS } from "../../resource/model/class.ts";
import { connectionsStatus } from "../../resource/model/connections.ts";
import { policiesInEffect, policiesOf, rememberedPolicies } from "../../resource/model/policies.ts";
import { quotaCondition, usageToReport } from "../../resource/model/quota.ts";
import { hasFinalizer } from "../../resource/model/resource.ts";
import { skipRecord } from "../../resource/model/skips.ts";
import { grantedAccess } from "../../resource/model/users.ts";
import { desiredSpec, requestedId, specOf, specProblem } from "../../resource/model/spec.ts";
import { openAttempts } from "../../resource/model/update_attempts.ts";
import { lastBackupAt, lastBackupIn } from "../../resource/queries/backup_times.ts";
import { backupsStatus } from "../../resource/queries/backups.ts";
import { bindingStatus } from "../../resource/queries/connection_secret.ts";
import { isReadDue, mayBeShown, presentDatabase } from "../../resource/queries/observation.ts";
import { newestData } from "../../resource/queries/recovery_point.ts";
import { leftBehindStatus } from "../../resource/queries/restore_points.ts";
import { lastBackupStatus } from "../../resource/queries/timeline_records.ts";
import { supportsUndelete } from "../../resource/view.ts";
import { CONDITION_TYPES, type ConditionType } from "../../resource/vocabulary.ts";
import { equal } from "../../util/equal.ts";
import type { StateReport } from "../env.ts";
import { lostRestores } from "./lost_restores.ts";
import { replacedStatus } from "./replaced_status.ts";

/** A condition without `lastTransitionTime`. */
export type TimelessCondition = Omit<Condition, "lastTransitionTime">;

/** A status whose conditions have no `lastTransitionTime`. */
export type TimelessStatus = Omit<ExternalDatabaseStatus, "conditions"> & {
  readonly conditions: readonly TimelessCondition[];
};

type Draft = { -readonly [K in keyof TimelessStatus]: TimelessStatus[K] } & { internal: InternalStatus };

const OWN_CONDITIONS: readonly string[] = CONDITION_TYPES;

/** What the cache says about the database in `status.providerId`. */
type Recorded =
  /** The status has no ID, or the cache holds another database. */
  | { readonly kind: "none" }
  /** The database has not been read, or was not found. */
  | { readonly kind: "unseen" }
  /** The resource neither owns the database nor is authorized to observe it. */
  | { readonly kind: "hidden"; readonly database: Database }
  | { readonly kind: "shown"; readonly database: Database };

function recordedDatabase(ctx: Context): Recorded {
  const id = ctx.object.status?.providerId;
  const database = presentDatabase(ctx);
  if (id === undefined) return { kind: "none" };
  if (database === undefined) return { kind: "unseen" };
  if (database.id !== id) return { kind: "none" };
  return { kind: mayBeShown(ctx) ? "shown" : "hidden", database };
}

/** Returns the desired status for a state. Fields without new data keep their values. */
export function statusOf(ctx: Context, stateReport: StateReport): TimelessStatus {
  const report = withOutdatedCrd(ctx, stateReport);
  const { object } = ctx;
  const before = object.status ?? {};
  const main = {
    ready: condition("Ready", report.ready, object),
    synced: condition("Synced", report.synced, object),
  };
  const conditions = [main.ready, main.synced];
  const status: Draft = {
    ...before,
    internal: { ...before.internal },
    policies: publishedPolicies(ctx),
    state: report.state,
    observedGeneration: object.metadata.generation,
    conditions,
  };
  if (main.ready.status === "True") status.internal.wasReady = true;

  const recorded = recordedDatabase(ctx);
  switch (recorded.kind) {
    case "none":
      break;
    case "unseen": {
      // Nothing new is known about the storage use, so the last verdict stays.
      const quota = before.conditions?.find(({ type }) => type === "WithinQuota");
      if (quota !== undefined) conditions.push(withoutTime(quota));
      break;
    }
    case "hidden":
      // The database may be another tenant's, so its address and other details stay out of the status.
      followDatabase(status, ctx, recorded.database);
      break;
    case "shown": {
      followDatabase(status, ctx, recorded.database);
      setDetails(status, ctx, recorded.database);
      Object.assign(status, lostRestores(before, recorded.database));
      const quota = quotaCondition(status.observed?.used, recorded.database.sizeGb);
      if (quota !== undefined) conditions.push(condition("WithinQuota", quota, object));
    }
  }

  const backups = backedUp(ctx);
  if (backups !== undefined) conditions.push(condition("BackedUp", backups, object));
  conditions.push(...progressConditions(object, report, main));

  // MassAbsence means that many databases seem to be missing at once, so this one may still exist. Clear
  // `deletingProviderId`, which marks a delete as started. Otherwise, a restarted operator would assume that
  // its own delete removed the database, and would remove the finalizer.
  if (report.synced.reason === "MassAbsence") drop(status.internal, "deletingProviderId");

  rememberChoices(status, ctx);
  setRelated(status, ctx);
  setRestorePoints(status, ctx);
  setBindings(status, ctx);
  acknowledgeRequests(status, ctx, report);
  return status;
}

/** Returns `Reconciling`, `Stalled` or neither. They repeat the reason and message of one of the `main` conditions. */
function progressConditions(
  object: ExternalDatabase,
  report: StateReport,
  main: Record<"ready" | "synced", TimelessCondition>,
): TimelessCondition[] {
  // A backup changes nothing, so deployment tools must see the same health as before the backup.
  if (isOnlyBackingUp(object, report)) {
    return (object.status?.conditions ?? []).filter(({ type }) => type === "Stalled").map(withoutTime);
  }
  const progress = report.state === "Finalized" ? undefined : progressOf(report);
  return progress === undefined ? [] : [{ ...main[progress.cause], type: progress.type, status: "True" }];
}

/** Reports an outdated CRD in `Synced`, unless `Synced` already has a problem that a user must fix. */
function withOutdatedCrd({ resource: { droppedFields } }: Context, report: StateReport): StateReport {
  if (droppedFields.length === 0 || needsUserAction(report.synced.reason)) return report;
  return { ...report, synced: unknown("CrdOutdated", outdatedCrdMessage(droppedFields)) };
}

/** Updates the operator's own notes about a database: its ownership, its deletion and the updates sent to it. */
function followDatabase(status: Draft, { object, log }: Context, database: Database): void {
  const { internal } = status;
  if (database.tags[TAG.uid] === object.metadata.uid) {
    drop(internal, "observeOnly");
    // A resource from a cluster backup has a new UID. Once the database has that UID, the resource must stop counting
    // as restored, or it could take the database back from a later owner (`mayReclaim`).
    if (internal.resourceUid !== undefined) internal.resourceUid = object.metadata.uid;
    if (database.identifier !== undefined) status.identifier ??= database.identifier;
    // Copy what the tags say about the database's past, because the tags are lost if the server is.
    Object.assign(internal, earlierIds(object, database));
    if (TAG.timeline in database.tags) internal.timeline = database.tags[TAG.timeline];
    else drop(internal, "timeline");
    if (TAG.skipped in database.tags) {
      internal.skipped = skipRecord([], database.tags[TAG.skipped], internal.skipped);
    }
  }

  // The database works and is to stay, so the notes about replacing a failed database no longer apply.
  if (database.state === "Available" && object.metadata.deletionTimestamp === undefined) {
    drop(internal, "provisioningFailures");
    drop(internal, "deletingProviderId");
    drop(status, "finalSnapshot");
  }
  // If the policy is no longer Snapshot, clear the snapshot name, unless the provider is already deleting
  // the database.
  if (policiesOf(object).deletion !== "Snapshot" && database.state !== "Deleting") {
    drop(status, "finalSnapshot");
  }

  // Drift cannot be computed from an invalid spec.
  const attempts = specProblem(object) === undefined
    ? openAttempts(log.updateAttempts, desiredSpec(object), database)
    : log.updateAttempts;
  if (attempts.length > 0) internal.updateAttempts = [...attempts];
  else drop(internal, "updateAttempts");
}

/** Returns the notes that tie a database to its IDs from before a move or a recovery, one of which `spec.providerId` can still be. */
export function earlierIds(object: ExternalDatabase, database: Database): InternalStatus {
  const name = specOf(object).providerId;
  const requested = requestedId(object);
  // A recovery can start without an ID in the status, while `spec.providerId` holds the database's name.
  const isOwnName = object.status?.providerId === undefined && requested === database.databaseName;
  const isOutdated = name !== undefined && (isOwnName || hasFormerId(database, requested));
  const firstProviderId = database.tags[TAG.firstId];
  return {
    ...(firstProviderId !== object.status?.internal?.firstProviderId && { firstProviderId }),
    ...(isOutdated && { resolvedProviderId: { name, id: database.id } }),
  };
}

/** Publishes what the provider reports about the database. */
function setDetails(status: Draft, { object }: Context, database: Database): void {
  const { engine, version, sizeGb, configuration: { settings, passwordSecret } = {} } = database;
  const used = usageToReport(database, status.observed?.used);
  const connections = connectionsStatus(database);
  const parameters = Object.entries(settings ?? {})
    .filter(([name]) => specOf(object).parameters?.[name] !== undefined)
    .map(([name, { actual }]) => [name, actual]);
  if (database.endpoint !== undefined) status.endpoint = database.endpoint;
  status.providerState = database.providerState;
  status.restorePoints = withPoints(status, { replaced: replacedStatus(object, database.transfers) });
  status.observed = {
    engine,
    version,
    sizeGb,
    ...(parameters.length > 0 && { parameters: Object.fromEntries(parameters) }),
    ...(passwordSecret && { passwordSecret }),
    ...(used && { used }),
    ...(connections && { connections }),
  };
  const groups = database.configuration?.groupsWithoutRights;
  if (groups !== undefined) status.internal.groupsWithoutRights = [...groups];
  else drop(status.internal, "groupsWithoutRights");
}

/** Records the class and the policies that the resource has chosen, so that a later edit cannot hide them. */
function rememberChoices(status: Draft, { object, view }: Context): void {
  const { internal, providerId } = status;
  const className = status.className ?? pinnedClassName(object);
  if (className !== undefined && className !== UNRESOLVED_CLASS) status.className = className;
  if (internal.resolvedProviderId?.name !== specOf(object).providerId) drop(internal, "resolvedProviderId");
  if (providerId === undefined) {
    // Record that provisioning has started, in case someone removes the finalizer. See `isNew`.
    if (hasFinalizer(object)) internal.resourceUid ??= object.metadata.uid;
    return;
  }

  // The note said which server received the create. The ID now says so.
  drop(internal, "server");
  internal.rememberedPolicies = rememberedPolicies(object, supportsUndelete(view));
  if (requestedId(object) === providerId) {
    // After a blue/green switchover, this field marks `spec.providerId` as outdated, which it no longer is.
    drop(internal, "supersededProviderId");
  }
}

/** Lists the other databases that carry the resource's tags. */
function setRelated(status: Draft, { cache }: Context): void {
  if (cache.clones.length > 0 && status.providerId !== undefined) {
    status.observed = { ...status.observed, related: [...cache.clones] };
  } else if (status.observed?.related !== undefined) {
    const { related: _, ...observed } = status.observed;
    status.observed = observed;
  }
}

function setRestorePoints(status: Draft, ctx: Context): void {
  const backups = backupsStatus(ctx);
  const points = withPoints(status, { backups, leftBehind: leftBehindStatus(ctx) });
  if (points !== undefined) status.restorePoints = points;
  else drop(status, "restorePoints");

  // If the class no longer has backups, no restore point shows the time of the last backup, so keep that time.
  const unlisted = backups.length === 0 && ctx.view.backups?.series === undefined
    ? lastBackupAt(ctx)
    : undefined;
  if (unlisted !== undefined) status.internal.lastBackupAt = unlisted;
  else drop(status.internal, "lastBackupAt");

  const backedUpAt = lastBackupIn(ctx, status);
  if (backedUpAt !== undefined) status.lastBackupAt = backedUpAt;
  else drop(status, "lastBackupAt");
  const [last, latest] = [lastBackupStatus(ctx), latestBackupStatus(ctx, backups.at(-1)?.name)];
  if (last !== undefined) status.internal.lastBackup = last;
  else drop(status.internal, "lastBackup");
  if (latest !== undefined) status.latestBackup = latest;
  else drop(status, "latestBackup");

  const newest = newestData(ctx);
  if (newest !== undefined || offersRecovery(ctx.object)) Object.assign(status, recoveryOffer(ctx, newest));
}

function setBindings(status: Draft, ctx: Context): void {
  const binding = bindingStatus(ctx);
  if (binding !== undefined) status.binding = binding;
  else drop(status, "binding");
  const bindings = userBindings(ctx);
  if (bindings.length > 0) status.userBindings = bindings;
  else drop(status, "userBindings");
}

/** Marks the one-time requests in the resource's annotations as handled, once they are. */
function acknowledgeRequests(status: Draft, ctx: Context, report: StateReport): void {
  const { annotations } = ctx.object.metadata;
  const asked = annotations?.[ANNOTATION.reconcile];
  if (asked !== undefined && isReconcileHandled(ctx)) status.lastHandledReconcile = asked;
  const confirmed = annotations?.[ANNOTATION.confirmAbsence];
  // The confirm-absence annotation lets a user confirm that a missing database is really gone. Mark it as
  // handled once a database exists, so that the old value does not apply if a database goes missing later.
  if (confirmed !== undefined && (report.synced.status === "True" || isPresent(ctx, report))) {
    status.internal.lastHandledConfirmation = confirmed;
  }
}

/**
 * Returns `status.policies`. Without the class and the provider's defaults, only the values that were published
 * for the current spec are known.
 */
function publishedPolicies({ object, view }: Context): Draft["policies"] {
  const { metadata, status } = object;
  if (view.provider !== undefined && view.class?.missing === undefined) {
    return policiesInEffect(object, supportsUndelete(view));
  }
  return status?.observedGeneration === metadata.generation ? status.policies : undefined;
}

/** Returns the entries of `spec.users`, followed by those of removed users, which `revokeUsers` drops. */
function userBindings(ctx: Context): NonNullable<Draft["userBindings"]> {
  const current = ctx.secrets.flatMap((secret) => {
    const { user } = secret;
    const binding = user !== undefined && bindingStatus(forSecret(ctx, secret));
    return binding ? [{ user, ...binding }] : [];
  });
  const before = ctx.object.status?.userBindings ?? [];
  const removed = before.filter(({ user }) => grantedAccess(ctx.object, user) === undefined);
  return [...current, ...removed].slice(0, 2 * MAX_USERS);
}

/** Clears a field. Avoids `delete`, which makes V8 objects slower on this hot path. */
function drop<T extends object>(status: Partial<T>, field: keyof T): void {
  if (status[field] !== undefined) status[field] = undefined;
}

/**
 * Returns the name of the resource's class once provisioning may have started, because from then on the class
 * cannot change. Returns `undefined` before that.
 */
function pinnedClassName(object: ExternalDatabase): string | undefined {
  const begun = hasFinalizer(object) || object.status?.providerId !== undefined;
  return begun ? object.class?.name : undefined;
}

/** Returns whether the database in `status.providerId` was found, and no later poll missed it. */
function isPresent(ctx: Context, { synced }: StateReport): boolean {
  const database = presentDatabase(ctx);
  return database !== undefined && database.id === ctx.object.status?.providerId &&
    synced.status !== "Unknown" && !isReadDue(ctx);
}

/**
 * Returns whether the reconcile annotation was handled, by reading the database or by trying to create it.
 */
function isReconcileHandled(ctx: Context): boolean {
  if (!ctx.cache.invalid) return true;
  // A failed attempt also counts as handled. The reconcile annotation clears earlier failures, so any stored
  // failure happened after the annotation was set.
  return ctx.object.status?.providerId === undefined && Object.values(ctx.backoff.failures).some(Boolean);
}

function condition(
  type: ConditionType,
  { status, reason, message, fromProvider }: ConditionValue,
  object: ExternalDatabase,
): TimelessCondition {
  const text = oneLine(message, MAX_CONDITION_MESSAGE);
  // Keep the previous message if the provider error differs only in IDs or times, to avoid a status write.
  const previous = fromProvider &&
    object.status?.conditions?.find((c) =>
      c.type === type && c.status === status && c.reason === reason && isSameMessage(c.message, text)
    );
  const observedGeneration = object.metadata.generation;
  return { type, status, reason, message: previous ? previous.message : text, observedGeneration };
}

/** Returns the names of the fields that differ, ignoring condition timestamps. */
export function changedStatusFields(before: ExternalDatabaseStatus = {}, after: TimelessStatus): string[] {
  const was: Readonly<Record<string, unknown>> = before;
  const is: Readonly<Record<string, unknown>> = after;
  const isSame = (field: string) => {
    if (field === "conditions") return conditionsEqual(before.conditions ?? [], after.conditions);
    if (field === "internal") return equal(before.internal ?? {}, after.internal ?? {});
    return equal(was[field], is[field]);
  };
  const changed = Object.keys(is).filter((field) => !isSame(field));
  for (const field in was) if (!(field in is) && was[field] !== undefined) changed.push(field);
  return changed;
}

/** Compares the conditions that the operator owns, ignoring timestamps. */
function conditionsEqual(before: readonly Condition[], after: readonly TimelessCondition[]): boolean {
  const own = OWN_CONDITIONS.flatMap((type) => before.find((c) => c.type === type) ?? []);
  return own.length === after.length &&
    own.every((condition, n) => equal({ ...condition, lastTransitionTime: undefined }, after[n]));
}

function withoutTime({ lastTransitionTime: _, ...rest }: Condition): TimelessCondition {
  return rest;
}

/**
 * Sets `lastTransitionTime` on conditions whose status changed. Preserves the conditions of other
 * controllers.
 */
export function withTimes(
  before: ExternalDatabaseStatus | undefined,
  after: readonly TimelessCondition[],
  time: string,
): Condition[] {
  const known = before?.conditions ?? [];
  const foreign = known.filter((c) => !OWN_CONDITIONS.includes(c.type));
  const own = after.map((c): Condition => {
    const same = known.find((ctx) => ctx.type === c.type);
    return { ...c, lastTransitionTime: same?.status === c.status ? same.lastTransitionTime : time };
  });
  return [...own, ...foreign];
}
