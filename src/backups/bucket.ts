/**
 * The interface to the bucket that holds a class's backups.
 *
 * The operator itself reads and writes only small *documents*, such as manifests. The dumps pass through a Job's second
 * program, the *streamer*. Keys are relative to the prefix in the class's URL. Whoever can write to the bucket is
 * untrusted.
 *
 * @module
 */
import type { ServerSideEncryption } from "../api/backups.ts";
import type { DumpDigests } from "./manifest.ts";

/**
 * A failed request. The message is complete sentences with the cause and the fix, and holds no secret.
 *
 * - `absent`: the object does not exist. A missing bucket is `unavailable`.
 * - `unreadable`: no listed key opens the document, or it is cut, changed, too large, or was written for another path.
 *   Or it was archived, or stored with a key that only its writer has, or no session policy can name its path.
 * - `unavailable`: anything else, such as an outage or a denied request. A write may have taken effect.
 */
export class BucketError extends Error {
  override readonly name = "BucketError";

  constructor(
    readonly kind: "absent" | "unreadable" | "unavailable",
    message: string,
    options?: ErrorOptions,
  ) {
    super(message, options);
  }
}

/** The most objects that a list returns, so that a bucket's writers cannot exhaust the operator's memory. */
export const MAX_OBJECTS = 200_000;

/** With more objects in a cluster's folder, no backup begins there, so that its list stays complete. */
export const CROWDED_OBJECTS = 0.9 * MAX_OBJECTS;

/** An object in a list. */
export interface ListedObject {
  readonly key: string;
  readonly bytes: number;
  /** Changes whenever the object is written, like an ETag. */
  readonly version: string;
  /** When it was written, by the bucket's clock, in milliseconds since the epoch. */
  readonly writtenAt?: number | undefined;
}

/** The objects below a folder, with those of each subfolder next to each other. */
export interface ObjectList {
  readonly objects: readonly ListedObject[];
  /** False if the folder has more than fit in memory. */
  readonly isComplete: boolean;
}

/** What a streamer is to do with the dump of the backup in `folder`. */
export type StreamTask =
  | { readonly direction: "upload"; readonly folder: string; readonly sourceBytes: number }
  | { readonly direction: "download"; readonly folder: string; readonly digests: DumpDigests };

/** A bucket and its keys. Requests reject with a {@linkcode BucketError}. The caller sets deadlines and retries. */
export interface Bucket {
  /** Lists the objects below a folder, which is empty or ends with a slash. */
  list(folder: string, signal: AbortSignal): Promise<ObjectList>;
  /** Returns the names of the folders directly below the prefix. */
  folders(signal: AbortSignal): Promise<string[]>;
  /** Returns the JSON value that {@linkcode write} stored under this very key, with the current or an older identity. */
  read(key: string, signal: AbortSignal): Promise<unknown>;
  /** Signs, encrypts and stores a JSON value, either completely or not at all. */
  write(key: string, value: unknown, signal: AbortSignal): Promise<void>;
  /** Succeeds if the object is already gone. */
  delete(key: string, signal: AbortSignal): Promise<void>;
  /** Discards the parts of the unfinished uploads of a backup's dump. */
  abortUploads(folder: string, signal: AbortSignal): Promise<void>;
  /** Returns the environment of a streamer. It holds keys, and is never logged. With a role, each call begins a session. */
  streamerEnv(task: StreamTask): Promise<Readonly<Record<string, string>>>;
  /** Returns a warning if the last streamer's keys expire before a Job's deadline. */
  warning(): string | undefined;
  /** Returns how far the operator's clock was ahead of the bucket's at the last response, if the bucket has a clock. */
  clockLeadMs?(): number | undefined;
  /** Closes idle connections. */
  close(): void;
}

/** Reads a variable of the operator's environment. */
export type Environment = (name: string) => string | undefined;

/**
 * Opens the bucket at a class's `spec.backups.url`, without a request. `secret` is the decoded data of its Secret.
 * Rejects with an error that names what is invalid, and the fix.
 */
export type OpenBucket = (
  url: string,
  secret: Readonly<Record<string, string>>,
  encryption?: ServerSideEncryption,
) => Promise<Bucket>;
