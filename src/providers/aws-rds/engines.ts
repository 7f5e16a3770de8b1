/**
 * The supported RDS engines and their differences.
 *
 * @module
 */
import { majorVersionParts } from "../../api/engines.ts";

/** The properties of an RDS engine. */
export interface RdsEngine {
  /** The scheme of connection URIs. */
  readonly type: string;
  /** The built-in database to connect to if the instance has no `DBName`. */
  readonly fallback?: string;
  /** Whether `DBName` creates a database. SQL Server rejects it, and Oracle uses it as the SID. */
  readonly supportsDbName: boolean;
}

const sqlServer: RdsEngine = {
  type: "sqlserver",
  fallback: "master",
  supportsDbName: false,
};
const oracle: RdsEngine = { type: "oracle", fallback: "ORCL", supportsDbName: false };

const ENGINES: Readonly<Record<string, RdsEngine>> = {
  postgres: {
    type: "postgresql",
    fallback: "postgres",
    supportsDbName: true,
  },
  mysql: { type: "mysql", supportsDbName: true },
  mariadb: { type: "mysql", supportsDbName: true },
  "sqlserver-ee": sqlServer,
  "sqlserver-se": sqlServer,
  "sqlserver-ex": sqlServer,
  "sqlserver-web": sqlServer,
  "oracle-ee": oracle,
  "oracle-ee-cdb": oracle,
  "oracle-se2": oracle,
  "oracle-se2-cdb": oracle,
};

/** The names of the supported engines. */
export const ENGINE_NAMES: readonly string[] = Object.keys(ENGINES);

const ALIASES: Readonly<Record<string, string>> = {
  postgresql: "postgres",
  pg: "postgres",
  maria: "mariadb",
  oracle: "oracle-se2",
  sqlserver: "sqlserver-ex",
  mssql: "sqlserver-ex",
};

/** Looks up an engine, ignoring case. */
export function engineOf(name: string): RdsEngine | undefined {
  const key = name.toLowerCase();
  return Object.hasOwn(ENGINES, key) ? ENGINES[key] : undefined;
}

/** Returns the error message for an unsupported engine. */
export function unsupportedEngineMessage(name: string): string {
  const key = name.toLowerCase();
  const suggestion = Object.hasOwn(ALIASES, key) ? ALIASES[key] : undefined;
  if (suggestion !== undefined) return `RDS has no engine "${name}". Use "${suggestion}"`;
  if (/^(aurora|neptune|docdb)/.test(key)) {
    return `engine "${name}" requires DB clusters, which are not supported`;
  }
  return `RDS has no engine "${name}". Use one of: ${ENGINE_NAMES.join(", ")}`;
}

/** Returns the major version, such as 16 for PostgreSQL 16.3 or 8.0 for MySQL 8.0.39. */
export function majorOf(engine: string, version: string): string {
  return version.split(".").slice(0, majorVersionParts(engine)).join(".");
}
