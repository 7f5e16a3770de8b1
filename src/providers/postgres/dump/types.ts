/**
 * Finds the types whose OIDs depend on the database. Drivers such as psycopg cache them, and a swap changes them.
 *
 * @module
 */
import { printable } from "../../classify.ts";
import type { Session } from "../session.ts";

/**
 * Leaves out arrays, the row types of tables, and types that only indexes store, such as that of `pg_trgm`.
 * `opckeytype` has no index, and only `NOT IN` gets a hash table while the catalogs have no statistics.
 */
const TYPES = `SELECT typname::text AS name FROM pg_type t
WHERE t.oid >= 16384 AND typcategory <> 'A' AND typtype <> 'm'
  AND NOT EXISTS (SELECT FROM pg_class c WHERE c.oid = typrelid AND relkind <> 'c')
  AND t.oid NOT IN (SELECT opckeytype FROM pg_opclass WHERE opcintype <> opckeytype)
ORDER BY t.oid LIMIT 3`;

/** Returns the names of the first few types that were created in the session's database. */
export async function readOwnTypes(inner: Session): Promise<string[]> {
  return (await inner.query<{ name: string }>(TYPES)).map(({ name }) => printable(name, 63));
}
