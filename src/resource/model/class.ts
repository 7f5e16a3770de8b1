/**
 * Resolves a resource's class and applies the class's defaults and limits.
 *
 * @module
 */
import type { ClassBounds } from "../../api/class_schema.ts";
import { ANNOTATION, PINNED_CLASS } from "../../api/constants.ts";
import { isSameEngine } from "../../api/engines.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { equal } from "../../util/equal.ts";
import { quote, sentence } from "../../util/text.ts";
import { type ConditionValue, no, transient, unknown } from "../conditions/condition.ts";
import type { View } from "../view.ts";
import { repointTarget } from "./ownership.ts";
import { isAdopted } from "./policies.ts";
import { allowedWindows, recoveryWindowOf } from "./recovery_window.ts";
import { hasFinalizer, isNew, isTerminating } from "./resource.ts";
import { rotationIntervalOf } from "./rotation.ts";
import { isObserveOnly, mayOverride, requestedClass, specOf } from "./spec.ts";

/**
 * Stands for the class of a resource that names none and gets no default. No class can have this name, so the
 * resource waits like any other whose class does not exist.
 */
export const UNRESOLVED_CLASS = "(default)";

/**
 * Returns the class that a resource has recorded or, failing that, asks for.
 *
 * The class cannot change once provisioning starts, because that could duplicate or leak a database. The
 * operator saves the class name in an annotation when it adds the finalizer, and later copies it to the
 * status.
 */
export function classNameOf(object: ExternalDatabase): string | undefined {
  // A new resource's annotation may have been copied from another resource's manifest, so it does not count.
  const pinned = isNew(object) ? undefined : object.metadata.annotations?.[PINNED_CLASS];
  return object.status?.className || pinned || requestedClass(object);
}

/**
 * Returns whether provisioning has started but the status does not name the class yet. Until it does, the
 * class name is saved only in an annotation, which users can edit.
 */
export function isClassUnrecorded(object: ExternalDatabase): boolean {
  return hasFinalizer(object) && object.status?.className === undefined;
}

/**
 * Returns whether a resource has not started to use a class, so that the class refuses it once it is being
 * deleted. A user can forge the start by adding the finalizer, but not the creation time or a database ID.
 */
export function isLateForClass(object: ExternalDatabase, deletedAt: string | undefined): boolean {
  const isYounger = Date.parse(object.metadata.creationTimestamp ?? "") > Date.parse(deletedAt ?? "");
  return isNew(object) || (isYounger && object.status?.providerId === undefined);
}

/** Returns the resource with the policies that it inherits from its class and provider. */
export function withClass(
  object: ExternalDatabase,
  view: Pick<View, "class"> & Partial<Pick<View, "provider">>,
): ExternalDatabase {
  const { name, defaults, allowed, tags } = view.class;
  const { deletionPolicies, recoveryWindow, minRotationInterval, parameters } = allowed ?? {};
  const inherited = {
    name,
    defaults,
    providerDeletionPolicy: view.provider?.defaultDeletionPolicy,
    providerOnMissing: view.provider?.defaultOnMissing,
    deletionPolicies,
    recoveryWindow,
    minRotationInterval,
    parameters,
    tags,
  };
  return equal(object.class, inherited) ? object : { ...object, class: inherited };
}

const NOT_LISTED = "The API server has not returned the list of ExternalDatabaseClasses yet";

/** Returns a blocking condition if the class is unavailable or differs from `spec.className`. */
export function classCondition(object: ExternalDatabase, view: View): ConditionValue | undefined {
  const { name, missing, loading } = view.class;
  if (loading) {
    const message = `${sentence(missing ?? NOT_LISTED)} Waiting for the class to become usable.`;
    return transient(unknown("ClassMissing", message));
  }
  if (missing !== undefined) {
    // Once provisioning has started in a class, naming another class does not help.
    const fix = isNew(object) || name === UNRESOLVED_CLASS
      ? "Set spec.className to a usable class, or ask an administrator to provide one."
      : "Ask an administrator to restore the class.";
    return no("ClassMissing", `${sentence(missing)} ${fix}`);
  }
  const wanted = requestedClass(object);
  if (wanted === undefined || wanted === name) return undefined;
  return no(
    "Conflict",
    `Cannot change the class to ${quote(wanted)} because provisioning started in class ${quote(name)}. ` +
      "Revert spec.className, or create another resource in the new class.",
  );
}

