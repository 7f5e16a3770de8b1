/**
 * What a bucket holds. The bucket is the only record of backups, and this is a cache of it.
 *
 * A list tells which series have backups. Their documents are read on request, and kept.
 *
 * The *trusted* folders are this cluster's and those of `previousClusters`. Other clusters' backups are never restored,
 * so only a summary of each series is kept. A list of a huge folder is cut short, and then proves nothing to be absent.
 *
 * @module
 */
import type { ObjectKey } from "../api/schema.ts";
import { type Bucket, BucketError, type ListedObject, MAX_OBJECTS } from "./bucket.ts";
import { FILES, isClusterFolder, placeOf, type Series } from "./layout.ts";
import { type Entry, Listing, type Tick } from "./listing.ts";
import { FORMAT, hasNewerFormat, schemaOf } from "./manifest.ts";
import { contentsOf, isTrusted, type Origin, type SeriesContents, summaryOf } from "./series.ts";

/** How many documents one call reads at once. */
const CONCURRENT_READS = 8;

/** The value of a `since` parameter that accepts a cached list of any age. */
export const ANY_LIST = 0;

/** Which documents of a series to read. See {@linkcode summaryOf}. */
export type Depth = "summary" | "all";

/** The result of the last list of a folder. */
interface FolderList {
  readonly startTick: Tick;
  readonly isComplete: boolean;
  /** The number of objects that the catalog does not hold. */
  readonly ignored: number;
}

/**
 * The objects of one bucket. A parameter `since` is a result of {@linkcode BackupCatalog.tick}: a folder whose last list began
 * after that is not listed again. Requests reject with a {@linkcode BucketError}, and keep what they have learned.
 */
export class BackupCatalog {
  /** Whether the folders of this cluster and the previous ones have been listed. */
  isListed = false;
  /** Whether every cluster's folder has been listed to its end. */
  isFullyListed = false;
  /** The folders that may be a cluster's, except for the previous ones. Unset unless their last list succeeded. */
  folders: readonly string[] | undefined;
  /** The clusters' folders whose last list failed, or did not reach the end. */
  unlistable: readonly string[] = [];
  readonly #trusted: readonly string[];
  #others = { clusters: [] as readonly string[], startTick: ANY_LIST };
  /** By database key. */
  readonly #contents = new Map<string, SeriesContents[]>();
  readonly #listing = new Listing((databaseKey) => this.#contents.delete(databaseKey));
  /** The last list of each folder. A key is `CLUSTER/` or `CLUSTER/NAMESPACE/NAME/`. */
  readonly #lists = new Map<string, FolderList>();
  /** The `CLUSTER/NAMESPACE/NAME/` folders that must be listed again, each with its origin. */
  readonly #stale = new Map<string, Origin>();

  constructor(readonly bucket: Bucket, readonly cluster: string, previousClusters: readonly string[]) {
    this.#trusted = [...new Set([cluster, ...previousClusters.filter(isClusterFolder)])];
  }

  tick(): Tick {
    return this.#listing.tick();
  }

  get all(): SeriesContents[] {
    const keys = new Set(this.#listing.below("").map(({ place }) => place.databaseKey));
    return [...keys].flatMap((key) => this.ofDatabase(key));
  }

  /** Returns the series of every database that a resource with this name has had. */
  named(key: ObjectKey): SeriesContents[] {
    return this.#listing.named(key).flatMap(({ place }) =>
      this.ofDatabase(place.databaseKey).filter(({ series }) => series === place.series)
    );
  }

