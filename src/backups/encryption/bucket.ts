/**
 * Implements {@linkcode Bucket} with an object store and age.
 *
 * @module
 */
import type { ServerSideEncryption } from "../../api/backups.ts";
import type { Clock } from "../../util/clock.ts";
import {
  type Bucket,
  BucketError,
  type Environment,
  type ListedObject,
  MAX_OBJECTS,
  type ObjectList,
} from "../bucket.ts";
import type { Role } from "../role/role.ts";
import { locationOf, roleArnOf } from "../store/location.ts";
import { openObjectStore } from "../store/open.ts";
import type { StreamerConfig } from "../streamer/streamer.ts";
import { openDocument, sealDocument } from "./documents.ts";
import { parseKeys } from "./keys.ts";
import { retryBriefly } from "../store/retry.ts";

/** A writer to the bucket could also exhaust the operator's memory with long keys. */
const MAX_KEY_CHARACTERS = MAX_OBJECTS * 250;

/** The limit on top-level folders. For every new resource, the operator sends one list request per folder. */
const MAX_FOLDERS = 1_000;

/** See `OpenBucket`. */
export async function openEncryptedBucket(
  url: string,
  secret: Readonly<Record<string, string>>,
  encryption: ServerSideEncryption | undefined,
  clock: Clock,
  env: Environment,
): Promise<Bucket> {
  const role = await roleOf(url, secret, clock, env);
  const location = locationOf(url, secret, encryption, role && (() => role.ownKeys()));
  const keys = await parseKeys(secret.ageIdentity);
  const store = await openObjectStore(location, clock, retryBriefly(clock));
  return {
    list: (folder, signal) => collect(store.list(folder, signal)),
    folders: (signal) => collectFolders(store.folders(signal)),
    read: async (key, signal) => openDocument(key, (await store.get(key, signal)).body, keys),
    write: async (key, value, signal) => store.put(key, await sealDocument(key, value, keys), signal),
    delete: (key, signal) => store.delete(key, signal),
    abortUploads: (folder, signal) => store.abortUploads(folder, signal),
    async streamerEnv(task) {
      // With a role, the Job gets temporary keys that open only this backup's dump.
      const ofJob = role ? { ...location, credentials: await role.jobKeys(task) } : location;
      // An upload needs only the public key, so its Job gets no key that decrypts or signs.
      const config: StreamerConfig = task.direction === "upload"
        ? { ...task, location: ofJob, recipient: keys.recipient }
        : { ...task, location: ofJob, identities: keys.identities };
      return { STREAM_CONFIG: JSON.stringify(config) };
    },
    warning: () => role?.warning,
    clockLeadMs: () => store.clockLeadMs?.(),
    close: () => store.close(),
  };
}

/** Only a role loads the client for STS. */
async function roleOf(
  url: string,
  secret: Readonly<Record<string, string>>,
  clock: Clock,
  env: Environment,
): Promise<Role | undefined> {
  const arn = url.startsWith("s3:") ? roleArnOf(secret) : undefined;
  if (arn === undefined) return undefined;
  const { Role } = await import("../role/role.ts");
  return new Role(arn, url, env, clock);
}

async function collect(listed: AsyncIterable<ListedObject>): Promise<ObjectList> {
  const objects: ListedObject[] = [];
  let characters = 0;
  for await (const object of listed) {
    characters += object.key.length;
    if (objects.length === MAX_OBJECTS || characters > MAX_KEY_CHARACTERS) {
      return { objects, isComplete: false };
    }
    objects.push(object);
  }
  return { objects, isComplete: true };
}

async function collectFolders(listed: AsyncIterable<string>): Promise<string[]> {
  const folders: string[] = [];
  for await (const folder of listed) {
    if (folders.push(folder) <= MAX_FOLDERS) continue;
    const message = `The bucket has over ${MAX_FOLDERS} folders directly below spec.backups.url. ` +
      "An administrator must move those that hold no backups to another prefix.";
    throw new BucketError("unavailable", message);
  }
  return folders;
}
