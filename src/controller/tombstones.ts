/**
 * Remembers the UIDs of deleted resources. Kubernetes never reuses a UID, so a resource that returns is not
 * new, and may already have a database.
 *
 * @module
 */

/** Maximum number of UIDs to remember. */
const MAX = 10_000;

/** A bounded set of UIDs that evicts the oldest entry. */
export class Tombstones {
  /** The UIDs of deleted resources, oldest first. */
  readonly #uids = new Set<string>();

  /** Records that a resource was deleted. */
  add(uid: string): void {
    this.#uids.add(uid);
    if (this.#uids.size <= MAX) return;
    for (const oldest of this.#uids) {
      this.#uids.delete(oldest);
      return;
    }
  }

  /** Returns whether the resource is recorded as deleted. */
  has(uid: string): boolean {
    return this.#uids.has(uid);
  }

  /** Removes a UID and returns whether it was present. */
  delete(uid: string): boolean {
    return this.#uids.delete(uid);
  }
}
