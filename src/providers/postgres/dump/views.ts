/**
 * Deals with materialized views, whose rows no dump contains.
 *
 * `pg_restore` refreshes them with `row_security` off, which fails if one reads a table that forces its policies. For
 * such a source, the program refreshes them itself. As in `revokes.ts`, only hashes travel from source to target.
 *
 * @module
 */
import type { Session } from "../session.ts";
import { dumped, listed } from "./fidelity.ts";
import type { Forcing } from "./row_security.ts";

const VIEWS = `(SELECT o.oid AS id, relispopulated,
    encode(sha256(convert_to(concat_ws(' ', 'REFRESH', length(nspname), nspname, relname), 'UTF8')), 'hex') AS key
  FROM pg_class o JOIN pg_namespace n ON n.oid = relnamespace WHERE relkind = 'm' AND ${
  dumped("pg_class")
}) views`;

/** Matches the entries of `pg_restore --list` that refresh views. The definition of a view has another number than 0. */
export const REFRESH_ENTRIES = "^[0-9]+; 0 [0-9]+ MATERIALIZED VIEW DATA ";

/** Prints the keys of the source's views that have been filled, one per line. */
export const LIST_VIEWS = `SELECT key FROM ${VIEWS} WHERE relispopulated`;

/**
 * Policies often need a setting that only the application makes. The view then stays unfilled, as the notice says,
 * and reading it is an error.
 */
const REFRESH = `BEGIN EXECUTE 'REFRESH MATERIALIZED VIEW ' || %s::regclass;
EXCEPTION WHEN syntax_error_or_access_rule_violation OR data_exception OR plpgsql_error
  OR object_not_in_prerequisite_state THEN NULL;
END`;

/**
 * A psql script that refreshes the views in the variable `keys` as the role `owner`, under the policies. A view is
 * created after those that it reads, so the OIDs give the order.
 */
export const REFRESH_VIEWS = `SET ROLE :"owner"; SET row_security = on;
SELECT format('DO %L', format($refresh$${REFRESH}$refresh$, id)) FROM ${VIEWS}
WHERE key IN (SELECT unnest(string_to_array(:'keys', E'\\n'))) ORDER BY id \\gexec`;

/** Says how the views of the database that `inner` visits will differ in a target. */
export async function viewNotices(inner: Session, forcing: Forcing): Promise<string[]> {
  const rows = await inner.query<{ name: string }>(
    `SELECT id::regclass::text AS name FROM ${VIEWS} WHERE relispopulated ORDER BY id LIMIT 4`,
  );
  if (rows.length === 0) return [];
  const recomputed =
    `The rows of the materialized views ${listed(rows.map(({ name }) => name))} are recomputed, ` +
    "so they change if their tables have changed since the last refresh.";
  if (forcing === "none") return [recomputed];
  return [
    `${recomputed} Forced row-level security applies without your application's settings, so a view can ` +
    "lack rows or stay unfilled. Refresh them again afterward.",
  ];
}
