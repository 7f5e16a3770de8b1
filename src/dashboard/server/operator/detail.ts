/**
 * Builds the detail of one resource for the dashboard.
 *
 * @module
 */
import { MAX_CONDITION_MESSAGE } from "../../../api/constants.ts";
import { isDuration } from "../../../api/duration.ts";
import { isOpen } from "../../../api/transfer.ts";
import { backupTimes } from "../../../resource/queries/backup_times.ts";
import type { Clock } from "../../../util/clock.ts";
import { maskUrls } from "../../../telemetry/mask.ts";
import type { HistoryAnswer } from "../../../actor/history/types.ts";
import type {
  ConditionView,
  DatabaseDetail,
  FieldComparison,
  RestorePointView,
} from "../../model/responses.ts";
import {
  comparedFields,
  driftOf,
  formatValue,
  type Observed,
  observedInStatus,
} from "../../../resource/model/drift.ts";
import {
  activePath,
  activityOf,
  currentCondition,
  type RunnerView,
  stateOf,
  storedCondition,
  toRow,
  wallTime,
} from "./rows.ts";
import { transferViews } from "./transfers.ts";
import { oneLine } from "../../../resource/conditions/condition.ts";
import { deletionEffect } from "../../../api/deletion_effect.ts";
import {
  isRestorable,
  offersRecovery,
  restoreCommand,
  type RestorePoint,
  restorePointsOf,
  suggestedPoint,
} from "../../../api/restore_points.ts";
import type { ExternalDatabase } from "../../../api/schema.ts";
import { restoresInPlace } from "../../../resource/queries/restore_points.ts";
import { excerptOf } from "../api/snapshot.ts";
import { bindingOf, loginOf, usersOf } from "../../../resource/model/users.ts";
import { desiredSpec, specOf, specProblem } from "../../../resource/model/spec.ts";
import { mayBeShown, presentDatabase } from "../../../resource/queries/observation.ts";
import type { ConditionType } from "../../../resource/vocabulary.ts";

/** Returns a resource's state, conditions, policies, failures and history. `resources` has its copies. */
export function detailOf(
  runner: RunnerView,
  history: HistoryAnswer,
  clock: Clock,
  resources: readonly ExternalDatabase[] = [],
): DatabaseDetail {
  const { object, stores } = runner;
  const { observation } = stores.cache;
  const points = restorePointsOf(object, resources);
  return {
    row: toRow(runner, clock),
    activeState: activePath(runner) ?? stateOf(runner),
    actor: activityOf(runner),
    secrets: [undefined, ...usersOf(object).map(({ name }) => name)].flatMap((user) => {
      // A binding names its Secret before that exists, and gets an ID once the database has the password.
      const { name, id } = bindingOf(object, user) ?? {};
      return typeof name === "string" && id !== undefined
        ? [{ name, user, access: loginOf(object, user).access }]
        : [];
    }),
    fields: fieldsOf(runner),
    conditions: (["Ready", "Synced", "WithinQuota", "BackedUp"] as const).flatMap((type) =>
      conditionOf(runner, type)
    ),
    generation: object.metadata.generation,
    observedGeneration: object.status?.observedGeneration || undefined,
    deletionRequestedAt: object.metadata.deletionTimestamp,
    deletion: deletionEffect(object, points, clock.now()),
    transfers: transferViews(stores.context()),
    restorePoints: excerptOf(pointViews(runner, points)),
    backups: backupTimes(stores.context()),
    policies: effectivePolicies(runner),
    copies: Array.isArray(object.status?.observed?.related) ? object.status.observed?.related : undefined,
    failures: stores.failures.map((f) => ({
      operation: f.operation,
      errorClass: f.errorClass,
      message: oneLine(maskUrls(f.message)),
      attempts: f.attempt,
      retryAt: wallTime(f.until, clock),
    })),
    cache: observation
      ? { kind: observation.kind, readAt: wallTime(observation.sentAt, clock) }
      : { kind: "none" },
    history,
  };
}

