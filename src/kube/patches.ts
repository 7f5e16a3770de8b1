/**
 * Builds the JSON patches that the operator sends; pure.
 *
 * Promised: every patch tests `/metadata/uid` first, so that it can never land on a namesake (rule 6: the API server
 * does not check a UID in a merge patch). A failed test answers 422, as a bad path does: the caller re-reads and decides.
 *
 * @module
 */
import { FINALIZER } from "../api/constants.ts";
import type { ExternalDatabase, ExternalDatabaseStatus } from "../api/schema.ts";
import type { JsonPatchOperation } from "./port.ts";

/** What identifies an object and its version: an {@linkcode ExternalDatabase}'s metadata. */
type Metadata = Pick<
  ExternalDatabase["metadata"],
  "uid" | "resourceVersion" | "finalizers" | "deletionTimestamp"
>;

/** The test that every patch begins with. */
export function testUid(uid: string): JsonPatchOperation {
  return { op: "test", path: "/metadata/uid", value: uid };
}

/** The parts of a resource that a patch can test. */
type Resource = Pick<ExternalDatabase, "metadata" | "spec" | "status">;

/**
 * The fields that determine which database a resource owns. Patches test these instead of the `resourceVersion`,
 * which another controller can change faster than the operator can write.
 */
const OWNERSHIP_FIELDS = {
  metadata: ["deletionTimestamp"],
  spec: ["className", "providerId", "managementPolicy", "onMissing"],
  status: ["providerId", "incarnation", "state", "deletingProviderId", "repointingTo"],
} as const;

/** Tests that fields still have the values that `object` shows. A test for `null` matches an absent field. */
function testFields(
  object: Resource,
  section: keyof Resource,
  fields: readonly string[],
): JsonPatchOperation[] {
  const values = object[section] as Readonly<Record<string, unknown>> | undefined;
  // The client replaces a missing spec with an empty one, and a test below a missing parent always fails.
  const missing = !values || (section === "spec" && Object.keys(values).length === 0);
  if (fields.some((field) => missing || !isTestable(values[field]))) {
    return [testVersion(object.metadata.resourceVersion)];
  }
  return fields.map((field) => ({
    op: "test",
    path: `/${section}/${field}`,
    value: values?.[field] ?? null,
  }));
}

function testOwnership(object: Resource): JsonPatchOperation[] {
  return (["metadata", "spec", "status"] as const).flatMap((section) =>
    testFields(object, section, OWNERSHIP_FIELDS[section])
  );
}

/**
 * Adds the operator's finalizer and keeps all others. The patch fails if the finalizers or the ownership fields have
 * changed. Returns `undefined` if the finalizer is present.
 */
export function addFinalizer(object: Resource, finalizer = FINALIZER): JsonPatchOperation[] | undefined {
  const present = object.metadata.finalizers ?? [];
  if (present.includes(finalizer)) return undefined;
  return [
    testUid(object.metadata.uid),
    ...testOwnership(object),
    ...testFields(object, "metadata", ["finalizers"]),
    { op: "add", path: "/metadata/finalizers", value: [...present, finalizer] },
  ];
}

/** Sets an annotation, or removes it if `value` is empty. The patch fails if that annotation has changed. */
export function annotate(
  { annotations, resourceVersion }: Pick<ExternalDatabase["metadata"], "annotations" | "resourceVersion">,
  key: string,
  value: string,
): JsonPatchOperation[] {
  const parent = "/metadata/annotations";
  if (annotations === undefined) {
    const test = { op: "test", path: parent, value: null } as const;
    return value === "" ? [test] : [test, { op: "add", path: parent, value: { [key]: value } }];
  }
  const path = `${parent}/${escapePointer(key)}`;
  const present = annotations[key] ?? null;
  const test = isTestable(present)
    ? { op: "test", path, value: present } as const
    : testVersion(resourceVersion);
  if (value !== "") return [test, { op: "add", path, value }];
  return present === null ? [test] : [test, { op: "remove", path }];
}

/**
 * Removes our finalizer and no other (D6): by its index, which a test of the value at that index guards, so that a
 * list that changed meanwhile answers 422. `undefined` when it is not there.
 */
