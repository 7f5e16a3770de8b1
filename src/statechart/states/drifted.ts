/**
 * Drifted: the database differs from the spec, is unhealthy or is missing.
 *
 * A difference from the spec is repaired if the policy allows. The other cases are mostly only reported, because a
 * repair could lose data: a missing database can return after an outage, a failed database can still hold data, and a
 * database without the resource's tags may be someone else's.
 *
 * @module
 */
import { ANNOTATION } from "../../api/constants.ts";
import { copyRequestOf } from "../../api/copy_request.ts";
import { missingDataAdvice, restoreFirst } from "../../resource/conditions/recovery_advice.ts";
import { NEVER, NOW } from "../../util/clock.ts";
import { formatDuration } from "../../util/format_duration.ts";
import { quote, quoteAll, truncateText } from "../../util/text.ts";
import { type ConditionValue, no } from "../../resource/conditions/condition.ts";
import { failureCondition } from "../../resource/conditions/failure.ts";
import { copyGone, otherTenant, whyNotUndeleted } from "../../resource/conditions/predecessors.ts";
import { polledReadiness, secretFailure } from "../../resource/conditions/readiness.ts";
import type { Context } from "../../resource/context.ts";
import { describeChange, type Drift, driftOf, isEmpty } from "../../resource/model/drift.ts";
import { belongsToOther, mayReclaim, ownership, repointTarget } from "../../resource/model/ownership.ts";
import { policiesOf } from "../../resource/model/policies.ts";
import { recentRecreateCount, RECREATION_WAIT, recreationWaitMs } from "../../resource/model/recreation.ts";
import {
  desiredSpec,
  isObserveOnly,
  newDatabaseText,
  requestedId,
  specOf,
} from "../../resource/model/spec.ts";
import {
  MAX_UPDATE_ATTEMPTS,
  permittedChange,
  UPDATE_RETRY_MS,
} from "../../resource/model/update_attempts.ts";
import { doubtOf } from "../../resource/queries/absence.ts";
import {
  clamp,
  nextIdleReadAt,
  nextPollAt,
  POLL_CAP_MS,
  repointingSettlesAt,
  unreadAt,
} from "../../resource/queries/deadlines.ts";
import {
  blockingDatabases,
  databaseOf,
  presentDatabase,
  quotedId,
} from "../../resource/queries/observation.ts";
import { failedAttempts, unexplainedAttempts } from "../../resource/queries/rollback.ts";
import { classLimit } from "../../resource/queries/suspension.ts";
import { choice, classifying, operation, type StateConfig, waiting } from "../setup.ts";
import { DEFAULT_MISSING_GRACE } from "../../resource/view.ts";
import {
  changing,
  confirmingAbsence,
  EVERY_POLL,
  held,
  IDLE,
  lockedCondition,
  nextStatePollAt,
  otherCluster,
  recordingPolicies,
  refreshing,
  removingLogins,
  renamed,
  REPAIRING,
  SLOWING,
  stillServing,
  suspended,
  syncingSecret,
  transferring,
  unlocking,
  unrecognizedState,
} from "./shared.ts";

