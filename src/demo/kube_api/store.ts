/**
 * In-memory storage with resource versions and a change log, in place of etcd.
 *
 * @module
 */
import { ApiError } from "./errors.ts";
import type { KubeObject } from "./types.ts";

/** Identifies an object within a collection. */
export interface Key {
  readonly namespace?: string | undefined;
  readonly name: string;
}

/** One write. `before` is undefined for a create, and `after` is undefined for a delete. */
export interface Change {
  readonly version: number;
  readonly collection: string;
  readonly key: string;
  readonly before: KubeObject | undefined;
  readonly after: KubeObject | undefined;
}

/** Stores objects by collection, namespace and name. */
export class Store {
  readonly #collections = new Map<string, Map<string, KubeObject>>();
  readonly #history: Change[] = [];
  readonly #listeners = new Set<(change: Change) => void>();
  #version = 0;

  /** @param historyLimit The number of changes to keep for resuming watches and paginated lists. */
  constructor(readonly historyLimit = 10_000) {}

  /** The resource version of the latest write. */
  get version(): number {
    return this.#version;
  }

  /** Returns an object, or `undefined` if it does not exist. */
  get(collection: string, key: Key): KubeObject | undefined {
    return this.#collections.get(collection)?.get(formatKey(key));
  }

  /** Returns the objects that existed at a resource version, sorted by namespace and name. */
  list(collection: string, version = this.#version): KubeObject[] {
    const objects = new Map<string, KubeObject | undefined>(this.#collections.get(collection));
    for (const change of this.changesSince(version).reverse()) {
      if (change.collection === collection) objects.set(change.key, change.before);
    }
    return [...objects.keys()].sort().flatMap((key) => objects.get(key) ?? []);
  }

  /** Stores an object and returns it with its new resource version. */
  put(collection: string, object: KubeObject): KubeObject {
    const stored = { ...object, metadata: { ...object.metadata, resourceVersion: `${this.#version + 1}` } };
    this.#write(collection, formatKey(object.metadata), stored);
    return stored;
  }

  remove(collection: string, key: Key): void {
    this.#write(collection, formatKey(key), undefined);
  }

  /**
   * Returns the changes after a resource version, oldest first.
   *
   * @throws {ApiError} With code 410 if some of the changes are no longer kept.
   */
  changesSince(version: number): Change[] {
    const oldest = this.#version - this.#history.length;
    if (version < oldest) {
      throw new ApiError(410, "Expired", `too old resource version: ${version} (${oldest})`);
    }
    return this.#history.slice(version - oldest);
  }

  /** Calls the listener after every write. Returns a function that unsubscribes. */
  subscribe(listener: (change: Change) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #write(collection: string, key: string, after: KubeObject | undefined): void {
    const objects = this.#collections.get(collection) ?? new Map<string, KubeObject>();
    this.#collections.set(collection, objects);
    const change = { version: ++this.#version, collection, key, before: objects.get(key), after };
    if (after === undefined) objects.delete(key);
    else objects.set(key, after);
    this.#history.push(change);
    if (this.#history.length > this.historyLimit) this.#history.shift();
    for (const listener of this.#listeners) listener(change);
  }
}

function formatKey({ namespace = "", name }: Key): string {
  return `${namespace}/${name}`;
}
