/**
 * The schemas of the fields that configure and describe backups.
 *
 * @module
 */
import * as z from "zod";
import { BACKUP_DEFAULTS, type BackupSettings, TRIAL_KINDS } from "./backups.ts";
import { durationMs, parseDuration } from "./duration.ts";
import { durationSchema, intervalSchema } from "./duration_schema.ts";
import { NAMESPACE, OBJECT_NAME } from "./formats.ts";
import { GIB } from "./quantity.ts";
import { matching, text } from "./rules.ts";

const BUCKET_URL = matching(
  new RegExp("^(s3:[/][/][a-z0-9][a-z0-9.-]*([/][A-Za-z0-9_][A-Za-z0-9_.=-]*)*[/]?|file:[/][/][/].+)$"),
  "must have the form s3://bucket/prefix, with a lowercase bucket name, and only letters, digits, _, ., = and - in the prefix",
);

const TIME_OF_DAY = matching(/^([01][0-9]|2[0-3]):[0-5][0-9]$/, 'must be a time in UTC, such as "02:00"');

const KMS_KEY = matching(/^[!-~]+$/, "must be the ID or the ARN of a KMS key, without spaces");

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
    "Secret with the key ageIdentity, and either AWS_ROLE_ARN or both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. It can also have AWS_SESSION_TOKEN, AWS_ENDPOINT_URL, AWS_REGION and ca.crt. ageIdentity holds the current encryption key, followed by any older ones. Keep a copy outside the cluster, because no backup can be read without it.",
  ),
  serverSideEncryption: z.enum(["AES256", "aws:kms"]).optional().describe(
    "The encryption that each upload asks S3 for, if the bucket's policy demands that. Default: aws:kms with kmsKeyId, and otherwise the bucket's own.",
  ),
  kmsKeyId: text(2048, KMS_KEY).optional().describe(
    "The KMS key for aws:kms, as the bucket's policy names it.",
  ),
  interval: intervalSchema.optional().describe(
    `Time between two scheduled backups of a database. Default: ${BACKUP_DEFAULTS.interval}.`,
  ),
  startTime: text(5, TIME_OF_DAY).optional().describe(
    'Time of day in UTC from which the intervals count, such as "02:00". By default, they count from each database\'s last scheduled backup.',
  ),
  keep: intervalSchema.optional().describe(
    `How long a backup is kept. It must be at least the interval. A database's newest backup and its newest verified one stay while it exists. Default: ${BACKUP_DEFAULTS.keep}.`,
  ),
  monthlyAfter: durationSchema.optional().describe(
    "Age after which only one scheduled backup of each UTC month stays, until keep. It must be at least the interval and 1d, and less than keep. While it is set, keep cannot be shortened. By default, every backup stays until keep.",
  ),
  verifyInterval: durationSchema.optional().describe(
    `Time between two trials, each of which loads a database's newest backup into a staging database. 0s turns trials off. Default: ${BACKUP_DEFAULTS.verifyInterval}.`,
  ),
  verifyMaxSizeGb: z.int32().min(0).max(65536).optional().describe(
    `Size in GiB up to which a trial also loads a database's rows. That needs free disk on its server for the data and the WAL. Other trials load only the schema. Default: ${BACKUP_DEFAULTS.verifyMaxSizeGb}.`,
  ),
});

/** Applies the defaults to a class's `spec.backups`. */
export function backupSettingsOf(spec: z.infer<typeof classBackupsSchema>): BackupSettings {
  const { kmsKeyId } = spec;
  const algorithm = kmsKeyId === undefined ? spec.serverSideEncryption : "aws:kms";
  return {
    url: spec.url.replace(/\/+$/, ""),
    encryption: algorithm && { algorithm, kmsKeyId },
    intervalMs: parseDuration(spec.interval ?? BACKUP_DEFAULTS.interval),
    startMs: spec.startTime === undefined ? undefined : Date.parse(`1970-01-01T${spec.startTime}Z`),
    keepMs: parseDuration(spec.keep ?? BACKUP_DEFAULTS.keep),
    monthlyAfterMs: durationMs(spec.monthlyAfter),
    verifyIntervalMs: parseDuration(spec.verifyInterval ?? BACKUP_DEFAULTS.verifyInterval),
    verifyMaxBytes: (spec.verifyMaxSizeGb ?? BACKUP_DEFAULTS.verifyMaxSizeGb) * GIB,
  };
}

/** How many databases a class's `status.backups` lists. */
export const MAX_UNRECOVERED = 50;
/** How many folders it lists for each. */
export const MAX_PATHS = 16;
/** How many clusters it lists. */
export const MAX_OTHER_CLUSTERS = 20;
/** How many of the bucket's folders it names. */
export const MAX_FOLDERS = 200;

