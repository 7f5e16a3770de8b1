/**
 * Nested states that several top-level states contain.
 *
 * @module
 */
import { ANNOTATION } from "../../api/constants.ts";
import type { Database } from "../../providers/provider.ts";
import { NEVER, NOW } from "../../util/clock.ts";
import { formatDuration } from "../../util/format_duration.ts";
import { quote } from "../../util/text.ts";
import { type ConditionValue, no, unknown } from "../../resource/conditions/condition.ts";
import { NO_ENDPOINT, polledReadiness, readiness } from "../../resource/conditions/readiness.ts";
import type { Context } from "../../resource/context.ts";
import { hasUnknownState } from "../../resource/model/database.ts";
import { recreationWaitMs } from "../../resource/model/recreation.ts";
import { isTerminating } from "../../resource/model/resource.ts";
import { isObserveOnly } from "../../resource/model/spec.ts";
import { ABSENCE_CHECKS, doubtOf } from "../../resource/queries/absence.ts";
import { isOtherAccount } from "../../resource/queries/account.ts";
import {
  nextIdleReadAt,
  nextPollAt,
  POLL_CAP_MS,
  predecessorRecheckAt,
  REPEAT_DELETE,
  SEARCH,
  unreadAt,
} from "../../resource/queries/deadlines.ts";
import {
  databaseOf,
  isReadDue,
  presentDatabase,
  quotedId,
  successorOf,
} from "../../resource/queries/observation.ts";
import { suspensionOf } from "../../resource/queries/suspension.ts";
import { choice, IGNORE, operation, type StateConfig, type StateMeta, waiting } from "../setup.ts";
import { ACCOUNT_WAIT_MS, DEFAULT_POLL_INTERVAL } from "../../resource/view.ts";

/** How often to recheck credentials that belong to the wrong provider account, in milliseconds. */
export const ACCOUNT_CONFLICT_RECHECK_MS = 30_000;

/**
 * The status reports a failure once the provider has accepted this many deletes without deleting the
 * database.
 */
const MAX_SILENT_DELETES = 3;

/** The timing of a state that follows the account-wide poll. */
export const EVERY_POLL = `Checks every ${DEFAULT_POLL_INTERVAL} (--poll-interval).`;

/** The timing of a state that polls more slowly the longer it waits. */
export const SLOWING = `Checks at growing intervals of up to ${formatDuration(POLL_CAP_MS)}.`;

/**
 * Timers for an idle state. A resource gets its own provider reads only if `spec.pollInterval` is shorter than
 * the interval of the account-wide poll.
 */
export const IDLE = { dueAt: nextIdleReadAt, wakeAt: unreadAt, timing: EVERY_POLL };

/** Timers for a repair, which is repeated for as long as it has no effect. */
export const REPAIRING = { dueAt: (ctx: Context) => nextPollAt(ctx, ctx.log.mutatedAt), timing: SLOWING };

/**
 * Returns the timers of a state that waits for a database to change. The state reads the database at
 * `nextReadAt`. If many databases are changing, it relies on frequent polls of the whole provider account
 * instead.
 */
export function changing(
  nextReadAt: (ctx: Context) => number = nextPollAt,
): Pick<StateMeta, "dueAt" | "pollNeed" | "timing"> {
  const pollNeed: StateMeta["pollNeed"] = (ctx) => {
    // A poll cannot replace the read in these cases: polls do not list an ObserveOnly resource's database,
    // and only a read by ID shows that an unlisted database is gone.
    if (isObserveOnly(ctx.object) || isReadDue(ctx)) return undefined;
    const intervalMs = nextReadAt(ctx) - lastSeenAt(ctx);
    // The regular poll is often enough for a database that is read this rarely.
    return intervalMs >= ctx.view.pollMs ? undefined : { kind: "read", intervalMs };
  };
  return {
    pollNeed,
    timing: SLOWING,
    dueAt: (ctx) =>
      ctx.view.prefersPoll && pollNeed(ctx) ? lastSeenAt(ctx) + ctx.view.pollMs : nextReadAt(ctx),
  };
}

function lastSeenAt({ cache }: Context): number {
  return Math.max(cache.readAt, cache.phaseSince);
}

/** Returns `Ready` for a database that stays usable while `Synced` reports a problem. */
export function stillServing(ctx: Context): ConditionValue {
  return readiness(ctx, NO_ENDPOINT);
}

/**
 * The state of a paused or blocked resource. It changes nothing, but can read the database to keep `Ready`
 * accurate.
 */
export const suspended: StateConfig = operation("observe", {
  description:
    "Changes nothing while the resource is paused or invalid, or its class or provider is unavailable.",
  // These suspensions concern only the resource, so the provider can still be read.
  dueAt: (ctx) =>
    isReadDue(ctx) && ["Paused", "InvalidSpec", "NotAllowed"].includes(suspensionOf(ctx)!.reason)
      ? NOW
      : NEVER,
  wakeAt: (ctx) =>
    isOtherAccount(ctx.view, ctx.log.account)
      ? ctx.view.now + ACCOUNT_CONFLICT_RECHECK_MS
      : predecessorRecheckAt(ctx),
  synced: (ctx) => suspensionOf(ctx)!,
  ready: polledReadiness,
  on: { "secret.outdated": IGNORE },
});

