/**
 * Applies JSON patches in memory, for code that models an API server.
 *
 * @module
 */
import jsonpatch from "fast-json-patch";
import type { JsonPatchOperation } from "../../../src/kube/port.ts";

/**
 * Patches a document in place. As on an API server, a test for `null` also matches an absent field.
 *
 * @throws If a test fails or a path does not exist.
 */
export function applyPatch<T>(document: T, operations: readonly JsonPatchOperation[]): T {
  for (const operation of operations) {
    const absent = operation.op === "test" && operation.value === null &&
      jsonpatch.getValueByPointer(document, operation.path) === undefined;
    if (!absent) jsonpatch.applyOperation(document, operation, true);
  }
  return document;
}
