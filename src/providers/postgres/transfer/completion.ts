/**
 * Describes an incomplete database that goes into service.
 *
 * @module
 */
import { TAG } from "../../../api/constants.ts";
import { serverOf } from "../../provider.ts";
import type { CatalogEntry } from "../catalog/entry.ts";
import type { DatabaseRecord } from "../record.ts";

/** Returns the record without its `copy`. The target of a move also stops being a clone of the old database. */
export function completed({ database: { id } }: CatalogEntry, record: DatabaseRecord): DatabaseRecord {
  const { tags, copy } = record;
  if (copy?.move === undefined) return { ...record, copy: undefined };
  return {
    ...record,
    copy: undefined,
    server: serverOf(id),
    // A database whose `original` tag has another ID counts as a clone. A move can inherit the old database's ID in
    // that tag, and a recovery has a placeholder (`../recovery/blueprint.ts`).
    tags: copy.move.isRecovery || tags[TAG.original] === copy.move.from
      ? { ...tags, [TAG.original]: id }
      : tags,
  };
}
