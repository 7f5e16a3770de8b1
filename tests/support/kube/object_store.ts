/**
 * Versioned storage for the objects of one kind, with the history that watches, stale lists and restores need.
 *
 * @module
 */
import { keyText, type ObjectKey } from "../../../src/api/schema.ts";
import { KubeError, type Watched } from "../../../src/kube/port.ts";
import type { Clock } from "../../../src/util/clock.ts";

/** A change to one object. */
export interface ObjectChange<T> {
  readonly rv: number;
  /** Monotonic time in milliseconds. */
  readonly at: number;
  readonly type: "ADDED" | "MODIFIED" | "DELETED";
  /**
   * The object as a watch delivers it. If removing the last finalizer deleted the object, this version still
   * includes that finalizer, as in a real API server.
   */
  readonly object: T;
  readonly before: T | undefined;
  /** If a patch deleted the object by removing its last finalizer, the object with that patch applied. */
  readonly patched?: T | undefined;
  /** Who made the change: `user`, `collector` (the garbage collector), or the name of an operator process. */
  readonly by: string;
}

/** The objects of one kind. */
export class ObjectStore<T extends Watched> {
  readonly #objects = new Map<string, T>();
  readonly #history: ObjectChange<T>[] = [];
  readonly #listeners = new Set<(change: ObjectChange<T>) => void>();
  /** The latest resourceVersion. */
  rv = 100;
  /** Requests for earlier versions fail with 410. */
  compactedTo = 0;

  constructor(protected readonly clock: Clock, readonly plural: string) {}

  find(key: ObjectKey): T | undefined {
    return this.#objects.get(keyText(key));
  }

  /** Like `find`, but throws `notFound`. */
  get(key: ObjectKey): T {
    const object = this.find(key);
    if (object !== undefined) return object;
    throw new KubeError("notFound", `${this.plural} "${key.name}" not found`, { status: 404 });
  }

  byUid(uid: string): T | undefined {
    return this.#objects.values().find((object) => object.metadata.uid === uid);
  }

  all(): T[] {
    return [...this.#objects.values()];
  }

  /** Stores an object under a new resourceVersion, without validation. */
  put(value: T, by: string): T {
    const before = this.find(value.metadata);
    const object = withVersion(value, ++this.rv);
    this.#objects.set(keyText(object.metadata), object);
    this.#publish({ type: before ? "MODIFIED" : "ADDED", object, before, by });
    return object;
  }

  /** Removes an object unconditionally. */
  remove(before: T, by: string, patched?: T): void {
    this.#objects.delete(keyText(before.metadata));
    this.#publish({ type: "DELETED", object: withVersion(before, ++this.rv), before, patched, by });
  }

  /** Calls `listener` on every change. Returns a function that unsubscribes. */
  listen(listener: (change: ObjectChange<T>) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Returns the changes after version `rv`, oldest first. */
  since(rv: number): ObjectChange<T>[] {
    return this.#history.slice(this.#history.findLastIndex((change) => change.rv <= rv) + 1);
  }

  /** Returns the objects as they were at version `rv`. */
  asOf(rv: number): T[] {
    if (rv === this.rv) return this.all();
    const objects = new Map<string, T>();
    for (const { rv: version, type, object } of this.#history) {
      if (version > rv) break;
      if (type === "DELETED") objects.delete(keyText(object.metadata));
      else objects.set(keyText(object.metadata), object);
    }
    return [...objects.values()];
  }

  /** Returns the version at monotonic time `at`, or the oldest version that is not compacted. */
  versionAt(at: number): number {
    const next = this.#history[this.#history.findLastIndex((change) => change.at <= at) + 1];
    return Math.max(next ? next.rv - 1 : this.rv, this.compactedTo);
  }

  compact(): void {
    this.compactedTo = this.rv;
  }

  /**
   * Rolls the store back to monotonic time `at`, like an etcd restore, and then advances the resourceVersion
   * by `bump`, like `etcdutl --bump-revision`. Returns the changes that were undone.
   */
  protected rollBack(at: number, bump: number): ObjectChange<T>[] {
    const rv = this.versionAt(at);
    const undone = this.since(rv);
    const objects = this.asOf(rv);
    this.#objects.clear();
    for (const object of objects) this.#objects.set(keyText(object.metadata), object);
    this.#history.length -= undone.length;
    this.rv = rv + bump;
    if (bump > 0) this.compact();
    return undone;
  }

  #publish(fields: Omit<ObjectChange<T>, "rv" | "at">): void {
    const change = { rv: this.rv, at: this.clock.monotonic(), ...fields };
    this.#history.push(change);
    for (const listener of this.#listeners) listener(change);
  }
}

/** Applies a selector to a change. An object that starts or stops matching appears as added or deleted. */
export function selectChange<T extends Watched>(
  change: ObjectChange<T>,
  selects: (object: T) => boolean,
): ObjectChange<T> | undefined {
  const { before, object, type, rv } = change;
  const matched = before !== undefined && selects(before);
  if (type !== "DELETED" && selects(object)) return { ...change, type: matched ? "MODIFIED" : "ADDED" };
  return matched ? { ...change, type: "DELETED", object: withVersion(before, rv) } : undefined;
}

function withVersion<T extends Watched>(object: T, rv: number): T {
  return { ...object, metadata: { ...object.metadata, resourceVersion: String(rv) } };
}
