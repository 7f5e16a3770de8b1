/**
 * Gives a bucket's requests their deadlines, and lets only the leader change it.
 *
 * @module
 */
import { type Bucket, BucketError } from "../../backups/bucket.ts";
import type { Clock } from "../../util/clock.ts";
import { formatDuration } from "../../util/format_duration.ts";
import { messageOf } from "../../util/text.ts";
import { DeadlineError, withDeadline } from "../../util/wait.ts";

/** An actor can be waiting for a request, and does nothing else meanwhile. */
const REQUEST_MS = 15_000;
/** A list of the whole bucket has many pages. */
const FULL_LIST_MS = 120_000;

/** Wraps a bucket. `fence` throws if this process may change nothing. */
export function guardedBucket(bucket: Bucket, clock: Clock, fence: () => void): Bucket {
  const send = <T>(signal: AbortSignal, request: (signal: AbortSignal) => Promise<T>, ms = REQUEST_MS) =>
    withDeadline({ clock, ms, signal, action: "A request to the bucket" }, request).catch(
      (cause: unknown) => {
        if (!(cause instanceof DeadlineError)) throw cause;
        const message = `The bucket did not respond within ${
          formatDuration(ms)
        }. Ask an administrator to check it.`;
        throw new BucketError("unavailable", message, { cause });
      },
    );
  const change = async (signal: AbortSignal, request: (signal: AbortSignal) => Promise<void>) => {
    try {
      fence();
    } catch (cause) {
      throw new BucketError("unavailable", messageOf(cause), { cause });
    }
    await send(signal, request);
  };
  return {
    list: (folder, signal) =>
      send(signal, (s) => bucket.list(folder, s), folder === "" ? FULL_LIST_MS : REQUEST_MS),
    read: (key, signal) => send(signal, (s) => bucket.read(key, s)),
    write: (key, value, signal) => change(signal, (s) => bucket.write(key, value, s)),
    delete: (key, signal) => change(signal, (s) => bucket.delete(key, s)),
    abortUploads: (folder, signal) => change(signal, (s) => bucket.abortUploads(folder, s)),
    streamerEnv: (task) => bucket.streamerEnv(task),
    close: () => bucket.close(),
  };
}
