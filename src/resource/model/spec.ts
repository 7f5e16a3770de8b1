/**
 * Reads the fields of a stored spec, which may be invalid.
 *
 * @module
 */
import type { ExternalDatabase, ExternalDatabaseSpec } from "../../api/schema.ts";
import { validateSpec } from "../../api/validate.ts";
import { isSameSetting } from "../../providers/setting_aliases.ts";
import { equal } from "../../util/equal.ts";

/** Returns the stored spec. Any field can be missing, because an older CRD schema may have accepted it. */
export function specOf(object: ExternalDatabase): Partial<ExternalDatabaseSpec> {
  return (object.spec as ExternalDatabaseSpec | undefined | null) ?? {};
}

/** Returns whether the resource's class allows an entry of `spec.parameters`. */
export function mayOverride(object: ExternalDatabase, [name, value]: readonly [string, string]): boolean {
  const isValue = (allowed: string) =>
    isSameSetting(String(specOf(object).engine), name, allowed, String(value));
  return object.class?.parameters?.some((p) => p.name === name && (p.values?.some(isValue) ?? true)) ?? false;
}

/**
 * Returns the spec without the parameters that the class does not allow, and with the class's tags merged in.
 * A class tag overrides a resource tag with the same key, ignoring case. The source of a copy has its namespace.
 */
export function desiredSpec(object: ExternalDatabase): ExternalDatabaseSpec {
  const { parameters, restoreFrom } = specOf(object);
  const database = restoreFrom?.database && { namespace: object.metadata.namespace, ...restoreFrom.database };
  const stored = database ? { ...object.spec, restoreFrom: { ...restoreFrom, database } } : object.spec;

  // The class's limits and tags are for databases that the operator changes.
  if (isObserveOnly(object)) return stored;
  const allowed = parameters && Object.entries(parameters).filter((entry) => mayOverride(object, entry));
  const spec = allowed ? { ...stored, parameters: Object.fromEntries(allowed) } : stored;
  const tags = object.class?.tags;
  if (tags === undefined) return spec;
  const taken = Object.keys(tags).map((key) => key.toLowerCase());
  const own = Object.entries(specOf(object).tags ?? {}).filter(([key]) => !taken.includes(key.toLowerCase()));
  return { ...spec, tags: { ...Object.fromEntries(own), ...tags } };
}

/** Describes the database that a create would give the resource, for use in a message. */
export function newDatabaseText(object: ExternalDatabase): string {
  return specOf(object).restoreFrom ? "a new database from spec.restoreFrom" : "a new, empty database";
}

/** Returns `spec.className` if it is a non-empty string. */
export function requestedClass(object: ExternalDatabase): string | undefined {
  const { className } = specOf(object);
  return typeof className === "string" && className !== "" ? className : undefined;
}

const problems = new WeakMap<object, { readonly message: string | undefined }>();

/** Returns the spec's validation error, if any. The result is cached. */
export function specProblem(object: ExternalDatabase): string | undefined {
  const key = typeof object.spec === "object" && object.spec !== null ? object.spec : object;
  let known = problems.get(key);
  if (known === undefined) {
    const result = validateSpec(object.spec, object.metadata.name);
    known = { message: result.ok ? undefined : result.message };
    problems.set(key, known);
  }
  return known.message;
}

/** Lets a new version of a resource reuse the validation of an earlier version with the same spec. */
export function inheritValidation(before: ExternalDatabase, after: ExternalDatabase): void {
  const known = problems.get(before.spec);
  if (known !== undefined && equal(before.spec, after.spec)) problems.set(after.spec, known);
}

/** Returns whether the management policy forbids all changes at the provider. */
export function isObserveOnly(object: ExternalDatabase): boolean {
  return specOf(object).managementPolicy === "ObserveOnly";
}

/** Returns whether this operator version supports the resource's management policy. */
export function isManagementKnown(object: ExternalDatabase): boolean {
  const management: string | undefined = specOf(object).managementPolicy;
  return management === undefined || management === "Full" || management === "ObserveOnly";
}

/** Returns `spec.providerId`, or the ID to which it was resolved if it is a name. */
export function requestedId(object: ExternalDatabase): string | undefined {
  const { providerId } = specOf(object);
  const resolved = object.status?.internal?.resolvedProviderId;
  return providerId !== undefined && resolved?.name === providerId ? resolved.id : providerId;
}

/**
 * Returns the ID of the database that an ObserveOnly resource reads. If the resource already owns a database,
 * that is the one. Otherwise, it is the database in `spec.providerId`.
 */
export function observedId(object: ExternalDatabase): string | undefined {
  const { providerId, internal } = object.status ?? {};
  const named = requestedId(object);
  return internal?.observeOnly ? named ?? providerId : providerId ?? named;
}

/** Returns whether the operator may create or update the resource's database. */
export function isManaged(object: ExternalDatabase): boolean {
  return object.metadata.deletionTimestamp === undefined && !specOf(object).paused &&
    !isObserveOnly(object) && specProblem(object) === undefined;
}
