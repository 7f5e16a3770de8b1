/**
 * Queries the system catalogs, and derives names from their rows.
 *
 * @module
 */
import type { Access } from "../../../api/users.ts";
import { type DatabaseId, loginName } from "../../sql/names.ts";
import { LACKS_GRANT } from "../connect_roles.ts";
import type { DatabaseRecord } from "../record.ts";
import { CHOSEN, GENERATED, IS_CREATED } from "../usernames.ts";
import { IS_DIRECT, MUTEX_CLASS } from "../session.ts";
import { HALF_DROPPED, literal, RECORDS, SIBLINGS } from "../statements.ts";
import { STAMP } from "./stamp.ts";
import { NO_RECORDS, type RecordDatabaseOptions, type SetupRow, setupSql } from "./record_database.ts";

/** The server details that every query returns. */
export interface ServerInfoRow extends SetupRow {
  readonly identity: string;
  readonly version: number;
  readonly standby: boolean;
  /** Whether transactions are read-only by default on the whole server. */
  readonly read_only: boolean;
  /** When the server started, in seconds since the Unix epoch. */
  readonly boot: string;
  /** False behind a connection pooler. */
  readonly direct: boolean;
  readonly now: Date;
}

/** A staging, replaced or moved database. The fields are those of a {@linkcode CatalogRow}. */
export interface SiblingRow {
  readonly name: string;
  readonly instance: string;
  readonly limit: number;
}

/** A record and the database of the same name. Either or both may be missing. */
export interface CatalogRow extends ServerInfoRow {
  /** The record's key. See {@linkcode keyOf}. */
  readonly key: string;
  readonly name: string;
  readonly record: string | null;
  /** The role that should own the database, according to the record. */
  readonly recorded_owner: string | null;
  /** The chosen names of the database's logins, by their number. */
  readonly usernames?: Readonly<Record<number, string | undefined>> | null;
  /** Whether the operator created the role that owns the database. */
  readonly owner_created?: boolean | null;
  /** Whether the role that owns the database can log in. */
  readonly owner_can_log_in?: boolean | null;
  /** Whether the role that should own the database exists. */
  readonly has_role: boolean;
  /** The stamp of the database's owner. See `catalog/stamp.ts`. */
  readonly stamp?: number | null;
  /** Whether the record with another key names this database. */
  readonly claimed?: boolean;
  /** Whether the database has the login that the operator creates for an adopted database. */
  readonly has_login?: boolean;
  /** The role that owns the database. Null if the database does not exist. */
  readonly owner: string | null;
  /** The OIDs of the operator's own database and of this one, as `store/database`. */
  readonly instance: string | null;
  /** Whether one of `connect_roles` has no grant on the database. */
  readonly lacks_grant?: boolean;
  /** Whether every role may connect. */
  readonly public: boolean | null;
  /** Whether nobody has granted or revoked a privilege on the database since CREATE DATABASE. */
  readonly pristine: boolean | null;
  readonly template: boolean | null;
  /** The values of the settings in `settings.ts`. */
  readonly settings?: Readonly<Record<string, string>> | null;
  readonly connectable: boolean | null;
  /** The connection limit. -2 marks a database whose DROP was interrupted. */
  readonly limit: number | null;
  /** The OIDs of the database's extensions, except those that built-in roles own. */
  readonly extensions?: readonly number[];
  /** The roles that the owner role's default privileges name. Null if they were not read. */
  readonly default_grantees?: readonly string[] | null;
  /** Whether another session holds the database's mutex, an advisory lock. Unrelated to the record's `lock`. */
  readonly locked: boolean | null;
  /** The siblings that belong to the owner role, ordered by name. */
  readonly siblings?: readonly SiblingRow[] | null;
  /** Size on disk in bytes. Null if it was not measured. */
  readonly size: number | null;
}

const SYSTEM_IDENTIFIER = "(SELECT system_identifier::text FROM pg_control_system())";

/**
 * `ALTER ROLE ALL` overrides the server's configuration, and open sessions do not follow it. `set_config` lifts the
 * session's own override for one statement. A value for one database or role says nothing about the server.
 */
const IS_READ_ONLY = `coalesce(
  (SELECT split_part(setting, '=', 2)::boolean FROM pg_db_role_setting, unnest(setconfig) setting
    WHERE setdatabase = 0 AND setrole = 0 AND setting ^@ 'default_transaction_read_only='),
  CASE WHEN set_config('default_transaction_read_only', NULL, true)::boolean
    THEN (SELECT source IN ('configuration file', 'command line') FROM pg_settings WHERE name = 'default_transaction_read_only')
    ELSE false END)`;

/**
 * Returns the query for a server's ID, version and standby status. If the URL sets `identity`, the query
 * avoids `pg_control_system()`, which the operator may lack permission to call.
 */
