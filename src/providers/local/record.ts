/**
 * The JSON record that stores the state of a local database.
 *
 * @module
 */
import { createHmac } from "node:crypto";
import { z } from "zod";
import { MAX_NAME_BYTES } from "../sql/names.ts";
import type { CreateRequest } from "../provider.ts";

/**
 * The lifecycle phases of a database.
 *
 * - `new`: initdb has not finished.
 * - `initialized`: the server exists, but the role and database may not.
 * - `ready`: provisioning finished, so the database may hold data.
 * - `deleting`: a delete was accepted.
 */
const PHASES = ["new", "initialized", "ready", "deleting"] as const;

const shape = z.object({
  format: z.literal(1),
  id: z.string().regex(/^local-[a-z2-7]{20}$/),
  name: z.string(),
  engine: z.string(),
  /** The version of the binaries, such as 16.14. */
  version: z.string(),
  /** The requested size in GiB. It is reported but not enforced. */
  sizeGb: z.int32(),
  tags: z.record(z.string(), z.string()),
  createdAt: z.string(),
  /** A hash of the create request, used to check that a repeated create has the same parameters. */
  request: z.string(),
  protected: z.boolean(),
  phase: z.enum(PHASES),
  port: z.int().min(1).max(65_535).optional(),
  /** The password with which the provider administers the server. Applications never receive it. */
  superuserPassword: z.string(),
  database: z.string(),
  username: z.string(),
  /** The salted hash (SCRAM verifier) of the latest password of `username`. The password is not stored. */
  verifier: z.string().optional(),
  /** Whether the latest password change (`verifier`) has yet to be applied to the server. */
  stale: z.boolean().optional(),
});

/** The settings and lifecycle phase of a local database, as stored in its JSON file. */
export type LocalRecord = Readonly<z.output<typeof shape>>;

/** Parses a database's JSON file. Errors never quote the file, because it contains a password. */
export function parseRecord(text: string): LocalRecord {
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch {
    throw new Error("the file is not JSON");
  }
  const result = shape.safeParse(json);
  if (result.success) return result.data;
  const [issue] = result.error.issues;
  throw new Error(`${issue?.path.join(".") || "the record"} is not valid`);
}

/**
 * Hashes a create request, so that a retry can be compared with the original. The hash is an HMAC with a
 * secret `key`, so that the password in the request cannot be guessed from the hash alone.
 */
export function requestDigest(request: CreateRequest, key: string): string {
  const { name, engine, version, sizeGb, tags, password, deletionProtection } = request;
  const parts = [
    ...[name, engine.toLowerCase(), version, sizeGb, Object.entries(tags).toSorted()],
    ...[password ?? null, deletionProtection ?? false],
  ];
  return createHmac("sha256", key).update(JSON.stringify(parts)).digest("base64url");
}

/** Databases that every server has. */
const RESERVED = ["postgres", "template0", "template1"];

/** Converts a resource name to a valid, unreserved database name. */
export function databaseNameFor(name: string): string {
  const plain = name.replace(/[^A-Za-z0-9_.-]+/g, "_").slice(0, MAX_NAME_BYTES);
  return RESERVED.includes(plain) ? `${plain}_db` : plain;
}
