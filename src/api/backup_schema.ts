/**
 * The schemas of the fields that configure and describe backups.
 *
 * @module
 */
import * as z from "zod";
import { BACKUP_DEFAULTS, type BackupSettings } from "./backups.ts";
import { parseDuration } from "./duration.ts";
import { durationSchema, intervalSchema } from "./duration_schema.ts";
import { NAMESPACE, OBJECT_NAME } from "./formats.ts";
import { GIB } from "./quantity.ts";
import { matching, text } from "./rules.ts";

const BUCKET_URL = matching(
  new RegExp("^(s3:[/][/][a-z0-9][a-z0-9.-]*([/][A-Za-z0-9_][A-Za-z0-9_.=-]*)*[/]?|file:[/][/][/].+)$"),
  "must have the form s3://bucket/prefix, with only letters, digits, _, ., = and - between the slashes",
);

const time = z.string().meta({ format: "date-time" });

/** Schema of a class's reference to a Secret. */
export const classSecretRefSchema = z.object({
  namespace: text(63, NAMESPACE).optional().describe(
    "Namespace of the Secret. Default: the operator's namespace.",
  ),
  name: text(253, OBJECT_NAME).describe("Name of the Secret."),
});

/** Schema of a class's `spec.backups`. */
export const classBackupsSchema = z.object({
  url: text(512, BUCKET_URL).describe(
    "Where the backups are stored, as s3://bucket/prefix. With the flag --local-jobs, a file:// URL also works.",
  ),
  secretRef: classSecretRefSchema.describe(
    "Secret with the keys AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and ageIdentity, and optionally AWS_ENDPOINT_URL, AWS_REGION and ca.crt. ageIdentity holds the current encryption key, followed by any older ones. Keep a copy outside the cluster, because no backup can be read without it.",
  ),
  interval: intervalSchema.optional().describe(
    `Time between two backups of a database. Default: ${BACKUP_DEFAULTS.interval}.`,
  ),
  keep: intervalSchema.optional().describe(
    `How long a backup is kept. A database's newest backup and its newest verified one stay while it exists. Default: ${BACKUP_DEFAULTS.keep}.`,
  ),
  verifyInterval: durationSchema.optional().describe(
    `Time between two trials, each of which loads a database's newest backup into a staging database. 0s turns trials off. Default: ${BACKUP_DEFAULTS.verifyInterval}.`,
  ),
  verifyMaxSizeGb: z.int32().min(0).max(65536).optional().describe(
    `Size in GiB above which a database gets no trial, because a trial needs that much disk. Default: ${BACKUP_DEFAULTS.verifyMaxSizeGb}.`,
  ),
});

/** Applies the defaults to a class's `spec.backups`. */
export function backupSettingsOf(spec: z.infer<typeof classBackupsSchema>): BackupSettings {
  return {
    url: spec.url.replace(/\/+$/, ""),
    intervalMs: parseDuration(spec.interval ?? BACKUP_DEFAULTS.interval),
    keepMs: parseDuration(spec.keep ?? BACKUP_DEFAULTS.keep),
    verifyIntervalMs: parseDuration(spec.verifyInterval ?? BACKUP_DEFAULTS.verifyInterval),
    verifyMaxBytes: (spec.verifyMaxSizeGb ?? BACKUP_DEFAULTS.verifyMaxSizeGb) * GIB,
  };
}

/** Schema of an entry of `status.backups`. */
export const listedBackupSchema = z.object({
  id: z.string().max(32).describe("ID of the backup. As a restore point, its name is backup/ID."),
  providerId: z.string().max(253).describe(
    "ID of the database that was backed up. It can be that of an earlier resource with this name.",
  ),
  dataTime: time.describe("The moment that the data is from."),
  bytes: z.int().min(0).describe("Size of the compressed dump."),
  purgeAt: time.optional().describe("When it expires. Unset while it is kept however old it is."),
  verifiedAt: time.optional().describe("When a trial last loaded it."),
  trialFailedAt: time.optional().describe("When its last trial found that it cannot be loaded."),
});

/** Schema of the failures in a row of scheduled backups, or of trials. */
export const scheduledFailureSchema = z.object({
  count: z.int32().min(1).describe("Number of attempts. A higher count delays the next."),
  time: time.describe("When the last one failed."),
  message: z.string().max(1024).describe("Why the last one failed."),
});
