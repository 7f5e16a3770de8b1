/**
 * Checks a database that was created without the operator. Its logins act as its owner role, so the operator must
 * be able to grant that role, and the role must have no privileges elsewhere.
 *
 * @module
 */
import { printable } from "../../classify.ts";
import { ProviderError } from "../../provider.ts";
import { askToRun } from "../../sql/servers.ts";
import type { CatalogEntry } from "../catalog/entry.ts";
import { isCreated } from "../catalog/rows.ts";
import type { Session } from "../session.ts";
import { literal, RECORDS, SIBLINGS } from "../statements.ts";

/** An owner role. The names are quoted for SQL. */
interface Owner extends Readonly<Record<"role" | "database" | "operator" | "dedicated", string>> {
  /** Whether it has privileges outside the database, apart from `createdb`. */
  readonly shared: boolean;
  /** Whether one of those privileges is that it owns another database. */
  readonly ownsAnother: boolean;
  readonly createdb: boolean;
  /** Whether the operator can grant the role. */
  readonly granted: boolean;
}

/** Selects the {@linkcode Owner} $2 of database $1. OIDs below 16384 belong to built-in roles. */
const OWNER = `SELECT quote_ident(o.rolname) AS role, quote_ident(d.datname) AS database,
  quote_ident(session_user) AS operator, quote_ident('edb_' || d.datname || '_owner') AS dedicated,
  o.oid <> d.datdba OR o.oid < 16384 OR o.rolsuper OR o.rolcreaterole OR o.rolreplication OR o.rolbypassrls
    OR EXISTS (SELECT 1 FROM pg_auth_members WHERE member = o.oid)
    OR EXISTS (SELECT 1 FROM pg_shdepend WHERE refclassid = 'pg_authid'::regclass AND refobjid = o.oid
      AND dbid <> ALL(own) AND (dbid <> 0 OR (classid = 'pg_database'::regclass AND objid <> ALL(own)))) AS shared,
  EXISTS (SELECT 1 FROM pg_database WHERE datdba = o.oid AND oid <> ALL(own)) AS "ownsAnother",
  o.rolcreatedb AS createdb, pg_has_role(o.oid, 'MEMBER WITH ADMIN OPTION') AS granted
FROM pg_database d, pg_roles o, LATERAL (SELECT array_agg(oid) AS own FROM pg_database
  WHERE oid = d.oid OR datdba = o.oid AND datname ~ '${SIBLINGS}') family
WHERE d.datname = $1 AND o.rolname = $2`;

/** Returns what keeps the operator from managing the database, and the statements that fix it. */
function ownerProblem({ name, record, row }: CatalogEntry, owner: Owner): string {
  const { role, database, operator, dedicated, shared, createdb, granted } = owner;
  const because = owner.ownsAnother ? "owns another database, so it " : "";
  const cause = shared || createdb
    ? `The owner role ${role} ${because}has privileges outside database ${database}, which applications would get.`
    : `The operator may not manage database ${database}.`;
  const statements = [
    shared && `CREATE ROLE ${dedicated} ADMIN ${operator}; GRANT ${dedicated} TO ${role}`,
    shared && `ALTER DATABASE ${database} OWNER TO ${dedicated}`,
    // The record names the former owner. Without it, the resource imports the database again.
    shared && record && `DELETE FROM ${RECORDS} WHERE database = ${literal(name)}`,
    !shared && createdb && `ALTER ROLE ${role} NOCREATEDB`,
    !shared && !granted && `GRANT ${role} TO ${operator} WITH ADMIN OPTION`,
  ];
  const where = shared && record ? `in database ${row.store}` : undefined;
  return printable(`${cause} ${askToRun(statements.filter(Boolean).join("; "), where)}`, 512);
}

/** Throws unless a login that acts as the database's owner would have no privileges outside the database. */
export async function requireConfined(session: Session, found: CatalogEntry): Promise<void> {
  if (isCreated(found.key)) return;
  const [owner] = await session.query<Owner>(OWNER, [found.name, found.owner]);
  if (owner !== undefined && !owner.shared && !owner.createdb) return;
  const why = owner === undefined ? "The database or its owner role is gone" : ownerProblem(found, owner);
  throw new ProviderError("rejected", why, { code: "UnsafeLogin" });
}

/** Throws with the fix if the operator lacks the owner role. It never takes a role that it did not create. */
export async function requireOwnerRole(session: Session, found: CatalogEntry): Promise<void> {
  if (isCreated(found.key)) return;
  const [owner] = await session.query<Owner>(OWNER, [found.name, found.owner]);
  if (owner === undefined || owner.granted) return;
  throw new ProviderError("rejected", ownerProblem(found, owner), { code: "42501" });
}