const spec: StateConfig = {
  description: "A field such as the version or size differs from the spec.",
  initial: "detected",
  states: {
    detected: choice("Applies the drift policy.", [
      { guard: "reportsDrift", target: "reported" },
      // A lost update can still arrive, and would then undo a newer update.
      { guard: "isUpdateOutcomeUnknown", target: "awaitingOutcome" },
      { guard: "mayUpdate", target: "updating" },
      { target: "unrepairable" },
    ]),
    updating: operation("modify", {
      description:
        "Sends the update. A refused update is reported and retried with backoff, and the database stays Ready.",
      synced: updating,
      ready: stillServing,
      next: "#Drifted.spec.awaitingUpdate",
    }),
    awaitingUpdate: operation("observe", {
      description:
        "Polls until the provider has applied the update. Polls only at the normal interval while waiting for the maintenance window.",
      ...changing((ctx) => awaitedWindow(ctx) === undefined ? nextPollAt(ctx) : nextIdleReadAt(ctx)),
      wakeAt: (ctx) => awaitedWindow(ctx) === undefined ? NEVER : unreadAt(ctx),
      synced: awaitingUpdate,
      ready: stillServing,
    }),
    awaitingOutcome: operation("observe", {
      description:
        "The response to an update was lost. Polls until the update shows up or can no longer be applied.",
      dueAt: ({ cache, log }) =>
        cache.readAt + clamp((cache.readAt - log.unknownUpdateAt) / 3, 500, POLL_CAP_MS),
      timing: SLOWING,
      synced: (ctx) =>
        ctx.backoff.failures.modify ? failureCondition(ctx.backoff.failures.modify) : updating(ctx),
      ready: stillServing,
    }),
    reported: operation("observe", {
      ...IDLE,
      description: "Reports the drift and changes nothing.",
      synced: (ctx) => withSecretFailure(ctx, driftReported(ctx)),
      ready: stillServing,
    }),
    unrepairable: operation("observe", {
      ...IDLE,
      description:
        "Reports drift that cannot be fixed: a downgrade, an engine change, a class limit or an update with no effect. After a rollback, reads the provider's events once.",
      timing: `After ${MAX_UPDATE_ATTEMPTS} updates with no effect, waits ` +
        `${formatDuration(UPDATE_RETRY_MS)} before the next.`,
      // The provider rolled an update back. Read its events at once, so that the status can give the cause.
      dueAt: (ctx) => unexplainedAttempts(ctx).length > 0 ? NOW : nextIdleReadAt(ctx),
      wakeAt: (ctx) =>
        Math.min(
          unreadAt(ctx),
          ctx.view.now + (permittedChange(ctx, currentDrift(ctx).change).retryInMs ?? Infinity),
        ),
      synced: (ctx) => withSecretFailure(ctx, unrepairable(ctx)),
      ready: stillServing,
    }),
  },
};

const missing: StateConfig = {
  description:
    `Reports at once that the database was not found. Waits at least ${DEFAULT_MISSING_GRACE} (--missing-grace-period) for it to return. Only then does spec.onMissing apply.`,
  initial: "detected",
  states: {
    detected: choice("Confirms that the database is really gone, then applies the onMissing policy.", [
      // A clone may have the last copy of the data, so the resource must not get an empty database instead.
      { guard: "hasClones", target: "cloneFound" },
      { guard: "reportsLoss", target: "reported" },
      { guard: "isMassAbsence", target: "held" },
      { guard: "hasLeftovers", target: "removingLogins" },
      { guard: "mayRecreate", target: "clearingId" },
      { target: "confirming" },
    ]),
    confirming: confirmingAbsence(notFound),
    held,
    cloneFound: operation("confirm", {
      description:
        "The database is missing, but a clone such as a replica exists. Reports the clone and creates nothing.",
      dueAt: (ctx) =>
        Math.min(
          ctx.cache.readAt + ctx.view.pollMs,
          doubtOf(ctx)?.kind === "account" ? NEVER : doubtOf(ctx)?.recheckAt ?? NEVER,
        ),
      timing: EVERY_POLL,
      synced: cloneFound,
    }),
    reported: operation("observe", {
      description:
        "Reports the loss and creates nothing, because onMissing is Report or the database is only observed.",
      // The poll notices if a managed database returns. It does not list an observed database.
      dueAt: (ctx) => isObserveOnly(ctx.object) ? nextIdleReadAt(ctx) : NEVER,
      synced: notFound,
    }),
    removingLogins: removingLogins(notFound),
    clearingId: operation("clearId", {
      description:
        "The database is gone and onMissing is Recreate. Clears its ID, so that a replacement is created.",
      timing: "If a replacement disappears too, this step is delayed by " +
        `${formatDuration(RECREATION_WAIT.baseMs)} to ${formatDuration(RECREATION_WAIT.capMs)}.`,
      synced: notFound,
    }),
  },
};

