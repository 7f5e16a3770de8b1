/**
 * Implements {@linkcode Bucket} with a store and age.
 *
 * @module
 */
import type { Clock } from "../../util/clock.ts";
import { type Bucket, BucketError, type ListedObject, MAX_OBJECTS } from "../bucket.ts";
import { locationOf } from "../store/location.ts";
import { openStore } from "../store/open.ts";
import type { StreamerConfig } from "../streamer/streamer.ts";
import { openDocument, sealDocument } from "./documents.ts";
import { parseKeys } from "./keys.ts";
import { noRetry } from "../store/retry.ts";

const MAX_KEY_CHARACTERS = MAX_OBJECTS * 200;

/** See `OpenBucket`. */
export async function openEncryptedBucket(
  url: string,
  secret: Readonly<Record<string, string>>,
  clock: Clock,
): Promise<Bucket> {
  const location = locationOf(url, secret);
  const keys = await parseKeys(secret.ageIdentity);
  const store = await openStore(location, clock, noRetry);
  return {
    list: (folder, signal) => collect(store.list(folder, signal)),
    read: async (key, signal) => openDocument(key, (await store.get(key, signal)).body, keys),
    write: async (key, value, signal) => store.put(key, await sealDocument(key, value, keys), signal),
    delete: (key, signal) => store.delete(key, signal),
    abortUploads: (folder, signal) => store.abortUploads(folder, signal),
    streamerEnv(task) {
      const config: StreamerConfig = task.direction === "upload"
        ? { ...task, location, recipient: keys.recipient }
        : { ...task, location, identities: keys.identities };
      return { STREAM_CONFIG: JSON.stringify(config) };
    },
    close: () => store.close(),
  };
}

async function collect(objects: AsyncIterable<ListedObject>): Promise<ListedObject[]> {
  const list: ListedObject[] = [];
  let characters = 0;
  for await (const object of objects) {
    list.push(object);
    characters += object.key.length;
    if (list.length > MAX_OBJECTS || characters > MAX_KEY_CHARACTERS) {
      const message = "The bucket has too many objects below spec.backups.url. " +
        "An administrator must remove some, or give the class a prefix of its own.";
      throw new BucketError("unavailable", message);
    }
  }
  return list;
}
