/**
 * The interface to the storage below a bucket, which knows nothing about encryption.
 *
 * @module
 */
import { BucketError, type ListedObject } from "../bucket.ts";

/** An object that is being read. */
export interface StoredObject {
  /** A proxy can omit the size. */
  readonly bytes: number | undefined;
  /** Fails with a {@linkcode BucketError}. The caller must read it to its end, or cancel it. */
  readonly body: ReadableStream<Uint8Array>;
}

/** Requests reject with a {@linkcode BucketError}. An object is stored either completely or not at all. */
export interface ObjectStore {
  list(folder: string, signal: AbortSignal): AsyncIterable<ListedObject>;
  folders(signal: AbortSignal): AsyncIterable<string>;
  get(key: string, signal?: AbortSignal): Promise<StoredObject>;
  put(key: string, data: Uint8Array, signal: AbortSignal): Promise<void>;
  /** Stores a stream of unknown length. One that is longer than `maxBytes` can fail. */
  upload(key: string, body: ReadableStream<Uint8Array>, maxBytes: number): Promise<void>;
  delete(key: string, signal: AbortSignal): Promise<void>;
  abortUploads(folder: string, signal: AbortSignal): Promise<void>;
  clockLeadMs?(): number;
  close(): void;
}

/** Returns the error for an object that does not exist. */
export function absent(key: string): BucketError {
  return new BucketError("absent", `The object ${key} is missing from the bucket. Use another backup.`);
}

/** Returns a stream that passes each read through `guard`. It does not read ahead, so a slow consumer is no stall. */
export function guardReads(
  body: ReadableStream<Uint8Array>,
  guard: <T>(read: () => Promise<T>) => Promise<T>,
): ReadableStream<Uint8Array> {
  const reader = body.getReader();
  return new ReadableStream({
    async pull(controller) {
      const { done, value } = await guard(() => reader.read());
      if (done) controller.close();
      else controller.enqueue(value);
    },
    cancel: (reason) => guard(() => reader.cancel(reason)),
  }, { highWaterMark: 0 });
}
