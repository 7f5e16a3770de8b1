/**
 * Builds the `Table` responses that `kubectl get` prints.
 *
 * @module
 */
import type { JsonObject, KubeObject } from "../types.ts";
import { type Resource, toServed } from "./resource.ts";
import { formatDuration } from "../../../util/format_duration.ts";

/** Returns a table with one row per object. Ages are relative to `nowMs`. */
export function toTable(
  resource: Resource,
  objects: readonly KubeObject[],
  metadata: JsonObject,
  nowMs: number,
): JsonObject {
  const columnDefinitions = resource.columns.map(({ value: _, ...column }) => ({
    type: "string",
    ...column,
  }));
  const rows = objects.map((object) => ({
    object: toServed(resource, object),
    cells: resource.columns.map((column) => {
      const value = column.value(object) ?? null;
      return column.type === "date" && typeof value === "string"
        ? formatDuration(Math.max(0, nowMs - Date.parse(value)))
        : value;
    }),
  }));
  return { kind: "Table", apiVersion: "meta.k8s.io/v1", metadata, columnDefinitions, rows };
}
