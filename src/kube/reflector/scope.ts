/**
 * Applies lists and watch events to a reflector's cache. Whatever would take an object back in time is first
 * checked with a quorum read (see `rewind.ts`), and never applied.
 *
 * @module
 */
import { isOlder, isOlderVersion, newerOf } from "../../api/resource_version.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { KubeError, type Watched } from "../port.ts";
import type { LoopOptions } from "./options.ts";
import { isRolledBack } from "./rewind.ts";

/** The cached objects of one namespace or of the whole cluster. */
export class ReflectorScope<T extends Watched = ExternalDatabase> {
  readonly #o: LoopOptions<T>;

  constructor(options: LoopOptions<T>) {
    this.#o = options;
  }

  async watched(object: T): Promise<void> {
    const { cluster, rewinds, store } = this.#o;
    const { uid } = object.metadata;
    const known = this.#latest(uid);
    // A watch normally lags behind the handler's writes, so only a newer version can be a sign of a restore.
    if (known && isOlder(known, object) && isRolledBack(object, known)) {
      await rewinds.verify(cluster, [known]);
    } else if (store.deletedAfter(object) === undefined) this.#upsert(object);
  }

  /** Removes a deleted object and notifies the handler. */
  gone(last: T): void {
    if (this.#o.store.delete(last)) this.#o.handler.onGone(last);
  }

  /** Call before requesting a list, which must then be at least as new as everything that is known now. */
  beginList(): ReflectorList<T> {
    const { cluster, rewinds, store, namespace, latest, handler } = this.#o;
    const unlisted = new Map<string, T>();
    for (const { metadata } of store.objects()) {
      if (namespace !== undefined && metadata.namespace !== namespace) continue;
      unlisted.set(metadata.uid, this.#latest(metadata.uid)!);
    }
    const waiting: T[] = [];
    return {
      check: async (listed) => {
        const newer = [...unlisted.values()].filter((o) =>
          isOlderVersion(listed, o.metadata.resourceVersion)
        );
        if (newer.length > 0 && await rewinds.verify(cluster, newer)) throw staleList(newer[0]!);
      },
      upsert: async (object) => {
        const { uid } = object.metadata;
        const known = unlisted.get(uid);
        unlisted.delete(uid);
        if (known !== undefined && isRolledBack(object, known)) {
          await rewinds.verify(cluster, [known]);
          throw staleList(known);
        }
        const deleted = store.deletedAfter(object);
        if (deleted !== undefined && !await rewinds.verifyDeleted(cluster, object, deleted)) return;
        if (!this.#upsert(object)) waiting.push(object);
        // The object exists, but the handler no longer has a version of it. Deliver it again.
        else if (known !== undefined && latest !== undefined && latest(uid) === undefined) {
          handler.onUpsert(object);
        }
      },
      end: () => {
        for (const known of unlisted.values()) this.gone(known);
        // Retry the objects whose name belonged to another cached object, which may have been removed above.
        for (const object of waiting) this.#upsert(object);
      },
    };
  }

  /**
   * Caches an object and notifies the handler. Does nothing and returns false if the cache has a newer object
   * with the same UID or name.
   */
  #upsert(object: T): boolean {
    const change = this.#o.store.put(object);
    if (change.kind !== "upsert") return change.kind === "same";
    if (change.replaced) this.#o.handler.onGone(change.replaced); // the name was reused
    this.#o.handler.onUpsert(object);
    return true;
  }

  /** Prefers the handler's version, because removing the last finalizer does not change the resourceVersion. */
  #latest(uid: string): T | undefined {
    return newerOf(this.#o.latest?.(uid), this.#o.store.get(uid));
  }
}

/** A paginated list in progress. Its methods reject if the list is stale or etcd was restored. */
export interface ReflectorList<T = ExternalDatabase> {
  /** Call with the resourceVersion of the first page. */
  check(listed: string): Promise<void>;
  upsert(object: T): Promise<void>;
  /** Call after the last page. Reports deleted objects. */
  end(): void;
}

function staleList({ metadata: { name, resourceVersion } }: Watched): KubeError {
  return new KubeError(
    "unavailable",
    `The API server returned a stale list, which predates resourceVersion ${resourceVersion} of ${name}`,
  );
}
