/**
 * Builds all mutating SQL. Statements in the same string run as one transaction.
 *
 * DDL cannot use bind parameters, so every value must go through {@linkcode identifier} or
 * {@linkcode literal}.
 *
 * @module
 */
import { pinnedBlock } from "../../util/pasted_sql.ts";
import { formatRecord } from "../sql/record.ts";
import type { DatabaseRecord } from "./record.ts";
import { IS_CREATED, loginComment } from "./usernames.ts";
import type { Locale } from "./settings.ts";

/** The default name of the operator's own database, and the name of its schema there. */
export const RECORD_DATABASE = "externaldatabase";
/** A regular expression for the names of the operator's own databases. No tenant's database can have one. */
export const RECORD_DATABASES = `^${RECORD_DATABASE}(_[a-z0-9_]{1,46})?$`;
/** A regular expression for the names of a database's siblings. See `catalog/siblings.ts`. */
export const SIBLINGS = "^db_(staging|replaced|moved)__[a-z2-7]{20}_[0-9]{13}$";
/** The table of records. */
export const RECORDS = `${RECORD_DATABASE}.records`;

/** Names that have a meaning to PostgreSQL, `pg_hba.conf`, PgBouncer or a cloud service. */
export const SYSTEM_NAME =
  /^(postgres|template[01]|template_edb|pg_.*|all|sameuser|samerole|samegroup|replication|pgbouncer|rdsadmin|cloudsqladmin|azure_(sys|maintenance))$/;

/** Quotes an identifier. Throws if it contains a NUL character. */
export function identifier(name: string): string {
  if (name.includes("\0")) throw new Error("A SQL identifier cannot contain a NUL character");
  return `"${name.replaceAll('"', '""')}"`;
}

/** Quotes a string, independently of `standard_conforming_strings`. Throws if it contains a NUL character. */
export function literal(text: string): string {
  if (text.includes("\0")) throw new Error("A SQL string cannot contain a NUL character");
  const quoted = `'${text.replaceAll("'", "''").replaceAll("\\", "\\\\")}'`;
  return text.includes("\\") ? `E${quoted}` : quoted;
}

/**
 * Wraps SQL so that it runs as `role`. The operator must switch roles, because its own role normally has
 * NOINHERIT and so does not inherit the privileges of `role`.
 */
export function asRole(role: string, sql: string): string {
  return `SET LOCAL ROLE ${identifier(role)}; ${sql}; RESET ROLE`;
}

/** Creates a role. `verifier` is the password's SCRAM hash, if there is a password. */
export function createRole(name: string, major: number, verifier?: string): string {
  const login = verifier === undefined ? "LOGIN" : `LOGIN PASSWORD ${literal(verifier)}`;
  return `CREATE ROLE ${identifier(name)} ${login}; ${joinRole(name, major)}`;
}

/** Lets the operator act as a role that it created. */
export function joinRole(name: string, major: number): string {
  // Since PostgreSQL 16, managing a role requires ADMIN OPTION, which its creator gets automatically. Grant
  // it explicitly on older servers, so that the operator can still manage the role after pg_upgrade.
  const options = major >= 16 ? "INHERIT FALSE, SET TRUE" : "ADMIN OPTION";
  return `GRANT ${identifier(name)} TO CURRENT_USER WITH ${options}`;
}

/** Marks a new role that has a chosen name as login `n` of the database whose record has this key. */
export function markLogin(name: string, key: string, n: number): string {
  return `COMMENT ON ROLE ${identifier(name)} IS ${literal(loginComment(key, n))}`;
}

/** Disables a role and gives it a generated name, which frees its previous name. */
export function disableAndRenameRole(name: string, generated: string): string {
  const role = `ROLE ${identifier(name)}`;
  return `${disableLogin(name)}; COMMENT ON ${role} IS NULL; ALTER ${role} RENAME TO ` +
    identifier(generated);
}

/** Lets `visitor` log in with the privileges of `roles` until the given time. It may exist already. */
export function admitVisitor(
  visitor: string,
  roles: readonly string[],
  major: number,
  verifier: string,
  until: string,
): string {
  const create = `BEGIN ${createRole(visitor, major)}; EXCEPTION WHEN duplicate_object THEN NULL; END`;
  return `${dismissVisitor(visitor)}; DO ${literal(create)}; ${setPassword(visitor, verifier)} ` +
    `VALID UNTIL ${literal(until)}; GRANT ${roles.map(identifier)} TO ${identifier(visitor)}`;
}