export function removeFinalizer(metadata: Metadata, finalizer = FINALIZER): JsonPatchOperation[] | undefined {
  const index = (metadata.finalizers ?? []).indexOf(finalizer);
  if (index < 0) return undefined;
  const path = `/metadata/finalizers/${index}`;
  const { deletionTimestamp } = metadata;
  return [
    testUid(metadata.uid),
    // A restored cluster may show it alive again (S4).
    ...(deletionTimestamp === undefined
      ? []
      : [{ op: "test" as const, path: "/metadata/deletionTimestamp", value: deletionTimestamp }]),
    { op: "test", path, value: finalizer },
    { op: "remove", path },
  ];
}

/** Fields of status to be set; `undefined` removes a field. */
export type StatusChange = {
  readonly [K in keyof ExternalDatabaseStatus]?: ExternalDatabaseStatus[K] | undefined;
};

/** What a status patch is guarded by, beside the UID. */
export interface StatusGuard {
  /** Test the last seen `providerId`, and all ownership fields if the patch changes it or the incarnation. @default true */
  readonly providerId?: boolean;
  /** Test the `incarnation` that was last seen, where there was one (rule 6). @default true */
  readonly incarnation?: boolean;
  /** Test the object's `resourceVersion` too. Any other write fails this test, so a retry must not use it. @default false */
  readonly resourceVersion?: boolean;
}

/**
 * Sets and removes fields of status on the object last seen, for the status subresource; `undefined` when nothing
 * would change (S5). `add` is used for every field that is set: it also replaces, and works on a field that was
 * absent. An object without status works too, for the CRD gives `status` the default `{}`, also after `status: null`.
 */
export function patchStatus(
  object: Resource,
  change: StatusChange,
  guard: StatusGuard = {},
): JsonPatchOperation[] | undefined {
  const status = (object.status ?? {}) as Readonly<Record<string, unknown>>;
  const writes: JsonPatchOperation[] = [];
  for (const [field, value] of Object.entries(change)) {
    const path = `/status/${escapePointer(field)}`;
    if (value === undefined || value === null) {
      if (status[field] !== undefined) writes.push({ op: "remove", path });
    } else if (!sameJson(status[field], value)) {
      writes.push({ op: "add", path, value });
    }
  }
  if (writes.length === 0) return undefined;
  const guarded = (["providerId", "incarnation"] as const).filter((field) => guard[field] !== false);
  const changesOwnership = guarded.some((field) => field in change && change[field] !== status[field]);
  return [
    testUid(object.metadata.uid),
    ...(guard.resourceVersion ? [testVersion(object.metadata.resourceVersion)] : []),
    ...(changesOwnership
      ? testOwnership(object)
      : testFields(object, "status", guarded.filter((field) => status[field] !== undefined))),
    ...writes,
  ];
}

/**
 * Whether a `test` of this value can succeed. The API server compares bytes, not values: Go writes `&`, `<`, `>`,
 * U+2028 and U+2029 as escapes and the patch brings them plain, so they never match (measured on a kube-apiserver).
 * Control characters are left out too, as there are several ways to write them.
 */
function isTestable(value: unknown): boolean {
  if (typeof value === "object" && value !== null) return Object.values(value).every(isTestable);
  return typeof value !== "string" || !/[&<>\u2028\u2029\p{C}]/u.test(value);
}

/** The test that nothing at all has changed meanwhile. */
export function testVersion(resourceVersion: string): JsonPatchOperation {
  return { op: "test", path: "/metadata/resourceVersion", value: resourceVersion };
}

/** Escapes one member name for a JSON pointer (RFC 6901). */
export function escapePointer(name: string): string {
  return name.replaceAll("~", "~0").replaceAll("/", "~1");
}

/** Whether two JSON values are equal, whatever the order of members; a member that is `undefined` is absent. */
export function sameJson(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return false;
  if (Array.isArray(a) !== Array.isArray(b)) return false;
  const left = a as Record<string, unknown>, right = b as Record<string, unknown>;
  const keys = new Set([...Object.keys(left), ...Object.keys(right)]);
  for (const key of keys) if (!sameJson(left[key], right[key])) return false;
  return true;
}
