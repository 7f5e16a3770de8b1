/**
 * Determines why a resource cannot be reconciled at the moment.
 *
 * Some checks apply only to a *new* resource, which has never had the finalizer. The finalizer pins a resource to its
 * class, so these mistakes must be reported while the user can still change `spec.className`.
 *
 * @module
 */
import { TAG } from "../../api/constants.ts";
import { canonicalEngine } from "../../api/engines.ts";
import { unsupportedField } from "../../api/provider_fields.ts";
import { settingProblem } from "../../api/settings.ts";
import type { TransferKind } from "../../api/transfer.ts";
import { ProviderError } from "../../providers/provider.ts";
import { quote, sentence } from "../../util/text.ts";
import { type ConditionValue, no, transient, unknown } from "../conditions/condition.ts";
import { databaseExists } from "../conditions/predecessors.ts";
import { earlierDataUnknown, providerError } from "../conditions/provider_failure.ts";
import type { Context } from "../context.ts";
import { expectedPredecessors, mustAwait } from "../model/choice.ts";
import {
  classBlocksDeletion,
  classCondition,
  forbiddenDeletion,
  notAllowed,
  UNRESOLVED_CLASS,
} from "../model/class.ts";
import { policiesOf } from "../model/policies.ts";
import { hasFinalizer, isNew, mayOwnDatabase } from "../model/resource.ts";
import {
  desiredSpec,
  isManagementKnown,
  isObserveOnly,
  requestedClass,
  specOf,
  specProblem,
} from "../model/spec.ts";
import { accountConflict, isOtherAccount } from "./account.ts";
import { situationOf } from "./choice.ts";
import { passwordSupport } from "./connection_secret.ts";
import { missingEngine } from "./engine.ts";
import { presentDatabase } from "./observation.ts";
import { undeleteTarget } from "./undelete.ts";
import { serverProblem, versionFallback } from "./servers.ts";

/** Returns the problem that suspends a live resource, if there is one. */
export function suspensionOf(ctx: Context): ConditionValue | undefined {
  const { object, view } = ctx;
  // An ObserveOnly resource changes nothing, so the class's limits suspend it in only two cases. Either the class is
  // closed to it, or it switched to ObserveOnly after a create may have been sent, in a class that forbids Retain.
  // Recording the observed database would then hide the created database.
  const hides = object.status?.providerId === undefined && forbiddenDeletion(object) !== undefined;
  return resourceProblem(ctx) ?? providerProblem(ctx) ??
    (isObserveOnly(object) && (view.class.closed || hides) ? classLimit(ctx) : undefined);
}

/** Like {@linkcode suspensionOf}, for a transfer of this kind. A lost server does not suspend the recovery from it. */
export function transferSuspensionOf(
  ctx: Context,
  kind: TransferKind | undefined,
): ConditionValue | undefined {
  const suspension = suspensionOf(ctx);
  return kind === "Recovery" && suspension?.reason === "AwaitingRecovery" ? undefined : suspension;
}

/** Returns the problem that suspends the cleanup of a terminating resource, if there is one. */
export function deletionSuspensionOf(ctx: Context): ConditionValue | undefined {
  const { object, view, log } = ctx;
  const forbidden = object.status?.providerId && forbiddenDeletion(object, log.sent("adopt") !== undefined);
  if (forbidden) return no("NotAllowed", `Deletion is blocked. ${forbidden}`);
  if (specOf(object).paused) return no("Paused", "Deletion is paused. Set spec.paused to false to resume.");
  return unknownPolicy(ctx) ?? classBlocksDeletion(object, view) ?? providerProblem(ctx);
}

/**
 * Returns whether the finalizer must be added. That pins a new resource to its class, so the provider must
 * have responded and must support the spec. A finalizer that someone removed is restored even on a paused
 * resource, and on an owner that was switched to ObserveOnly, as soon as the class is known.
 */
export function needsFinalizer(ctx: Context): boolean {
  const { object, view } = ctx;
  if (hasFinalizer(object) || (isObserveOnly(object) && !mayOwnDatabase(object))) return false;
  return isNew(object) ? suspensionOf(ctx) === undefined : view.class.name !== UNRESOLVED_CLASS;
}

/** Returns the condition for a spec that the class forbids, if it does. */
export function classLimit(ctx: Context): ConditionValue | undefined {
  const { object, view } = ctx;
  // `spec.providerId` usually means an adoption, whose default policy is Retain, and the class may forbid Retain. An
  // undeleted database keeps its earlier policy instead, so the field must not count against it.
  const judged = selectsOwnDatabase(ctx)
    ? { ...object, spec: { ...object.spec, providerId: undefined } }
    : object;
  const problem = notAllowed(judged, view);
  return problem === undefined ? undefined : no("NotAllowed", problem);
}

/** Returns whether a new resource uses `spec.providerId` only to get back a database that was created for its tenant. */
function selectsOwnDatabase(ctx: Context): boolean {
  if (ctx.object.status?.providerId !== undefined || specOf(ctx.object).providerId === undefined) {
    return false;
  }
  const database = undeleteTarget(ctx);
  return database !== undefined && !(TAG.adopted in database.tags);
}

