/**
 * The documents that the operator keeps beside a dump. None holds a password or its verifier.
 *
 * Later versions must read what this one writes, so a new field needs a default. See docs/reference/formats.md.
 *
 * @module
 */
import * as z from "zod";
import { isObject } from "../util/json.ts";
import { DISMISSAL, END_MARKER, FILES, type Folder } from "./layout.ts";
import { timelineOf } from "./timeline.ts";

/** The version in each document. Increase it only for a change that an older operator must not ignore. */
export const FORMAT = 1;

/** Returns whether a later version of the operator wrote a document that this one must leave alone. */
export function hasNewerFormat(document: unknown): boolean {
  return isObject(document) && typeof document.format === "number" && document.format > FORMAT;
}

const format = z.literal(FORMAT).optional();
const time = z.iso.datetime();
const tags = z.record(z.string(), z.string());

/** How many bytes at the start of an encrypted file its digest covers. They include the whole age header. */
export const HEAD_BYTES = 1_024;

/**
 * The size of an encrypted file, and the SHA-256 of its first {@linkcode HEAD_BYTES}. The header fixes the file key,
 * which authenticates each later block. So a swapped dump is refused before any of its SQL runs, which a digest of the
 * whole file could not ensure.
 */
const digest = z.object({ bytes: z.int().min(0), head: z.string().regex(/^[0-9a-f]{64}$/) });

/** Schema of what the streamer reports after an upload. */
export const digestsSchema = z.object({ dump: digest, privileges: digest });

/** The digests of a backup's streamed files. */
export type DumpDigests = z.infer<typeof digestsSchema>;

/** The database as it was when its backup began. Its tags say whose the backup is. */
const database = z.object({
  id: z.string().max(253),
  engine: z.string().max(63),
  version: z.string().max(63),
  /** The address of its server, by which a person can tell clusters apart. */
  endpoint: z.string().max(300).optional(),
  tags,
  usedBytes: z.int().min(0),
  /** See `TransferRecord.generation`. */
  generation: z.int().min(0),
  /** Whether someone had dropped the database and created it again, and no restore had followed. */
  isRecreated: z.boolean().optional(),
});

/** See `LoadBlocker`. */
const obstacle = z.object({ message: z.string().max(1_024), needsAdministrator: z.boolean() }).optional();

/** See `Prepared.prerequisites`. */
const prerequisites = z.string().max(64).optional();

/** See `Prepared.changesOwners`. */
const changesOwners = z.boolean().optional();

/** Schema of a description. The provider validates its `details`. */
export const descriptionSchema = z.object({
  format,
  database,
  obstacle,
  prerequisites,
  changesOwners,
  details: z.unknown(),
});

/**
 * What is written before a backup's Job starts. It is separate from the manifest, because the operator reads the
 * manifests whenever it starts.
 */
export type BackupDescription = z.infer<typeof descriptionSchema>;

/** Schema of a manifest. */
export const manifestSchema = z.object({
  format,
  database,
  obstacle,
  prerequisites,
  changesOwners,
  /** The moment that the data is from. */
  dataTime: time,
  /** The ID of the user's request, unless the backup was scheduled. */
  request: z.string().max(32).optional(),
  /** Set if the database was empty. It counts this backup, and the empty scheduled ones directly before it. */
  emptyStreak: z.int().min(1).optional(),
  digests: digestsSchema,
});

/** What commits a backup. */
export type Manifest = z.infer<typeof manifestSchema>;

/** Schema of a trial's result. It has an `error` if the dump could not be loaded. */
const trialSchema = z.object({
  format,
  time,
  kind: z.enum(["Schema", "Full"]),
  error: z.string().max(1_024).optional(),
  /** See `Prepared.finding`. Unlike an error, it never changes which backup is chosen or kept. */
  finding: z.string().max(1_024).optional(),
});

/** The result of a trial. */
export type Trial = z.infer<typeof trialSchema>;

const endMarkerSchema = z.object({ format, time, tags });

/** The record of a purge, with the database's last tags. */
export type EndMarker = z.infer<typeof endMarkerSchema>;

const dismissalSchema = z.object({
  format,
  time,
  tags,
  reason: z.enum(["Skipped", "Restored", "Replaced"]),
  /** When the database was restored into a later one with its name. Unlike `reason`, this outlasts the next marker. */
  restoredAt: time.optional(),
});

/** The record that the tenant in `tags` does not need a database back. */
export type Dismissal = z.infer<typeof dismissalSchema>;

const SCHEMAS: Readonly<Record<string, z.ZodType>> = {
  [FILES.manifest]: manifestSchema,
  [FILES.trial]: trialSchema,
  [END_MARKER]: endMarkerSchema,
  [DISMISSAL]: dismissalSchema,
};

/** Returns the schema of an object, if it is a document that the operator keeps in memory. */
export function schemaOf(key: string): z.ZodType | undefined {
  return SCHEMAS[key.slice(key.lastIndexOf("/") + 1)];
}

/** A complete backup. */
export interface Backup extends Folder, Manifest {
  readonly trial?: Trial | undefined;
  /** For a previous cluster's backup, the tags of the tenant that has since taken its database in this cluster. */
  readonly heirTags?: Manifest["database"]["tags"] | undefined;
}

/** Returns whether the last trial of a backup loaded it. */
export function isVerified({ trial }: Backup): boolean {
  return trial !== undefined && trial.error === undefined;
}

/** Returns whether the last trial of a backup tried to load its rows. */
export function hadFullTrial({ trial }: Backup): boolean {
  return trial?.kind === "Full";
}

/** Returns whether the database may have had anything of its own, even a table without rows. */
export function hasData({ emptyStreak }: Backup): boolean {
  return emptyStreak === undefined;
}

/** Returns whether the operator took a backup without a request. */
export function wasScheduled({ request }: Backup): boolean {
  return request === undefined;
}

/** Orders one database's backups by their timeline and then by their data, latest first. */
export function latestFirst(a: Backup, b: Backup): number {
  return timelineOf(b.database).start - timelineOf(a.database).start || newestFirst(a, b);
}

/** Orders backups by their data, newest first. */
export function newestFirst(a: Backup, b: Backup): number {
  return Date.parse(b.dataTime) - Date.parse(a.dataTime) || (a.id < b.id ? 1 : -1);
}
