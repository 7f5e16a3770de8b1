/**
 * Builds the operator's JSON patches.
 *
 * Every patch tests `/metadata/uid` first, so that it cannot apply to a new resource with the same name. A
 * failed test returns 422, after which the caller rereads the resource.
 *
 * @module
 */
import { FINALIZER } from "../api/constants.ts";
import type { ExternalDatabase, ExternalDatabaseStatus } from "../api/schema.ts";
import type { JsonPatchOperation } from "./port.ts";
import { equal } from "../util/equal.ts";

type Metadata = ExternalDatabase["metadata"];

/** Returns the UID test with which every patch starts. */
export function testUid(uid: string): JsonPatchOperation {
  return { op: "test", path: "/metadata/uid", value: uid };
}

type Fields = Readonly<Record<string, unknown>>;

/** The parts of a resource that a patch can test. */
type Resource = Pick<ExternalDatabase, "metadata" | "spec" | "status">;

/**
 * The fields that determine which database a resource owns. A patch that depends on ownership uses `test`
 * operations to require that these fields are unchanged. Testing `resourceVersion` instead could fail forever
 * if another controller updates the resource often.
 */
const OWNERSHIP_FIELDS = {
  metadata: ["deletionTimestamp"],
  spec: ["className", "providerId", "managementPolicy", "onMissing"],
  status: ["providerId", "incarnation", "state"],
  internal: ["deletingProviderId", "repointingTo"],
} as const;

/** Tests that fields still have the values that `object` shows. A test for `null` matches an absent field. */
function testFields(
  object: Resource,
  section: keyof Resource | "internal",
  fields: readonly string[],
): JsonPatchOperation[] {
  const nested = section === "internal";
  const values = (nested ? object.status?.internal : object[section]) as Fields | undefined;
  if (nested && object.status && !values) return testFields(object, "status", ["internal"]);
  // A JSON patch cannot test a field whose parent is missing. In that case, require an unchanged
  // resourceVersion instead. An empty spec counts as missing, because the client decodes a missing spec as
  // `{}`.
  const missing = !values || (section === "spec" && Object.keys(values).length === 0);
  if (fields.some((field) => missing || !isTestable(values[field]))) {
    return [testVersion(object.metadata.resourceVersion)];
  }
  return fields.map((field) => ({
    op: "test",
    path: `${nested ? "/status" : ""}/${section}/${field}`,
    value: values?.[field] ?? null,
  }));
}

function testOwnership(object: Resource): JsonPatchOperation[] {
  return (["metadata", "spec", "status", "internal"] as const).flatMap((section) =>
    testFields(object, section, OWNERSHIP_FIELDS[section])
  );
}

/**
 * Adds the operator's finalizer and keeps all others. The patch fails if the finalizers or `OWNERSHIP_FIELDS`
 * have changed. Returns `undefined` if the finalizer is present.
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

/** The API server's limit on the keys and values of an object's annotations, in bytes. */
const MAX_ANNOTATION_BYTES = 262_144;

/** Returns the size of annotations, as the API server counts it. */
export function annotationBytes(annotations: Readonly<Record<string, string>> = {}): number {
  return new TextEncoder().encode(Object.entries(annotations).flat().join("")).length;
}

/** Sets an annotation, or returns `undefined` if it does not fit. The patch fails if that annotation has changed. */
export function annotate(metadata: Metadata, key: string, value: string): JsonPatchOperation[] | undefined {
  const { annotations, droppedAnnotationBytes = 0, resourceVersion } = metadata;
  const bytes = annotationBytes({ ...annotations, [key]: value }) + droppedAnnotationBytes;
  if (bytes > MAX_ANNOTATION_BYTES) return undefined;
  const parent = "/metadata/annotations";
  if (annotations === undefined) {
    const test = { op: "test", path: parent, value: null } as const;
    return [test, { op: "add", path: parent, value: { [key]: value } }];
  }
  const path = `${parent}/${escapePointer(key)}`;
  const present = annotations[key] ?? null;
  const test = isTestable(present)
    ? { op: "test", path, value: present } as const
    : testVersion(resourceVersion);
  return [test, { op: "add", path, value }];
}

/**
 * Removes the operator's finalizer and keeps all others. The patch fails if the finalizer's index has
 * changed. Returns `undefined` if the finalizer is absent.
 */
