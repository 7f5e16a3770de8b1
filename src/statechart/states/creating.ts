/**
 * Creating: the database is being requested or provisioned.
 *
 * The new database's ID is at first known only in memory, so `recordingId` saves it before any other work. If it is
 * unclear whether a create took effect, the actor returns to Pending and searches instead of creating a duplicate.
 *
 * @module
 */
import { ANNOTATION } from "../../api/constants.ts";
import type { Database } from "../../providers/provider.ts";
import { NEVER, NOW } from "../../util/clock.ts";
import { quote } from "../../util/text.ts";
import { type ConditionValue, no, unknown } from "../../resource/conditions/condition.ts";
import { NO_ENDPOINT, passwordUnavailable, secretNameTooLong } from "../../resource/conditions/readiness.ts";
import type { Context } from "../../resource/context.ts";
import { hasUnknownState } from "../../resource/model/database.ts";
import { secretName } from "../../resource/model/users.ts";
import { sourceDueAt } from "../../resource/queries/password_source.ts";
import { discoveredDatabase } from "../../resource/queries/discovery.ts";
import { databaseOf, quotedId } from "../../resource/queries/observation.ts";
import { choice, classifying, operation, type StateConfig, waiting } from "../setup.ts";
import { copyFailed, copyIncomplete } from "./copying.ts";
import {
  awaitingDeletion,
  changing,
  confirmingAbsence,
  IDLE,
  nextStatePollAt,
  refreshing,
  REPAIRING,
  suspended,
  syncingSecret,
  transferring,
  unrecognizedState,
} from "./shared.ts";

const failed: StateConfig = {
  description: "The database failed before it held any data, so it is deleted and replaced.",
  initial: "checking",
  states: {
    checking: choice("Selects the next step in replacing the failed database.", [
      // The steps are listed from last to first, so that the actor goes on after the furthest step that is done.
      { guard: "isAbsenceConfirmed", target: "clearingId" },
      { guard: "isNotFound", target: "confirmingAbsence" },
      { guard: "isBeingDeleted", target: "awaitingDeletion" },
      { guard: "hasExhaustedAttempts", target: "exhausted" },
      { guard: "isIntentRecorded", target: "deleting" },
      { target: "recordingIntent" },
    ]),
    recordingIntent: operation("recordIntent", {
      description: "Records in the status that the failed database is about to be deleted.",
      synced: replacing,
      next: "#Creating.failed.deleting",
    }),
    deleting: operation("discard", {
      description: "Sends the delete request.",
      synced: replacing,
      next: "#Creating.failed.awaitingDeletion",
    }),
    awaitingDeletion: awaitingDeletion(replacing),
    confirmingAbsence: confirmingAbsence(replacing),
    clearingId: operation("clearId", {
      description: "Clears the failed database's ID from the status, so that a new database can be created.",
      synced: replacing,
    }),
    exhausted: operation("observe", {
      ...IDLE,
      description: "Provisioning failed three times in a row. Waits for a spec edit or a reconcile request.",
      synced: (ctx) =>
        failure(
          ctx,
          `Ask an administrator to find the cause at the provider, then edit the spec or set the ${ANNOTATION.reconcile} annotation to retry.`,
        ),
    }),
  },
};

/** The Creating state. */
export const Creating: StateConfig = {
  id: "Creating",
  description: "Requests the database, records its ID and waits until it is usable.",
  initial: "checking",
  on: {
    "resource.deleting": "Deleting",
    "resource.needsFinalizer": "Pending",
    "resource.transferring": ".transferring",
    "resource.suspended": [
      // The resource was suspended during its create. The ID is still saved, because a restart would lose it.
      { guard: "holdsUnrecordedId", target: ".recordingId" },
      { guard: "hasNoId", target: "Pending" },
      { target: ".suspended" },
    ],
    "resource.repointed": "Drifted",
    "database.unrecorded": [
      { guard: "foundOwned", target: ".recordingId" },
      { guard: "needsSecretFirst", target: ".storingPassword" },
      { guard: "lacksChosenPassword", target: ".awaitingPassword" },
      { guard: "mayCreate", target: ".requesting" },
      { target: "Pending" },
    ],
    "database.unfinished": ".finishing",
    "database.provisioning": ".provisioning",
    "database.awaitingCopy": [
      { guard: "mayStartCopy", target: ".transferring" },
      { guard: "hasExhaustedCopies", target: ".copyFailed" },
      { target: ".copyIncomplete" },
    ],
    "database.provisioningFailed": ".failed",
    "database.inSync": "Available",
    "database.*": "Drifted",
    "cache.*": ".refreshing",
    "secret.outdated": ".syncingSecret",
  },
  states: {
    checking: classifying(),
    storingPassword: operation("writeSecret", {
      description: "Stores the initial password in a separate Secret, so that a crash cannot lose it.",
      // The Secret has no name if the name would be too long or invalid. A retry cannot fix that.
      dueAt: ({ object }) => secretName(object) === undefined ? NEVER : NOW,
      synced: (ctx) =>
        secretName(ctx.object) === undefined
          ? secretNameTooLong(ctx)
          : unknown("Creating", "Storing the password."),
      next: "#Creating.requesting",
    }),
    awaitingPassword: waiting({
      description:
        "Waits until the Secret in spec.passwordSecretRef holds a valid password. Creates nothing.",
      synced: passwordUnavailable,
      wakeAt: sourceDueAt,
    }),
    requesting: operation("create", {
      description:
        "Requests a database, empty or from spec.restoreFrom. If the response is lost, returns to Pending to search for the database.",
      synced: () => unknown("Creating", "Waiting for the provider to respond to the create request."),
      ready: (_, synced) => synced.reason === "Creating" ? no(synced.reason, synced.message) : synced,
      next: "#Creating.recordingId",
    }),
    recordingId: operation("recordId", {
      description: "Records the database's ID in the status.",
      // Report the same condition as the next state, `provisioning`, to avoid a second status write.
      synced: (ctx) => beingProvisioned(discoveredDatabase(ctx)!),
      next: "#Creating.provisioning",
    }),
    finishing: operation("finishCreate", {
      description:
        "Runs the remaining steps of a create that was interrupted, or that waits for an administrator.",
      ...REPAIRING,
      synced: (ctx) => beingProvisioned(databaseOf(ctx)),
    }),
    provisioning: operation("observe", {
      description: "Polls until the database is available and has an endpoint.",
      ...changing(nextStatePollAt),
      synced: (ctx) => {
        const database = databaseOf(ctx);
        if (database.state === "Provisioning") return beingProvisioned(database);
        return hasUnknownState(database) ? unrecognizedState(ctx) : NO_ENDPOINT;
      },
    }),
    transferring,
    copyFailed,
    copyIncomplete,
    failed,
    refreshing,
    syncingSecret,
    suspended,
  },
};

function beingProvisioned({ id, problem }: Database): ConditionValue {
  if (problem?.kind === "Blocked") return no("ProvisioningBlocked", problem.message);
  return no("Creating", `Database ${quote(id)} is being provisioned.`);
}

function replacing(ctx: Context): ConditionValue {
  return { ...failure(ctx, "The operator is replacing it."), retrying: true };
}

function failure(ctx: Context, advice: string): ConditionValue {
  const count = (ctx.object.status?.internal?.provisioningFailures ?? 0) + 1;
  return no(
    "ProvisioningFailed",
    `Provisioning of database ${quotedId(ctx)} failed (${count} in a row). ${advice}`,
  );
}
