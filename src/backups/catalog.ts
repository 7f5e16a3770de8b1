/**
 * What a bucket holds. The bucket is the only record of backups, and this is a cache of it.
 *
 * @module
 */
import type * as z from "zod";
import { keyText, type ObjectKey } from "../api/schema.ts";
import { type Bucket, BucketError, type ListedObject } from "./bucket.ts";
import { END_MARKER, FILES, type Folder, placeOf, type Series } from "./layout.ts";
import {
  type Backup,
  endMarkerSchema,
  type Manifest,
  manifestSchema,
  newestFirst,
  trialSchema,
} from "./manifest.ts";

/** How many documents are read at once. */
const CONCURRENT_READS = 8;

/** The documents that the catalog reads, by their file name. */
const SCHEMAS: Readonly<Record<string, z.ZodType>> = {
  [FILES.manifest]: manifestSchema,
  [FILES.trial]: trialSchema,
  [END_MARKER]: endMarkerSchema,
};

/** What the bucket has of one database under one resource name. */
export interface SeriesContents extends Series {
  /** Newest first. */
  readonly backups: readonly Backup[];
  /** The folders whose manifest cannot be read, or whose files do not fit it. */
  readonly unreadable: readonly Folder[];
  /** The folders without a manifest. */
  readonly incomplete: readonly Folder[];
  /** Set if the database was purged, or was about to be. */
  readonly ended: z.infer<typeof endMarkerSchema> | undefined;
}

interface Entry extends ListedObject {
  /** The content of a valid document. */
  readonly value?: unknown;
}

/** The objects of one bucket, as of the last list and this process's changes since. */
export class Catalog {
  /** Whether the whole bucket has been listed. */
  isListed = false;
  /** The length of the last list, including objects that belong to no backup. */
  listedObjects = 0;
  /** The objects of each series, by key. */
  #objects = new Map<string, Map<string, Entry>>();
  /** The changes since the last list began, which that list may lack. `undefined` stands for a deletion. */
  readonly #changes = new Map<string, Entry | undefined>();
  readonly #contents = new Map<string, SeriesContents>();
  /** The series of each `namespace/name`, and of each database key. */
  readonly #index = new Map<string, Set<string>>();

  constructor(readonly bucket: Bucket) {}