export const serverInfoSql = (identity: string | undefined, options: RecordDatabaseOptions) =>
  `SELECT ${
    identity === undefined ? SYSTEM_IDENTIFIER : literal(identity)
  } AS identity, ${IS_DIRECT} AS direct, ${IS_READ_ONLY} AS read_only,
    current_setting('server_version_num')::int AS version, pg_is_in_recovery() AS standby, now() AS now,
    extract(epoch FROM pg_postmaster_start_time())::text AS boot, setup.* FROM (${setupSql(options)}) setup`;

const RECORD_DATABASE_OID = `(SELECT oid FROM pg_database WHERE datname = current_database())`;

/** Joins the database `d`, its siblings `s` and the chosen names `c` of its logins to `n`. */
const JOINS = `LEFT JOIN pg_database d ON d.datname = n.name::name
LEFT JOIN (SELECT key, json_object_agg(n, username) AS usernames FROM ${CHOSEN} chosen GROUP BY key) c ON c.key = n.key
LEFT JOIN (SELECT pg_get_userbyid(datdba) AS owner, json_agg(json_build_object('name', datname,
    'instance', ${RECORD_DATABASE_OID} || '/' || oid, 'limit', datconnlimit) ORDER BY datname) AS siblings
  FROM pg_database WHERE datname ~ '${SIBLINGS}' GROUP BY datdba) s
  ON s.owner = coalesce(r.owner::name, pg_get_userbyid(d.datdba))`;

/** A tenant can create any number of default privileges, and must not slow down everyone's poll with them. */
const MAX_DEFAULT_PRIVILEGES = 1_000;

/**
 * SQL for `default_grantees`, if the record has a `ReadWrite` or `ReadOnly` user. `pg_default_acl` is visible only inside
 * the database, but `pg_shdepend` ties each of its entries to its role ('o') and to its grantees ('a'). The entries of
 * other roles do not count: those of an `Owner` login name the same groups, and outlast the owner role's `DROP OWNED`.
 */
const DEFAULT_GRANTEES = `CASE WHEN strpos(r.record, '"access":"Read') > 0 THEN (
  WITH entries AS (SELECT objid, refobjid, deptype FROM pg_shdepend
    WHERE dbid = d.oid AND classid = 'pg_default_acl'::regclass ORDER BY objid LIMIT ${MAX_DEFAULT_PRIVILEGES})
  SELECT array(SELECT DISTINCT ON (refobjid) pg_get_userbyid(refobjid)::text FROM entries WHERE deptype = 'a'
    AND objid = ANY(array(SELECT objid FROM entries WHERE deptype = 'o' AND refobjid = d.datdba)))
  FROM entries HAVING count(*) < ${MAX_DEFAULT_PRIVILEGES}) END`;

/** The columns for the record `r` and for {@linkcode JOINS}. */
const DETAILS = `n.key, n.name, r.record, r.owner AS recorded_owner, c.usernames, s.siblings,
  EXISTS (SELECT 1 FROM pg_roles WHERE rolname = CASE WHEN n.key ~ '${GENERATED}'
    THEN coalesce(c.usernames ->> '0', n.key) ELSE coalesce(r.owner, n.key) END::name) AS has_role,
  ${IS_CREATED("pg_get_userbyid(d.datdba)")} AS owner_created,
  (SELECT rolcanlogin FROM pg_roles WHERE oid = d.datdba) AS owner_can_log_in,
  ${STAMP("d.datdba")} AS stamp, ${LACKS_GRANT("f.connect_roles")} AS lacks_grant,
  pg_get_userbyid(d.datdba)::text AS owner, ${RECORD_DATABASE_OID} || '/' || d.oid AS instance,
  has_database_privilege('public', d.oid, 'CONNECT') AS public, d.datacl IS NULL AS pristine,
  d.datistemplate AS template, d.datallowconn AS connectable, d.datconnlimit AS limit,
  CASE WHEN d.oid IS NOT NULL THEN json_build_object('encoding', pg_encoding_to_char(d.encoding), 'locale', d.datctype,
    'collation', (SELECT coalesce(j ->> 'datlocale', j ->> 'daticulocale', d.datcollate) FROM to_jsonb(d) j)) END AS settings,
  array(SELECT objid FROM pg_shdepend WHERE dbid = d.oid AND classid = 'pg_extension'::regclass) AS extensions,
  ${DEFAULT_GRANTEES} AS default_grantees,
  (hashtext(n.name)::bigint & 4294967295)::oid IN (SELECT objid FROM pg_locks WHERE locktype = 'advisory'
    AND database = ${RECORD_DATABASE_OID} AND classid = ${MUTEX_CLASS} AND objsubid = 2 AND granted
    AND pid <> pg_backend_pid()) AS locked`;

/**
 * Selects a row if the database name $1 is in use. A record reserves the name while its role exists, so that a
 * database that has gone missing can be restored.
 */
export const NAME_IN_USE = `SELECT 1 FROM pg_database WHERE datname = $1::text UNION ALL
SELECT 1 FROM ${RECORDS} JOIN pg_roles ON rolname = owner::name WHERE database = $1::text`;

