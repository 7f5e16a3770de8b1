/**
 * Finds out who owns the objects of an imported database. The SQL reads only the system catalogs, so it calls no
 * code that a tenant wrote. OIDs below 16384 belong to the system, and 2200 is the schema `public`.
 *
 * @module
 */
import type { Session } from "../../session.ts";
import { IS_TENANT } from "../../usernames.ts";
import { MAX_NAMES } from "./remedy.ts";

/** A role that owns the database or objects in it, or that may create some. */
export interface Holder {
  /** Quoted for SQL. */
  readonly name: string;
  readonly isSuperuser: boolean;
  /** Whether it is a superuser or has `CREATEROLE`, like the administrator of a managed server. */
  readonly isAdministrator: boolean;
  /** False if it may be a guest, such as an analyst with a table of its own. */
  readonly isApplication: boolean;
  /** Whether it has objects that the database's owner should have. */
  readonly hasObjects: boolean;
  readonly hasTables: boolean;
  /** Whether the database's owner has no privilege on one of those tables. */
  readonly hidesTables: boolean;
  /** Whether one of those tables has row-level security. */
  readonly hasPolicies: boolean;
  readonly hasDefaultPrivileges: boolean;
  /** Whether it is a login that loses nothing in the database if it acts as the owner role after the handover. */
  readonly canActAsOwner: boolean;
  /** The OIDs of the objects that it keeps, apart from `SECURITY DEFINER` routines. */
  readonly keptIds: readonly string[];
  /** The first few objects that it keeps, including those routines. */
  readonly kept: readonly { readonly name: string }[];
  readonly inherits: boolean;
}

/** Who owns an imported database and its objects, and whether it is open to all. The names are quoted for SQL. */
export interface Survey extends Readonly<Record<"database" | "operator" | "owner", string>> {
  readonly major: number;
  /** Whether every role can connect. */
  readonly isOpen: boolean;
  readonly holders: readonly Holder[];
  /** The roles, including other tenants', that have routines or views here, and are not the application's. */
  readonly strangers: readonly { readonly name: string }[];
}

/** Selects the permanent relations, types, routines and schemas that are not part of an extension or another object. */
export const OBJECTS =
  `SELECT o.*, type, identity FROM (SELECT tableoid, oid, 'TABLE', relowner, relacl, false
    FROM pg_class WHERE relkind IN ('r', 'p', 'v', 'm', 'f', 'S')
  UNION ALL SELECT tableoid, oid, 'TYPE', typowner, typacl, false FROM pg_type
  UNION ALL SELECT tableoid, oid, 'ROUTINE', proowner, proacl, prosecdef FROM pg_proc
  UNION ALL SELECT tableoid, oid, 'SCHEMA', nspowner, nspacl, false FROM pg_namespace)
    o (class, id, kind, owner, acl, definer), pg_identify_object(class, id, 0)
  WHERE (id >= 16384 OR id = 2200) AND coalesce(schema, name) !~ '^pg_' AND NOT EXISTS (SELECT FROM pg_depend
    WHERE (classid, objid, objsubid) = (class, id, 0) AND deptype IN ('e', 'i'))`;

/** SQL that is true if the role `r`, or one of its groups, has objects or grants in another database than `db`. */
export const HAS_OTHER_DATABASE = `EXISTS (SELECT FROM unnest(array(
    SELECT refobjid FROM pg_shdepend JOIN pg_database other ON other.oid = dbid
      WHERE other.datname NOT IN (current_database(), 'postgres', 'template1')
    UNION SELECT grantee FROM pg_database other, aclexplode(coalesce(other.datacl, acldefault('d', other.datdba)))
      WHERE other.datname <> current_database() AND privilege_type = 'CREATE' AND grantee <> 0)) elsewhere
  WHERE pg_has_role(r.oid, elsewhere, 'MEMBER'))`;

const ADMINISTRATORS = "(SELECT oid FROM pg_roles WHERE rolsuper OR rolcreaterole)";

/** Selects the foreign tables, and the tables that limit the application on purpose, by policies or by few grants. */
const RESTRICTED = `SELECT id FROM objects WHERE type = 'foreign table'
  UNION SELECT id FROM tables JOIN pg_shdepend ON (classid, objid) = (class, id) JOIN db ON db.oid = dbid
  WHERE deptype = 'a' AND refobjid IN (TABLE application) AND NOT pg_has_role(refobjid, owner, 'USAGE')
    AND (secured AND NOT pg_has_role(owner, refobjid, 'USAGE')
      OR owner IN ${ADMINISTRATORS} AND (secured OR NOT has_table_privilege(refobjid, id, 'UPDATE')))`;

