/**
 * Derives database names from the create request's idempotency token (`clientToken`), so that a database can
 * be found after a lost response.
 *
 * A database is named `db_<namespace>_<name>_<digest>`. The digest of the token alone makes the name unique,
 * so the readable prefix can be truncated safely.
 *
 * @module
 */
import { createHash } from "node:crypto";

/** Maximum length of a PostgreSQL identifier (`NAMEDATALEN` - 1). */
export const MAX_NAME_BYTES = 63;

const DIGEST_CHARS = 20;
const ALPHABET = "abcdefghijklmnopqrstuvwxyz234567";

/** The inputs of {@linkcode databaseName}. */
export interface NameParts {
  readonly namespace: string | undefined;
  readonly name: string;
  readonly clientToken: string;
}

/**
 * Returns the name of the database and its owner role: at most 63 lowercase letters, digits and underscores.
 */
export function databaseName({ namespace, name, clientToken }: NameParts): string {
  const prefix = [namespace, name].filter((part) => part !== undefined && part !== "").join("_");
  const plain = `db_${prefix.toLowerCase().replace(/[^a-z0-9]+/g, "_")}`;
  return `${plain.slice(0, MAX_NAME_BYTES - 1 - DIGEST_CHARS)}_${digest(clientToken)}`;
}

/** Returns the name of the login role of an adopted database. */
export function loginName(database: string): string {
  return databaseName({ namespace: undefined, name: database, clientToken: `login/${database}` });
}

/** 100 bits of SHA-256 in 20 characters of base 32. */
function digest(text: string): string {
  const bytes = createHash("sha256").update(text).digest();
  let bits = 0n;
  for (const byte of bytes.subarray(0, 13)) bits = bits << 8n | BigInt(byte);
  let result = "";
  for (let n = 0; n < DIGEST_CHARS; n++, bits >>= 5n) result += ALPHABET[Number(bits & 31n)];
  return result;
}

/** A parsed database id. */
export interface DatabaseId {
  /**
   * The server's unique ID: PostgreSQL's system identifier, the URL's `identity`, or a random ID on MySQL.
   */
  readonly server: string;
  /** Name of the database. */
  readonly name: string;
}

/** Formats an id as `server/name`, with the name percent-encoded. */
export function formatId({ server, name }: DatabaseId): string {
  return `${server}/${encodeURIComponent(name)}`;
}

/**
 * Parses an id. Returns `undefined` unless it is in canonical form, so that each database has exactly one id.
 */
export function parseId(id: string): DatabaseId | undefined {
  const match = /^(\d{15,20})\/([\x21-\x7e]{1,189})$/.exec(id);
  if (match === null) return undefined;
  let name: string;
  try {
    name = decodeURIComponent(match[2]!);
  } catch {
    return undefined; // Invalid percent-encoding.
  }
  if (new TextEncoder().encode(name).length > MAX_NAME_BYTES || name.includes("\0")) return undefined;
  const parsed = { server: match[1]!, name };
  return formatId(parsed) === id ? parsed : undefined;
}
