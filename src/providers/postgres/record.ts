/**
 * The metadata record of a database, stored as a SQL comment.
 *
 * For a created database, the comment is on the owner role. It is committed together with the role, and
 * tenants cannot change it. For an adopted database, the comment is on the database, where its owner can
 * change it.
 *
 * @module
 */
import { z } from "zod";

/** The prefix that marks a comment as a record. JSON follows it. */
export const MARKER = "externaldatabase/1 ";

const shape = z.object({
  /** The name in the create request. */
  name: z.string(),
  /** The soft quota, in GiB. */
  sizeGb: z.int32().min(0),
  tags: z.record(z.string(), z.string()),
  /** RFC 3339, by the server's clock. */
  createdAt: z.string().refine((text) => !Number.isNaN(Date.parse(text)), "is not a time"),
  /** Digest of the first create's parameters; absent for an adopted database. */
  request: z.string().optional(),
  /** Identity of the server that the database was created on. A restored dump inherits it on another server. */
  server: z.string().optional(),
  /** `host:port` at which this record was written. A physical copy inherits it at another address. */
  address: z.string().optional(),
  /** Whether creation finished, so the database may hold data. */
  ready: z.boolean(),
  /** A delete has begun. */
  deleting: z.boolean().optional(),
  /** The database's comment before it was adopted. */
  previous: z.string().optional(),
});

/** The metadata stored for a database. */
export type DatabaseRecord = Readonly<z.output<typeof shape>>;

/** Serializes a record as a comment. */
export function formatRecord(record: DatabaseRecord): string {
  return MARKER + JSON.stringify(record);
}

/** Parses a comment. Returns `undefined` if it lacks the marker, and throws if the record is invalid. */
export function parseRecord(comment: string | null): DatabaseRecord | undefined {
  if (comment === null || !comment.startsWith(MARKER)) return undefined;
  let json: unknown;
  try {
    json = JSON.parse(comment.slice(MARKER.length));
  } catch {
    throw new Error("the comment is not JSON");
  }
  const result = shape.safeParse(json);
  if (result.success) return result.data;
  const [issue] = result.error.issues;
  throw new Error(`${issue?.path.join(".") || "its comment"}: ${issue?.message ?? "is not valid"}`);
}

/** Returns a substring that appears in every record with this tag, for filtering in SQL. */
export function tagFragment(key: string, value: string): string {
  return `${JSON.stringify(key)}:${JSON.stringify(value)}`;
}