const notOwned: StateConfig = {
  description:
    "The database that the status names lacks the tags that mark it as this resource's, or has another owner on its server.",
  initial: "detected",
  states: {
    detected: choice("Checks whether the class or the spec asks to restore the tags.", [
      { guard: "mayRebuildRecord", target: "rebuildingRecord" },
      { guard: "mayRetag", target: "retagging" },
      { target: "reported" },
    ]),
    rebuildingRecord: operation("rebuildRecord", {
      description: "Rebuilds the database's lost record on its server, unless another resource records it.",
      synced: conflict,
    }),
    retagging: operation("adopt", {
      description:
        "Checks that the resource may adopt the database, then restores the resource's tags on it.",
      synced: conflict,
    }),
    reported: waiting({
      description: "Reports that the resource does not own the database, and changes nothing.",
      synced: conflict,
    }),
  },
};

/** The Drifted state. */
export const Drifted: StateConfig = {
  id: "Drifted",
  description:
    `Repairs or reports a database that differs from the spec, is unhealthy or is missing. By default, waits at least ${DEFAULT_MISSING_GRACE} for a missing one to return.`,
  initial: "checking",
  on: {
    "resource.deleting": "Deleting",
    "resource.needsFinalizer": "Pending",
    "resource.transferring": ".transferring",
    "resource.suspended": [{ guard: "hasNoId", target: "Pending" }, { target: ".suspended" }],
    // `spec.providerId` names another database. Unfinished work on the current database comes first.
    "resource.repointed": [
      { guard: "isSwitchingOver", target: ".renamed" },
      { guard: "isReadDue", target: ".refreshing" },
      { guard: "isApplyingPassword", target: ".spec.awaitingUpdate" },
      { target: ".repointing" },
    ],
    "database.unrecorded": "Pending",
    "database.unfinished": "Creating",
    "database.provisioning": "Creating",
    "database.awaitingCopy": "Creating",
    "database.provisioningFailed": "Creating",
    "database.inSync": "Available",
    "database.drifted": [{ guard: "hasOutdatedPolicies", target: ".recordingPolicies" }, { target: ".spec" }],
    "database.exposed": ".restrictingAccess",
    "database.modifying": ".spec.awaitingUpdate",
    "database.notFound": ".missing",
    "database.notOwned": ".notOwned",
    "database.locked": [{ guard: "mayUndelete", target: ".unlocking" }, { target: ".notOwned" }],
    "database.renamed": ".renamed",
    "database.failed": ".unhealthy",
    "database.deleting": ".unhealthy",
    "database.unknownState": ".unhealthy",
    "cache.*": ".refreshing",
    // The first branch has no target, so the event is ignored during a repoint.
    "secret.outdated": [{ guard: "isRepointing" }, { target: ".syncingSecret" }],
    "backup.due": ".transferring",
  },
  states: {
    checking: classifying(),
    spec,
    missing,
    notOwned,
    transferring,
    unlocking,
    recordingPolicies,
    renamed,
    restrictingAccess: operation("restrictAccess", {
      description: "Revokes the access of other tenants to a database that someone created again.",
      ...REPAIRING,
      synced: () => no("Updating", "Revoking the access of other tenants."),
      ready: stillServing,
    }),
    unhealthy: operation("observe", {
      description:
        "Reports a database that is failed, stopped or being deleted. It may hold data, so it is not replaced.",
      dueAt: (ctx) =>
        ["Failed", "Locked"].includes(databaseOf(ctx).state) ? nextIdleReadAt(ctx) : nextStatePollAt(ctx),
      timing: `${EVERY_POLL} Checks more often while its state may be changing.`,
      synced: unhealthy,
    }),
    repointing: operation("repoint", {
      description: "Switches to the database that spec.providerId names. The previous database is retained.",
      dueAt: (ctx) => {
        if (classLimit(ctx)) return NEVER;
        // If `spec.providerId` changed again during a switch, tags from the first switch can still arrive. Wait for
        // them.
        const isUnderWay = ctx.object.status?.internal?.repointingTo === repointTarget(ctx.object);
        return isUnderWay ? NOW : repointingSettlesAt(ctx);
      },
      synced: (ctx) =>
        classLimit(ctx) ??
          no("Pending", "Switching the resource to the database that spec.providerId names."),
      ready: polledReadiness,
    }),
    refreshing,
    syncingSecret,
    suspended,
  },
};

function currentDrift(ctx: Context): Drift {
  return driftOf(desiredSpec(ctx.object), databaseOf(ctx));
}

