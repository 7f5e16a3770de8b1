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

/** Creates the owner role and its record atomically. Without a verifier, the role has no password. */
export function createRole(
  name: string,
  record: DatabaseRecord,
  major: number,
  verifier: string | undefined,
): string {
  const role = identifier(name);
  // Since PostgreSQL 16, a role's creator gets only ADMIN OPTION and must grant itself the other options.
  const options = major >= 16 ? " WITH INHERIT TRUE, SET TRUE" : "";
  const login = verifier === undefined ? "LOGIN" : `LOGIN PASSWORD ${literal(verifier)}`;
  return `CREATE ROLE ${role} ${login}; GRANT ${role} TO CURRENT_USER${options}; ${
    commentOnRole(name, record)
  }`;
}

/** Changes the owner role's password. Open sessions stay connected. */
export function setPassword(name: string, verifier: string): string {
  return `ALTER ROLE ${identifier(name)} LOGIN PASSWORD ${literal(verifier)}`;
}

/**
 * Creates the database with connections disabled. It uses template0, because any session on template1 would
 * block it.
 */
export function createDatabase(name: string): string {
  const both = identifier(name);
  return `CREATE DATABASE ${both} OWNER ${both} TEMPLATE template0 ALLOW_CONNECTIONS false`;
}

/** Allows connections from the owner only. By default, every role could connect. */
export function openDatabase(name: string, record: DatabaseRecord): string {
  const database = identifier(name);
  return `REVOKE ALL ON DATABASE ${database} FROM PUBLIC; ALTER DATABASE ${database} ALLOW_CONNECTIONS true; ${
    commentOnRole(name, record)
  }`;
}

/** Writes the record of a database that the operator created. */
export function commentOnRole(name: string, record: DatabaseRecord): string {
  return `COMMENT ON ROLE ${identifier(name)} IS ${literal(formatRecord(record))}`;
}

/** Writes the record of an adopted database. */
export function commentOnDatabase(name: string, record: DatabaseRecord): string {
  return `COMMENT ON DATABASE ${identifier(name)} IS ${literal(formatRecord(record))}`;
}

/** Refuses new sessions. */
export function closeDatabase(name: string): string {
  return `ALTER DATABASE ${identifier(name)} ALLOW_CONNECTIONS false`;
}

/** Terminates the database's sessions and drops it. */
export function dropDatabase(name: string): string {
  return `DROP DATABASE IF EXISTS ${identifier(name)} WITH (FORCE)`;
}

/** Terminates the sessions that the operator has permission to terminate. */
export function endSessions(name: string): string {
  return `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = ${literal(name)}
    AND pid <> pg_backend_pid() AND usesysid IS NOT NULL AND pg_has_role(usesysid, 'USAGE')`;
}

/** Drops a database without forcing. PostgreSQL waits a few seconds for sessions to exit. */
export function dropUnusedDatabase(name: string): string {
  return `DROP DATABASE IF EXISTS ${identifier(name)}`;
}

/** Drops the owner role and its privileges. */
export function dropRole(name: string): string {
  return `DROP OWNED BY ${identifier(name)}; DROP ROLE ${identifier(name)}`;
}

/** Replaces the record on an owner role, so that the operator no longer manages the role. */
export function releaseRole(name: string): string {
  return `COMMENT ON ROLE ${
    identifier(name)
  } IS 'Kept after its database was deleted: other databases depend on it.'`;
}
