/**
 * The names and settings of backups. They are separate from the schemas, because the plugin does not load Zod.
 *
 * @module
 */

/** The format of a backup's ID: when it began, and a suffix that makes it unique. */
export const BACKUP_ID = /^[0-9]{8}T[0-9]{6}Z-[0-9a-f]{6}$/;

/** Starts the name of a backup as a restore point. */
export const BACKUP_PREFIX = "backup/";

/** Stands for the newest backup in the plugin's commands. The operator takes only exact IDs. */
export const LATEST_BACKUP = `${BACKUP_PREFIX}latest`;

/** The defaults of a class's `spec.backups`. */
export const BACKUP_DEFAULTS = {
  interval: "24h",
  keep: "14d",
  verifyInterval: "7d",
  verifyMaxSizeGb: 0,
} as const;

/** Every trial loads the schema and authenticates the whole dump. A `Full` one also loads the rows. */
export const TRIAL_KINDS = ["Schema", "Full"] as const;

/** One of {@linkcode TRIAL_KINDS}. */
export type TrialKind = typeof TRIAL_KINDS[number];

/** How many requested backups of one database are kept. */
export const MAX_REQUESTED_BACKUPS = 30;

/** How many backups `status.restorePoints` lists. An older one can still be restored by its ID. */
export const MAX_LISTED_BACKUPS = 64;

/** How many paths in the bucket a class's condition names. */
export const PATHS_SHOWN = 5;

/** How S3 is asked to encrypt each object, on top of the operator's own encryption. */
export interface ServerSideEncryption {
  readonly algorithm: "AES256" | "aws:kms";
  readonly kmsKeyId?: string | undefined;
}

/** A class's `spec.backups` with its defaults. */
export interface BackupSettings {
  readonly url: string;
  readonly encryption: ServerSideEncryption | undefined;
  readonly intervalMs: number;
  /** `startTime`, in milliseconds after midnight UTC. */
  readonly startMs: number | undefined;
  readonly keepMs: number;
  readonly monthlyAfterMs: number | undefined;
  /** With 0, there are no trials. */
  readonly verifyIntervalMs: number;
  /** With 0, no trial loads rows. */
  readonly verifyMaxBytes: number;
}

/** Says when to remove backups. No message advises that, because a cluster that rehearses a recovery reads production's bucket. */
export const UNCLAIMED_GUIDE = "docs/reference/backups.md#unclaimed-backups";

/** The steps for a load that changes the owners of views or routines that row-level security limits. */
export const ROW_SECURITY_GUIDE = "docs/tasks/administrator/keep-row-security.md";
