/**
 * Builds all mutating SQL. Statements in the same string run as one transaction.
 *
 * DDL cannot use bind parameters, so every value must go through {@linkcode identifier} or
 * {@linkcode literal}.
 *
 * @module
 */
import { type DatabaseRecord, formatRecord } from "./record.ts";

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
function asRole(role: string, sql: string): string {
  return `SET LOCAL ROLE ${identifier(role)}; ${sql}; RESET ROLE`;
}

/**
 * Creates a role and its comment atomically. `verifier` is the password's SCRAM hash, if there is a password.
 */
export function createRole(
  name: string,
  comment: string,
  major: number,
  verifier: string | undefined,
): string {
  const role = identifier(name);
  // Since PostgreSQL 16, managing a role requires ADMIN OPTION, which its creator gets automatically. Grant
  // it explicitly on older servers, so that the operator can still manage the role after pg_upgrade.
  const options = major >= 16 ? "INHERIT FALSE, SET TRUE" : "ADMIN OPTION";
  const login = verifier === undefined ? "LOGIN" : `LOGIN PASSWORD ${literal(verifier)}`;
  return `CREATE ROLE ${role} ${login}; GRANT ${role} TO CURRENT_USER WITH ${options}; ` +
    `COMMENT ON ROLE ${role} IS ${literal(comment)}`;
}

/**
 * Makes a login role switch to the owner role whenever it connects to the database, so that the objects it
 * creates belong to the owner.
 */
export function actAsOwner(login: string, owner: string, database: string): string {
  const role = identifier(login);
  return `GRANT ${identifier(owner)} TO ${role}; ` +
    `ALTER ROLE ${role} IN DATABASE ${identifier(database)} SET role = ${literal(owner)}`;
}

/** Lets the operator, and optionally a login role, connect to a database. */
export function grantConnect(owner: string, database: string, login?: string): string {
  const roles = login === undefined ? "SESSION_USER" : `SESSION_USER, ${identifier(login)}`;
  return asRole(owner, `GRANT CONNECT ON DATABASE ${identifier(database)} TO ${roles}`);
}

/**
 * Lets a role read everything that the owner has or later creates in the current database. The SQL queries
 * only the system catalogs, so it cannot trigger code written by a tenant. It grants nothing on the catalogs
 * themselves, which have OIDs below 16384.
 */
export function grantRead(login: string, owner: string): string {
  const defaults = ["USAGE ON SCHEMAS", "SELECT ON TABLES", "SELECT ON SEQUENCES"]
    .map((what) => `ALTER DEFAULT PRIVILEGES GRANT ${what} TO ${identifier(login)}`);
  const existing = `DECLARE what text; BEGIN
    FOR what IN SELECT format('USAGE ON SCHEMA %I', nspname) FROM pg_namespace
        WHERE nspname !~ '^pg_' AND has_schema_privilege(oid, 'USAGE WITH GRANT OPTION')
      UNION ALL SELECT format('SELECT ON %s', oid::regclass) FROM pg_class
        WHERE oid >= 16384 AND relkind IN ('r', 'p', 'v', 'm', 'f', 'S') AND relpersistence <> 't'
        AND has_schema_privilege(relnamespace, 'USAGE') AND has_table_privilege(oid, 'SELECT WITH GRANT OPTION')
        AND NOT has_table_privilege(${literal(login)}, oid, 'SELECT')
    LOOP EXECUTE format('GRANT %s TO %I', what, ${literal(login)}); END LOOP;
  END`;
  return asRole(owner, `SET LOCAL lock_timeout = '2s'; ${defaults.join("; ")}; DO ${literal(existing)}`);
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
 * Creates the database with connections disabled. The default is template0, because copying template1 fails
 * while any session is connected to it.
 */
export function createDatabase(name: string, owner: string, template = "template0"): string {
  return `CREATE DATABASE ${identifier(name)} OWNER ${identifier(owner)} ` +
    `TEMPLATE ${identifier(template)} ALLOW_CONNECTIONS false`;
}

/**
 * Creates extensions in the schema `public`, unless they require another. It omits CASCADE, which could
 * install an extension that the class does not allow. The lock timeout stops a tenant from blocking the session.
 */
export function createExtensions(owner: string, names: readonly string[]): string {
  const create = names.map((name) => `CREATE EXTENSION ${identifier(name)}`).join("; ");
  return asRole(owner, `SET LOCAL lock_timeout = '2s'; SET LOCAL search_path = public; ${create}`);
}

/**
 * Opens a new database to connections, but only from its owner and the operator. The operator needs CONNECT
 * to measure the database's size.
 */
export function openDatabase(name: string, owner: string, record: DatabaseRecord): string {
  const database = identifier(name);
  const open = `REVOKE ALL ON DATABASE ${database} FROM PUBLIC; ` +
    `GRANT CONNECT ON DATABASE ${database} TO SESSION_USER; ALTER DATABASE ${database} ALLOW_CONNECTIONS true`;
  return `${commentOnRole(owner, record)}; ${asRole(owner, open)}`;
}

/** Stores the operator's JSON metadata in the comment on a database's owner role. */
export function commentOnRole(name: string, record: DatabaseRecord): string {
  return `COMMENT ON ROLE ${identifier(name)} IS ${literal(formatRecord(record))}`;
}

/** Stores the operator's JSON metadata in the comment on an adopted database. */
export function commentOnDatabase(name: string, owner: string, record: DatabaseRecord): string {
  return asRole(owner, `COMMENT ON DATABASE ${identifier(name)} IS ${literal(formatRecord(record))}`);
}

/** Makes a database refuse new connections. */
export function closeDatabase(name: string, owner: string): string {
  return asRole(owner, `ALTER DATABASE ${identifier(name)} ALLOW_CONNECTIONS false`);
}

/** Terminates the database's sessions and drops it. */
export function dropDatabase(name: string): string {
  return `DROP DATABASE IF EXISTS ${identifier(name)} WITH (FORCE)`;
}

/**
 * Terminates the sessions of a database or user, skipping those that the operator may not terminate. The
 * required privilege varies, so the SQL tries three roles for each session: the operator's, the session's own
 * and `pg_signal_backend`.
 */
export function endSessions(name: string, column: "datname" | "usename" = "datname"): string {
  const body = `DECLARE s record; BEGIN
    FOR s IN SELECT pid, unnest(ARRAY[current_user, usename, 'pg_signal_backend']) AS actor
      FROM pg_stat_activity WHERE ${column} = ${
    literal(name)
  } AND pid <> pg_backend_pid() AND usename IS NOT NULL
    LOOP BEGIN
      PERFORM set_config('role', s.actor, true);
      PERFORM pg_terminate_backend(s.pid);
    EXCEPTION WHEN insufficient_privilege THEN NULL;
    END; END LOOP;
  END`;
  return `DO ${literal(body)}`;
}

/** Drops a database without forcing. PostgreSQL waits a few seconds for sessions to exit. */
export function dropUnusedDatabase(name: string): string {
  return `DROP DATABASE IF EXISTS ${identifier(name)}`;
}

/** Drops a role and its privileges. */
export function dropRole(name: string): string {
  return `${asRole(name, `DROP OWNED BY ${identifier(name)}`)}; DROP ROLE ${identifier(name)}`;
}

/**
 * Overwrites the operator's metadata in a role's comment, so that the operator no longer manages the role.
 */
export function releaseRole(name: string): string {
  return `COMMENT ON ROLE ${
    identifier(name)
  } IS 'Kept after its database was deleted: other databases depend on it.'`;
}
