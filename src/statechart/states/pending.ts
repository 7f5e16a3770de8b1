/**
 * Pending: the resource has no database yet, or its actor has just started.
 *
 * A status without a database ID does not prove that there is no database. The response to a create may have been lost,
 * or `orders` may have been deleted by mistake and applied again. A create would then make a duplicate, or give the
 * application an empty database. So `mayCreate` fails in these cases, and `discovering` handles them.
 *
 * @module
 */
import type { Database } from "../../providers/provider.ts";
import { awaitingBucket, backupsExist } from "../../resource/conditions/loss.ts";
import { choiceOf } from "../../resource/queries/choice.ts";
import { NOW } from "../../util/clock.ts";
import { formatDuration } from "../../util/format_duration.ts";
import { quote } from "../../util/text.ts";
import { type ConditionValue, no, unknown } from "../../resource/conditions/condition.ts";
import { copyGone, databaseExists } from "../../resource/conditions/predecessors.ts";
import { earlierDataUnknown, providerError } from "../../resource/conditions/provider_failure.ts";
import { failureCondition } from "../../resource/conditions/failure.ts";
import { readiness } from "../../resource/conditions/readiness.ts";
import type { Context } from "../../resource/context.ts";
import { ownership } from "../../resource/model/ownership.ts";
import { observedId } from "../../resource/model/spec.ts";
import { accountConflict, isCreatedElsewhere } from "../../resource/queries/account.ts";
import {
  clamp,
  consistentAt,
  LOOKUP_MIN_MS,
  NAME_TAKEN_RETRY_MS,
  nextLookupAt,
  POLL_CAP_MS,
  pollMs,
  PREDECESSOR_RECHECK_MS,
  predecessorRecheckAt,
  SEARCH,
} from "../../resource/queries/deadlines.ts";
import {
  adoptionTarget,
  discoveredDatabase,
  duplicateCreate,
  unprovenOwnership,
} from "../../resource/queries/discovery.ts";
import { blockingDatabases, needsAuthorization } from "../../resource/queries/observation.ts";
import { adoptionRefusal, noOpenServer } from "../../resource/queries/servers.ts";
import { awaitingList, classLimit } from "../../resource/queries/suspension.ts";
import { choice, classifying, IGNORE, operation, type StateConfig, waiting } from "../setup.ts";
import { EVERY_POLL, otherCluster, SLOWING, suspended, unlocking } from "./shared.ts";

/** How often to search for a database whose name is taken once the consistency window ends, in milliseconds. */
const NAME_TAKEN_LOOKUP_MS = 60_000;

const ON_CHANGE = `Checks again after each change, and every ${formatDuration(PREDECESSOR_RECHECK_MS)}.`;

/** A restarted actor resumes in the state that the status names. */
const resume = [
  { guard: "wasCreating", target: "Creating" },
  { guard: "wasDrifted", target: "Drifted" },
  { guard: "wasAvailable", target: "Available" },
] as const;

