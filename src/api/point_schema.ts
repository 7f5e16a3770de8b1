/**
 * The schema of `status.restorePoints`.
 *
 * @module
 */
import * as z from "zod";
import { trialKindSchema } from "./backup_schema.ts";
import { MAX_LISTED_BACKUPS } from "./backups.ts";
import { MAX_POINT_NAME } from "./point_names.ts";

/** How many points the status can list for the database's own server, and how many for all earlier ones. */
export const MAX_KEPT_DATA = 32;

const time = z.string().meta({ format: "date-time" });

const pointSchema = z.object({
  name: z.string().max(MAX_POINT_NAME).describe(
    "Name of the restore point: backup/ID, replaced/TIME, moved/TIME or returned/TIME.",
  ),
  kind: z.enum(["Backup", "Replaced", "Moved", "Returned"]).describe(
    "Backup for a dump in the class's bucket. Replaced for data that a restore replaced. Moved for the database as a move left it. Returned for a lost database whose server came back after a recovery.",
  ),
  dataTime: time.describe("The moment that the data is from."),
  expiresAt: time.optional().describe(
    "The earliest time at which it can expire under the present settings. Data on a server is dropped only while the resource's database is in service. Unset while it is kept however old it is.",
  ),
  providerId: z.string().max(253).optional().describe(
    "ID of the database that was backed up, or of the one on an earlier server. Unset for replaced data on the current server.",
  ),
  bytes: z.int().min(0).optional().describe("Size of a backup's compressed dump."),
  requested: z.boolean().optional().describe("True for a backup that a user asked for."),
  monthly: z.boolean().optional().describe(
    "True for the backup of its month that outlasts the class's monthlyAfter, once no other can replace it.",
  ),
  empty: z.boolean().optional().describe("True for a backup of an empty database. It gets no trial."),
  otherTimeline: z.boolean().optional().describe(
    "True for a backup from another branch of the database's history, such as that of a lost cluster that has returned.",
  ),
  trial: trialKindSchema.optional(),
  verifiedAt: time.optional().describe("When a trial last loaded the backup."),
  trialFailedAt: time.optional().describe("When the backup's last trial found that it cannot be loaded."),
});

/** An entry of `status.restorePoints`. */
export type ListedPoint = z.infer<typeof pointSchema>;

/** Schema of `status.restorePoints`. */
export const restorePointsSchema = z.array(pointSchema).max(MAX_LISTED_BACKUPS + 2 * MAX_KEPT_DATA);
