/**
 * The capability to restore snapshots.
 *
 * @module
 */
import type { CallOptions } from "../call.ts";
import type { Database } from "../database.ts";

/** A snapshot. `id` is its name, and the other fields describe the database when the snapshot was taken. */
export type Snapshot = Pick<
  Database,
  "id" | "identifier" | "original" | "engine" | "version" | "sizeGb" | "tags"
>;

/** Finds the snapshots that a create can restore. */
export interface Snapshots {
  /** Returns the snapshot with this name, if it exists. */
  get(name: string, options: CallOptions): Promise<Snapshot | undefined>;
}
