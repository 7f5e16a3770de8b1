/**
 * Holds the newest copy of a resource and detects changes that require a restart of its actor.
 *
 * @module
 */
import { isOlder } from "../../api/resource_version.ts";
import type { ExternalDatabase, ExternalDatabaseStatus } from "../../api/schema.ts";
import { equal } from "../../util/equal.ts";
import { hasFinalizer, isBlockedBeforeStart, isNew, isTerminating } from "../model/resource.ts";

/** An event after which the actor's state no longer describes the resource. */
export type Discontinuity = "crashed" | "restored" | "reappeared" | "idChanged" | "finalizerStripped";

/** Where a copy came from. A watch can lag; a read or write returns the API server's current copy. */
export type Source = "watch" | "read" | "write";

/** The newest copy of one resource, and what its earlier copies showed. */
export class ResourceStore {
  /** Whether the API server has returned the resource directly. */
  confirmed = false;
  /** How the resource was found to be gone, if it is. */
  removed: Source | undefined;
  /** Set until the actor has restarted. No mutation is sent in the meantime. */
  discontinuity: Discontinuity | undefined;
  /** Number of cluster restores. A response is discarded if its request predates one. */
  restores = 0;
  /** Whether only this process has worked on the resource, so that the operation log is complete. */
  seenSinceNew: boolean;
  /** The first sign that another process has worked on a resource that looked new. */
  foreignWrite: { readonly at: number; readonly resourceVersion: string } | undefined;
  /** Whether a database ID has, or may have, appeared in the status. */
  idPublished: boolean;
  /** The deletion intent that an earlier process recorded. */
  inheritedIntent: string | undefined;
  /** Whether the resource is being deleted because its CRD is. */
  crdTerminating = false;
  /** The last status change sent, and the resulting version if it succeeded. An older CRD can prune its fields. */
  lastWrite: { readonly change: ExternalDatabaseStatus; readonly resourceVersion?: string } | undefined;

  constructor(public object: ExternalDatabase) {
    this.seenSinceNew = isNew(object);
    this.idPublished = object.status?.providerId !== undefined;
    this.inheritedIntent = object.status?.deletingProviderId;
  }

  /** Stores a copy unless a newer one is stored. Returns whether it did. */
  update(object: ExternalDatabase, source: Source, now: number): boolean {
    const before = this.object;
    const { resourceVersion } = object.metadata;
    if (source !== "watch") this.confirmed = true;
    if (object.status?.providerId !== undefined) this.idPublished = true;
    // A stale list can omit a live resource. A watch event cannot overrule a direct read, though.
    if (this.removed === "watch" && source === "watch") this.reappear();
    // The watch can deliver our own write before its response arrives.
    if (source === "write" && resourceVersion === this.foreignWrite?.resourceVersion) {
      this.seenSinceNew = true;
      this.foreignWrite = undefined;
    }
    if (isOlder(object, before)) return false;

    this.object = object;
    this.discontinuity ??= this.#discontinuitySince(before);
    const started = (hasFinalizer(object) && !hasFinalizer(before)) ||
      (hasStarted(object) && !hasStarted(before));
    if (started && this.seenSinceNew && source !== "write") {
      this.seenSinceNew = false;
      this.foreignWrite = { at: now, resourceVersion };
    }
    return true;
  }

  /** Records that the resource no longer exists. */
  remove(source: Source): void {
    if (source !== "watch" || this.removed === undefined) this.removed = source;
  }

  /** Records that a resource that appeared to be gone exists. */
  reappear(): void {
    this.removed = undefined;
    this.discontinuity ??= "reappeared";
  }

  /** Replaces the resource with its copy from a restored cluster, even though that copy is older. */
  restore(object: ExternalDatabase): void {
    this.object = object;
    this.restores++;
    this.discontinuity = "restored";
    this.removed = this.lastWrite = undefined;
    this.inheritedIntent = object.status?.deletingProviderId;
    this.confirmed = false;
  }

  /** Returns whether the status has this value, or would have it if the CRD had not pruned the field. */
  hasWritten(field: keyof ExternalDatabaseStatus, value: unknown): boolean {
    const { lastWrite, object } = this;
    return equal(object.status?.[field], value) ||
      (lastWrite?.resourceVersion === object.metadata.resourceVersion && field in lastWrite.change &&
        equal(lastWrite.change[field], value));
  }

  #discontinuitySince(before: ExternalDatabase): Discontinuity | undefined {
    const { object } = this;
    if (hasFinalizer(before) && !hasFinalizer(object) && !isTerminating(object)) return "finalizerStripped";
    const id = object.status?.providerId;
    if ((before.status?.providerId ?? id) === id) return undefined;
    const { change = {} } = this.lastWrite ?? {};
    return "providerId" in change && change.providerId === id ? undefined : "idChanged";
  }
}

function hasStarted(object: ExternalDatabase): boolean {
  return !isNew(object) && !isBlockedBeforeStart(object);
}
