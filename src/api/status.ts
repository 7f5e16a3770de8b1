/**
 * Applies changes to a resource's status in memory.
 *
 * @module
 */
import type { ExternalDatabaseStatus } from "./schema.ts";

/**
 * Returns `status` with the fields of `change`. The fields of `internal` are replaced one by one, as in a status
 * patch. A field that is set to `undefined` keeps its key, so that the result can serve as a change too.
 */
export function mergeStatus<T extends Pick<ExternalDatabaseStatus, "internal">>(
  status: T,
  change: Partial<T>,
): T {
  return { ...status, ...change, internal: { ...status.internal, ...change.internal } };
}
