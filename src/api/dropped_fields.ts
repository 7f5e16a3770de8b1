/**
 * Detects an outdated CRD. The API server accepts a write with fields that its CRD lacks, and drops them.
 *
 * @module
 */
import type * as z from "zod";

const MAX_NAMED_FIELDS = 3;

/**
 * Returns the paths of all fields that are set, such as `status.servers.address`. Paths omit array indexes.
 */
export function fieldPaths(value: unknown, path = "status"): string[] {
  if (value === undefined || value === null) return [];
  if (typeof value !== "object") return [path];
  const children = Object.entries(value).flatMap(([key, child]) =>
    fieldPaths(child, Array.isArray(value) ? path : `${path}.${key}`)
  );
  return [path, ...children];
}

/**
 * Returns the paths of the fields that are in `sent` and in the operator's `schema`, but not in `stored`. If
 * a whole object is missing, only its own path is returned.
 */
export function droppedFields(schema: z.ZodType, sent: object, stored: object = {}): string[] {
  const known = new Set(fieldPaths(schema.safeParse(sent).data ?? sent));
  const dropped = [...known.difference(new Set(fieldPaths(stored)))];
  return dropped.filter((path) => !dropped.some((parent) => path.startsWith(`${parent}.`)));
}

/** Returns the cause and the fix for dropped fields. */
export function outdatedCrdMessage(paths: readonly string[]): string {
  const named = paths.slice(0, MAX_NAMED_FIELDS).join(", ");
  return `The installed CRD is outdated: the API server dropped ${named}. ` +
    "Ask an administrator to apply the CRDs of the operator's version.";
}