/**
 * A query stops measuring sizes after this long, because each measurement scans all of a database's files.
 */
export const MEASURE_SECONDS = 2;

/**
 * SQL for a database's size in bytes. It is rounded up to whole MiB, because even connecting changes the exact
 * size. It yields NULL if time is up or the database is inaccessible.
 */
const SIZE = `CASE WHEN clock_timestamp() < statement_timestamp() + interval '${MEASURE_SECONDS} s'
    AND d.datallowconn AND d.datconnlimit <> ${HALF_DROPPED} AND has_database_privilege(d.oid, 'CONNECT')
    THEN ceil(pg_database_size(d.oid) / 2 ^ 20) * 2 ^ 20 END AS size`;

const sizeOf = (measured: boolean) => measured ? SIZE : "NULL::int AS size";

/**
 * Returns the query for the record with the key $1 and its database. Without a record, it finds the database
 * $2. $3 is the name of an adopted database's login. It always yields one row.
 *
 * @param info The result of {@linkcode serverInfoSql}.
 */
export const oneSql = (info: string, measured: boolean, inRecordDatabase: boolean) =>
  `WITH f AS (${info}), records AS NOT MATERIALIZED (SELECT * FROM ${
    inRecordDatabase ? RECORDS : NO_RECORDS
  } r)
SELECT f.*, ${DETAILS}, ${sizeOf(measured)},
  EXISTS (SELECT 1 FROM records WHERE database = n.name AND key <> n.key) AS claimed,
  EXISTS (SELECT 1 FROM pg_roles WHERE rolname = coalesce(c.usernames ->> '0', $3)::name AND rolcanlogin) AS has_login
FROM f LEFT JOIN records r ON r.key = $1::text
CROSS JOIN LATERAL (SELECT $1::text AS key, coalesce(r.database, $2::text) AS name) n
${JOINS}`;

/**
 * Returns the query for a page of records. $1 is the previous page's last key, $2 is the page size, and $3
 * lists strings that a record must contain. If there are none, it yields one row without a record.
 */
export const pageSql = (info: string, measured: boolean, inRecordDatabase: boolean) =>
  `WITH f AS (${info}), page AS (
  SELECT * FROM ${inRecordDatabase ? RECORDS : NO_RECORDS} r WHERE key > $1::text
    AND NOT EXISTS (SELECT 1 FROM unnest($3::text[]) t WHERE strpos(record, t) = 0)
  ORDER BY key LIMIT $2
)
SELECT f.*, ${DETAILS}, ${sizeOf(measured)}
FROM f LEFT JOIN page r ON true CROSS JOIN LATERAL (SELECT r.key, r.database AS name) n
${JOINS} ORDER BY r.key`;

/**
 * Returns the key of a database's record: the generated name of its owner role if the operator created it,
 * and otherwise the database's own name. Unlike OIDs, names survive `pg_dumpall` and `pg_upgrade`.
 */
export function keyOf({ name, derived }: DatabaseId): string {
  return derived ?? name;
}

/** Returns whether a record's key is that of a database that the operator created. */
export function isCreatedByOperator(key: string): boolean {
  return new RegExp(GENERATED).test(key);
}

/** Returns the role name of the login with the number `n`. */
export function usernameOf({ key, usernames }: Pick<CatalogRow, "key" | "usernames">, n: number): string {
  return usernames?.[n] ?? generatedName(key, n);
}

/** Returns the name that login `n` has unless one was chosen. */
export function generatedName(key: string, n: number): string {
  if (n === 0) return isCreatedByOperator(key) ? key : loginName(key);
  return loginName(key, n === 1 ? "alt" : `u${n}`);
}

/** The labels in the names of the roles that hold the privileges of an access level. */
export const GROUPS = { ReadWrite: "rw", ReadOnly: "ro" } as const;

/** Returns the role whose members have this access. */
export function groupOf({ key, owner }: Readonly<Record<"key" | "owner", string>>, access: Access): string {
  return access === "Owner" ? owner : loginName(key, GROUPS[access]);
}

/** Returns whether a group is known to get no privilege on what the owner role creates. */
export function lacksDefaultPrivileges(row: CatalogRow, group: string): boolean {
  return row.default_grantees?.includes(group) === false;
}

/**
 * Returns whether the database was dropped and created again since its record noted its OID. Restoring or
 * upgrading the whole server also changes the OID of the operator's database, and does not count.
 */
export function isRecreated(
  { instance }: Pick<CatalogRow, "instance">,
  record: Pick<DatabaseRecord, "instance"> | undefined,
): boolean {
  const noted = record?.instance;
  return noted !== undefined && noted !== instance && noted.split("/")[0] === instance?.split("/")[0];
}

/** Returns the id of a row's database, even if its metadata is invalid. */
export function idOfRow({ key, name }: Pick<CatalogRow, "key" | "name">, server: string): DatabaseId {
  return key === name ? { server, name } : { server, name, derived: key };
}
