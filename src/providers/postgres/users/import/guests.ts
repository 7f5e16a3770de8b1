/**
 * Advises how to close an imported database to the logins that do not use it.
 *
 * PostgreSQL lets every role connect through `PUBLIC` by default, including other tenants. Simply revoking that would
 * also shut out the application or a monitoring tool. So each login that may need the database first gets its own
 * grant.
 *
 * @module
 */
import type { Session } from "../../session.ts";
import { IS_CREATED, IS_TENANT } from "../../usernames.ts";
import { HAS_OTHER_DATABASE, WITH_CATALOGS } from "./catalogs.ts";
import { named, type Remedy } from "./remedy.ts";
import { databaseUsedBy, type GuestFacts } from "./roles.ts";
import type { ImportSurvey } from "./survey.ts";

/** A login that can connect only through `PUBLIC`. */
interface Guest extends GuestFacts {
  /** Quoted for SQL. */
  readonly name: string;
}

/** How many logins get a grant from one message. With the longest names, they fill half of a condition. */
const MAX_GRANTS = 200;

/** Selects the objects of the application's roles $2, and of the built-in roles. */
const APPLICATION_OBJECTS = "SELECT * FROM objects WHERE owner < 16384 OR owner = ANY($2::regrole[])";

/** Selects the owners and grantees of the database, of the application's objects, and of its default privileges. */
const APPLICATION_GRANTEES = `SELECT datdba FROM db
  UNION SELECT grantee FROM db, aclexplode(datacl) WHERE grantee <> 0
  UNION SELECT refobjid FROM pg_shdepend, db WHERE dbid = db.oid AND (classid, objid) IN (
    SELECT class, id FROM application_objects
    UNION ALL SELECT tableoid, oid FROM pg_default_acl
      WHERE defaclrole IN (SELECT owner FROM application_objects UNION SELECT datdba FROM db))`;

/** Selects the owners and grantees of all permanent objects. */
const ALL_GRANTEES = `SELECT DISTINCT refobjid FROM pg_shdepend, db
  WHERE dbid = db.oid AND (classid, objid) IN (SELECT class, id FROM objects)`;

/** Selects the logins that can connect only through `PUBLIC`, except the operator's role $1. */
const LOGINS =
  `SELECT r.* FROM pg_roles r, db WHERE rolcanlogin AND NOT rolsuper AND quote_ident(rolname) <> $1
  AND NOT EXISTS (SELECT FROM aclexplode(coalesce(datacl, acldefault('d', datdba)))
    WHERE privilege_type = 'CONNECT' AND grantee <> 0 AND pg_has_role(r.oid, grantee, 'USAGE'))`;

const isMemberOf = (roles: string) => `EXISTS (SELECT FROM ${roles} WHERE pg_has_role(r.oid, id, 'MEMBER'))`;

/** Selects the {@linkcode Guest}s. The operator can have created thousands of logins, so they need a grant to be listed. */
const GUESTS = `${WITH_CATALOGS},
  application_objects AS (${APPLICATION_OBJECTS}),
  application_grantees (id) AS MATERIALIZED (${APPLICATION_GRANTEES}),
  all_grantees (id) AS MATERIALIZED (${ALL_GRANTEES}),
  server_wide (id) AS (SELECT unnest('{pg_read_all_stats, pg_read_all_data, pg_write_all_data}'::regrole[]))
SELECT quote_ident(rolname) AS name,
  ${isMemberOf("application_grantees")} AS "hasApplicationGrant",
  ${isMemberOf("all_grantees")} AS "hasAnyGrant",
  rolreplication OR ${isMemberOf("server_wide")} AS "hasServerWideRights",
  EXISTS (SELECT FROM pg_stat_activity WHERE usesysid = r.oid AND datname = current_database())
    AND EXISTS (SELECT FROM application_objects, aclexplode(acl) WHERE kind = 'TABLE' AND grantee = 0) AS "mayUsePublicTables",
  ${HAS_OTHER_DATABASE} AS "hasOtherDatabase",
  ${IS_TENANT("r.oid")} AS "isTenant"
FROM (${LOGINS}) r
WHERE NOT ${IS_CREATED("rolname")} OR ${isMemberOf("application_grantees")}
ORDER BY name`;

/** Returns how to close the session's database, if every role can connect to it. */
export async function closing(
  inner: Session,
  { database, operator, isOpen, holders }: ImportSurvey,
): Promise<Remedy[]> {
  if (!isOpen) return [];
  const application = holders.filter(({ isApplication }) => isApplication).map(({ name }) => name);
  const guests = await inner.query<Guest>(GUESTS, [operator, application]);
  const { unknown, another } = Object.groupBy(guests, databaseUsedBy);
  const kept = guests.filter((guest) => databaseUsedBy(guest) !== "another").map(({ name }) => name);
  // If the grants do not fit into one message, `PUBLIC` keeps its access until a later message has granted the rest.
  const isComplete = kept.length <= MAX_GRANTS;
  // The operator measures the database's size.
  const grantees = [operator, ...kept.slice(0, MAX_GRANTS)].join(", ");
  return [{
    sentences: [
      "Every tenant of the server can currently connect to the database.",
      isComplete
        ? "The SQL limits that to the logins in GRANT CONNECT."
        : "The logins in GRANT CONNECT keep that right, and the next check gives further statements.",
      unknown &&
      `Remove any of these logins from GRANT CONNECT if they do not need the database: ${named(unknown)}.`,
      another &&
      "Logins that seem to use only other databases lose access, unless you add them to GRANT CONNECT: " +
        `${named(another)}.`,
    ],
    statements: [
      `GRANT CONNECT ON DATABASE ${database} TO ${grantees}`,
      isComplete && `REVOKE CONNECT ON DATABASE ${database} FROM PUBLIC`,
    ],
  }];
}