function differences(ctx: Context): string {
  const { change, irreparable, reported } = currentDrift(ctx);
  return [describeChange(change, databaseOf(ctx)), ...irreparable, ...reported].filter((text) => text !== "")
    .join("; ");
}

function updating(ctx: Context): ConditionValue {
  return no("Updating", `Updating ${describeChange(currentDrift(ctx).change, databaseOf(ctx))}.`);
}

function awaitedWindow(ctx: Context): string | undefined {
  return presentDatabase(ctx)?.updates?.pending?.window;
}

function awaitingUpdate(ctx: Context): ConditionValue {
  const window = awaitedWindow(ctx);
  if (window === undefined) return no("Updating", "The provider is updating the database.");
  return no("Updating", `The update is scheduled for the maintenance window (${window} UTC).`);
}

/**
 * Appends any connection Secret failure, such as a failed password rotation, to a drift condition. Otherwise,
 * lasting drift would hide that failure.
 */
function withSecretFailure(ctx: Context, drift: ConditionValue): ConditionValue {
  const failure = secretFailure(ctx);
  return failure === undefined ? drift : { ...drift, message: `${drift.message} ${failure.message}` };
}

function driftReported(ctx: Context): ConditionValue {
  const { change, reported, notices } = currentDrift(ctx);
  // Nothing can be updated, but there is a notice to report, such as a pending reboot.
  if (isEmpty(change) && notices.length > 0) {
    const others = differences(ctx);
    return no("DriftReported", notices.join(" ") + (others && ` The database also differs: ${others}.`));
  }

  if (isEmpty(change) && reported.length > 0) {
    const limit = classLimit(ctx);
    return no(
      "DriftReported",
      `The database differs from its class: ${differences(ctx)}. ` +
        "An administrator can change the database or the class, or set the class parameter repairDrift so that the operator updates the database." +
        (limit ? ` ${limit.message}` : ""),
    );
  }

  const fix = isObserveOnly(ctx.object)
    ? "change spec.managementPolicy from ObserveOnly to Full"
    : "set spec.driftPolicy to Repair";
  return no(
    "DriftReported",
    `The database differs from the spec: ${differences(ctx)}. Edit the spec to match the database, or ` +
      `${fix} to update the database.`,
  );
}

function unrepairable(ctx: Context): ConditionValue {
  const { change, immutable } = currentDrift(ctx);
  // No update can remove the difference, as with a downgrade or another engine.
  if (isEmpty(change)) {
    return no(
      immutable ? "ImmutableFieldChanged" : "DriftNotRepairable",
      `The database differs from the spec: ${differences(ctx)}. Edit the spec to match the database.`,
    );
  }

  // The provider rolled the update back. `failure` is undefined until the provider's events have been read.
  const [failed] = failedAttempts(ctx);
  if (failed !== undefined && classLimit(ctx) === undefined) {
    if (failed.failure === undefined) return awaitingUpdate(ctx);
    return no(
      "DriftNotRepairable",
      `The provider accepted but did not apply ${describeChange(change, databaseOf(ctx))}. ` +
        `${truncateText(failed.failure, 300)} To retry, edit the spec or set the ${ANNOTATION.reconcile} ` +
        "annotation.",
    );
  }

  return classLimit(ctx) ??
    no(
      "DriftNotRepairable",
      `The provider accepted this update three times but did not apply it: ${differences(ctx)}. ` +
        `The operator retries after 4 hours. To retry now, edit the spec or set the ${ANNOTATION.reconcile} annotation.`,
    );
}

function notFound(ctx: Context): ConditionValue {
  // A coming recreation is announced even if there is a restore point.
  const advice = policiesOf(ctx.object).missing === "Report"
    ? missingDataAdvice(ctx) ?? lossAdvice(ctx)
    : restoreFirst(ctx, lossAdvice(ctx));
  return no("ExternalMissing", `Database ${quotedId(ctx)} was not found at the provider. ${advice}`);
}

