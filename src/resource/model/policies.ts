/**
 * Resolves the policies of a resource from its spec, its class and the origin of its database.
 *
 * A default must not cost data. An adopted database therefore gets the most careful defaults. The status also
 * *remembers* protective defaults, so that changing a class from `Retain` to `Delete` endangers no existing database.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import { copyRequestOf } from "../../api/copy_request.ts";
import {
  type ExternalDatabase,
  type ExternalDatabaseStatus,
  type InternalStatus,
  statusSchema,
} from "../../api/schema.ts";
import type { Database } from "../../providers/provider.ts";
import { recoveryWindowOf, requestedWindow } from "./recovery_window.ts";
import { isManagementKnown, isObserveOnly, requestedId, specOf, specProblem } from "./spec.ts";

/** The effective policies. Defaults depend on whether the database was created or adopted. */
export interface Policies {
  readonly deletion: "Delete" | "Retain" | "Snapshot";
  readonly drift: "Repair" | "Report";
  readonly missing: "Recreate" | "Report";
}

/**
 * Returns the effective policies for a database. A database named in `spec.providerId` is never recreated, and
 * neither is a copy that the plugin made.
 */
export function policiesOf(object: ExternalDatabase, id?: string): Policies {
  const { status } = object;
  const spec = specOf(object);
  const adopted = isAdopted(object, id);
  // Ignore the class's defaults for an adopted database, because they could delete its data.
  const inherited = adopted ? undefined : object.class?.defaults;
  return {
    // A resource that is deleted in the middle of a repoint keeps both of its databases.
    deletion: status?.internal?.repointingTo === undefined ? deletionPolicyOf(object, id) : "Retain",
    drift: spec.driftPolicy ?? status?.internal?.rememberedPolicies?.driftPolicy ?? inherited?.driftPolicy ??
      (adopted ? "Report" : "Repair"),
    missing: spec.providerId !== undefined || copyRequestOf(object) !== undefined
      ? "Report"
      // With `restoreFrom`, recreating would serve the snapshot's old data as current, so ignore the class
      // default.
      : spec.onMissing ?? (adopted || spec.restoreFrom ? "Report" : defaultOnMissing(object)),
  };
}

/** Returns the deletion policy that applies unless the resource is switching to another database. */
export function deletionPolicyOf(object: ExternalDatabase, id?: string): Policies["deletion"] {
  return specOf(object).deletionPolicy ?? (isAdopted(object, id) ? "Retain" : defaultDeletionPolicy(object));
}

/**
 * Returns `status.policies`, or `undefined` if the stored spec has a policy that this operator does not know.
 * `hasUndelete` is whether the provider supports a recovery window.
 */
export function policiesInEffect(
  object: ExternalDatabase,
  hasUndelete: boolean,
): ExternalDatabaseStatus["policies"] {
  if (!isManagementKnown(object)) return undefined;
  if (isObserveOnly(object)) return { deletionPolicy: "Retain", onMissing: "Report", driftPolicy: "Report" };
  const { deletion, drift, missing } = policiesOf(object);
  const policies = {
    deletionPolicy: deletion,
    ...(hasUndelete && deletion === "Delete" && { recoveryWindow: recoveryWindowOf(object) }),
    onMissing: missing,
    driftPolicy: drift,
  };
  // The API server would refuse the whole status because of one unknown value.
  return specProblem(object) === undefined ? policies : statusSchema.shape.policies.safeParse(policies).data;
}

/**
 * Returns whether the database `id` was adopted rather than created.
 *
 * If `id` is not in the status yet, it must equal `spec.providerId`. It is not enough that the field is set,
 * because a user can set it while the operator is creating a different database.
 */
export function isAdopted(object: ExternalDatabase, id = object.status?.providerId): boolean {
  const { status } = object;
  if (id !== undefined && id === status?.providerId) return status.adopted ?? false;
  const wanted = requestedId(object);
  return wanted !== undefined && (id === undefined || id === wanted);
}

/**
 * Like {@linkcode isAdopted}, but also checks the database's `adopted` tag if its ID is not in the status.
 * Once the resource has tagged the database as its own, only that tag counts, because `spec.providerId` can also
 * select a database for an undelete.
 */
export function wasAdopted(object: ExternalDatabase, database: Database): boolean {
  const { id, tags } = database;
  if (id === object.status?.providerId) return isAdopted(object, id);
  return tags[TAG.adopted] === object.metadata.uid ||
    (isAdopted(object, id) && !wasTakenOver(object, database));
}

/** Returns whether the resource has tagged an existing database as its own, by an undelete or an adoption. */
export function wasTakenOver({ metadata }: ExternalDatabase, { id, identifier, tags }: Database): boolean {
  return tags[TAG.uid] === metadata.uid && tags[TAG.original] === (identifier ?? id);
}

/** Deletion policies, from the one that keeps the least data to the one that keeps the most. */
const DELETION_POLICIES = ["Delete", "Snapshot", "Retain"] as const;

/**
 * Returns the deletion policy for a resource that sets none and whose database the operator created.
 *
 * The default can change over time, so this takes the current default or the remembered one,
 * whichever keeps more data. If the class forbids that policy, the result is the next policy that keeps more
 * data and that the class allows.
 */
function defaultDeletionPolicy({ class: inherited, status }: ExternalDatabase): Policies["deletion"] {
  const current = inherited?.defaults?.deletionPolicy ?? inherited?.providerDeletionPolicy ?? "Delete";
  const policy =
    DELETION_POLICIES.findLast((each) =>
      each === current || each === status?.internal?.rememberedPolicies?.deletionPolicy
    ) ??
      current;
  const asSafe = DELETION_POLICIES.slice(DELETION_POLICIES.indexOf(policy));
  return asSafe.find((each) => inherited?.deletionPolicies?.includes(each)) ?? policy;
}

/** Returns the `onMissing` policy for a resource that sets none and whose database the operator created. */
function defaultOnMissing({ class: inherited, status }: ExternalDatabase): Policies["missing"] {
  return status?.internal?.rememberedPolicies?.onMissing ?? inherited?.defaults?.onMissing ??
    inherited?.providerOnMissing ??
    "Recreate";
}

/**
 * Returns the policies to remember for a resource that has a database: the protection that a later edit of its
 * class must not take away. `hasUndelete` is whether the provider supports a recovery window.
 */
export function rememberedPolicies(
  object: ExternalDatabase,
  hasUndelete: boolean,
): InternalStatus["rememberedPolicies"] {
  const deletion = defaultDeletionPolicy(object);
  const policies = { ...object.status?.internal?.rememberedPolicies };
  // `Delete` protects nothing. The provider's own default of `Snapshot` is not a choice of the class.
  if (deletion !== "Delete" && deletion !== object.class?.providerDeletionPolicy) {
    policies.deletionPolicy = deletion;
  }
  if (defaultOnMissing(object) === "Report") policies.onMissing = "Report";
  if (hasUndelete) {
    policies.recoveryWindow = recoveryWindowOf(object);
    policies.requestedRecoveryWindow = requestedWindow(object);
  }
  const set = Object.entries(policies).filter(([, value]) => value !== undefined);
  return set.length === 0 ? undefined : Object.fromEntries(set);
}
