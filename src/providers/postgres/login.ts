/**
 * Gives an adopted database its own login role, which acts as the database's owner. The owner role keeps its
 * password, so existing clients are not locked out.
 *
 * @module
 */
import { ACTIONS, printable } from "../classify.ts";
import { ProviderError } from "../provider.ts";
import { loginName } from "../sql/names.ts";
import type { CatalogEntry } from "./rows.ts";
import type { Session } from "./session.ts";
import { actAsOwner, createRole, setPassword } from "./statements.ts";
import { versionOf } from "./versions.ts";

/** The SQL comment that marks a login role as created by the operator. Tenants cannot comment on roles. */
const COMMENT = "externaldatabase/login";

/** Selects owner $2 if it has no privileges beyond database $1. OIDs below 16384 belong to built-in roles. */
const CONFINED_OWNER = `SELECT 1 FROM pg_database d JOIN pg_roles o ON o.oid = d.datdba
WHERE d.datname = $1 AND o.rolname = $2 AND o.oid >= 16384
  AND NOT (o.rolsuper OR o.rolcreaterole OR o.rolcreatedb OR o.rolreplication OR o.rolbypassrls)
  AND NOT EXISTS (SELECT 1 FROM pg_auth_members WHERE member = o.oid)
  AND NOT EXISTS (SELECT 1 FROM pg_shdepend WHERE refclassid = 'pg_authid'::regclass AND refobjid = o.oid
    AND dbid <> d.oid AND (dbid <> 0 OR (classid = 'pg_database'::regclass AND objid <> d.oid)))`;

/** Returns the roles that a database's login role belongs to, or `undefined` if the operator has not created it. */
export async function loginMemberships(session: Session, database: string): Promise<string[] | undefined> {
  const [row] = await session.query<{ roles: string[] }>(
    `SELECT array(SELECT pg_get_userbyid(roleid)::text FROM pg_auth_members WHERE member = r.oid) AS roles
    FROM pg_roles r WHERE rolname = $1 AND shobj_description(oid, 'pg_authid') = $2`,
    [loginName(database), COMMENT],
  );
  return row?.roles;
}

/**
 * Returns the SQL that creates an adopted database's login role or changes its password. The SQL fails if
 * someone else created a role with that name.
 */
export async function loginSql(
  session: Session,
  { name, row }: CatalogEntry,
  verifier: string,
): Promise<string> {
  const login = loginName(name);
  const owner = row.owner!;
  if ((await session.query(CONFINED_OWNER, [name, owner])).length === 0) {
    throw unsafe(
      `the owner role "${
        printable(owner)
      }" has privileges outside this database, which a login would share. ` +
        "Give the database a dedicated owner, or remove spec.connectionSecretRef",
    );
  }
  const memberships = await loginMemberships(session, name);
  // The login role may be left over from an earlier database with the same name.
  if (memberships?.some((role) => role !== owner)) {
    throw unsafe(
      `the role "${login}" belongs to a role other than the database's owner. Revoke that membership`,
    );
  }
  const role = memberships === undefined
    ? createRole(login, COMMENT, versionOf(row.version).major, verifier)
    : setPassword(login, verifier);
  return `${role}; ${actAsOwner(login, owner, name)}`;
}

function unsafe(why: string): ProviderError {
  return new ProviderError("rejected", `${ACTIONS.modify}: ${why}`, { code: "UnsafeLogin" });
}