/** Schema of a class's `status.backups`. */
export const classBackupsStatusSchema = z.object({
  complete: z.boolean().describe(
    "False while a server or a part of the bucket has not been read, so that there may be more unrecovered databases.",
  ),
  unrecoveredCount: z.int32().min(0).describe(
    "Number of unrecovered databases, including those that are not listed.",
  ),
  unrecovered: z.array(z.object({
    namespace: z.string().max(63).describe("Namespace of its last resource."),
    name: z.string().max(253).describe("Name of its last resource."),
    id: z.string().max(253).describe(
      "ID of the database, or its key in the bucket if its last backup cannot be read.",
    ),
    paths: z.array(z.string().max(1024)).max(MAX_PATHS).describe("URLs of the folders with its backups."),
    lastBackupAt: time.describe("When its last backup began."),
    problem: z.string().max(1024).optional().describe(
      "Set if the operator does not watch the namespace, or cannot read a server's record of the database, which may then not be lost.",
    ),
  })).max(MAX_UNRECOVERED).describe(
    "The databases that no resource has, and that exist only as backups of this cluster or a previous one. It omits those that were purged, skipped, restored into a resource with their name, replaced or taken over.",
  ),
  takenOver: z.array(z.object({
    cluster: z.string().max(63).describe("ID of the cluster."),
    count: z.int32().min(1).describe("Number of databases."),
    names: z.array(z.string().max(317)).max(MAX_UNRECOVERED).describe(
      "The first of them, as namespace/name.",
    ),
  })).max(MAX_OTHER_CLUSTERS).optional().describe(
    "The clusters outside previousClusters that have the newest data of databases that would otherwise be unrecovered.",
  ),
  folders: z.array(z.string().max(63)).max(MAX_FOLDERS).optional().describe(
    "The folders below the URL that may be a cluster's, except for those in previousClusters. Unset if they are unknown or too many.",
  ),
  otherClusters: z.array(z.object({
    id: z.string().max(63).describe("ID of the cluster."),
    lastBackupAt: time.describe("When its last backup began."),
    databases: z.int32().min(0).describe("Number of databases that have backups there."),
    bytes: z.int().min(0).describe("Total size of their newest dumps."),
    server: z.string().max(300).optional().describe(
      "The server that its last backup is from, if that can be read.",
    ),
  })).max(MAX_OTHER_CLUSTERS).describe(
    "The other clusters that have backups in the bucket, except for those in previousClusters.",
  ),
  missingClusters: z.array(z.string().max(256)).max(64).optional().describe(
    "The entries of previousClusters that have no backups below the URL. Either the URL is wrong, or they took none.",
  ),
});

/** A class's `status.backups`. */
export type ClassBackupsStatus = z.infer<typeof classBackupsStatusSchema>;

/** Schema of a resource's `status.recoveryBlock`. */
export const recoveryBlockSchema = z.object({
  clusters: z.array(z.string().max(63)).max(MAX_OTHER_CLUSTERS).describe(
    "IDs of the clusters that may have newer data.",
  ),
  point: z.string().max(63).optional().describe(
    "The restore point that kubectl edb recover uses if --ignore-cluster names them all.",
  ),
  ends: z.array(z.object({
    cluster: z.string().max(63).describe("ID of the cluster that wrote it."),
    point: z.string().max(63).optional().describe("Its restore point, unless that is doubtful."),
  })).max(MAX_OTHER_CLUSTERS).optional().describe(
    "Set instead of point at a fork: the end of each timeline. The command uses one if --ignore-cluster also rejects the others.",
  ),
});

/** Schema of a resource's `status.latestBackup`. */
export const latestBackupSchema = z.object({
  point: z.string().max(63).optional().describe("Name of the backup."),
  problem: z.string().max(1024).optional().describe("Why a person must name a backup instead."),
});

/** Schema of a resource's `status.internal.lastBackup`. */
export const lastBackupSchema = z.object({
  name: z.string().max(63).describe("Name of its restore point."),
  time: time.describe("The moment that its data is from."),
  timeline: z.string().max(63).describe("The database's key in the bucket, and the start of the timeline."),
});

/** Schema of the kind of a trial. */
export const trialKindSchema = z.enum(TRIAL_KINDS).describe(
  "Kind of the trial. Schema loads the schema, and only reads the rows. Full loads both.",
);

/** Schema of the failures in a row of scheduled backups, or of trials. */
export const scheduledFailureSchema = z.object({
  count: z.int32().min(1).describe("Number of attempts. A higher count delays the next."),
  time: time.describe("When the last one failed."),
  message: z.string().max(1024).describe("Why the last one failed."),
});

/** Schema of the record of a trial that filled its server's disk. */
export const diskFullSchema = z.object({ trial: trialKindSchema, time: time.describe("When it ended.") });
