/**
 * What the simulated Kubernetes API does with one object: JSON patches, metadata without what is empty, and the CRD's
 * transition rules. Pure; held to a real API server by `tests/contract/cluster/`.
 *
 * @module
 */
import { applyPatch } from "../kube/apply_patch.ts";
import type { ExternalDatabase, ExternalDatabaseSpec, ObjectMeta } from "../api/schema.ts";
import { type JsonPatchOperation, KubeError } from "../kube/port.ts";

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

/** The CRD's transition rules (`src/api/rules.ts`), as far as the scripts' edits meet them. Throws `invalid`. */
export function checkTransition({ spec: was, status }: ExternalDatabase, is: ExternalDatabaseSpec): void {
  const refuse = (field: string) => {
    throw new KubeError("invalid", `spec.${field} cannot change so`, { status: 422 });
  };
  const observed = status?.observed;
  if (is.sizeGb < was.sizeGb && observed?.sizeGb !== undefined && is.sizeGb < observed.sizeGb) {
    refuse("sizeGb");
  }
  if (
    is.engine !== was.engine && status?.providerId !== undefined &&
    is.engine.toLowerCase() !== observed?.engine?.toLowerCase()
  ) refuse("engine");
  if (
    is.providerId !== undefined && is.providerId !== was.providerId && status?.providerId !== undefined &&
    is.providerId !== status.providerId
  ) refuse("providerId");
}
