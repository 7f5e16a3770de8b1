/**
 * Repeats a source's grants in a copy. The dump omits them, because they name the source's roles, which the target may
 * lack or must not let in. `sharing.ts` decides which role of the target, if any, stands for each role of the source.
 *
 * The source prints each grant with a hash of the object's name, its `key`. The target generates the statements from
 * its own catalogs, so a source can neither inject SQL through a name nor choose a role that the operator did not list.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { DEFAULT_PRIVILEGE_KINDS } from "../users/privileges.ts";

/** SQL for the OID of the current database's owner. */
export const DATABASE_OWNER = "(SELECT datdba FROM pg_database WHERE datname = current_database())";

/**
 * Selects everything that can have privileges, with the parts of its `GRANT` statement. `defaults` are the
 * privileges of `PUBLIC` that nobody had to grant. Any user can create a large object, which the target gives to its
 * owner, so the creator's own privileges count as a grant.
 */
const OBJECTS = `(SELECT *,
  encode(sha256(convert_to(regexp_replace(prefix || name || col, '"([a-z_]+)"', E'\\\\1', 'g'), 'UTF8')), 'hex') AS key FROM (
  SELECT '', 'TABLE ' || oid::regclass, '', relowner, relacl, '{}'::text[], tableoid, oid FROM pg_class
    WHERE oid >= 16384 AND relpersistence <> 't'
  UNION ALL SELECT '', 'TABLE ' || oid::regclass, format(' (%I)', attname), relowner, attacl, '{}', c.tableoid, oid
    FROM pg_class c JOIN pg_attribute ON attrelid = oid
    WHERE oid >= 16384 AND relpersistence <> 't' AND attnum > 0 AND NOT attisdropped
  UNION ALL SELECT '', 'SCHEMA ' || oid::regnamespace, '',
    CASE WHEN nspname = 'public' AND has_schema_privilege(oid, 'USAGE WITH GRANT OPTION') THEN ${DATABASE_OWNER}
      ELSE nspowner END,
    array(SELECT item FROM unnest(nspacl) item WHERE nspowner NOT IN (SELECT grantee FROM aclexplode(ARRAY[item]))),
    CASE nspname WHEN 'public' THEN '{USAGE, CREATE}'::text[] ELSE '{}' END, tableoid, oid
    FROM pg_namespace WHERE nspname !~ '^(pg_|information_schema$)'
  UNION ALL SELECT '', 'ROUTINE ' || oid::regprocedure, '', proowner, proacl, '{EXECUTE}', tableoid, oid FROM pg_proc
    WHERE oid >= 16384
  UNION ALL SELECT '', 'TYPE ' || oid::regtype, '', typowner, typacl, '{USAGE}', tableoid, oid FROM pg_type
    WHERE oid >= 16384
  UNION ALL SELECT '', 'LARGE OBJECT ' || oid, '', ${DATABASE_OWNER}, coalesce(lomacl, acldefault('L', lomowner)),
    '{}', tableoid, oid FROM pg_largeobject_metadata
  UNION ALL SELECT format('ALTER DEFAULT PRIVILEGES %s ', 'IN SCHEMA ' || nullif(scope, 0)::regnamespace), kind, '',
    ${DATABASE_OWNER}, defaclacl,
    CASE WHEN scope = 0 AND code IN ('f', 'T') THEN '{EXECUTE, USAGE}'::text[] ELSE '{}' END, 0, 0
    FROM (SELECT oid FROM pg_namespace UNION ALL SELECT 0) scopes (scope)
    CROSS JOIN json_each_text(${DEFAULT_PRIVILEGE_KINDS}) kinds (code, kind)
    LEFT JOIN pg_default_acl ON (defaclrole, defaclnamespace, defaclobjtype::text) = (${DATABASE_OWNER}, scope, code)
) objects (prefix, name, col, owner, acl, defaults, catalog, id)) objects`;

/** Selects what was granted to others than the owner, except by an extension's script. `role` can be `public`. */
export const GRANTS =
  `(SELECT *, CASE grantee WHEN 0 THEN 'public' ELSE pg_get_userbyid(grantee)::text END AS role
  FROM ${OBJECTS}, aclexplode(nullif(acl, '{}')) a
  WHERE acl IS NOT NULL AND grantee NOT IN (owner, ${DATABASE_OWNER})
    AND NOT (grantee = 0 AND privilege_type = ANY(defaults))
    AND NOT EXISTS (SELECT FROM pg_init_privs, aclexplode(initprivs) i WHERE (classoid, objoid) = (catalog, id)
      AND (i.grantee, i.privilege_type) = (a.grantee, a.privilege_type))) grants`;

/** Prints the source's grants, one per line. */
export const LIST_GRANTS =
  `SELECT concat_ws(' ', key, encode(convert_to(role, 'UTF8'), 'hex'), privilege_type, is_grantable) FROM ${GRANTS}`;

/** Returns the variable `grantees` of {@linkcode REPEAT_GRANTS}. Hexadecimal names are the same in every encoding. */
export function encodeGrantees(grantees: ReadonlyMap<string, string>): string {
  const hex = (name: string) => Buffer.from(name).toString("hex");
  return JSON.stringify(Object.fromEntries([...grantees].map(([from, to]) => [hex(from), hex(to)])));
}

/** How many grants share a round trip and a commit. A transaction locks its objects, so it must not have all. */
const BATCH = 50;

/**
 * A psql script that grants the lines in the variable `keys` to `grantees`, as the role `owner`. The new catalogs
 * have no statistics, so the planner expects few objects, and a nested loop would hash all of them for each line.
 */
export const REPEAT_GRANTS = `SET ROLE :"owner"; SET enable_nestloop = off;
WITH wanted AS MATERIALIZED (SELECT DISTINCT part[1] AS key, part[3] AS privilege, part[4] = 't' AS grantable,
    convert_from(decode(:'grantees'::jsonb ->> part[2], 'hex'), 'UTF8') AS role
  FROM unnest(string_to_array(:'keys', E'\\n')) line, string_to_array(line, ' ') part)
SELECT string_agg(statement, '; ') FROM (
  SELECT format('%sGRANT %s ON %s TO %I%s', prefix, string_agg(privilege || col, ', '), name, role,
    CASE WHEN grantable THEN ' WITH GRANT OPTION' END), row_number() OVER () / ${BATCH}
  FROM wanted JOIN ${OBJECTS} USING (key)
  WHERE role IS NOT NULL AND privilege ~ '^[A-Z]+$' AND pg_has_role(owner, 'USAGE')
  GROUP BY prefix, name, role, grantable
) statements (statement, batch) GROUP BY batch \\gexec`;
