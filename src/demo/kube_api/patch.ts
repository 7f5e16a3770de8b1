/**
 * JSON Patch, JSON Merge Patch and a simplified server-side apply.
 *
 * @module
 */
import fastJsonPatch, { type Operation } from "fast-json-patch";
import { equal } from "../../util/equal.ts";
import { isObject } from "../../util/json.ts";
import { ApiError, badRequest } from "./errors.ts";
import { type KubeObject, splitPointer, valueAt } from "./types.ts";

const LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration";

/**
 * Applies a JSON Patch (RFC 6902). As in Kubernetes, a `test` for null matches a missing field, and a
 * `replace` of a missing field adds it.
 */
export function jsonPatch(object: KubeObject, patch: unknown): unknown {
  if (!Array.isArray(patch)) throw badRequest("a JSON patch must be an array of operations");
  try {
    return patch.reduce(applyOperation, JSON.parse(JSON.stringify(object)));
  } catch {
    throw new ApiError(422, "Invalid", "the server rejected our request due to an error in our request", {});
  }
}

function applyOperation(document: unknown, operation: Operation): unknown {
  const current = valueAt(document, ...splitPointer(operation.path));
  if (operation.op === "test" && equal(current ?? null, operation.value ?? null)) return document;
  if (operation.op === "replace" && current === undefined) operation = { ...operation, op: "add" };
  return fastJsonPatch.applyOperation(document, operation, true).newDocument;
}

/**
 * Applies a JSON Merge Patch (RFC 7386). If `previous`, the last applied manifest, is given, also removes the
 * fields that it has and `patch` does not.
 */
export function mergePatch(target: unknown, patch: unknown, previous?: unknown): unknown {
  if (!isObject(patch)) return patch;
  const fields = new Map(Object.entries(isObject(target) ? target : {}));
  for (const key of Object.keys(isObject(previous) ? previous : {})) {
    if (!Object.hasOwn(patch, key)) fields.delete(key);
  }
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) fields.delete(key);
    else fields.set(key, mergePatch(fields.get(key), value, valueAt(previous, key)));
  }
  return Object.fromEntries(fields);
}

/**
 * Merges a manifest into an object and removes the fields that only the previously applied manifest had.
 * Field managers are not tracked, so an apply never conflicts.
 */
export function applyManifest(object: KubeObject | undefined, manifest: unknown): unknown {
  const previous: unknown = JSON.parse(object?.metadata.annotations?.[LAST_APPLIED] ?? "{}");
  const metadata = { annotations: { [LAST_APPLIED]: JSON.stringify(manifest) } };
  return mergePatch(object, mergePatch(manifest, { metadata }), previous);
}
