/**
 * The schema of `spec.restoreFrom`.
 *
 * @module
 */
import * as z from "zod";
import { NAMESPACE, OBJECT_NAME } from "./formats.ts";
import { MAX_POINT_NAME, POINT_NAME } from "./point_names.ts";
import { matching, text } from "./rules.ts";

const TIME = matching(
  z.regexes.datetime({ offset: true }),
  "must be a date and time with a time zone, such as 2026-03-01T09:30:00Z",
);
const SNAPSHOT = matching(
  /^[A-Za-z][A-Za-z0-9:-]*$/,
  "must start with a letter and have only letters, digits, hyphens and colons, such as orders-final",
);
const POINT = matching(
  POINT_NAME,
  "must be a name in the source's status.restorePoints, such as backup/20260301T093000Z-1a2b3c",
);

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
  point: text(MAX_POINT_NAME, POINT).optional().describe(
    "Copies this entry of the source's status.restorePoints instead of its live data, on PostgreSQL only. The source must have this resource's namespace. A backup must be in the bucket of this resource's class. Replaced data on the source's current server cannot be copied.",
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
export function originOf({ database, snapshot = "", time, point = time }: RestoreFrom): string {
  if (database === undefined) return snapshot;
  return `${database.namespace}/${database.name}${point ? `@${point}` : ""}`.slice(0, 256);
}

/** The inverse of {@linkcode originOf}. */
export function parseOrigin(origin: string): RestoreFrom {
  const [source = "", point] = origin.split("@");
  const [namespace, name] = source.split("/");
  if (name === undefined) return { snapshot: origin };
  const database = { name, namespace };
  if (!point) return { database };
  return POINT_NAME.test(point) ? { database, point } : { database, time: point };
}
