/**
 * Gives a bucket's requests their deadlines, and lets only the leader change it, and only in its cluster's folder.
 *
 * Clusters can share a bucket. A cluster that rehearses a recovery reads production's backups, and must never change
 * them.
 *
 * @module
 */
import { type Bucket, BucketError } from "../../backups/bucket.ts";
import { isClusterFolder } from "../../backups/layout.ts";
import type { Clock } from "../../util/clock.ts";
import { formatDuration } from "../../util/format_duration.ts";
import { messageOf } from "../../util/text.ts";
import { DeadlineError, withDeadline } from "../../util/wait.ts";

/** An actor can be waiting for a request, and does nothing else meanwhile. */
const REQUEST_MS = 15_000;
/** A list of a cluster's whole folder has many pages. */
const FULL_LIST_MS = 120_000;

/** Wraps a bucket. `fence` throws if this process may change nothing. */
export function guardedBucket(bucket: Bucket, cluster: string, clock: Clock, fence: () => void): Bucket {
  if (!isClusterFolder(cluster)) {
    throw new Error("The cluster's ID cannot name a folder. An administrator must set --cluster-id.");
  }
  const requireOwn = (path: string) => {
    const [first, ...rest] = path.split("/");
    if (first !== cluster || rest.includes("..")) throw new Error(`${path} is outside this cluster's folder`);
  };
  const send = <T>(signal: AbortSignal, request: (signal: AbortSignal) => Promise<T>, ms = REQUEST_MS) =>
    withDeadline({ clock, ms, signal, action: "A request to the bucket" }, request).catch(
      (cause: unknown) => {
        if (!(cause instanceof DeadlineError)) throw cause;
        const timeout = formatDuration(ms);
        const message = `The bucket did not respond within ${timeout}. Ask an administrator to check it.`;
        throw new BucketError("unavailable", message, { cause });
      },
    );
  const change = async (
    path: string,
    signal: AbortSignal,
    request: (signal: AbortSignal) => Promise<void>,
  ) => {
    requireOwn(path);
    try {
      fence();
    } catch (cause) {
      throw new BucketError("unavailable", messageOf(cause), { cause });
    }
    await send(signal, request);
  };
  return {
    list: (folder, signal) =>
      send(
        signal,
        (s) => bucket.list(folder, s),
        isClusterFolder(folder.slice(0, -1)) ? FULL_LIST_MS : REQUEST_MS,
      ),
    folders: (signal) => send(signal, (s) => bucket.folders(s)),
    read: (key, signal) => send(signal, (s) => bucket.read(key, s)),
    write: (key, value, signal) => change(key, signal, (s) => bucket.write(key, value, s)),
    delete: (key, signal) => change(key, signal, (s) => bucket.delete(key, s)),
    abortUploads: (folder, signal) => change(folder, signal, (s) => bucket.abortUploads(folder, s)),
    async streamerEnv(task) {
      // A Job's upload does not pass through `write`, so its folder is checked before the Job gets keys.
      if (task.direction === "upload") requireOwn(task.folder);
      return await bucket.streamerEnv(task);
    },
    warning: () => bucket.warning(),
    clockLeadMs: () => bucket.clockLeadMs?.(),
    close: () => bucket.close(),
  };
}