/** The state that reads the database into the cache. */
export const refreshing: StateConfig = operation("observe", {
  description: "Reads the database because the cache is empty or stale.",
  synced: () => unknown("Pending", "Reading the database."),
  ready: readiness,
});

/**
 * The state that updates the connection Secret. If the resource is deleted meanwhile, the update finishes
 * first.
 */
export const syncingSecret: StateConfig = {
  description: "Updates a connection Secret and applies its password to the database.",
  tags: "mutating",
  meta: {
    synced: () => no("SecretPending", "Updating the connection Secret."),
    ready: readiness,
  } satisfies StateMeta,
  invoke: {
    src: "connectionSecret",
    input: ({ context }) => context.host,
    onDone: { target: "checking", actions: "readStores" },
  },
  on: { "*": IGNORE },
};

/** Returns the state that runs the transfer machine, and then goes to its parent's `initial` state. */
export function runningTransfer(initial: string): StateConfig {
  return {
    description:
      "Runs the transfer machine, which answers a request and copies, restores, moves or backs up the data.",
    invoke: {
      id: "transfer",
      src: "transfer",
      input: ({ context }: { context: Context }) => context.host,
      onSnapshot: { actions: "readStores" },
      onDone: { target: initial, actions: "readStores" },
    },
  };
}

/** The state of a live resource during a transfer. The Secrets are still updated whenever the transfer waits. */
export const transferring: StateConfig = {
  ...runningTransfer("checking"),
  on: { "secret.outdated": [{ guard: "maySyncSecrets", target: "syncingSecret" }, IGNORE] },
};

/** The state that keeps the `policies` tag up to date. */
export const recordingPolicies: StateConfig = operation("recordPolicies", {
  description:
    "Writes the resource's policies and Secret names to the database's tags, so that they survive the loss of the cluster.",
  synced: () => no("Updating", "Recording the policies in the database's tags."),
  ready: stillServing,
});

/** The state that takes back an earlier resource's database. */
export const unlocking: StateConfig = operation("undelete", {
  description:
    "Tags an earlier resource's database as this one's and, if it is locked, cancels its purge. A login whose Secret is gone then gets a new password.",
  synced: () => no("Pending", "Undeleting the database of an earlier resource with this name."),
});

/** Returns the condition for a locked database that the resource records but cannot undelete. */
export function lockedCondition({ id, lock }: Database, advice: string): ConditionValue {
  return no(
    "Conflict",
    `Database ${quote(id)} was deleted through a resource and is locked. Its purge is due at ` +
      `${lock?.purgeAt}, but waits while this resource records the database. ${advice}`,
  );
}

/** The state that takes no action while many of the account's databases are missing at once. */
export const held: StateConfig = waiting({
  description:
    "Many databases disappeared at once. Waits for them to return, or for a user to confirm the loss.",
  timing: "Has no time limit.",
  synced: (ctx) =>
    no(
      "MassAbsence",
      `Database ${quotedId(ctx)} and many others disappeared at once, so the operator takes no action. ` +
        `Ask an administrator to check the class's servers, or its cloud account and region. If the database no longer exists, set the ${ANNOTATION.confirmAbsence} annotation to a new value.`,
    ),
});

/** Returns the state that rereads a missing database until its absence is confirmed. */
export function confirmingAbsence(synced: StateMeta["synced"]): StateConfig {
  return operation("confirm", {
    description: 'Keeps looking for the database. "Not found" is believed only when all of these hold:',
    checks: Object.values(ABSENCE_CHECKS),
    // If no doubt is left, read again after any delay for a database that keeps disappearing.
    dueAt: (ctx) => doubtOf(ctx)?.recheckAt ?? ctx.view.now + recreationWaitMs(ctx),
    // Use a timer while waiting for a poll or for the provider account to be verified, because neither is
    // guaranteed to wake the resource when it completes.
    wakeAt: (ctx) => doubtOf(ctx)?.recheckAt === NEVER ? ctx.view.now + ACCOUNT_WAIT_MS : NEVER,
    pollNeed: (ctx) =>
      isTerminating(ctx.object) && doubtOf(ctx)?.kind === "consistencyWindow" ? SEARCH : undefined,
    synced,
  });
}

/** Returns the state that cleans up after a database that someone else dropped. */
export function removingLogins(synced: StateMeta["synced"]): StateConfig {
  return operation("purge", {
    description: "Removes the logins and the record that a dropped database left on its server.",
    synced,
  });
}