function lossAdvice(ctx: Context): string {
  const { object, view } = ctx;
  if (isObserveOnly(object)) return "Restore it, or delete this resource.";
  if (specOf(object).providerId !== undefined) {
    return "The operator never recreates a database named in spec.providerId. Ask an administrator to restore it from a backup.";
  }
  if (copyRequestOf(object) !== undefined) return copyGone(ctx).message;
  if (policiesOf(object).missing === "Report") {
    return "Ask an administrator to restore it from a backup, or set spec.onMissing to Recreate for " +
      `${newDatabaseText(object)}.`;
  }

  if (recreationWaitMs(ctx) === 0) {
    return `If it is still missing after the grace period of ${formatDuration(view.missingGraceMs)}, ` +
      `the operator creates ${newDatabaseText(object)}, unless you set spec.onMissing to Report.`;
  }
  const losses = recentRecreateCount(object.status, view.wallNow);
  return `Recreation is delayed because the database keeps disappearing (recent recreations: ${losses}). ` +
    `Set the ${ANNOTATION.reconcile} annotation to recreate it now.`;
}

function cloneFound(ctx: Context): ConditionValue {
  const { nameHolder } = ctx.cache;
  if (nameHolder !== undefined) {
    // Do not reveal the ID of another resource's database.
    const holder = belongsToOther(ctx, nameHolder) ? "another database" : `database ${quote(nameHolder.id)}`;
    const takenName = quote(nameHolder.identifier ?? "");
    return no(
      "ExternalMissing",
      `Database ${quotedId(ctx)} is missing. The operator does not recreate it, because ${holder} now has ` +
        `the name ${takenName}. To adopt that database, set spec.providerId to its ` +
        "ID, and ask an administrator to allow the adoption in the class's spec.adoption. If it is " +
        "unrelated, rename it.",
    );
  }

  const clones = blockingDatabases(ctx).map((d) => d.id).filter((id) => id !== ctx.object.status?.providerId);
  const adopt =
    "To adopt one, set spec.providerId to its ID. An administrator must allow the adoption of a clone " +
    "in the class's spec.adoption.";
  return no(
    "ExternalMissing",
    `Database ${quotedId(ctx)} is missing. The operator does not recreate it, because possible clones have ` +
      `this resource's tags: ${quoteAll(clones)}. ${restoreFirst(ctx, adopt)}`,
  );
}

function conflict(ctx: Context): ConditionValue {
  const database = databaseOf(ctx);
  if (ownership(ctx, database) === "otherCluster") return otherCluster(database);
  if (database.problem?.kind === "Conflict") return no("Conflict", database.problem.message);
  if (database.state === "Locked") {
    return lockedCondition(database, `It is not undeleted because ${whyNotUndeleted(ctx, database)}.`);
  }

  // Suggest an adoption only if it can work. If the spec already asks for it, report the class limit that blocks it.
  const id = quote(database.id);
  const reclaimable = mayReclaim(ctx.object, database);
  const limit = reclaimable && requestedId(ctx.object) === database.id ? classLimit(ctx) : undefined;
  return limit ??
    no(
      "Conflict",
      `Database ${id} is not tagged with this resource's UID, so the operator does not manage it.` +
        (reclaimable ? ` ${otherTenant(ctx, database) ?? `To adopt it, set spec.providerId to ${id}.`}` : ""),
    );
}

const REPAIR = "Ask an administrator to repair it at the provider.";

function unhealthy(ctx: Context): ConditionValue {
  const id = quotedId(ctx);
  if (databaseOf(ctx).problem?.kind === "Stopped") {
    return no(
      "DatabaseStopped",
      `Database ${id} is stopped. Ask an administrator to start it at the provider.`,
    );
  }
  switch (databaseOf(ctx).state) {
    case "Failed":
      return no(
        "DatabaseFailed",
        `Database ${id} has failed. It may hold data, so the operator does not replace it. ` +
          (databaseOf(ctx).problem?.kind === "DataLost" ? restoreFirst(ctx, REPAIR) : REPAIR),
      );
    case "Locked":
      return lockedCondition(databaseOf(ctx), "Apply that resource again, or delete this one.");
    case "Deleting":
      return no("ExternalMissing", `Database ${id} is being deleted at the provider.`);
    default:
      return unrecognizedState(ctx);
  }
}