function pointViews(runner: RunnerView, points: readonly RestorePoint[]): RestorePointView[] {
  const { object, stores } = runner;
  const isLost = storedCondition(object, "Ready")?.reason === "AwaitingRecovery" || offersRecovery(object);
  const advised = isLost ? object.status?.recoveryPoint : suggestedPoint(points)?.name;
  return points.map(({ intent, ...point }) => {
    // Replaced data is on the database's own server.
    const unready = isLost && intent.kind === "Undo" ? "on the lost server" : point.unready;
    const view = { ...point, unready };
    if (!isRestorable(view) || !restoresInPlace(stores.context())) return view;
    const isAdvised = point.name === advised && !isOpen(object.status?.transfer);
    return { ...view, command: restoreCommand(object, point), isAdvised };
  });
}

function conditionOf(runner: RunnerView, type: ConditionType): ConditionView[] {
  const stored = storedCondition(runner.object, type);
  const condition = currentCondition(runner, type);
  if (condition === undefined) return [];
  const message = oneLine(condition.message, MAX_CONDITION_MESSAGE);
  return [{
    type,
    status: condition.status,
    reason: condition.reason,
    message,
    // lastTransitionTime remains valid until the condition's status changes.
    since: stored?.status === condition.status ? stored.lastTransitionTime : undefined,
    unwritten: stored?.status !== condition.status || stored.reason !== condition.reason ||
      stored.message !== message,
  }];
}

function effectivePolicies({ object }: RunnerView): Record<string, string> {
  const spec = specOf(object);
  const poll: unknown = spec.pollInterval;
  return {
    ...texts({ ...object.status?.policies }),
    managementPolicy: spec.managementPolicy === "ObserveOnly" ? "ObserveOnly" : "Full",
    ...(spec.paused === true ? { paused: "true" } : {}),
    ...(spec.deletionProtection === undefined ? {} : { deletionProtection: String(spec.deletionProtection) }),
    ...(typeof poll === "string" && isDuration(poll) ? { pollInterval: poll } : {}),
    ...texts({
      "rotation.interval": spec.rotation?.interval,
      "rotation.overlap": spec.rotation?.overlap,
      nextRotationTime: object.status?.binding?.nextRotationTime,
      overlapEndTime: object.status?.binding?.overlapEndTime,
      users: usersOf(object).map(({ name, access }) => `${name} (${access})`).join(", ") || undefined,
    }),
  };
}

/** Returns the entries that are strings. A stored resource can have values of any type. */
function texts(entries: Record<string, unknown>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(entries).filter((e): e is [string, string] => typeof e[1] === "string"),
  );
}

/** Compares the spec with the observed database, or with `status.observed` before the first read. */
function fieldsOf(runner: RunnerView): FieldComparison[] {
  const { object, stores: { cache } } = runner;
  const spec: Readonly<Record<string, unknown>> = desiredSpec(object) ?? {};
  // A resource can name another namespace's database, whose settings its page must not reveal.
  const database = mayBeShown({ object, cache }) ? presentDatabase({ object, cache }) : undefined;
  const observation: Observed = database ?? observedInStatus(object.status);
  const differing = differences(object, observation);
  const compare = (field: string) => {
    if (isOutOfSight(runner)) return "stale";
    return differing.includes(field) ? "differs" : "same";
  };
  return Object.entries(comparedFields(specOf(object), observation)).flatMap(([field, compared]) => {
    const desired = compared.desired ?? spec[field];
    const observed = compared.observed(observation);
    if (desired === undefined && observed === undefined) return [];
    return [{
      field,
      desired: desired === undefined ? undefined : formatValue(desired),
      observed: observed === undefined ? undefined : formatValue(observed),
      result: observed === undefined ? "unknown" : compare(field),
    }];
  });
}

/** Returns whether the database is lost, missing or unreachable. */
function isOutOfSight(runner: RunnerView): boolean {
  const { status, reason = "" } = currentCondition(runner, "Ready") ?? {};
  return status === "Unknown" ||
    ["AwaitingRecovery", "Recovering", "ExternalMissing", "ProviderUnavailable"].includes(reason);
}

/** Returns the fields that have drifted. A larger disk or a newer minor version is not drift. */
function differences(object: RunnerView["object"], observed: Observed): readonly string[] {
  const { engine, version, sizeGb } = observed;
  if (
    typeof engine !== "string" || typeof version !== "string" || typeof sizeGb !== "number" ||
    specProblem(object) !== undefined
  ) return [];
  return driftOf(desiredSpec(object), { ...observed, engine, version, sizeGb }).fields;
}