/** Drops a visitor. If a tenant's code made something depend on it, it stays without a login or privileges. */
export function dismissVisitor(visitor: string): string {
  const body = `DECLARE granted regrole; BEGIN ${dropRole(visitor)};
  EXCEPTION WHEN undefined_object THEN NULL; WHEN dependent_objects_still_exist OR lock_not_available THEN
    ${disableLogin(visitor)};
    FOR granted IN SELECT roleid FROM pg_auth_members WHERE pg_get_userbyid(member) = ${literal(visitor)}
    LOOP EXECUTE format('REVOKE %s FROM %I', granted, ${literal(visitor)}); END LOOP;
  END`;
  return `${endSessionsOf([visitor])}; DO ${literal(body)}`;
}

/** Makes the operator a member of its own roles again. On PostgreSQL 14, a role can revoke itself from anyone. */
export function rejoin(roles: readonly string[]): string {
  const anyRole = among(roles);
  const body = `DECLARE lost name; BEGIN
    FOR lost IN SELECT rolname FROM pg_roles WHERE rolname = ${anyRole} AND NOT pg_has_role(oid, 'MEMBER')
    LOOP EXECUTE format('GRANT %I TO CURRENT_USER WITH ADMIN OPTION', lost); END LOOP;
  END`;
  return `DO ${literal(body)}`;
}

/** Gives `member` the privileges of `role`. */
export function grantRole(role: string, member: string): string {
  return `GRANT ${identifier(role)} TO ${identifier(member)}`;
}

/** Ends a membership, and those that the member granted. */
export function revokeRole(role: string, member: string): string {
  return `REVOKE ${identifier(role)} FROM ${identifier(member)} CASCADE`;
}

/** Revokes the privileges on a database of `PUBLIC` and of `roles`, and those that they passed on. */
export function revokeAccess(name: string, owner: string, roles: readonly (string | null)[] = []): string {
  const from = ["PUBLIC", ...roles.flatMap((role) => role === null ? [] : identifier(role))];
  return asRole(owner, `REVOKE ALL ON DATABASE ${identifier(name)} FROM ${from.join(", ")} CASCADE`);
}

/**
 * Makes a login role switch to the owner role whenever it connects to the database, so that the objects it
 * creates belong to the owner.
 */
export function actAsOwner(login: string, owner: string, database: string): string {
  return `${grantRole(owner, login)}; ` +
    `ALTER ROLE ${identifier(login)} IN DATABASE ${identifier(database)} SET role = ${literal(owner)}`;
}

/** Lets the operator, and optionally a login role, connect to a database. */
export function grantConnect(owner: string, database: string, login?: string): string {
  const roles = login === undefined ? "SESSION_USER" : `SESSION_USER, ${identifier(login)}`;
  return asRole(owner, `GRANT CONNECT ON DATABASE ${identifier(database)} TO ${roles}`);
}

/**
 * Makes a role's transactions read-only by default. Without this, a role that has only read privileges could
 * write by accident, by calling a function that runs with its owner's privileges.
 */
export function defaultToReadOnly(login: string): string {
  return `ALTER ROLE ${identifier(login)} SET default_transaction_read_only = on`;
}

/** Prevents a role from logging in. */
export function disableLogin(name: string): string {
  return `ALTER ROLE ${identifier(name)} NOLOGIN PASSWORD NULL`;
}

/** Allows or refuses a role's logins, and keeps its password. */
export function allowLogin(name: string, allowed: boolean): string {
  return `ALTER ROLE ${identifier(name)} ${allowed ? "LOGIN" : "NOLOGIN"}`;
}

/** Changes a role's password. Open sessions stay connected. */
export function setPassword(name: string, verifier: string): string {
  return `ALTER ROLE ${identifier(name)} LOGIN PASSWORD ${literal(verifier)}`;
}

/**
 * Limits a role's concurrent connections, if there is a limit. The limit is not set on the database, because
 * its owner could lift it there.
 */
export function limitConnections(role: string, limit: number | undefined): string[] {
  return limit === undefined ? [] : [`ALTER ROLE ${identifier(role)} CONNECTION LIMIT ${Number(limit)}`];
}

/**
 * Creates the database with connections disabled. The default is template0, because using template1 fails
 * while any session is connected to it.
 */
