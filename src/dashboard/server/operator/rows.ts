/**
 * Converts running actors to the rows of the dashboard's database list.
 *
 * @module
 */
import { TAG } from "../../../api/constants.ts";
import { type FirstId, recordedFirstId, sourceFirstIdOf } from "../../../api/provider_id.ts";
import type { Condition } from "../../../api/schema.ts";
import { isScheduled } from "../../../api/transfer.ts";
import { kindOf } from "../../../resource/conditions/transfer.ts";
import type { Clock } from "../../../util/clock.ts";
import { activeOf, statePathOf } from "../../../statechart/snapshot.ts";
import type { ActorRunner } from "../../../actor/runner.ts";
import { type Database, isLeftBehind } from "../../../providers/provider.ts";
import type { ProviderAccount } from "../../../account/account.ts";
import type { ActorActivity } from "../../model/responses.ts";
import type { CopySource, FleetRow, KeptRow, OrphanRow } from "../../model/fleet.ts";
import { needsUserAction } from "../../../resource/conditions/attention.ts";
import { failureReason, TRANSIENT_ERRORS } from "../../../resource/conditions/failure.ts";
import type { ConditionType, Reason } from "../../../resource/vocabulary.ts";
import type { ConditionValue } from "../../../resource/conditions/condition.ts";

/** The parts of an `ActorRunner`, which runs the statechart of one resource, that the dashboard reads. */
export type RunnerView = Pick<
  ActorRunner,
  "object" | "snapshot" | "hibernating" | "queued" | "finished" | "report" | "stores" | "wakeAt"
>;

/** Returns one row per resource. */
export function fleetRows(
  operator: { supervisor: { runners: Iterable<RunnerView> } },
  clock: Clock,
): FleetRow[] {
  return Array.from(operator.supervisor.runners, (runner) => toRow(runner, clock));
}

/** Returns the row for one resource. */
export function toRow(runner: RunnerView, clock: Clock): FleetRow {
  const { metadata, spec, status } = runner.object;
  const providerId = optionalText(status?.providerId);
  const replaced = replacementOf(runner);
  return {
    namespace: metadata.namespace,
    name: metadata.name,
    uid: metadata.uid,
    engine: text(spec?.engine),
    version: text(status?.observed?.version ?? spec?.version),
    sizeGb: typeof spec?.sizeGb === "number" ? spec.sizeGb : 0,
    used: optionalText(status?.observed?.used),
    lastBackupAt: optionalText(status?.lastBackupAt),
    state: stateOf(runner),
    detail: runner.queued && !runner.snapshot ? "queued" : activePath(runner),
    className: optionalText(spec?.className) ?? optionalText(status?.className),
    ...rowConditions(runner),
    endpoint: optionalText(status?.endpoint),
    providerId,
    ...differingFirstId(recordedFirstId(runner.object), providerId),
    source: sourceOf(runner),
    ...(replaced && { replaced }),
    createdAt: metadata.creationTimestamp,
    nextTryAt: runner.wakeAt < Infinity ? wallTime(runner.wakeAt, clock) : undefined,
  };
}

/** Omits a first ID that repeats `providerId`, to keep rows small. */
function differingFirstId(
  firstId: FirstId | undefined,
  providerId: string | undefined,
): Pick<FleetRow, "firstId"> {
  return firstId === providerId ? {} : { firstId };
}

function rowConditions(
  runner: RunnerView,
): Pick<FleetRow, "ready" | "reason" | "message" | "synced" | "overQuota" | "notBackedUp" | "attention"> {
  const ready = currentCondition(runner, "Ready");
  const synced = currentCondition(runner, "Synced");
  const quota = currentCondition(runner, "WithinQuota");
  const backedUp = currentCondition(runner, "BackedUp");
  // A problem with backups must not make a database that is still being created look blocked.
  const relevant = ready?.status === "True" ? [synced, quota, backedUp] : [ready, synced, quota];
  return {
    ready: ready?.status ?? "Unknown",
    reason: ready?.reason ?? "Pending",
    message: ready?.message ?? "",
    synced: synced && {
      status: synced.status,
      reason: synced.reason,
      ...(synced.status !== "True" && { message: synced.message }),
    },
    ...(quota?.status === "False" && { overQuota: { reason: quota.reason, message: quota.message } }),
    ...(backedUp && backedUp.status !== "True" && { notBackedUp: backedUp }),
    ...(needsAttention(relevant, runner) && { attention: true }),
  };
}

/** Returns the actor's innermost state. A hibernating actor has no snapshot, but is always in sync. */
export function activePath({ snapshot, hibernating }: RunnerView): string | undefined {
  return hibernating ? "Available.inSync" : snapshot && statePathOf(snapshot);
}

/** Returns what the resource's actor is doing. */
export function activityOf({ snapshot, hibernating, queued, finished }: RunnerView): ActorActivity {
  if (finished) return "finished";
  if (snapshot) return "running";
  if (queued) return "queued";
  return hibernating ? "hibernating" : "crashed";
}

