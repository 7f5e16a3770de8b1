/**
 * JSON patching and metadata normalization for the fake Kubernetes API.
 *
 * @module
 */
import jsonpatch from "fast-json-patch";
import type { ObjectMeta } from "../../../src/api/schema.ts";
import { type JsonPatchOperation, KubeError } from "../../../src/kube/port.ts";

/** Drops empty lists and maps, as the API server does. */
export function withoutEmpty(metadata: ObjectMeta): ObjectMeta {
  const { finalizers, annotations, labels, ...rest } = metadata;
  return {
    ...rest,
    ...(finalizers?.length ? { finalizers } : {}),
    ...(annotations !== undefined && Object.keys(annotations).length > 0 ? { annotations } : {}),
    ...(labels !== undefined && Object.keys(labels).length > 0 ? { labels } : {}),
  };
}

/** Deep-copies JSON data. This is faster than `structuredClone`. */
function copy<T>(value: T): T {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(copy) as T;
  const result = { ...value } as Record<string, unknown>;
  for (const key in result) if (typeof result[key] === "object") result[key] = copy(result[key]);
  return result as T;
}

/**
 * Returns a patched copy. Throws `invalid` if a test fails or a path is missing. As on an API server, a test
 * for `null` also matches an absent field.
 */
export function apply<T>(before: T, operations: readonly JsonPatchOperation[] = []): T {
  try {
    const after = copy(before);
    for (const operation of copy(operations)) {
      const absent = operation.op === "test" && operation.value === null &&
        jsonpatch.getValueByPointer(after, operation.path) === undefined;
      if (!absent) jsonpatch.applyOperation(after, operation, true);
    }
    return after;
  } catch (cause) {
    throw new KubeError("invalid", "the server rejected our request due to an error in our request", {
      status: 422,
      cause,
    });
  }
}
