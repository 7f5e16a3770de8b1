/**
 * Reads the objects of an imported database, and decides which of them keep their owners.
 *
 * An import gives the application's objects to the owner role, so that the Secret's login can alter them. For some
 * objects, that would do harm. A table's owner bypasses row-level security that is not forced, so the application would
 * see hidden rows. Views and `SECURITY DEFINER` routines (*definers*) run with their owner's rights, so a pooler's
 * password lookup would stop working. An *administrator* is a superuser or has `CREATEROLE`, and `roles.ts` defines
 * *guests*.
 *
 * @module
 */
import type { Session } from "../../session.ts";
import { IS_CREATED } from "../../usernames.ts";
import { ADMINISTRATORS, READS_PASSWORDS, WITH_CATALOGS } from "./catalogs.ts";
import { MAX_NAMES } from "./remedy.ts";

/** The objects that have the same owner, type and properties. Groups keep the result small for thousands of tables. */
export interface ObjectGroup {
  /** Quoted for SQL. */
  readonly owner: string;
  readonly belongsToAdministrator: boolean;
  /** The keyword for `ALTER`. `TABLE` includes views and sequences. */
  readonly kind: "TABLE" | "TYPE" | "ROUTINE" | "SCHEMA";
  /** As `pg_identify_object` reports it, such as `materialized view`. */
  readonly type: string;
  /** Whether they are `SECURITY DEFINER` routines. */
  readonly isDefiner: boolean;
  /** Whether they would stop working under another owner, or would give that owner more rights. */
  readonly needsOwner: boolean;
  /** Whether they are password lookups in which no name can resolve to a tenant's object. */
  readonly isSafeLookup: boolean;
  /** Whether they are tables with row-level security. */
  readonly isSecured: boolean;
  /** The first few names. */
  readonly names: readonly string[];
  /** The OIDs. They are read only if `isDefiner` or `needsOwner` is true, because no other object can be kept. */
  readonly ids: readonly string[];
}

/**
 * Selects the tables on which the application has only grants, and which limit it on purpose: by row-level security, or
 * because an administrator owns them and withholds `UPDATE`, as for an audit log. As their owner, the application would
 * lose the limit.
 */
const LIMITING_TABLES = `SELECT id
  FROM tables JOIN pg_shdepend ON (classid, objid) = (class, id) JOIN db ON db.oid = dbid
    JOIN application ON member = refobjid
  WHERE deptype = 'a' AND NOT pg_has_role(member, owner, 'USAGE') AND CASE
    WHEN owner IN ${ADMINISTRATORS} THEN secured OR NOT has_table_privilege(member, id, 'UPDATE')
    ELSE secured AND NOT pg_has_role(owner, member, 'USAGE') END`;

/** Selects the tables whose policies limit the application through a grant to `PUBLIC`, to its group or to its member. */
const INDIRECTLY_LIMITING_TABLES = `SELECT id FROM tables, aclexplode(nullif(acl, '{}')), application, db
  WHERE secured AND grantee NOT IN (owner, datdba) AND member NOT IN ${ADMINISTRATORS} AND grantee NOT IN ${ADMINISTRATORS}
    AND (grantee = 0 OR pg_has_role(member, grantee, 'USAGE') OR pg_has_role(grantee, member, 'USAGE'))
    AND NOT pg_has_role(member, owner, 'USAGE')
    AND (owner IN ${ADMINISTRATORS} OR NOT pg_has_role(owner, member, 'USAGE'))`;

/** Selects the tables whose policies limit an old login that has the rights of one of the application's roles. */
const TABLES_LIMITING_LOGINS = `WITH logins AS MATERIALIZED (SELECT oid AS login FROM pg_roles
    WHERE rolcanlogin AND oid NOT IN ${ADMINISTRATORS} AND NOT ${IS_CREATED("rolname")}
      AND EXISTS (SELECT FROM application WHERE pg_has_role(oid, member, 'USAGE')))
  SELECT id FROM tables, logins
  WHERE secured AND has_any_column_privilege(login, id, 'SELECT') AND NOT pg_has_role(login, owner, 'USAGE')`;

