/**
 * A database's record: the operator's JSON metadata, such as tags, stored in a SQL comment (`COMMENT ON`).
 *
 * If the operator created the database, the comment is on the owner role. It is committed together with the
 * role, and tenants cannot change it. For an adopted database, the comment is on the database, where its
 * owner can change it.
 *
 * @module
 */
import { z } from "zod";
import { enabledSchema } from "../sql/logins.ts";

/** The prefix of a SQL comment that holds the operator's JSON metadata. */
export const MARKER = "externaldatabase/1 ";

/**
 * The prefix of the metadata comment if `spec.databaseName` is set. The database's name comes right after it,
 * so that SQL can extract it.
 */
export const CHOSEN_NAME_MARKER = `${MARKER}{"databaseName":"`;

const shape = z.object({
  /** The name that the user chose. If absent, the database has the name of its owner role. */
  databaseName: z.string().optional(),
  /** The `name` field of the create request. It is not the database's name on the server. */
  name: z.string(),
  /** The requested size in GiB. The operator compares disk usage with it, but does not enforce it. */
  sizeGb: z.int32().min(0),
  tags: z.record(z.string(), z.string()),
  /** The creation time in RFC 3339 format, from the server's clock. */
  createdAt: z.string().refine((text) => !Number.isNaN(Date.parse(text)), "is not a time"),
  /** Hash of the create request, to detect a retry with different parameters. Absent if adopted. */
  request: z.string().optional(),
  /** ID of the server that the database was created on. A mismatch reveals a dump restored elsewhere. */
  server: z.string().optional(),
  /**
   * The server's `host:port` when this metadata was written. A mismatch suggests that the server is a copy.
   */
  address: z.string().optional(),
  /** Whether creation finished, so the database may hold data. */
  ready: z.boolean(),
  /** The template to create the database from. Default: template0. */
  template: z.string().optional(),
  /** The extensions that must still be installed to finish creating the database. */
  pendingExtensions: z.array(z.string()).readonly().optional(),
  /**
   * The OIDs of the database's extensions by name, as of the operator's last attempt to install extensions.
   */
  extensions: z.record(z.string(), z.number()).optional(),
  /** The database users that can log in. If absent, only the primary user can. */
  logins: enabledSchema,
  /** A delete has begun. */
  deleting: z.boolean().optional(),
  /** The database's comment before it was adopted. */
  previous: z.string().optional(),
});

/** The metadata stored for a database. */
export type DatabaseRecord = Readonly<z.output<typeof shape>>;

/** Serializes a database's metadata as the text of a SQL comment. */
export function formatRecord({ databaseName, ...rest }: DatabaseRecord): string {
  return MARKER + JSON.stringify({ databaseName, ...rest });
}

/**
 * Parses the metadata in a SQL comment. Returns `undefined` for other comments, and throws if it is invalid.
 */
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

/** Returns a tag as it appears in the JSON metadata, so that SQL can filter by substring. */
export function tagFragment(key: string, value: string): string {
  return `${JSON.stringify(key)}:${JSON.stringify(value)}`;
}
