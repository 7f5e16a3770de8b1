/**
 * Keeps rows sorted by name without sorting on every update.
 *
 * @module
 */
import type { FleetRow } from "../../server/api/types.ts";
import { byName } from "../fleet/query.ts";

/** Caches the sort order. Names are immutable, so only a new row requires sorting again. */
export class NameOrder {
  #uids: readonly string[] = [];

  /** Returns the rows sorted by namespace and name. */
  of(rows: ReadonlyMap<string, FleetRow>): FleetRow[] {
    const kept: FleetRow[] = [];
    for (const uid of this.#uids) {
      const row = rows.get(uid);
      if (row !== undefined) kept.push(row);
    }
    if (kept.length === rows.size) return kept;
    const sorted = byName([...rows.values()]);
    this.#uids = sorted.map((row) => row.uid);
    return sorted;
  }
}