/** Selects what each view reads. That comes from its stored query, because `pg_depend` omits the system catalogs. */
const VIEW_SOURCES = `SELECT ev_class AS reader, source[1]::oid
  FROM pg_rewrite, regexp_matches(ev_action, ':relid ([1-9][0-9]*)', 'g') source
  WHERE ev_class >= 16384 AND ev_type = '1'`;

/** Selects the limiting tables, foreign tables, views of system catalogs and guests' views, and the views that read any of them. */
const KEPT_RELATIONS = `WITH RECURSIVE sources AS (${VIEW_SOURCES}), found (id) AS (${LIMITING_TABLES}
    UNION ${INDIRECTLY_LIMITING_TABLES}
    UNION (${TABLES_LIMITING_LOGINS})
    UNION SELECT id FROM objects WHERE type = 'foreign table'
    UNION SELECT reader FROM sources WHERE source < 16384
    UNION SELECT id FROM objects WHERE type ~ 'view' AND owner NOT IN (TABLE application)
    UNION SELECT reader FROM found JOIN sources ON source = id)
  TABLE found`;

/** Selects the schemas of tools such as a pooler. They hold an administrator's `SECURITY DEFINER` routine, and no table. */
const TOOLS = `SELECT pronamespace FROM pg_proc WHERE prosecdef AND proowner IN ${ADMINISTRATORS}
  EXCEPT SELECT relnamespace FROM pg_class JOIN tables ON id = oid`;

/** SQL that is true if the code of the routine `p` names a schema in which a tenant could replace an object. */
const NAMES_OTHER_SCHEMA = `EXISTS (SELECT FROM pg_namespace WHERE nspname !~ '^pg_'
  AND strpos(lower(replace(concat(prosrc, pg_get_function_sqlbody(p.oid)), '"', '')), lower(nspname) || '.') > 0)`;

/**
 * Selects the routines with which a pooler looks up a user's password. Unless `pg_temp` comes last in a `search_path`,
 * a temporary view can take the place of a system catalog.
 * If the lookup's schema has tables, the reassignment would give that schema to the tenant, who could then call the lookup.
 */
const LOOKUPS = `SELECT oid, proconfig @> '{"search_path=pg_catalog, pg_temp"}' AND NOT ${NAMES_OTHER_SCHEMA}
    AND (pronamespace::regnamespace::text = 'public' OR pronamespace IN (TABLE tools)) AS is_safe
  FROM pg_proc p WHERE prosecdef AND proowner IN ${ADMINISTRATORS} AND pronargs > 0 AND ${READS_PASSWORDS}`;

/** Selects the routines of event triggers, in untrusted languages, and of tools. */
const KEPT_ROUTINES = `SELECT p.oid FROM pg_proc p JOIN pg_language l ON l.oid = prolang
  WHERE prorettype = 'event_trigger'::regtype OR (prokind <> 'a' AND NOT lanpltrusted) OR pronamespace IN (TABLE tools)
  UNION SELECT oid FROM lookups`;

/** SQL for {@linkcode ObjectGroup.needsOwner}. A sequence stays with its table. */
const NEEDS_OWNER = `CASE
  WHEN type = 'sequence' THEN EXISTS (SELECT FROM pg_depend
    WHERE (classid, objid) = (class, id) AND refobjid IN (TABLE kept_relations))
  WHEN kind = 'TABLE' THEN id IN (TABLE kept_relations)
  WHEN kind = 'ROUTINE' THEN id IN (${KEPT_ROUTINES})
  WHEN kind = 'SCHEMA' THEN id IN (TABLE tools)
  ELSE false END`;