function resourceProblem(ctx: Context): ConditionValue | undefined {
  const { object, view } = ctx;
  const invalid = specProblem(object);
  if (invalid !== undefined) {
    return no("InvalidSpec", `${invalid.replace(/\.$/, "")}. Edit the resource to fix the spec.`);
  }
  if (specOf(object).paused) {
    return no("Paused", "Reconciliation is paused. Set spec.paused to false to resume.");
  }
  return classCondition(object, view) ?? undecidedClass(ctx) ?? missingEngine(ctx) ?? unsupportedSpec(ctx) ??
    (isNew(object) && !isObserveOnly(object) ? classLimit(ctx) ?? impossibleCreate(ctx) : undefined);
}

/** Keeps a new resource from being pinned to its class while its earlier database may be in another one. */
function undecidedClass(ctx: Context): ConditionValue | undefined {
  const { object, view } = ctx;
  if (!isNew(object) || isObserveOnly(object)) return undefined;
  if (
    view.awaitedClass !== undefined && requestedClass(object) === undefined && mustAwait("pending", object)
  ) {
    return awaitingList(ctx);
  }
  const elsewhere = expectedPredecessors(situationOf(ctx)).some(({ className }) =>
    className !== view.class.name
  );
  return elsewhere ? databaseExists(ctx) : undefined;
}

/**
 * Returns the provider's objection to the create that a new resource asks for. A resource with a predecessor may
 * get that database instead, so the objection counts only once the provider's databases have been listed.
 */
function impossibleCreate(ctx: Context): ConditionValue | undefined {
  const { object, view } = ctx;
  const situation = situationOf(ctx);
  if (object.spec.providerId !== undefined || expectedPredecessors(situation).length > 0) return undefined;
  const { engine, parameters: settings, tags: userTags, ...rest } = desiredSpec(object);
  try {
    const spec = { ...rest, ...versionFallback(ctx), engine: canonicalEngine(engine), settings, userTags };
    return void view.provider?.validate?.(spec, view.class.name);
  } catch (error) {
    if (!(error instanceof ProviderError)) throw error;
    if (error.errorClass !== "rejected") return providerError(error, "The database cannot be created yet.");
    return mustAwait(situation.databases, object)
      ? awaitingList(ctx)
      : no("InvalidSpec", sentence(error.message));
  }
}

/** Returns the condition of a resource that cannot tell yet whether it has a predecessor. */
export function awaitingList({ view: { listError } }: Context): ConditionValue {
  const message = "Waiting for each class to list its databases, to check whether this one already exists.";
  return listError ? earlierDataUnknown(listError, message) : transient(unknown("Pending", message));
}

function unsupportedSpec(ctx: Context): ConditionValue | undefined {
  const { object, view: { provider } } = ctx;
  if (provider === undefined) return undefined;
  const { fields = [], snapshots } = provider;
  const { spec } = object;
  const refuse = (subject: string, fix: string) =>
    no("InvalidSpec", `${subject} is not supported by provider ${quote(provider.name ?? "")}. ${fix}.`);

  const field = unsupportedField(spec, mayTakePassword(ctx) ? [...fields, "rotation"] : fields);
  if (field !== undefined) return refuse(`spec.${field}`, "Remove the field");
  for (const [name, value] of Object.entries(spec.parameters ?? {})) {
    const why = settingProblem(provider.settings, name, value, spec);
    if (why !== undefined) {
      return refuse(`spec.parameters[${quote(name)}] ${quote(value)}`, `Edit the spec (${why})`);
    }
  }

  if (isObserveOnly(object)) return undefined;
  // The class's default counts only for a new resource, so that an edit of the class suspends no existing database.
  const policy = isNew(object) ? policiesOf(object).deletion : spec.deletionPolicy;
  if (policy === "Snapshot" && !snapshots) {
    return refuse("Deletion policy Snapshot", "Set spec.deletionPolicy to Retain or Delete");
  }
  return undefined;
}

/**
 * Returns whether the operator may be able to set the database's password, which `spec.rotation` requires.
 * For an existing or restored database that has not been read yet, assume that it can, even if the provider
 * manages the passwords of new databases.
 */
function mayTakePassword(ctx: Context): boolean {
  const { spec: { restoreFrom, providerId }, status } = ctx.object;
  return passwordSupport(ctx) !== undefined ||
    (presentDatabase(ctx) === undefined &&
      (status?.providerId !== undefined || restoreFrom !== undefined || providerId !== undefined));
}

function providerProblem(ctx: Context): ConditionValue | undefined {
  const { log, view } = ctx;
  if (isOtherAccount(view, log.account)) return accountConflict(view, log.account);
  const problem = serverProblem(ctx);
  if (problem !== undefined || view.provider !== undefined) return problem;
  if (view.providerError === undefined) {
    return transient(unknown("ProviderUnavailable", "Waiting for the provider."));
  }
  return providerError(view.providerError);
}

/**
 * Returns a condition that blocks deletion if a policy has an unknown value, for example from a newer CRD.
 */
function unknownPolicy({ object }: Context): ConditionValue | undefined {
  const { deletion } = policiesOf(object);
  if (!isManagementKnown(object)) {
    return no(
      "InvalidSpec",
      `Deletion is blocked because spec.managementPolicy ${quote(String(specOf(object).managementPolicy))} ` +
        "is not supported. Set it to Full or ObserveOnly.",
    );
  }
  if (deletion === "Delete" || deletion === "Retain" || deletion === "Snapshot") return undefined;
  return no(
    "InvalidSpec",
    `Deletion is blocked because spec.deletionPolicy ${quote(String(deletion))} is not supported. Set it ` +
      "to Delete, Retain or Snapshot.",
  );
}
