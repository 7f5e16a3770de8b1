/**
 * Chooses the object store for a location.
 *
 * @module
 */
import type { Clock } from "../../util/clock.ts";
import { FolderStore } from "./folder.ts";
import type { Location } from "./location.ts";
import type { ObjectStore } from "./store.ts";
import type { Retry } from "./retry.ts";

/** Opens an object store. Only S3 loads the AWS SDK. */
export async function openObjectStore(location: Location, clock: Clock, retry: Retry): Promise<ObjectStore> {
  if (location.kind === "folder") return new FolderStore(location.path);
  const { S3Store } = await import("./s3.ts");
  return new S3Store(location, clock, retry);
}
