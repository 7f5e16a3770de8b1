/**
 * The operator's own schema, which holds the server's identity and one record per managed database. Tenants can
 * overwrite schema comments and user attributes, so neither can hold tags.
 *
 * @module
 */
import { randomBytes } from "node:crypto";
import { z } from "zod";
import { databaseName, type NameParts } from "../sql/names.ts";
import { literal } from "./session.ts";

/** The schema's name. It is fixed, so that all operators on a server see the same owners and locks. */
export const SCHEMA = "externaldatabase";

const shape = z.looseObject({
  /** The name in the create request. */
  name: z.string(),
  /** The soft quota, in GiB. */
  sizeGb: z.int32().min(0),
  tags: z.record(z.string(), z.string()),
  createdAt: z.iso.datetime(),
  /** The tenant's user. The name is random, so an existing user with this name was created by the operator. */
  user: z.string().regex(/^edb_[0-9a-f]{28}$/),
  /** The hash of the initial password, until creation finishes. */
  passwordHash: z.string().min(1).optional(),
  /** Digest of the create's parameters; absent for an adopted database. */
  request: z.string().optional(),
  /** Identity of the server that the database was created on. */
  server: z.string().optional(),
  /** `host:port` at which this record was written. A copy of the server inherits it. */
  address: z.string().optional(),
  /** Whether the data under this name belongs to this record. False until creation finishes, and after the drop. */
  ownsData: z.boolean(),
  /** A delete has begun. */
  deleting: z.boolean().optional(),
});

/** The metadata stored for a database. */
export type DatabaseRecord = z.output<typeof shape>;

/** Parses a stored record. Throws, without quoting it, if it is invalid. */
export function parseRecord(text: string): DatabaseRecord {
  try {
    return shape.parse(JSON.parse(text));
  } catch {
    throw new Error(`its row in ${SCHEMA}.records is not valid`);
  }
}

/** Returns a random user name of 32 characters, which is MySQL's limit. */
export function newUser(): string {
  return `edb_${randomBytes(14).toString("hex")}`;
}

/** Returns a random server identity. */
export function newIdentity(): string {
  return randomBytes(8).readBigUInt64BE().toString().padStart(20, "0");
}

/** Returns the statements that create the schema. The identity is last, so that it marks the schema as complete. */
export function schemaStatements(): string[] {
  const options = "ENGINE = InnoDB CHARACTER SET utf8mb4 COLLATE utf8mb4_bin";
  return [
    `CREATE DATABASE ${SCHEMA}`,
    `CREATE TABLE ${SCHEMA}.records (name VARCHAR(64) PRIMARY KEY, record MEDIUMTEXT NOT NULL) ${options}`,
    `CREATE TABLE ${SCHEMA}.server (id INT PRIMARY KEY, identity CHAR(20) NOT NULL, lock_key CHAR(32) NOT NULL) ${options}`,
    `INSERT INTO ${SCHEMA}.server VALUES (1, '${newIdentity()}', '${randomBytes(16).toString("hex")}')`,
  ];
}

/** Returns SQL for the name of a database's lock. Any user can take any lock, so the name depends on a secret key. */
export function lockName(nameSql: string): string {
  return `(SELECT SHA2(CONCAT(lock_key, ${nameSql}), 224) FROM ${SCHEMA}.server WHERE id = 1)`;
}

/** Returns a SQL condition that every record with this tag meets. */
export function hasTag([key, value]: readonly [string, string]): string {
  return `LOCATE(${literal(`${JSON.stringify(key)}:${JSON.stringify(value)}`)}, record) > 0`;
}

/** Escapes the wildcards in a name, so that a grant covers only that database. */
export function grantPattern(name: string): string {
  return name.replace(/[\\%_]/g, "\\$&");
}

/** Returns the name of a new database. Its readable part is shortened until the escaped name fits in a grant. */
export function derivedName(parts: NameParts): string {
  let name = databaseName(parts);
  while (grantPattern(name).length > 64) name = name.replace(/.(_[^_]+)$/, "$1");
  return name;
}

/** Returns false for system schemas, and for names that the server rejects or treats as another name. */
export function isManageable(name: string): boolean {
  const reserved = ["mysql", "sys", "information_schema", "performance_schema", "ndbinfo", SCHEMA];
  return !reserved.includes(name.toLowerCase()) && !/^(#|mysql_innodb_)| $|[^ -\uffff]/iu.test(name);
}
