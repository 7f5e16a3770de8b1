/**
 * The SQL that the queries about an imported database share. It reads only the system catalogs, so it calls no
 * code that a tenant wrote. OIDs below 16384 belong to the system, and 2200 is the schema `public`.
 *
 * @module
 */
import { IS_TENANT } from "../../usernames.ts";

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

/** Selects the superusers, and the roles with `CREATEROLE`, such as the administrator of a managed server. */
export const ADMINISTRATORS = "(SELECT oid FROM pg_roles WHERE rolsuper OR rolcreaterole)";

/** Selects the roles that were granted `CREATE` on the database or on its schema `public`. */
const CREATORS = `SELECT grantee
  FROM (SELECT datacl FROM db UNION ALL SELECT nspacl FROM pg_namespace WHERE nspname = 'public') places (acl), aclexplode(acl)
  WHERE privilege_type = 'CREATE' AND grantee <> 0`;

/**
 * Selects the roles that own the database or objects in it, or that may create objects. Another tenant's role is left
 * out, because a view that it planted would get the privileges of the owner role.
 */
const HOLDERS = `SELECT r.* FROM pg_roles r, db WHERE rolname !~ '^pg_' AND CASE
  WHEN r.oid = datdba THEN true
  WHEN r.oid IN (SELECT owner FROM objects UNION SELECT grantee FROM creators WHERE grantee NOT IN ${ADMINISTRATORS})
    THEN NOT ${IS_TENANT("r.oid")} END`;

/** Starts a query that can use `db`, `objects`, `creators`, `holders`, and the holders' `tables`. */
export const WITH_CATALOGS = `WITH db AS (SELECT * FROM pg_database WHERE datname = current_database()),
  objects AS (${OBJECTS}),
  creators AS (${CREATORS}),
  holders AS (${HOLDERS}),
  tables AS (SELECT o.*, relrowsecurity AS secured FROM objects o JOIN pg_class c ON c.oid = id
    WHERE type = 'table' AND owner IN (SELECT oid FROM holders))`;

/** SQL that is true for a row of `pg_proc` whose code names a catalog of passwords, as a pooler's lookup does. */
export const READS_PASSWORDS = "concat(prosrc, prosqlbody) ~* 'pg_(authid|shadow)'";