/** The Pending state. */
export const Pending: StateConfig = {
  id: "Pending",
  description:
    "Adds the finalizer and looks for an existing database. Takes back one that an earlier resource left. After a restart, resumes the state that the status names.",
  initial: "initializing",
  on: {
    "resource.deleting": "Deleting",
    "resource.needsFinalizer": ".addingFinalizer",
    // A resource without a database can have a transfer too, such as the recovery of a lost database.
    "resource.transferring": [...resume, { target: "Creating" }],
    "resource.suspended": [
      // Even a suspended resource must save its new database's ID, and Creating does that.
      { guard: "holdsUnrecordedId", target: "Creating" },
      ...resume,
      { guard: "needsNamespaceUid", target: ".identifyingTenant" },
      { target: ".suspended" },
    ],
    "resource.repointed": "Drifted",
    "database.unrecorded": [
      { guard: "foundOwned", target: "Creating" },
      { guard: "mayCreate", target: "Creating" },
      { target: ".discovering" },
    ],
    "database.*": resume,
    "cache.*": resume,
    "secret.outdated": IGNORE,
  },
  states: {
    initializing: classifying(
      "Every actor starts here. Raises the first event below that applies, in order of priority.",
    ),
    addingFinalizer: operation("addFinalizer", {
      description: "Adds the finalizer, so that the resource cannot disappear before its database.",
      synced: () => unknown("Pending", "Reconciliation is starting."),
      ready: readiness,
    }),
    discovering: choice(
      "A database cannot be created yet. Takes back the database of an earlier resource with this namespace and name, or adopts, observes, searches or waits.",
      [
        { guard: "foundObserved", target: "recordingObserved" },
        { guard: "observesOnly", target: "observing" },
        { guard: "needsNamespaceUid", target: "identifyingTenant" },
        { guard: "hasLostDatabase", target: "awaitingRecovery" },
        { guard: "isTokenSpent", target: "renewingToken" },
        { guard: "mayUndelete", target: "unlocking" },
        { guard: "mayAdopt", target: "adopting" },
        { guard: "foundTagged", target: "checkingTagged" },
        { guard: "hasPredecessor", target: "databaseExists" },
        { guard: "isCopyGone", target: "copyGone" },
        { guard: "isNameTaken", target: "nameTaken" },
        { guard: "isCreateOutcomeUnknown", target: "awaitingConsistency" },
        { target: "blocked" },
      ],
    ),
    awaitingConsistency: operation("lookup", {
      description:
        "An earlier create may have succeeded. Searches by tag until the database appears or that create can no longer take effect.",
      dueAt: (ctx) => nextLookupAt(ctx, consistentAt(ctx)),
      timing: `${SLOWING} Ends with the provider's consistency window.`,
      pollNeed: () => SEARCH,
      synced: ({ backoff: { failures } }) =>
        failures.create
          ? failureCondition(failures.create)
          : unknown("Pending", "Checking whether an earlier request already created the database."),
    }),
    unlocking,
    adopting: operation("adopt", {
      description:
        "Checks that the resource may adopt an existing database, then tags the database as the resource's.",
      synced: (ctx) => unknown("Pending", `Adopting database ${quote(adoptionTarget(ctx) ?? "")}.`),
    }),
    checkingTagged: operation("lookup", {
      description: "A database with the resource's tags exists, but is being deleted or may be a clone.",
      timing: `${SLOWING} For a possible clone, follows --poll-interval.`,
      dueAt: (ctx) => ctx.cache.lookedUpAt + taggedIntervalMs(ctx),
      synced: taggedCondition,
    }),
    nameTaken: operation("lookup", {
      description:
        "The provider reported that the database already exists. Searches by tag until it appears.",
      // During the consistency window, the database is expected to appear soon, so the searches are frequent.
      dueAt: (ctx) =>
        ctx.cache.lookedUpAt +
        (ctx.cache.lookedUpAt < consistentAt(ctx) ? LOOKUP_MIN_MS : NAME_TAKEN_LOOKUP_MS),
      timing: `After the consistency window, checks every ${formatDuration(NAME_TAKEN_LOOKUP_MS)} and ` +
        `repeats the create after ${formatDuration(NAME_TAKEN_RETRY_MS)}.`,
      synced: (ctx) => ({
        ...no(
          "CreateFailed",
          "The provider rejected the create request as a duplicate " +
            `(${quote(duplicateCreate(ctx)?.code ?? "exists")}), but no database is tagged with this ` +
            "resource's UID. Waiting for the database to appear.",
        ),
        retrying: ctx.cache.lookedUpAt < consistentAt(ctx),
      }),
    }),
    renewingToken: operation("clearId", {
      description:
        "Switches to a new idempotency token for the next create, because the old one belongs to a deleted database.",
      synced: () => no("Pending", "The previous database is gone or being deleted. Preparing a new one."),
    }),
    identifyingTenant: operation("readNamespace", {
      description:
        "Reads the namespace's UID, to tell this tenant's earlier databases from those of an earlier namespace.",
      synced: () => unknown("Pending", "Reading the namespace."),
    }),
    awaitingRecovery: waiting({
      description: "Reports the command that recovers the database, and how to start empty. Creates nothing.",
      wakeAt: predecessorRecheckAt,
      timing: ON_CHANGE,
      synced: blockedCondition,
    }),
    copyGone: waiting({
      description:
        "Reports that a copy from a cluster backup has no database. It is never filled with newer data.",
      synced: copyGone,
    }),
    databaseExists: waiting({
      description:
        "Reports that an earlier resource with the same name or Secret name left a database behind. Creates nothing.",
      wakeAt: predecessorRecheckAt,
      timing: ON_CHANGE,
      synced: blockedCondition,
    }),
    blocked: waiting({
      description:
        "Waits until each class has listed its databases or failed, the bucket has been listed, the credentials are for the right account, the class allows the spec and a server can take the database.",
      wakeAt: predecessorRecheckAt,
      synced: blockedCondition,
    }),
    observing: operation("observe", {
      description:
        "Reads the database that an ObserveOnly resource names, and checks that the resource may observe it.",
      dueAt: (ctx) => isObservedMissing(ctx) ? ctx.cache.readAt + pollMs(ctx) : NOW,
      timing: EVERY_POLL,
      synced: (ctx) => {
        const id = quote(observedId(ctx.object) ?? "");
        return isObservedMissing(ctx)
          ? no("ExternalMissing", `Database ${id} was not found at the provider. Check spec.providerId.`)
          : unknown("Pending", `Reading database ${id}.`);
      },
    }),
    recordingObserved: operation("recordId", {
      description: "Records the ID of the observed database.",
      synced: () => no("Pending", "Found the database. The operator observes it without changing it."),
    }),
    suspended,
  },
};

