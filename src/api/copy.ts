/**
 * The schema of `spec.restoreFrom`.
 *
 * @module
 */
import * as z from "zod";
import { BACKUP_ID } from "./backups.ts";
import { NAMESPACE, OBJECT_NAME } from "./formats.ts";
import { matching, text } from "./rules.ts";

const TIME = matching(
  z.regexes.datetime({ offset: true }),
  "must be a date and time with a time zone, such as 2026-03-01T09:30:00Z",
);
const SNAPSHOT = matching(
  /^[A-Za-z][A-Za-z0-9:-]*$/,
  "must start with a letter and have only letters, digits, hyphens and colons, such as orders-final",
);
const BACKUP = matching(
  BACKUP_ID,
  "must be an ID in the source's status.backups, such as 20260301T093000Z-1a2b3c",
);

const KEPT_NAME = /^db_[a-z0-9_]+$/;

const LEFT_BEHIND = matching(KEPT_NAME, "must be a name in the source's status.leftBehind");

/** Schema of `spec.restoreFrom`. */
export const restoreFromSchema = z.object({
  database: z.object({
    name: text(253, OBJECT_NAME)
      .describe("Name of the ExternalDatabase."),
    namespace: text(63, NAMESPACE).optional().describe(
      "Its namespace. For another namespace, an administrator must allow the copy in spec.copyGrants of the source's class. Default: this resource's namespace.",
    ),
  }).optional().describe("The resource whose database is copied, on PostgreSQL and RDS."),
  time: text(40, TIME).optional().describe(
    "Copies the database as it was at this time, such as 2026-03-01T09:30:00Z, on RDS only. Default: the latest restorable time.",
  ),
  backup: text(32, BACKUP).optional().describe(
    "Copies this backup of the database instead of its live data, on PostgreSQL only. The source must have this resource's namespace, and its backups must be in the bucket of this resource's class.",
  ),
  leftBehind: text(63, LEFT_BEHIND).optional().describe(
    "Copies this entry of the source's status.leftBehind instead of its live data, on PostgreSQL only. The source must have this resource's namespace.",
  ),
  snapshot: text(253, SNAPSHOT).optional().describe(
    "Name of an RDS snapshot, not its ARN. If this namespace did not create the snapshot's source database, an administrator must grant access in the class's spec.adoption.",
  ),
});

/** The value of `spec.restoreFrom`. */
export type RestoreFrom = z.infer<typeof restoreFromSchema>;

/**
 * Returns the value of the tag that records where a database came from. It is cut to the 256 characters that
 * RDS allows.
 */
export function originOf({ database, snapshot = "", time, backup, leftBehind }: RestoreFrom): string {
  if (database === undefined) return snapshot;
  const point = backup ?? leftBehind ?? time;
  return `${database.namespace}/${database.name}${point ? `@${point}` : ""}`.slice(0, 256);
}

/** The inverse of {@linkcode originOf}. */
export function parseOrigin(origin: string): RestoreFrom {
  const [namespace, name, point] = origin.split(/[/@]/);
  if (name === undefined) return { snapshot: origin };
  const database = { name, namespace };
  if (!point) return { database };
  if (KEPT_NAME.test(point)) return { database, leftBehind: point };
  return BACKUP_ID.test(point) ? { database, backup: point } : { database, time: point };
}
