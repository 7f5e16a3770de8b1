/**
 * Available: the database matches the spec.
 *
 * @module
 */
import { no, storedCondition } from "../../resource/conditions/condition.ts";
import { inSyncCondition, pollFailure, readiness, UNREAD } from "../../resource/conditions/readiness.ts";
import { isObserveOnly } from "../../resource/model/spec.ts";
import { UNREAD_PERIODS } from "../../resource/queries/deadlines.ts";
import { classLimit } from "../../resource/queries/suspension.ts";
import { classifying, operation, type StateConfig } from "../setup.ts";
import {
  changing,
  IDLE,
  recordingPolicies,
  refreshing,
  stillServing,
  suspended,
  syncingSecret,
  transferring,
} from "./shared.ts";

/** The Available state. */
export const Available: StateConfig = {
  id: "Available",
  description: "The database matches the spec. The account-wide poll detects changes.",
  initial: "checking",
  on: {
    "resource.deleting": "Deleting",
    // Pending adds the finalizer. Available has no transition to Pending, so go through Drifted.
    "resource.needsFinalizer": "Drifted",
    "resource.transferring": ".transferring",
    "resource.suspended": [{ guard: "hasLostServer", target: "Drifted" }, { target: ".suspended" }],
    "resource.repointed": "Drifted",
    "database.inSync": [
      { guard: "isUnreachable", target: ".unreachable" },
      { guard: "hasOutdatedPolicies", target: ".recordingPolicies" },
      { guard: "hasUnrecordedSkips", target: ".recordingSkips" },
      { guard: "mayPurgeReplaced", target: ".purgingReplaced" },
      { target: ".inSync" },
    ],
    "database.drifted": "Drifted",
    "database.modifying": [{ guard: "isMaintenance", target: ".maintenance" }, { target: "Drifted" }],
    "database.*": "Drifted",
    "cache.empty": [{ guard: "canAwaitPoll", target: ".awaitingPoll" }, { target: ".refreshing" }],
    "cache.stale": ".refreshing",
    "secret.outdated": ".syncingSecret",
    "backup.due": ".transferring",
  },
  states: {
    checking: classifying(),
    inSync: operation("observe", {
      ...IDLE,
      description:
        "The database needs no changes. After a few idle seconds, the operator stops this state machine until something changes.",
      synced: inSyncCondition,
      ready: stillServing,
    }),
    awaitingPoll: operation("observe", {
      ...IDLE,
      description:
        "After an operator restart, keeps the existing status until the first poll of the provider completes.",
      synced: (ctx) => {
        const stored = storedCondition(ctx.object, "Synced")!;
        // A class limit needs no read, so it is reported at once. As in `inSyncCondition`, observers are exempt.
        return pollFailure(ctx) ??
          (stored.status === "True" && !isObserveOnly(ctx.object) ? classLimit(ctx) : undefined) ?? stored;
      },
      ready: (ctx) => readiness(ctx, storedCondition(ctx.object, "Ready") ?? UNREAD),
    }),
    maintenance: operation("observe", {
      description: "Polls while the provider works on the database, for example during a backup.",
      ...changing(),
      synced: inSyncCondition,
      ready: stillServing,
    }),
    unreachable: operation("observe", {
      ...IDLE,
      description: "Keeps the last known endpoint while the provider does not respond.",
      timing: `${IDLE.timing} Ready is Unknown after ${UNREAD_PERIODS} intervals without a read.`,
      synced: inSyncCondition,
      ready: stillServing,
    }),
    recordingPolicies,
    recordingSkips: operation("recordSkips", {
      description:
        "Records which earlier data the resource does without, in the database's tags and in the bucket.",
      synced: () => no("Updating", "Recording which earlier data is skipped."),
      ready: stillServing,
    }),
    purgingReplaced: operation("purgeReplaced", {
      description: "Drops the data that a restore replaced, once its window has ended.",
      synced: () => no("Updating", "Dropping the data that a restore replaced."),
      ready: stillServing,
    }),
    transferring,
    refreshing,
    syncingSecret,
    suspended,
  },
};