/** Returns the condition for a deletion that is blocked because the class is unavailable. */
export function classBlocksDeletion(object: ExternalDatabase, view: View): ConditionValue | undefined {
  const { missing, loading } = view.class;
  if (loading) {
    return transient(unknown(
      "ClassMissing",
      `${sentence(missing ?? NOT_LISTED)} Deletion is waiting for the class to become usable.`,
    ));
  }
  if (missing === undefined) return undefined;
  const cause = sentence(missing);
  return no(
    "ClassMissing",
    `${cause} Deletion is blocked until an administrator restores the class. To remove the resource and keep the database instead, set the annotation ${ANNOTATION.abandon}=${object.metadata.uid}.`,
  );
}

/**
 * Returns why the class forbids the deletion that the resource asks for, if it does. Set `adopting` if a request
 * to adopt the database was sent, which the status may not show yet.
 */
export function forbiddenDeletion(object: ExternalDatabase, adopting = false): string | undefined {
  const { name = "", deletionPolicies } = object.class ?? {};
  if (deletionPolicies === undefined) return undefined;
  const { metadata, status } = object;

  // The resource was deleted during a repoint, which forces the policy `Retain` (see `policiesOf`).
  if (isTerminating(object) && status?.internal?.repointingTo && !deletionPolicies.includes("Retain")) {
    return "The resource was switching to another database, so both would be retained. " +
      `Ask an administrator to add Retain to spec.allowed.deletionPolicies in class ${quote(name)}.`;
  }

  // ObserveOnly and the abandon annotation leave the database running. They count as `Retain`, or a tenant could use
  // them to bypass the class's limit. A resource that owns no database leaves nothing running.
  const keeps = isObserveOnly(object) || metadata.annotations?.[ANNOTATION.abandon] === metadata.uid;
  if (keeps && ownsNothing(object) && !adopting) return undefined;
  const policy = keeps ? "Retain" : requestedDeletion(object);
  if (policy === undefined || deletionPolicies.includes(policy)) return undefined;
  const fix = keeps
    ? `remove the ${ANNOTATION.abandon} annotation and spec.managementPolicy`
    : "change spec.deletionPolicy";
  return `Class ${quote(name)} does not allow deletion policy ${quote(String(policy))}. It allows ` +
    `${only(deletionPolicies)}. ` +
    `Ask an administrator to change spec.allowed.deletionPolicies in the class, or ${fix}.`;
}

function ownsNothing(object: ExternalDatabase): boolean {
  const { status } = object;
  // With a finalizer and no ID, a create may have been sent.
  return status?.providerId === undefined ? !hasFinalizer(object) : status.internal?.observeOnly === true;
}

/** Returns the deletion policy, unless the resource leaves it to the class. */
function requestedDeletion(object: ExternalDatabase): ExternalDatabase["spec"]["deletionPolicy"] {
  return specOf(object).deletionPolicy ?? (isAdopted(object) ? "Retain" : undefined);
}

function limitAdvice(field: keyof ClassBounds): string {
  return `Edit the spec, or ask an administrator to change spec.allowed.${field} in the class.`;
}

/** Returns why the class forbids the resource's spec, if it does. */
export function notAllowed(
  object: ExternalDatabase,
  view: Pick<View, "class">,
): string | undefined {
  const { name, allowed, closed } = view.class;
  // The resource asks for the class that the operator's flags define. See `ClassView.closed`.
  if (closed) {
    const fix = isNew(object)
      ? "Remove spec.className, or name another class"
      : "Delete the resource, and apply it again without metadata.finalizers and spec.className";
    return `Class ${quote(name)} takes no new databases, because the cluster has a default class. ${fix}.`;
  }
  const classed = withClass(object, view);
  for (const check of [checkExtensions, checkParameters, checkRelease, checkSize, checkSwitch]) {
    const excess = check(classed, allowed ?? {});
    if (excess !== undefined) {
      return `${excess.request}, but class ${quote(name)} allows ${excess.limit}. ` +
        limitAdvice(excess.field);
    }
  }
  return forbiddenDeletion(classed);
}

/** What a spec asks for beyond a limit of its class, as parts of a sentence. */
interface Excess {
  readonly field: keyof ClassBounds;
  readonly request: string;
  readonly limit: string;
}

