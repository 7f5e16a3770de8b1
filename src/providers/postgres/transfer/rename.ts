/**
 * Renames a database or its siblings.
 *
 * @module
 */
import { loginName } from "../../sql/names.ts";
import type { CatalogEntry } from "../catalog/entry.ts";
import { versionOf } from "../catalog/versions.ts";
import { asRole, dropRole, identifier, joinRole } from "../statements.ts";

/** Returns the SQL. A rename needs one role with both ownership and CREATEDB, which exists only inside the transaction. */
export function rename(
  { key, owner, row }: CatalogEntry,
  pairs: readonly (readonly [from: string, to: string])[],
): string {
  const role = loginName(key, "swap");
  const renames = pairs.map(([from, to]) => `ALTER DATABASE ${identifier(from)} RENAME TO ${identifier(to)}`);
  return [
    `CREATE ROLE ${identifier(role)} CREATEDB INHERIT IN ROLE ${identifier(owner)}`,
    joinRole(role, versionOf(row.version).major),
    asRole(role, renames.join("; ")),
    dropRole(role),
  ].join("; ");
}