/**
 * Selects those tables, and the views that read them, a system catalog or a guest's view. A view's sources come from its
 * stored query, because `pg_depend` omits the system catalogs.
 */
const FIXED = `WITH RECURSIVE sources AS (SELECT ev_class, source[1]::oid
    FROM pg_rewrite, regexp_matches(ev_action, ':relid ([1-9][0-9]*)', 'g') source WHERE ev_class >= 16384 AND ev_type = '1'),
  found (id) AS (${RESTRICTED} UNION SELECT ev_class FROM sources WHERE source < 16384
    UNION SELECT id FROM objects WHERE type ~ 'view' AND owner NOT IN (TABLE application)
    UNION SELECT ev_class FROM found JOIN sources ON source = id) TABLE found`;

/**
 * SQL that is true if the object `o` would stop working under another owner, or would give that owner an
 * administrator's powers. Examples are a monitoring view, and the schema of a pooler's password lookup.
 */
const STAYS = `CASE WHEN type = 'sequence' THEN EXISTS (SELECT FROM pg_depend
    WHERE (classid, objid) = (class, o.id) AND refobjid IN (TABLE fixed))
  WHEN kind = 'TABLE' THEN o.id IN (TABLE fixed)
  WHEN kind = 'ROUTINE' THEN EXISTS (SELECT FROM pg_proc p JOIN pg_language l ON l.oid = prolang WHERE p.oid = o.id
    AND (prorettype = 'event_trigger'::regtype OR prokind <> 'a' AND NOT lanpltrusted OR pronamespace IN (TABLE tools)))
  ELSE kind = 'SCHEMA' AND o.id IN (TABLE tools) END`;

/** Selects the schemas that hold an administrator's `SECURITY DEFINER` routine, and no table. */
const TOOLS = `SELECT pronamespace FROM pg_proc WHERE prosecdef AND proowner IN ${ADMINISTRATORS}
  EXCEPT SELECT relnamespace FROM pg_class JOIN tables ON id = oid`;

/** Selects the roles that were granted `CREATE` on the database or on its schema `public`. */
const CREATORS =
  `SELECT grantee FROM (SELECT datacl FROM db UNION ALL SELECT nspacl FROM pg_namespace WHERE nspname = 'public')
  places (acl), aclexplode(acl) WHERE privilege_type = 'CREATE' AND grantee <> 0`;

/**
 * Selects the application's roles. A table alone is no proof, because every role can create one before version 15.
 * Neither is a grant of `CREATE`, if the role mostly reads the tables of others, or if their policies limit it.
 */
const APPLICATION = `SELECT r.oid FROM candidates r, db, LATERAL (SELECT count(*) AS total,
    count(*) FILTER (WHERE owner = r.oid) AS owned, count(*) FILTER (WHERE writes) AS written,
    count(*) FILTER (WHERE reads AND NOT writes) AS only_read,
    count(*) FILTER (WHERE reads AND secured AND owner <> r.oid) AS filtered
  FROM tables, has_table_privilege(r.oid, id, 'SELECT') reads, has_table_privilege(r.oid, id, 'UPDATE') writes) counts
WHERE pg_has_role(r.oid, datdba, 'MEMBER')
  OR EXISTS (SELECT FROM creators WHERE pg_has_role(r.oid, grantee, 'USAGE')) AND filtered = 0
    AND (only_read < owned OR written = total AND (owned > 0 OR has_database_privilege(r.oid, db.oid, 'CREATE')))
  OR datdba IN ${ADMINISTRATORS} AND owned = total AND total > 0 AND NOT ${HAS_OTHER_DATABASE}`;