/** Selects the {@linkcode ObjectGroup}s. $1 lists the application's roles. */
const GROUPS = `${WITH_CATALOGS},
  application (member) AS (SELECT unnest($1::regrole[])::oid),
  kept_relations AS MATERIALIZED (${KEPT_RELATIONS}),
  tools AS (${TOOLS}),
  lookups AS (${LOOKUPS}),
  facts AS MATERIALIZED (SELECT *, ${NEEDS_OWNER} AS needs_owner,
    (class, id) IN (SELECT class, id FROM tables WHERE secured) AS secured,
    definer AND id IN (SELECT oid FROM lookups WHERE is_safe) AS safe_lookup FROM objects)
SELECT owner::regrole::text, owner IN ${ADMINISTRATORS} AS "belongsToAdministrator", kind, type,
  definer AS "isDefiner", needs_owner AS "needsOwner", safe_lookup AS "isSafeLookup", secured AS "isSecured",
  (array_agg(split_part(identity, '(', 1) ORDER BY identity))[:${MAX_NAMES + 1}] AS names,
  coalesce(array_agg(id::text ORDER BY id) FILTER (WHERE definer OR needs_owner), '{}') AS ids
FROM facts GROUP BY owner, kind, type, definer, needs_owner, safe_lookup, secured ORDER BY definer DESC, names, type`;

/** Reads the objects of the session's database. `application` lists the application's roles, quoted for SQL. */
export function readObjects(inner: Session, application: readonly string[]): Promise<ObjectGroup[]> {
  return inner.query<ObjectGroup>(GROUPS, [application]);
}

/** What happens to one role's objects if the role is the application's. */
export interface Holdings {
  readonly kept: readonly ObjectGroup[];
  /** The objects that can go to the owner role. */
  readonly movable: readonly ObjectGroup[];
}

/** Divides the objects of one role. */
export function holdingsOf(
  objects: readonly ObjectGroup[],
  database: { readonly forcesRowSecurity: boolean },
): Holdings {
  // Forced policies would limit the routines' new owner, so they would silently see fewer rows.
  const keepsDefiners = database.forcesRowSecurity || !handsOverSchema(objects);
  const isKept = ({ needsOwner, isDefiner, belongsToAdministrator }: ObjectGroup) =>
    needsOwner || (isDefiner && belongsToAdministrator && keepsDefiners);
  return { kept: objects.filter(isKept), movable: objects.filter((group) => !isKept(group)) };
}

/**
 * Returns whether an administrator's definers count as the application's. They do if the administrator hands over
 * tables, views or types, and so ran the migrations. It must also keep no table, because the definers may need it.
 */
function handsOverSchema(objects: readonly ObjectGroup[]): boolean {
  if (objects.some((group) => group.needsOwner && isTable(group))) return false;
  return objects.some(({ kind, type, needsOwner }) =>
    !needsOwner && (kind === "TABLE" || kind === "TYPE") && type !== "sequence"
  );
}

function isTable({ type }: ObjectGroup): boolean {
  return ["table", "foreign table", "materialized view"].includes(type);
}

/**
 * Returns whether the database's owner could use these objects to run its own code as an administrator. That includes
 * tables, because `ANALYZE` and `REFRESH` call functions as a table's owner. What the code can reach is not analyzed.
 */
export function runsAsAdministrator(group: ObjectGroup): boolean {
  return group.belongsToAdministrator && (group.isDefiner ? !group.isSafeLookup : isTable(group));
}

/** Returns whether a role has objects that the owner role should have. */
export function needsReassignment({ movable }: Holdings): boolean {
  // An administrator's routines and schemas are no sign that it ran the migrations.
  return movable.some(({ kind, belongsToAdministrator }) =>
    !belongsToAdministrator || kind === "TABLE" || kind === "TYPE"
  );
}

/** Returns the first few objects of each group. */
export function objectsIn(groups: readonly ObjectGroup[]): { readonly name: string }[] {
  return groups.flatMap(({ names }) => names).map((name) => ({ name }));
}
