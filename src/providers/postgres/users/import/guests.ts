/**
 * Closes an imported database to the logins that do not use it. PostgreSQL lets every role connect by default.
 *
 * @module
 */
import type { Session } from "../../session.ts";
import { IS_CREATED, IS_TENANT } from "../../usernames.ts";
import { HAS_OTHER_DATABASE, OBJECTS, type Survey } from "./survey.ts";
import { named, type Remedy } from "./remedy.ts";

/** A login that can connect only through `PUBLIC`. Its name is quoted for SQL. */
interface Guest {
  readonly name: string;
  readonly uses: "this" | "another" | "unknown";
}

/** How many logins get a grant from one message. With the longest names, they fill half of a condition. */
const MAX_GRANTS = 200;

/**
 * Selects the {@linkcode Guest}s, except the operator's role $1 and the tenants' logins without a grant here.
 * Any guest can make a session, an object or a grant of its own, so only those of the application's roles $2 are proof.
 */
const GUESTS = `WITH db AS (SELECT * FROM pg_database WHERE datname = current_database()),
everything AS (${OBJECTS}), objects AS (SELECT * FROM everything WHERE owner < 16384 OR owner = ANY($2::regrole[])),
shared AS (SELECT class, id FROM objects UNION ALL SELECT tableoid, oid FROM pg_default_acl
  WHERE defaclrole IN (SELECT owner FROM objects UNION SELECT datdba FROM db)),
users (id) AS MATERIALIZED (SELECT datdba FROM db UNION SELECT grantee FROM db, aclexplode(datacl) WHERE grantee <> 0
  UNION SELECT refobjid FROM pg_shdepend, db WHERE dbid = db.oid AND (classid, objid) IN (TABLE shared)),
mentioned (id) AS MATERIALIZED (SELECT DISTINCT refobjid FROM pg_shdepend, db
  WHERE dbid = db.oid AND (classid, objid) IN (SELECT class, id FROM everything))
SELECT name, uses FROM (SELECT quote_ident(rolname) AS name, CASE
    WHEN EXISTS (SELECT FROM users WHERE pg_has_role(r.oid, id, 'MEMBER')) THEN 'this'
    WHEN ${IS_CREATED("rolname")} THEN NULL
    WHEN ${IS_TENANT("r.oid")} THEN 'another'
    WHEN EXISTS (SELECT FROM mentioned WHERE pg_has_role(r.oid, id, 'MEMBER')) THEN 'unknown'
    WHEN rolreplication OR pg_has_role(r.oid, 'pg_read_all_stats', 'MEMBER')
      OR pg_has_role(r.oid, 'pg_read_all_data', 'MEMBER') OR pg_has_role(r.oid, 'pg_write_all_data', 'MEMBER')
      OR r.oid IN (SELECT usesysid FROM pg_stat_activity WHERE datname = current_database())
        AND EXISTS (SELECT FROM objects, aclexplode(acl) WHERE kind = 'TABLE' AND grantee = 0) THEN 'unknown'
    WHEN ${HAS_OTHER_DATABASE} THEN 'another' ELSE 'unknown' END AS uses
  FROM pg_roles r, db WHERE rolcanlogin AND NOT rolsuper AND quote_ident(rolname) <> $1
    AND NOT EXISTS (SELECT FROM aclexplode(coalesce(datacl, acldefault('d', datdba)))
      WHERE privilege_type = 'CONNECT' AND grantee <> 0 AND pg_has_role(r.oid, grantee, 'USAGE'))) guests
WHERE uses IS NOT NULL ORDER BY name`;

/** Returns how to close the session's database, if every role can connect to it. */
export async function closing(
  inner: Session,
  { database, operator, isOpen, holders }: Survey,
): Promise<Remedy[]> {
  if (!isOpen) return [];
  const application = holders.filter(({ isApplication }) => isApplication).map(({ name }) => name);
  const guests = await inner.query<Guest>(GUESTS, [operator, application]);
  const { unknown, another } = Object.groupBy(guests, ({ uses }) => uses);
  const kept = guests.filter(({ uses }) => uses !== "another").map(({ name }) => name);
  const isComplete = kept.length <= MAX_GRANTS;
  // The operator measures the database's size.
  const grantees = [operator, ...kept.slice(0, MAX_GRANTS)].join(", ");
  return [{
    sentences: [
      "Every tenant can connect to the database. GRANT CONNECT keeps that right for the logins that it lists.",
      unknown &&
      `The operator cannot tell whether these need it, so remove any that do not: ${named(unknown)}.`,
      isComplete ? "REVOKE takes it from all others." : "The next check gives further statements.",
      another &&
      `These seem to use only other databases, and lose access unless you add them: ${named(another)}.`,
    ],
    statements: [
      `GRANT CONNECT ON DATABASE ${database} TO ${grantees}`,
      isComplete && `REVOKE CONNECT ON DATABASE ${database} FROM PUBLIC`,
    ],
  }];
}