/** Returns whether a valid read found nothing under the ID that the spec names now. */
function isObservedMissing(ctx: Context): boolean {
  const { observation, invalid } = ctx.cache;
  return observation?.kind === "absent" && observation.id === observedId(ctx.object) && !invalid &&
    !needsAuthorization(ctx);
}

/**
 * Returns the tagged database that delays the create, or `undefined` if it is unclear which one the resource
 * owns.
 */
function awaitedDatabase(ctx: Context): Database | undefined {
  const blocking = blockingDatabases(ctx);
  return discoveredDatabase(ctx) ?? (blocking.every((d) => d.state === "Deleting") ? blocking[0] : undefined);
}

function taggedIntervalMs(ctx: Context): number {
  const { cache, view } = ctx;
  const database = awaitedDatabase(ctx);
  // A possible clone or another cluster's database needs a person's decision, so frequent searches would not help.
  if (database === undefined || ownership(ctx, database) === "otherCluster") return view.pollMs;
  return clamp((cache.lookedUpAt - cache.phaseSince) / 3, LOOKUP_MIN_MS, POLL_CAP_MS);
}

function taggedCondition(ctx: Context): ConditionValue {
  const database = awaitedDatabase(ctx);
  if (database === undefined) return unprovenOwnership(blockingDatabases(ctx));
  if (ownership(ctx, database) === "otherCluster") return otherCluster(database);
  return database.state === "Deleting"
    ? no("Pending", `Waiting for the provider to finish deleting database ${quote(database.id)}.`)
    : no("Creating", `Found database ${quote(database.id)} by its tags.`);
}

function blockedCondition(ctx: Context): ConditionValue {
  const { log, view } = ctx;
  const earlierData = backupsExist(ctx) ?? databaseExists(ctx);
  if (earlierData !== undefined) return earlierData;
  if (isCreatedElsewhere(ctx)) return accountConflict(view, log.unrecorded?.account);
  return classLimit(ctx) ?? blockingServer(ctx) ??
    (choiceOf(ctx)?.outcome === "awaitBucket" ? awaitingBucket(ctx) : awaitingList(ctx));
}

function blockingServer(ctx: Context): ConditionValue | undefined {
  const { servers = [] } = ctx.view;
  // A `spare` server, such as a standby, holds no databases of its own, so its problems are ignored here.
  // Until a server has been polled, the wait is short and needs no explanation.
  if (
    servers.every(({ problem, closed, spare }) => spare || (problem === undefined && closed === undefined))
  ) {
    return undefined;
  }

  const refusal = adoptionRefusal(ctx) ?? noOpenServer(ctx.view);
  if (refusal !== undefined) {
    return providerError({ message: refusal }, "The database cannot be created yet.");
  }

  // A server that has failed every poll so far could hold this resource's earlier data.
  const unread = servers.find(({ problem, databases, spare }) =>
    problem && databases === undefined && !spare
  );
  if (unread === undefined || choiceOf(ctx)?.outcome !== "awaitDatabases") return undefined;
  return earlierDataUnknown(
    { message: unread.problem!.message },
    `The resource waits, because server ${unread.address} may hold an earlier database with its name.`,
  );
}