/** SQL for {@linkcode Holder.canActAsOwner}. The default `search_path` and many policies depend on the role's name. */
const CAN_ACT_AS_OWNER = `rolcanlogin AND NOT (rolsuper OR rolcreaterole OR rolbypassrls OR rolreplication)
  AND NOT EXISTS (SELECT FROM pg_auth_members WHERE member = r.oid AND roleid < 16384)
  AND NOT EXISTS (SELECT FROM pg_namespace WHERE nspname = rolname)
  AND NOT EXISTS (SELECT FROM pg_class WHERE relforcerowsecurity)
  AND NOT EXISTS (SELECT FROM pg_db_role_setting, unnest(setconfig) setting
    WHERE setrole = r.oid AND setdatabase IN (0, db.oid) AND starts_with(setting, 'role='))
  AND NOT EXISTS (SELECT FROM pg_shdepend WHERE dbid = db.oid AND classid <> 'pg_default_acl'::regclass
    AND (classid, objid) NOT IN (SELECT classid, objid FROM pg_depend WHERE deptype = 'i' AND objsubid = 0)
    AND pg_has_role(r.oid, refobjid, 'USAGE') AND (classid, objid) NOT IN (SELECT class, id FROM judged
      WHERE NOT (stays OR definer) AND (owner IN (r.oid, datdba) OR id = 2200)))`;

/** Selects the {@linkcode Holder}s. An administrator's routines and schemas are no sign that it ran the migrations. */
const HOLDERS = `SELECT quote_ident(rolname) AS name, rolsuper AS "isSuperuser", rolinherit AS inherits,
  r.oid IN ${ADMINISTRATORS} AS "isAdministrator", r.oid IN (TABLE application) AS "isApplication",
  EXISTS (SELECT FROM judged WHERE owner = r.oid AND NOT (stays OR definer)
    AND (kind IN ('TABLE', 'TYPE') OR owner NOT IN ${ADMINISTRATORS})) AS "hasObjects",
  r.oid IN (SELECT owner FROM tables WHERE secured) AS "hasPolicies", r.oid IN (SELECT owner FROM tables) AS "hasTables",
  r.oid IN (SELECT owner FROM tables WHERE NOT has_any_column_privilege(datdba, id, 'SELECT, INSERT, UPDATE')) AS "hidesTables",
  r.oid IN (SELECT defaclrole FROM pg_default_acl) AS "hasDefaultPrivileges", ${CAN_ACT_AS_OWNER} AS "canActAsOwner",
  array(SELECT id FROM judged WHERE owner = r.oid AND stays AND NOT definer ORDER BY id) AS "keptIds",
  array(SELECT json_build_object('name', split_part(identity, '(', 1)) FROM judged
    WHERE owner = r.oid AND (stays OR definer) ORDER BY definer DESC, identity LIMIT ${MAX_NAMES + 1}) AS kept
FROM candidates r, db ORDER BY rolname`;

/** A tenant's role is no candidate, because a view that it planted would get the privileges of the owner role. */
const SURVEY = `WITH db AS (SELECT * FROM pg_database WHERE datname = current_database()),
objects AS (${OBJECTS}), creators AS (${CREATORS}),
candidates AS (SELECT r.* FROM pg_roles r, db WHERE rolname !~ '^pg_' AND CASE WHEN r.oid = datdba THEN true
  WHEN r.oid IN (SELECT owner FROM objects UNION SELECT grantee FROM creators WHERE grantee NOT IN ${ADMINISTRATORS})
  THEN NOT ${IS_TENANT("r.oid")} END),
tables AS (SELECT o.*, relrowsecurity AS secured FROM objects o JOIN pg_class c ON c.oid = id
  WHERE type = 'table' AND owner IN (SELECT oid FROM candidates)),
application AS (${APPLICATION}), fixed AS (${FIXED}), tools AS (${TOOLS}),
judged AS (SELECT o.*, ${STAYS} AS stays FROM objects o)
SELECT quote_ident(datname) AS database, quote_ident($1) AS operator, datdba::regrole::text AS owner,
  current_setting('server_version_num')::int / 10000 AS major, has_database_privilege('public', oid, 'CONNECT') AS "isOpen",
  array(SELECT json_build_object('name', owner::regrole) FROM objects WHERE type IN ('function', 'view') AND owner >= 16384
    AND owner NOT IN (TABLE application) AND NOT pg_has_role(owner, datdba, 'MEMBER') GROUP BY owner ORDER BY owner) AS strangers,
  array(SELECT to_json(holder) FROM (${HOLDERS}) holder) AS holders FROM db`;

/** Reads the session's database. `operator` is the name of the operator's role. */
export async function surveyOf(inner: Session, operator: string): Promise<Survey> {
  return (await inner.query<Survey>(SURVEY, [operator]))[0]!;
}