export function removeFinalizer(metadata: Metadata, finalizer = FINALIZER): JsonPatchOperation[] | undefined {
  const index = (metadata.finalizers ?? []).indexOf(finalizer);
  if (index < 0) return undefined;
  const path = `/metadata/finalizers/${index}`;
  const { deletionTimestamp } = metadata;
  return [
    testUid(metadata.uid),
    // Require that the resource is still being deleted, because restoring etcd from a backup can undo that.
    ...(deletionTimestamp === undefined
      ? []
      : [{ op: "test" as const, path: "/metadata/deletionTimestamp", value: deletionTimestamp }]),
    { op: "test", path, value: finalizer },
    { op: "remove", path },
  ];
}

/**
 * Returns `test` operations that fail the patch if `status.providerId` has changed since `object` was read.
 * Returns none if `object` has no such ID.
 */
export function testRecordedId(object: Resource): JsonPatchOperation[] {
  return object.status?.providerId === undefined ? [] : testFields(object, "status", ["providerId"]);
}

/** Preconditions of a status patch, in addition to the UID. */
export interface StatusGuard {
  /**
   * Fails the patch if `status.providerId` has changed since it was read. A patch that changes the ID also
   * fails if any of the `OWNERSHIP_FIELDS` has changed.
   * @default true
   */
  readonly providerId?: boolean;
  /** Fails the patch if `status.incarnation`, the database's sequence number, has changed. @default true */
  readonly incarnation?: boolean;
  /**
   * Fails the patch if the resource has changed at all. Omit it on retries, or a frequently updated resource
   * could make every retry fail. @default false
   */
  readonly resourceVersion?: boolean;
}

/**
 * Returns a patch for the status subresource, or `undefined` if nothing would change. It sets only the fields that
 * `change` or `change.internal` names, and removes those whose value is `undefined`. The patch never has to
 * create `/status` itself, because the CRD's default gives every resource a status.
 */
export function patchStatus(
  object: Resource,
  change: ExternalDatabaseStatus,
  guard: StatusGuard = {},
): JsonPatchOperation[] | undefined {
  const status = object.status ?? {};
  const { internal = {}, ...fields } = change;
  const internalWrites = setFields("/status/internal", status.internal ?? {}, internal);
  if (internalWrites.length > 0 && status.internal === undefined) {
    // Without the JSON Patch `test` operation, a delayed write could erase fields that were added in the meantime.
    const path = "/status/internal";
    internalWrites.unshift({ op: "test", path, value: null }, { op: "add", path, value: {} });
  }
  const writes = [...setFields("/status", status, fields), ...internalWrites];
  if (writes.length === 0) return undefined;
  const guarded = (["providerId", "incarnation"] as const).filter((field) => guard[field] !== false);
  const isWritten = (field: string) => writes.some(({ path }) => path === `/status/${field}`);
  const changesOwnership = guarded.some((field) => field in change && change[field] !== status[field]);
  return [
    testUid(object.metadata.uid),
    ...(guard.resourceVersion ? [testVersion(object.metadata.resourceVersion)] : []),
    ...(changesOwnership
      ? testOwnership(object)
      : testFields(object, "status", guarded.filter((field) => status[field] !== undefined))),
    // A delayed write must not reopen an earlier phase of a transfer, or replace one that has begun since.
    ...(isWritten("transfer") ? testFields(object, "status", ["transfer"]) : []),
    ...(isWritten("internal/scheduledTransfer") ? testFields(object, "internal", ["scheduledTransfer"]) : []),
    ...writes,
  ];
}

function setFields(parent: string, before: Fields, change: Fields): JsonPatchOperation[] {
  return Object.entries(change).flatMap(([field, value]): JsonPatchOperation[] => {
    if (equal(before[field], value ?? undefined)) return [];
    const path = `${parent}/${escapePointer(field)}`;
    return [value === undefined || value === null ? { op: "remove", path } : { op: "add", path, value }];
  });
}

/**
 * Returns whether a `test` of this value can succeed. The API server compares encoded bytes, and Go escapes
 * `&`, `<`, `>`, U+2028 and U+2029 while JavaScript does not. Control characters also have several encodings.
 */
function isTestable(value: unknown): boolean {
  if (typeof value === "object" && value !== null) return Object.values(value).every(isTestable);
  return typeof value !== "string" || !/[&<>\u2028\u2029\p{C}]/u.test(value);
}

/** Returns a test that fails if the object has changed in any way. */
export function testVersion(resourceVersion: string): JsonPatchOperation {
  return { op: "test", path: "/metadata/resourceVersion", value: resourceVersion };
}

/** Escapes one member name for a JSON pointer (RFC 6901). */
export function escapePointer(name: string): string {
  return name.replaceAll("~", "~0").replaceAll("/", "~1");
}
