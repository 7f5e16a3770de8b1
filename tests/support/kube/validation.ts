/**
 * What the simulated Kubernetes API does with one object: JSON patches and metadata without what is empty.
 * Pure; held to a real API server by `tests/contract/cluster/`.
 *
 * @module
 */
import { applyPatch } from "../../../src/kube/apply_patch.ts";
import type { ObjectMeta } from "../../../src/api/schema.ts";
import { type JsonPatchOperation, KubeError } from "../../../src/kube/port.ts";

/** As an API server writes metadata: an empty list or map is left out. */
export function withoutEmpty(metadata: ObjectMeta): ObjectMeta {
  const { finalizers, annotations, labels, ...rest } = metadata;
  return {
    ...rest,
    ...(finalizers?.length ? { finalizers } : {}),
    ...(annotations !== undefined && Object.keys(annotations).length > 0 ? { annotations } : {}),
    ...(labels !== undefined && Object.keys(labels).length > 0 ? { labels } : {}),
  };
}

/** A copy of plain data: a patch changes what it is given. */
function copy<T>(value: T): T {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(copy) as T;
  const result = { ...value } as Record<string, unknown>;
  for (const key in result) if (typeof result[key] === "object") result[key] = copy(result[key]);
  return result as T;
}

/** An object after a patch. Throws `invalid` where a test fails or a path is not there. */
export function apply<T>(before: T, operations: readonly JsonPatchOperation[]): T {
  try {
    return applyPatch(copy(before), copy(operations));
  } catch (cause) {
    throw new KubeError("invalid", "the server rejected our request due to an error in our request", {
      status: 422,
      cause,
    });
  }
}