export function createDatabase(
  name: string,
  owner: string,
  major: number,
  template = "template0",
  locale: Locale = {},
): string {
  const create = `CREATE DATABASE ${identifier(name)} OWNER ${identifier(owner)}`;
  return [
    create,
    `TEMPLATE ${identifier(template)}`,
    ...localeOptions(major, locale),
    "ALLOW_CONNECTIONS false",
  ].join(" ");
}

/** Returns the options of CREATE DATABASE for a locale. */
function localeOptions(major: number, { encoding, locale, collation }: Locale): string[] {
  // A server whose default provider is ICU would ignore LC_COLLATE.
  const provider = major >= 15 && collation !== undefined ? "libc" : undefined;
  return Object.entries({
    ENCODING: encoding,
    LC_CTYPE: locale,
    LC_COLLATE: collation,
    LOCALE_PROVIDER: provider,
  })
    .flatMap(([option, value]) => value === undefined ? [] : `${option} ${literal(value)}`);
}

/**
 * Creates extensions in the schema `public`, unless they require another. It omits CASCADE, which could
 * install an extension that the class does not allow.
 */
export function createExtensions(owner: string, names: readonly string[]): string {
  const create = names.map((name) => `CREATE EXTENSION ${identifier(name)}`).join("; ");
  return asRole(owner, `SET LOCAL search_path = public; ${create}`);
}

/** The connection limit of a database whose DROP was interrupted. ALTER DATABASE then fails. */
export const HALF_DROPPED = -2;

/**
 * Lets the owner and the operator connect to a database whose connection limit is `limit`. The operator needs
 * CONNECT to measure the database's size. `pg_dumpall` skips a database that does not allow connections,
 * and fails on one that preloads a missing library.
 */
export function reopenDatabase(name: string, owner: string, limit: number | null): string {
  const database = `DATABASE ${identifier(name)}`;
  const grant = `GRANT ALL ON ${database} TO CURRENT_USER; GRANT CONNECT ON ${database} TO SESSION_USER`;
  const open = `ALLOW_CONNECTIONS true IS_TEMPLATE false${limit === 0 ? " CONNECTION LIMIT -1" : ""}`;
  const alter = `ALTER ${database} ${open}; ALTER ${database} RESET local_preload_libraries`;
  return asRole(owner, limit === HALF_DROPPED ? grant : `${grant}; ${alter}`);
}

/** Makes a database refuse new connections. It also stops being a template, which could not be dropped. */
export function closeDatabase(name: string, owner: string, limit: number | null): string[] {
  const close = `ALTER DATABASE ${identifier(name)} ALLOW_CONNECTIONS false IS_TEMPLATE false`;
  return limit === HALF_DROPPED ? [] : [asRole(owner, close)];
}

/** Stores a database's record. It replaces the record of an earlier database of the same name. */
export function saveRecord(
  { key, name, owner }: Readonly<Record<"key" | "name" | "owner", string>>,
  record: DatabaseRecord,
): string {
  return `DELETE FROM ${RECORDS} WHERE key = ${literal(key)} OR database = ${literal(name)}; ` +
    `INSERT INTO ${RECORDS} VALUES (${[key, name, owner, formatRecord(record)].map(literal).join(", ")})`;
}

/** Removes a database's record. */
export function deleteRecord(key: string): string {
  return `DELETE FROM ${RECORDS} WHERE key = ${literal(key)}`;
}

/** Terminates the database's sessions and drops it. */
export function dropDatabase(name: string): string {
  return `DROP DATABASE IF EXISTS ${identifier(name)} WITH (FORCE)`;
}

/**
 * Terminates sessions, skipping those that the operator may not terminate. `targets` selects each `pid` with
 * a role to try (`actor`). It is run every 25 ms, at most 20 times, until the condition `done` holds. By
 * default, that is when the sessions have exited.
 */
function terminate(targets: string, done = "NOT signaled"): string {
  const body = `DECLARE s record; signaled boolean; BEGIN FOR round IN 1..20 LOOP
    signaled := false; PERFORM pg_stat_clear_snapshot();
    FOR s IN ${targets} LOOP BEGIN
      PERFORM set_config('role', s.actor, true);
      signaled := pg_terminate_backend(s.pid) OR signaled;
    EXCEPTION WHEN insufficient_privilege THEN NULL;
    END; END LOOP;
    PERFORM set_config('role', 'none', true);
    EXIT WHEN ${done}; PERFORM pg_sleep(0.025);
  END LOOP; END`;
  return `DO ${literal(body)}`;
}

