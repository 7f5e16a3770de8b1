/**
 * The *streamer*: the program of a Job that carries a dump between the shared folder and the bucket.
 *
 * The Job's PostgreSQL program, the *peer*, handles a tenant's data, so only the streamer has the keys.
 * `shared_folder.ts` describes how the two programs communicate.
 *
 * @module
 */
import type { ProgramExit } from "../../kube/job_outcome.ts";
import { EXIT_BAD_DATA, EXIT_PEER_FAILED } from "../../kube/jobs_port.ts";
import type { Clock } from "../../util/clock.ts";
import type { Random } from "../../util/random.ts";
import { messageOf } from "../../util/text.ts";
import { BucketError, type StreamTask } from "../bucket.ts";
import { decryptStream, encryptStream } from "../encryption/streams.ts";
import { FILES } from "../layout.ts";
import type { DumpDigests } from "../manifest.ts";
import type { Location } from "../store/location.ts";
import { openObjectStore } from "../store/open.ts";
import { retryThroughOutage } from "../store/retry.ts";
import type { ObjectStore } from "../store/store.ts";
import { PeerError, SharedFolder } from "./shared_folder.ts";

type Upload = Extract<StreamTask, { direction: "upload" }> & { readonly recipient: string };
type Download = Extract<StreamTask, { direction: "download" }> & { readonly identities: readonly string[] };

/** The value of `STREAM_CONFIG`. An upload has no key that decrypts or signs. */
export type StreamerConfig = (Upload | Download) & { readonly location: Location };

/** A dump can be larger than its database, because it holds binary and compressed values as text. */
const MAX_GROWTH = 2;

/** Does the task. The process must then exit, because opening a FIFO cannot be canceled. */
export async function runStreamer(
  config: StreamerConfig,
  folder: string,
  clock: Clock,
  random: Random,
): Promise<ProgramExit> {
  const shared = new SharedFolder(folder, clock);
  const work = async () => {
    const store = await openObjectStore(config.location, clock, retryThroughOutage(clock, random));
    await shared.waitForPeer();
    if (config.direction === "upload") return JSON.stringify(await upload(config, store, shared));
    await download(config, store, shared);
    return "";
  };
  try {
    return { exitCode: 0, message: await Promise.race([work(), shared.watchPeer()]) };
  } catch (error) {
    await shared.mark("failed");
    return exitFor(error);
  }
}

async function upload(task: Upload, store: ObjectStore, shared: SharedFolder): Promise<DumpDigests> {
  const send = async (name: keyof DumpDigests) => {
    // The pipe also ends if `pg_dump` dies. Fail the upload then, so that a partial dump is never stored.
    const requireComplete = new TransformStream<Uint8Array, Uint8Array>({
      flush() {
        if (!shared.has("complete")) throw new PeerError();
      },
    });
    const file = await shared.open(name, "read");
    // The peer must find `failed` by the time that its pipe breaks.
    const plain = file.readable.pipeThrough(requireComplete, { preventCancel: true });
    const [key, maxBytes] = [`${task.folder}/${FILES[name]}`, task.sourceBytes * MAX_GROWTH];
    return await encryptStream(plain, task.recipient, (body) => store.upload(key, body, maxBytes));
  };
  return { dump: await send("dump"), privileges: await send("privileges") };
}

async function download(task: Download, store: ObjectStore, shared: SharedFolder): Promise<void> {
  const receive = async (name: keyof DumpDigests, file: Deno.FsFile) => {
    const key = `${task.folder}/${FILES[name]}`;
    for await (
      const block of await decryptStream(key, await store.get(key), task.digests[name], task.identities)
    ) {
      for (let at = 0; at < block.length;) at += await file.write(block.subarray(at));
    }
  };
  await receive("privileges", await shared.create("privileges"));
  // The FIFO stays open until the process exits, so the peer finds `complete` or `failed` at its end.
  await receive("dump", await shared.open("dump", "write"));
  await shared.mark("complete");
}

function exitFor(error: unknown): ProgramExit {
  // An object store reports the failure of its input as the cause of its own.
  if (error instanceof BucketError && error.cause instanceof PeerError) return exitFor(error.cause);
  if (error instanceof Deno.errors.BrokenPipe) return exitFor(new PeerError());
  const message = messageOf(error);
  if (error instanceof PeerError) return { exitCode: EXIT_PEER_FAILED, message };
  // A missing or damaged object is the backup's fault. An outage says nothing about the backup.
  const isBadData = error instanceof BucketError && error.kind !== "unavailable";
  return { exitCode: isBadData ? EXIT_BAD_DATA : 1, message };
}