  get all(): SeriesContents[] {
    return [...this.#contents.values()];
  }

  /** Returns the series of every database that a resource with this name has had. */
  named(key: ObjectKey): SeriesContents[] {
    return this.#lookUp(keyText(key));
  }

  /** Returns the series of a database, under any name. */
  ofDatabase(databaseKey: string): SeriesContents[] {
    return this.#lookUp(databaseKey);
  }

  /** Returns whether a series has backups, readable or not, and its database was neither purged nor backed up under a later name. */
  isUnended({ ended, backups, unreadable, databaseKey }: SeriesContents): boolean {
    if (ended !== undefined) return false;
    if (backups.length === 0) return unreadable.length > 0;
    return this.ofDatabase(databaseKey).flatMap((each) => each.backups).sort(newestFirst)[0] === backups[0];
  }

  /** Lists the bucket, and reads the documents that have changed. Calls must not overlap. */
  async refresh(signal: AbortSignal): Promise<void> {
    this.#changes.clear();
    const listed = await this.bucket.list("", signal);
    const entries: Entry[] = [];
    const queue = listed.values();
    await Promise.all(Array.from({ length: CONCURRENT_READS }, async () => {
      for (const object of queue) entries.push(...await this.#load(object, signal));
    }));
    signal.throwIfAborted();
    this.#objects = new Map();
    this.#contents.clear();
    this.#index.clear();
    for (const entry of entries) this.#put(entry.key, entry);
    for (const [key, entry] of this.#changes) this.#put(key, entry);
    for (const series of this.#objects.keys()) this.#describe(series);
    this.isListed = true;
    this.listedObjects = listed.length;
  }

  /** Writes a document. `beside` lists other new objects of its series. */
  async write(
    key: string,
    value: unknown,
    signal: AbortSignal,
    beside: readonly ListedObject[] = [],
  ): Promise<void> {
    await this.bucket.write(key, value, signal);
    for (const entry of [...beside, { key, bytes: 0, version: "", value }]) this.#change(entry.key, entry);
  }

  async delete(key: string, signal: AbortSignal): Promise<void> {
    await this.bucket.delete(key, signal);
    this.#change(key, undefined);
  }

  #change(key: string, entry: Entry | undefined): void {
    this.#changes.set(key, entry);
    const series = this.#put(key, entry);
    if (series !== undefined) this.#describe(series);
  }

  #put(key: string, entry: Entry | undefined): string | undefined {
    const series = placeOf(key)?.series;
    if (series === undefined) return undefined;
    const objects = this.#objects.get(series) ?? new Map<string, Entry>();
    if (entry === undefined) objects.delete(key);
    else objects.set(key, entry);
    this.#objects.set(series, objects);
    return series;
  }

  async #load(object: ListedObject, signal: AbortSignal): Promise<Entry[]> {
    const { key, version } = object;
    const place = placeOf(key);
    if (place === undefined) return [];
    const known = this.#objects.get(place.series)?.get(key);
    if (known?.version === version) return [known];
    const schema = SCHEMAS[key.slice(key.lastIndexOf("/") + 1)];
    if (schema === undefined) return [object];
    try {
      return [{ ...object, value: schema.safeParse(await this.bucket.read(key, signal)).data }];
    } catch (error) {
      if (!(error instanceof BucketError) || error.kind === "unavailable") throw error;
      return error.kind === "absent" ? [] : [object];
    }
  }

  #describe(series: string): void {
    const contents = contentsOf(this.#objects.get(series) ?? new Map());
    if (contents === undefined) return void this.#contents.delete(series);
    this.#contents.set(series, contents);
    for (const key of [keyText(contents), contents.databaseKey]) {
      this.#index.set(key, (this.#index.get(key) ?? new Set<string>()).add(series));
    }
  }

  #lookUp(key: string): SeriesContents[] {
    return [...this.#index.get(key) ?? []].flatMap((series) => this.#contents.get(series) ?? []);
  }
}

/** Sorts the objects of one series into backups and the rest. */
function contentsOf(objects: ReadonlyMap<string, Entry>): SeriesContents | undefined {
  const places = [...objects.keys()].sort().flatMap((key) => placeOf(key) ?? []);
  if (places[0] === undefined) return undefined;
  const { series, namespace, name, databaseKey } = places[0];
  const folders = new Map(
    places.filter((place): place is Folder => "folder" in place).map((place) => [place.id, place]),
  );
  const [backups, unreadable, incomplete]: [Backup[], Folder[], Folder[]] = [[], [], []];
  for (const folder of folders.values()) {
    const file = (name: keyof typeof FILES) => objects.get(`${folder.folder}/${FILES[name]}`);
    const manifest = file("manifest")?.value as Manifest | undefined;
    if (manifest !== undefined && hasFiles(manifest, file)) {
      backups.push({ ...manifest, ...folder, trial: file("trial")?.value as Backup["trial"] });
    } else (file("manifest") === undefined ? incomplete : unreadable).push(folder);
  }
  backups.sort(newestFirst);
  const ended = objects.get(`${series}/${END_MARKER}`)?.value as SeriesContents["ended"];
  return { series, namespace, name, databaseKey, backups, unreadable, incomplete, ended };
}

/** Returns whether a backup's folder has the files of its manifest, in their full size. */
export function hasFiles(
  { digests }: Pick<Manifest, "digests">,
  file: (name: keyof typeof FILES) => ListedObject | undefined,
): boolean {
  return file("description") !== undefined && file("dump")?.bytes === digests.dump.bytes &&
    file("privileges")?.bytes === digests.privileges.bytes;
}