/** Selects sessions for {@linkcode terminate}. The required privilege varies, so each has three actors. */
const sessions = (condition: string) =>
  `SELECT pid, unnest(ARRAY[session_user, usename, 'pg_signal_backend']) AS actor FROM pg_stat_activity
  WHERE (${condition}) AND pid <> pg_backend_pid() AND usename IS NOT NULL`;

/** Returns SQL that follows `=` to match any of these roles. */
export const among = (roles: readonly string[]) => `ANY(ARRAY[${roles.map(literal).join(", ")}]::name[])`;

/** Returns the SQL with which an administrator terminates the sessions that meet a condition on `pg_stat_activity`. */
export function endSessionsByHand(condition: string): string {
  return pinnedBlock(`PERFORM pg_terminate_backend(pid) FROM pg_stat_activity WHERE ${condition}`);
}

/** Terminates every session in a database, while the SQL `condition` holds. */
export function endSessionsIn(database: string, condition = "true"): string {
  return terminate(sessions(`datname = ${literal(database)} AND ${condition}`));
}

/** Terminates the tenants' sessions that lock a database. Any tenant can, with `ALTER ROLE … IN DATABASE`. */
export function endLockHolders(database: string): string {
  const holders = `SELECT pid FROM pg_locks l JOIN pg_database d ON (l.classid, l.objid) = (d.tableoid, d.oid)
    WHERE locktype = 'object' AND d.datname = ${literal(database)}`;
  return terminate(sessions(`pid IN (${holders}) AND ${IS_CREATED("usename")}`));
}

/** Terminates the sessions of these roles in every database. */
export function endSessionsOf(roles: readonly string[]): string {
  return terminate(sessions(`usename = ${among(roles)}`));
}

/**
 * Terminates the sessions of `roles` in every database, and those of all tenants but `spared` in this one.
 *
 * A client can pause its session with `post_auth_delay` after its privileges were checked and before it
 * appears in `pg_stat_activity`. Only its lock on the database shows it, without its role, so each is tried.
 */
export function endTenantSessions(
  database: string,
  roles: readonly string[],
  spared: readonly string[] = [],
): string {
  const isTarget = (role: string) =>
    `${role} = ${among(roles)} OR (datname = ${literal(database)} AND ${IS_CREATED(role)}
      AND NOT ${role} = ${among(spared)})`;
  const isTargetRole = isTarget("rolname");
  return terminate(`${sessions(isTarget("usename"))} UNION ALL
    SELECT pid, rolname FROM pg_locks l JOIN pg_database d ON d.oid = l.objid JOIN pg_roles ON ${isTargetRole}
    WHERE locktype = 'object' AND classid = 'pg_database'::regclass
      AND pid NOT IN (SELECT pid FROM pg_stat_activity WHERE usesysid IS NOT NULL)`);
}

/**
 * For half a second, or `once`, terminates the tenants' sessions that the session `pid` waits for, directly or not.
 * Autovacuum, for example, locks a database's catalog row while it waits for a transaction that changed the row.
 */
export function endBlockers(pid: number, { once = false } = {}): string {
  const blockers = `WITH RECURSIVE chain(pid) AS (SELECT ${Number(pid)}
    UNION SELECT unnest(pg_blocking_pids(chain.pid)) FROM chain) TABLE chain`;
  return terminate(sessions(`pid IN (${blockers}) AND ${IS_CREATED("usename")}`), String(once));
}

/** Rolls back a prepared transaction. Only its owner may, and only in its database. */
export function rollBackPrepared(gid: string): string {
  return `ROLLBACK PREPARED ${literal(gid)}`;
}

/** Drops a database without forcing. PostgreSQL waits a few seconds for sessions to exit. */
export function dropUnusedDatabase(name: string): string {
  return `DROP DATABASE IF EXISTS ${identifier(name)}`;
}

/** Drops a role. Fails if it owns objects or has privileges in any database. */
export function dropRole(name: string): string {
  return `DROP ROLE ${identifier(name)}`;
}

/** Drops what a role owns in the current database. */
export function dropOwned(name: string): string {
  return asRole(name, `DROP OWNED BY ${identifier(name)}`);
}