/** Returns the database that the resource's database was copied from. */
export function sourceOf({ object }: RunnerView): CopySource | undefined {
  const source = object.status?.internal?.copySource;
  if (!source) return undefined;
  const [namespace = "", name = ""] = text(source.name).split("/");
  const providerId = text(source.providerId);
  return { namespace, name, providerId, ...differingFirstId(sourceFirstIdOf(object), providerId) };
}

/** Returns the ID of the last lost database and the time it was replaced, from the resource's status. */
export function replacementOf({ object: { status } }: Pick<RunnerView, "object">): FleetRow["replaced"] {
  const providerId = optionalText(status?.lostProviderId);
  const at = optionalText(status?.internal?.lastRecreateTime);
  return providerId && at ? { providerId, at } : undefined;
}

/** Returns the actor's top-level state, or `status.state` if the actor is not running. */
export function stateOf({ object, snapshot, report }: RunnerView): string {
  return (snapshot && report?.state) ?? optionalText(object.status?.state) ?? "Pending";
}

const STATUSES = ["True", "False", "Unknown"] as const;

/** Returns the actor's current condition, falling back to the possibly older one in the status. */
export function currentCondition(
  { object, snapshot, report }: RunnerView,
  type: ConditionType,
): ConditionValue | undefined {
  // Use the actor's conditions only while it runs (has a snapshot). After a crash, they are outdated.
  const reported = type === "Ready" ? report?.ready : report?.synced;
  // The status keeps its conditions during a scheduled backup or trial, so the dashboard does too.
  const isRoutine = snapshot && reported?.reason === "BackingUp" &&
    isScheduled(kindOf(activeOf(snapshot).context));
  const now = snapshot && !isRoutine && (type === "Ready" || type === "Synced") ? reported : undefined;
  if (now !== undefined && now.message !== "") return now;
  const stored = storedCondition(object, type);
  return stored === undefined ? now : {
    status: STATUSES.find((each) => each === stored.status) ?? "Unknown",
    reason: text(stored.reason) as Reason,
    message: text(stored.message),
  };
}

/** Returns a condition from the resource's stored status. */
export function storedCondition(
  { status }: RunnerView["object"],
  type: ConditionType,
): Condition | undefined {
  const conditions: unknown = status?.conditions;
  // Check the type, because the status may have been stored before the CRD schema validated it.
  return Array.isArray(conditions)
    ? (conditions as readonly Condition[]).find((condition) => condition?.type === type)
    : undefined;
}

/**
 * Condition reasons that are reported for both transient and permanent errors. The reason alone therefore
 * does not show whether the user must act.
 */
const FAILURE_REASONS: ReadonlySet<string> = new Set(["CreateFailed", "UpdateFailed", "DeleteFailed"]);

function needsAttention(
  conditions: readonly (ConditionValue | undefined)[],
  { stores }: RunnerView,
): boolean {
  const isTransient = (reason: Reason) =>
    stores.failures.some((failure) =>
      failureReason(failure) === reason && TRANSIENT_ERRORS.has(failure.errorClass)
    );
  return conditions.some((condition) =>
    condition !== undefined && condition.status !== "True" && needsUserAction(condition.reason) &&
    !(FAILURE_REASONS.has(condition.reason) && isTransient(condition.reason))
  );
}

/** Converts a monotonic time to RFC 3339. */
export function wallTime(monotonic: number, clock: Clock): string {
  return new Date(clock.now() - clock.monotonic() + monotonic).toISOString();
}

/** Returns the locked and retained databases of a provider account. */
export function keptRows({ name, kept, purger }: ProviderAccount): KeptRow[] {
  // Applying a manifest does not bring back what a move has left behind.
  return kept().filter((database) => !database.lock || !isLeftBehind(database)).map((database) => ({
    ...databaseRow(database),
    class: name,
    purgeAt: database.lock?.purgeAt,
    purgeBlocked: purger.blocker(database.id) ?? manualDrop(database),
  }));
}

function manualDrop({ lock, dropAdvice }: Database): string | undefined {
  if (lock === undefined || dropAdvice === undefined) return undefined;
  return `The operator did not create this database, and keeps it even after the recovery window. ${dropAdvice}`;
}

/** Returns the row for a database that has no resource. */
export function databaseRow({ id, tags, engine, version, sizeGb, state, createdAt }: Database): OrphanRow {
  return {
    providerId: id,
    namespace: tags[TAG.namespace] ?? "",
    name: tags[TAG.crName] ?? "",
    uid: tags[TAG.uid] ?? "",
    engine,
    version,
    sizeGb,
    state,
    createdAt,
  };
}

/** Returns `value` if it is a string, or `""`. Resources stored under an older CRD can hold other types. */
function text(value: unknown): string {
  return optionalText(value) ?? "";
}

function optionalText(value: unknown): string | undefined {
  return typeof value === "string" ? value : undefined;
}
