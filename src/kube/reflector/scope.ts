/**
 * Applies lists and watch events to a reflector's cache. If a list is older than a cached object, a quorum
 * read decides which is correct.
 *
 * @module
 */
import { isOlderVersion, newerOf } from "../../api/resource_version.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import type { Watched } from "../port.ts";
import type { LoopOptions } from "./options.ts";
import { freshnessOf, provesRestore, reread } from "./restore.ts";

/** The cached objects of one namespace or of the whole cluster. */
export class ReflectorScope<T extends Watched = ExternalDatabase> {
  readonly #o: LoopOptions<T>;

  constructor(options: LoopOptions<T>) {
    this.#o = options;
  }

  /** Yields the latest copy of each object, from the cache or the handler. */
  *cached(): Iterable<T> {
    const { store, namespace } = this.#o;
    for (const { metadata } of store.objects()) {
      if (namespace !== undefined && metadata.namespace !== namespace) continue;
      const cached = this.#latest(metadata.uid);
      if (cached !== undefined) yield cached;
    }
  }

  /**
   * Caches an object and notifies the handler. Does nothing and returns false if the cache has a newer object
   * with the same UID or name.
   */
  upsert(object: T): boolean {
    const change = this.#o.store.put(object);
    if (change.kind !== "upsert") return change.kind === "same";
    if (change.replaced) this.#o.onGone(change.replaced); // the name was reused
    this.#o.onUpsert(object);
    return true;
  }

  /** Removes a deleted object and notifies the handler. */
  gone(last: T): void {
    if (this.#o.store.remove(last.metadata.uid)) this.#o.onGone(last);
  }

  /**
   * Starts processing a list at resourceVersion `listed`. If `restored` is true, the list overrides newer
   * cached objects.
   */
  begin(listed: string, restored: boolean): ReflectorList<T> {
    const seen = new Set<string>();
    const waiting: T[] = [];
    const unverified: T[] = [];
    const isForgotten = (uid: string) => this.#o.latest !== undefined && this.#o.latest(uid) === undefined;
    return {
      upsert: (object) => {
        const { uid } = object.metadata;
        seen.add(uid);
        const cached = this.#latest(uid);
        const freshness = freshnessOf(object, listed, cached);
        if (cached === undefined || freshness === "current") {
          if (!this.upsert(object)) waiting.push(object);
          // The object exists, but the handler no longer has a copy of it. Deliver it again.
          else if (cached !== undefined && isForgotten(uid)) this.#o.onUpsert(object);
          // The listed object has a finalizer that the operator already removed. Either the list is stale or
          // an etcd restore undid the removal.
          else if (cached !== undefined && this.#o.predatesFinalization?.(object)) unverified.push(cached);
        } else if (restored || freshness === "restored") this.#restore(object, cached);
        else unverified.push(cached);
      },
      end: async (signal) => {
        for (const cached of [...this.cached()]) {
          if (seen.has(cached.metadata.uid)) continue;
          // A cached object that is newer than the list may have been created after it. Reread it before
          // treating it as deleted.
          if (!restored && isOlderVersion(listed, cached.metadata.resourceVersion)) unverified.push(cached);
          else this.gone(cached);
        }
        for (const cached of unverified) await this.#verify(cached, signal);
        // Retry the objects whose name belonged to another cached object, which may have been removed above.
        for (const object of waiting) this.upsert(object);
        return seen.size;
      },
    };
  }

  /** Rereads an object with a quorum read, to decide whether the list or the cache is correct about it. */
  async #verify(cached: T, signal: AbortSignal): Promise<void> {
    const wasFinalized = this.#o.predatesFinalization?.(cached) === true;
    const object = await reread(this.#o.cluster, cached, signal);
    signal.throwIfAborted();
    if (object === undefined) this.gone(cached);
    // Only an etcd restore can put a finalizer back on an object that is being deleted.
    else if (provesRestore(object, cached) || (wasFinalized && this.#o.predatesFinalization?.(object))) {
      this.#restore(object, cached);
    } else this.upsert(object);
  }

  /** Replaces a cached object with the version that an etcd restore rolled it back to. */
  #restore(object: T, lost: T): void {
    const { log, store, onGone, onUpsert } = this.#o;
    log.log(
      "warn",
      "A resource reverted to an earlier version; the cluster may have been restored from a backup",
      {
        code: "ResourceRestored",
        namespace: object.metadata.namespace,
        name: object.metadata.name,
        uid: object.metadata.uid,
        from: lost.metadata.resourceVersion,
        to: object.metadata.resourceVersion,
      },
    );
    const change = store.put(object, true);
    if (change.kind === "upsert" && change.replaced) onGone(change.replaced);
    onUpsert(object, lost.metadata.resourceVersion);
  }

  #latest(uid: string): T | undefined {
    return newerOf(this.#o.store.get(uid), this.#o.latest?.(uid));
  }
}

/** A paginated list in progress. */
export interface ReflectorList<T = ExternalDatabase> {
  upsert(object: T): void;
  /**
   * Call after the last page. Reports deleted objects, and rereads those for which the list may be outdated.
   * Returns the number of listed objects.
   */
  end(signal: AbortSignal): Promise<number>;
}