/** A class that lists no extensions allows none. */
function checkExtensions(object: ExternalDatabase, { extensions }: ClassBounds): Excess | undefined {
  const extension = specOf(object).extensions?.find((each) => !extensions?.includes(each));
  if (extension === undefined) return undefined;
  return { field: "extensions", request: `spec.extensions has ${quote(extension)}`, limit: only(extensions) };
}

function checkParameters(object: ExternalDatabase, { parameters = [] }: ClassBounds): Excess | undefined {
  const override = Object.entries(specOf(object).parameters ?? {}).find((entry) =>
    !mayOverride(object, entry)
  );
  if (override === undefined) return undefined;
  const [key, value] = override;
  const values = parameters.find(({ name }) => name === key)?.values;
  if (values) {
    return {
      field: "parameters",
      request: `spec.parameters[${quote(key)}] is ${quote(String(value))}`,
      limit: only(values),
    };
  }
  const limit = only(parameters.map(({ name }) => name));
  return { field: "parameters", request: `spec.parameters has ${quote(key)}`, limit };
}

function checkRelease(object: ExternalDatabase, { engines, versions }: ClassBounds): Excess | undefined {
  const { engine = "", version = "" } = specOf(object);
  if (engines?.some((each) => isSameEngine(each, engine)) === false) {
    return { field: "engines", request: `spec.engine is ${quote(engine)}`, limit: only(engines) };
  }
  if (versions?.some((each) => hasVersionPrefix(version, each)) === false) {
    return { field: "versions", request: `spec.version is ${quote(version)}`, limit: only(versions) };
  }
  return undefined;
}

function checkSize(object: ExternalDatabase, allowed: ClassBounds): Excess | undefined {
  if (allowed.sizeGb === undefined) return undefined;
  const { sizeGb = 0 } = specOf(object);
  const { min = 1, max = Infinity } = allowed.sizeGb;
  const limit = max === Infinity ? `at least ${min}` : `${min} to ${max}`;
  return sizeGb < min || sizeGb > max
    ? { field: "sizeGb", request: `spec.sizeGb is ${sizeGb}`, limit }
    : undefined;
}

/** A repoint retains the current database, so the class must allow `Retain`, unless the database was only observed. */
function checkSwitch(object: ExternalDatabase, { deletionPolicies }: ClassBounds): Excess | undefined {
  if (deletionPolicies === undefined || deletionPolicies.includes("Retain")) return undefined;
  const isRepointing = repointTarget(object) !== undefined && !object.status?.internal?.observeOnly;
  if (!isRepointing) return undefined;
  return {
    field: "deletionPolicies",
    request: "Switching to spec.providerId would retain the current database",
    limit: `only deletion policy ${deletionPolicies.join(" or ")}`,
  };
}

/** Lists the values that a class allows. */
function only(values: readonly string[] = []): string {
  return values.length === 0 ? "none" : `only ${values.join(", ")}`;
}

/**
 * Describes a duration in the spec that the class replaces with the nearest value that it allows. Unlike
 * {@linkcode notAllowed}, this blocks nothing.
 */
export function adjustedDuration(object: ExternalDatabase): string | undefined {
  const { rotation, recoveryWindow } = specOf(object);
  const className = quote(object.class?.name ?? "");
  const adjusted = ({ field, request, limit }: Excess, applied: string | undefined) =>
    `${request}, but class ${className} allows ${limit}, and ${applied} applies. ${limitAdvice(field)}`;
  const interval = rotationIntervalOf(object);
  if (rotation?.interval !== undefined && rotation.interval !== interval) {
    const request = `spec.rotation.interval is ${rotation.interval}`;
    return adjusted({ field: "minRotationInterval", request, limit: `at least ${interval}` }, interval);
  }
  const applied = recoveryWindowOf(object);
  if (recoveryWindow === undefined || recoveryWindow === applied) return undefined;
  const { min, max } = allowedWindows(object);
  const request = `spec.recoveryWindow is ${recoveryWindow}`;
  return adjusted({ field: "recoveryWindow", request, limit: `${min} to ${max}` }, applied);
}

/** Matches whole version components: the prefix 16 matches 16 and 16.2, but not 160. */
export function hasVersionPrefix(version: string, prefix: string): boolean {
  return `${version}.`.toLowerCase().startsWith(`${prefix}.`.toLowerCase());
}