  /** Returns the series of a database, under any name. */
  ofDatabase(databaseKey: string): readonly SeriesContents[] {
    const contents = this.#contents.get(databaseKey) ??
      contentsOf(this.#listing.ofDatabase(databaseKey), (cluster) => this.#originOf(cluster));
    if (contents.length > 0) this.#contents.set(databaseKey, contents);
    return contents;
  }

  /** Returns the trusted series of a namespace that have a backup with this ID, whether it has been read or not. */
  withBackup(namespace: string, id: string): SeriesContents[] {
    return this.all.filter((each) =>
      isTrusted(each) && each.namespace === namespace && this.has(each, `${id}/${FILES.manifest}`)
    );
  }

  /** Returns whether a series has an object at a relative path. */
  has(series: Series, path: string): boolean {
    return this.objectsOf(series).has(`${series.series}/${path}`);
  }

  objectsOf(series: Series): ReadonlyMap<string, Entry> {
    return this.#listing.objectsOf(series);
  }

  /** Counts the objects in this cluster's folder, including those that belong to no backup. */
  countOwnObjects(): number {
    const { isComplete = true, ignored = 0 } = this.#lists.get(`${this.cluster}/`) ?? {};
    return isComplete ? ignored + this.#countHeld("own") : Infinity;
  }

  /**
   * Returns whether the folders for a resource's name have been listed, for this cluster and the previous
   * ones. A truncated list of a cluster's folder does not count, because it may have ended before that name.
   */
  isNameListed(key: ObjectKey): boolean {
    return this.#trusted.every((cluster) => this.#isNameListedIn(cluster, key, ANY_LIST));
  }

  /** Lists the folders of this cluster and the previous ones, and those that were marked as stale. */
  async listTrusted(since: Tick, signal: AbortSignal): Promise<void> {
    for (const cluster of this.#trusted) await this.#listCluster(cluster, since, signal);
    this.isListed = true;
    for (const [folder, origin] of [...this.#stale]) if (origin !== "other") await this.#list(folder, signal);
  }

  /** Lists the folders of all other clusters, as far as they fit in memory. One that fails does not stop the others. */
  async listOthers(since: Tick, signal: AbortSignal): Promise<void> {
    const found = await this.#otherClusters(since, signal).catch((error: unknown) => {
      this.folders = undefined;
      throw error;
    });

    const failures = new Map<string, unknown>();
    // Also list the cached clusters that were not found, so that a removed folder leaves the cache.
    const held = this.#listing.below("").map(({ place }) => place.cluster);
    for (const cluster of new Set([...held, ...found])) {
      if (held.includes(cluster) || this.#countHeld("other") < MAX_OBJECTS) {
        await this.#listCluster(cluster, since, signal).catch((error: unknown) =>
          failures.set(cluster, error)
        );
      }
    }
    for (const [folder, origin] of [...this.#stale]) {
      const cluster = folder.split("/")[0]!;
      if (origin !== "other" || failures.has(cluster)) continue;
      await this.#list(folder, signal).catch((error: unknown) => failures.set(cluster, error));
    }

    const partial = [...this.#trusted, ...found].filter((each) => !this.#lists.get(`${each}/`)?.isComplete);
    this.folders = [this.cluster, ...found];
    this.unlistable = [...new Set([...partial, ...failures.keys()])];
    this.isFullyListed = partial.length === 0;
    if (failures.size > 0) throw [...failures.values()][0];
  }

  /** Lists the series of one name. */
  async listName(
    key: ObjectKey,
    clusters: "trusted" | "all",
    since: Tick,
    signal: AbortSignal,
  ): Promise<void> {
    const others = clusters === "all" ? await this.#otherClusters(since, signal) : [];
    for (const cluster of [...this.#trusted, ...others]) {
      await this.#orStale({ ...key, cluster }, () => this.#listNameIn(cluster, key, since, signal));
    }
  }

  /** Marks a resource's folder to be listed again by {@linkcode listTrusted} or {@linkcode listOthers}. */
  markStale(place: ObjectKey & Pick<Series, "cluster">): void {
    this.#stale.set(nameFolder(place.cluster, place), this.#originOf(place.cluster));
  }

  isRead(series: readonly Series[], depth: Depth): boolean {
    return series.every((each) => this.#unread(each, depth).length === 0);
  }

  /** Reads the documents of these series that are new or have changed. */
  async readSeries(series: readonly Series[], depth: Depth, signal: AbortSignal): Promise<void> {
    const queue = series.flatMap((place) => this.#unread(place, depth).map((entry) => ({ place, entry })))
      .values();
    const results = await Promise.allSettled(Array.from({ length: CONCURRENT_READS }, async () => {
      for (const { place, entry } of queue) await this.#load(place, entry, signal);
    }));
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }

  /** Reads a document from the bucket, and not from the cache. One in a newer format is `unreadable`. */
  async read(key: string, signal: AbortSignal): Promise<unknown> {
    const document = await this.#orStale(placeOf(key), () => this.bucket.read(key, signal));
    if (!hasNewerFormat(document)) return document;
    // Remember the format, so that the document is neither overwritten nor removed.
    const entry = this.#entry(key);
    if (entry !== undefined) this.#listing.set(key, { ...entry, value: undefined, isNewer: true });
    throw newerFormat(key);
  }

  /** Returns whether a listed document has a newer format. It reads the document unless that is known. */
  async isNewer(key: string, signal: AbortSignal): Promise<boolean> {
    const entry = this.#entry(key);
    if (entry === undefined) return false;
    // Only documents with a schema are cached. Any other, such as a description, is never marked as unread.
    const isKnown = entry.isNewer || (schemaOf(key) !== undefined && !entry.isUnread);
    if (!isKnown) await this.#load(placeOf(key)!, entry, signal);
    return this.#entry(key)?.isNewer === true;
  }

  /** Writes a document, unless that would replace one in a newer format. `beside` lists other new objects of its series. */
  async write(
    key: string,
    fields: object,
    signal: AbortSignal,
    beside: readonly ListedObject[] = [],
  ): Promise<void> {
    if (await this.isNewer(key, signal)) throw newerFormat(key);
    const value = { format: FORMAT, ...fields };
    await this.#orStale(placeOf(key), () => this.bucket.write(key, value, signal));
    // The object's version is unknown, so the document is read again after the next list.
    const written = { key, bytes: 0, version: "", value: schemaOf(key) && value };
    for (const entry of [...beside, written]) this.#listing.change(entry.key, entry);
  }

  async delete(key: string, signal: AbortSignal): Promise<void> {
    await this.#orStale(placeOf(key), () => this.bucket.delete(key, signal));
    this.#listing.change(key, undefined);
  }

  #entry(key: string): Entry | undefined {
    const place = placeOf(key);
    return place && this.objectsOf(place).get(key);
  }

  #originOf(cluster: string): Origin {
    if (cluster === this.cluster) return "own";
    return this.#trusted.includes(cluster) ? "previous" : "other";
  }

  #countHeld(origin: Origin): number {
    return this.#listing.below("").filter(({ place }) => this.#originOf(place.cluster) === origin)
      .reduce((sum, { objects }) => sum + objects.size, 0);
  }

  /**
   * Runs a request, and marks the folder as stale if it fails. A failed write or delete may still have taken
   * effect, and a failed read can mean that the object is missing or damaged.
   */
  async #orStale<T>(
    place: ObjectKey & Pick<Series, "cluster"> | undefined,
    request: () => Promise<T>,
  ): Promise<T> {
    try {
      return await request();
    } catch (error) {
      if (place !== undefined) this.markStale(place);
      throw error;
    }
  }

  async #otherClusters(since: Tick, signal: AbortSignal): Promise<readonly string[]> {
    if (this.#others.startTick > since) return this.#others.clusters;
    const startTick = this.tick();
    // If this request fails, the next call repeats it, whatever its `since`.
    this.#others = { clusters: [], startTick: ANY_LIST };
    const folders = await this.bucket.folders(signal);
    const clusters = folders.filter((each) => isClusterFolder(each) && this.#originOf(each) === "other");
    this.#others = { clusters, startTick };
    return clusters;
  }

  async #listCluster(cluster: string, since: Tick, signal: AbortSignal): Promise<void> {
    const folder = `${cluster}/`;
    if ((this.#lists.get(folder)?.startTick ?? ANY_LIST) > since) return;
    const { startTick, isComplete } = await this.#list(folder, signal);
    if (!isComplete) return;
    // A complete list of the cluster supersedes the earlier lists of single names.
    for (const [each, list] of this.#lists) {
      if (each.startsWith(folder) && list.startTick < startTick) this.#lists.delete(each);
    }
  }

  #isNameListedIn(cluster: string, key: ObjectKey, since: Tick): boolean {
    return [`${cluster}/`, nameFolder(cluster, key)].map((folder) => this.#lists.get(folder))
      .some((list) => list?.isComplete && list.startTick > since);
  }

  async #listNameIn(cluster: string, key: ObjectKey, since: Tick, signal: AbortSignal): Promise<void> {
    if (this.#isNameListedIn(cluster, key, since)) return;
    const folder = nameFolder(cluster, key);
    if ((await this.#list(folder, signal)).isComplete) return;
    throw new BucketError(
      "unavailable",
      `The folder ${folder} has too many objects. An administrator must remove some.`,
    );
  }

  async #list(folder: string, signal: AbortSignal): Promise<FolderList> {
    using list = this.#listing.beginList();
    const { objects, isComplete } = await this.bucket.list(folder, signal);
    signal.throwIfAborted();

    const groups = Map.groupBy(objects, ({ key }) => placeOf(key)?.series);
    const result = { startTick: list.startTick, isComplete, ignored: groups.get(undefined)?.length ?? 0 };
    groups.delete(undefined);
    // The list may have ended in the middle of its last series.
    if (!isComplete) groups.delete([...groups.keys()].at(-1));
    for (const group of groups.values()) {
      const place = placeOf(group[0]!.key)!;
      this.#listing.replace(
        place,
        this.#originOf(place.cluster) === "other" ? summaryOf(group) : group,
        list,
      );
    }

    // Forget the series that have left the bucket. Only a complete list shows that.
    for (const { place } of isComplete ? this.#listing.below(folder) : []) {
      if (!groups.has(place.series)) this.#listing.replace(place, [], list);
    }

    this.#lists.set(folder, result);
    this.#stale.delete(folder);
    return result;
  }

  #unread(series: Series, depth: Depth): Entry[] {
    const objects = [...this.objectsOf(series).values()];
    return (depth === "all" ? objects : summaryOf(objects)).filter(({ isUnread }) => isUnread);
  }

  async #load(series: Series, entry: Entry, signal: AbortSignal): Promise<void> {
    const { key, bytes, version, writtenAt } = entry;
    const listed = { key, bytes, version, writtenAt };
    let found: Entry | undefined;
    try {
      const document = await this.bucket.read(key, signal);
      found = hasNewerFormat(document)
        ? { ...listed, isNewer: true }
        : { ...listed, value: schemaOf(key)?.safeParse(document).data };
    } catch (error) {
      if (!(error instanceof BucketError) || error.kind === "unavailable") throw error;
      // If the object has been deleted, drop it from the cache. If it is only unreadable, keep it, so that a damaged
      // backup is not mistaken for no backup.
      if (error.kind === "unreadable") found = listed;
    }
    // A list or a write may have replaced the entry during the read.
    if (this.objectsOf(series).get(key) === entry) this.#listing.set(key, found);
  }
}

function newerFormat(key: string): BucketError {
  const message =
    `A newer operator wrote ${key} in a later format. Ask an administrator to upgrade the operator.`;
  return new BucketError("unreadable", message);
}

function nameFolder(cluster: string, { namespace, name }: ObjectKey): string {
  return `${cluster}/${namespace}/${name}/`;
}