/** Returns the state that polls a database until the provider has deleted it. */
export function awaitingDeletion(synced: StateMeta["synced"]): StateConfig {
  const backoffMs = (ctx: Context) =>
    isDeleteIgnored(ctx) ? 2_500 * 2 ** (ctx.backoff.acceptedDeletes - 1) : undefined;
  const polling = changing((ctx) => nextPollAt(ctx, lastSeenAt(ctx), backoffMs(ctx)));
  return operation("confirm", {
    description: "Polls until the provider has deleted the database.",
    ...polling,
    timing: `${SLOWING} Repeats an ignored delete after ${formatDuration(REPEAT_DELETE.baseMs)} to ` +
      `${formatDuration(REPEAT_DELETE.capMs)}.`,
    // The first read does not wait, because some providers finish the deletion before they respond.
    dueAt: (ctx) => ctx.cache.observation === undefined && !ctx.view.prefersPoll ? NOW : polling.dueAt!(ctx),
    synced: (ctx) =>
      ctx.backoff.acceptedDeletes >= MAX_SILENT_DELETES && presentDatabase(ctx)?.state !== "Deleting"
        ? no(
          "DeleteFailed",
          `The provider accepted several requests to delete database ${quotedId(ctx)}, but it still ` +
            "exists. Ask an administrator to check it at the provider.",
        )
        : synced(ctx),
  });
}

/** Returns whether the provider still shows the database, and does not report that it is being deleted. */
function isDeleteIgnored(ctx: Context): boolean {
  return (presentDatabase(ctx)?.state ?? "Deleting") !== "Deleting";
}

/**
 * The state that updates the status after a database rename or a blue/green switchover.
 *
 * In a switchover, the cloud renames the instance `orders`, and gives the name `orders` to an upgraded
 * instance. Applications follow the name. If the resource kept the old ID, it would manage the unused instance.
 */
export const renamed: StateConfig = {
  description: "The database was renamed, or a blue/green switchover gave its name to another one.",
  initial: "checking",
  on: { "secret.outdated": IGNORE },
  states: {
    checking: choice("Determines which database now has the name in status.identifier.", [
      { guard: "needsLookup", target: "searching" },
      { guard: "mayFollowIdentifier", target: "recordingId" },
      { target: "reported" },
    ]),
    searching: operation("lookup", {
      description: "Searches by tag for another database that took over the name in status.identifier.",
      synced: identifierChanged,
    }),
    recordingId: operation("recordId", {
      description:
        "Updates the status with the new name, or with the ID of the database that took over the old name.",
      synced: () => no("Updating", "Recording the database's new name or ID in the status."),
    }),
    reported: operation("confirm", {
      description:
        "Waits for a blue/green switchover to finish. If the resource is being deleted, a user must decide about the old and new databases.",
      dueAt: ({ cache }) => cache.readAt + POLL_CAP_MS,
      timing: `Checks every ${formatDuration(POLL_CAP_MS)}.`,
      synced: switchoverConflict,
    }),
  },
};

function identifierChanged(ctx: Context): ConditionValue {
  const name = quote(ctx.object.status?.identifier ?? "");
  return no(
    "Conflict",
    `Checking whether another database took over the name ${name} from database ${quotedId(ctx)}.`,
  );
}

function switchoverConflict(ctx: Context): ConditionValue {
  const { metadata, status } = ctx.object;
  const successor = successorOf(ctx);
  return no(
    "Conflict",
    successor === undefined
      ? `Database ${quotedId(ctx)} was renamed to ${quote(databaseOf(ctx).identifier ?? "")}, ` +
        "as in a blue/green switchover. " +
        `Waiting for an instance named ${quote(status?.identifier ?? "")} with this resource's tags. ` +
        "Finish the blue/green switchover, or rename the database back."
      : `Deletion is blocked because the name of database ${quotedId(ctx)} ` +
        `now belongs to database ${quote(successor.id)}, so it is unclear which one to delete. ` +
        `To keep both and remove the resource, annotate it with ${ANNOTATION.abandon}=${metadata.uid}.`,
  );
}

/**
 * Returns when to read a changing database again. An unrecognized state such as `Stopped` can last months, so
 * the reads slow down until the account-wide poll replaces them.
 */
export function nextStatePollAt(ctx: Context): number {
  const { cache, view } = ctx;
  // A 19th of the state's age at the previous read is a 20th of its age at the next one.
  const intervalMs = hasUnknownState(databaseOf(ctx)) ? (cache.readAt - cache.phaseSince) / 19 : 0;
  return intervalMs >= view.pollMs
    ? nextIdleReadAt(ctx)
    : Math.max(nextPollAt(ctx), cache.readAt + intervalMs);
}

/** Returns the condition for a state that the operator does not recognize. */
export function unrecognizedState(ctx: Context): ConditionValue {
  const state = quote(databaseOf(ctx).providerState);
  return unknown(
    "ObserveFailed",
    `Database ${quotedId(ctx)} is in the unrecognized state ${state}, ` +
      "so updates are suspended. If this lasts, ask an administrator to check it at the provider.",
  );
}

/** Returns the condition for a database that carries the resource's UID but another cluster's ID. */
export function otherCluster({ id }: Database): ConditionValue {
  return no(
    "Conflict",
    `Database ${quote(id)} is tagged with another cluster's ID. ` +
      "If it belongs to this cluster, ask an administrator to start the operator with that ID as --cluster-id.",
  );
}
