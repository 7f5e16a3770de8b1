/**
 * Holds the newest version of a resource and detects changes that require a restart of its actor.
 *
 * @module
 */
import { fieldPaths } from "../../api/dropped_fields.ts";
import { isOlder } from "../../api/resource_version.ts";
import type { ExternalDatabase, ExternalDatabaseStatus } from "../../api/schema.ts";
import { LONG_AGO } from "../../util/clock.ts";
import { hasFinalizer, isNew, isTerminating } from "../model/resource.ts";
import { inheritValidation } from "../model/spec.ts";

/** How long dropped fields are reported, in milliseconds. It outlasts the backoff of the operation that wrote them. */
const DROPPED_REPORT_MS = 120_000;

/** An unexpected event that makes the actor's state unreliable, so that the actor must restart. */
export type Discontinuity = "crashed" | "reappeared" | "idChanged" | "finalizerStripped";

/**
 * Where a version of the resource came from. A watch can lag; a read or write returns the API server's current
 * version.
 */
export type VersionSource = "watch" | "read" | "write";

/** The newest version of one resource, and what its earlier versions showed. */
export class ResourceStore {
  /**
   * Whether the resource came from a direct read or write at least once, and not only from a watch that may
   * lag.
   */
  confirmed = false;
  /** If the resource no longer exists, whether a watch, a read or a write revealed that. */
  removed: VersionSource | undefined;
  /** Why the actor must restart, if it must. No mutation is sent until it has restarted. */
  discontinuity: Discontinuity | undefined;
  /**
   * Whether only this process has ever reconciled the resource, so no other process can have sent requests
   * for it.
   */
  seenSinceNew: boolean;
  /**
   * Set if another operator process started work on a resource that this process considered new. Identifies
   * the write that revealed this.
   */
  foreignWrite: { readonly at: number; readonly resourceVersion: string } | undefined;
  /** Whether a database ID has, or may have, appeared in the status. */
  idPublished: boolean;
  /**
   * ID of the database that an earlier operator process was about to delete, from
   * `status.internal.deletingProviderId`.
   */
  readonly inheritedIntent: string | undefined;
  /** Whether the resource is being deleted because its CRD is. */
  crdTerminating = false;
  /** The UID of the resource's namespace. It is read only to decide whether an existing database can be taken over. */
  namespaceUid: string | undefined;
  /** The namespace's labels. They can be outdated, so they only select the classes that a message suggests. */
  namespaceLabels: Readonly<Record<string, string>> | undefined;
  /** The status change that was sent last, until it is known to have succeeded. */
  #pendingChange: ExternalDatabaseStatus | undefined;
  /** The paths of the status fields that an outdated CRD has recently dropped. */
  droppedFields: readonly string[] = [];
  #droppedAt = LONG_AGO;
  /** When this process sent the last write whose response it stored, in monotonic milliseconds. */
  writtenAt = LONG_AGO;

  constructor(public object: ExternalDatabase) {
    this.seenSinceNew = isNew(object);
    this.idPublished = object.status?.providerId !== undefined;
    this.inheritedIntent = object.status?.internal?.deletingProviderId;
  }

  /** Stores a version unless a newer one is stored. Returns whether it did. */
  update(object: ExternalDatabase, source: VersionSource, now: number): boolean {
    const before = this.object;
    const { resourceVersion } = object.metadata;
    if (source !== "watch") this.confirmed = true;
    if (object.status?.providerId !== undefined) this.idPublished = true;

    // A faulty list can make a resource look deleted, so let a later watch event bring it back. Do not do so
    // if a direct read or write showed that the resource is gone.
    if (this.removed === "watch" && source === "watch") this.reappear();
    // This process made the write that `foreignWrite` attributed to another process. The watch event simply
    // arrived before the response.
    if (source === "write" && resourceVersion === this.foreignWrite?.resourceVersion) {
      this.seenSinceNew = true;
      this.foreignWrite = undefined;
    }
    if (isOlder(object, before)) return false;

    inheritValidation(before, object);
    this.object = object;
    this.discontinuity ??= this.#discontinuitySince(before);

    // Provisioning has started, and no response to this process's write says so. Another process may have sent a
    // create, so "not found" is not trusted for a while (see `consistentAt`).
    const started = (hasFinalizer(object) && !hasFinalizer(before)) || (isNew(before) && !isNew(object));
    if (started && this.seenSinceNew && source !== "write") {
      this.seenSinceNew = false;
      this.foreignWrite = { at: now, resourceVersion };
    }
    return true;
  }

  /** Replaces the stored resource with the same version, with the current policies of its class and provider. */
  putWithClass(object: ExternalDatabase): void {
    this.object = object;
  }

  putNamespaceUid(uid: string): void {
    this.namespaceUid = uid;
  }

  putNamespaceLabels(labels: Readonly<Record<string, string>>): void {
    this.namespaceLabels = labels;
  }

  putCrdTerminating(terminating: boolean): void {
    this.crdTerminating = terminating;
  }

  /** Records a status change that is about to be sent, so that its watch event is not taken for someone else's edit. */
  beginStatusWrite(change: ExternalDatabaseStatus): void {
    this.#pendingChange = change;
  }

  /** Records which fields of that change the API server dropped, and forgets earlier ones that it has now stored. */
  endStatusWrite(dropped: readonly string[], now: number): void {
    this.#pendingChange = undefined;
    const missing = this.droppedFields.filter((path) => !fieldPaths(this.object.status).includes(path));
    this.droppedFields = [...new Set([...missing, ...dropped])];
    if (dropped.length > 0) this.#droppedAt = now;
  }

  /** Forgets the dropped fields if none has been written for a while. The CRD may have been upgraded since. */
  expireDroppedFields(now: number): void {
    if (now - this.#droppedAt > DROPPED_REPORT_MS) this.droppedFields = [];
  }

  /** See {@linkcode writtenAt}. */
  markWritten(sentAt: number): void {
    this.writtenAt = sentAt;
  }

  /** Records that a failed write may have put a database ID in the status. */
  markIdPublished(): void {
    this.idPublished = true;
  }

  actorCrashed(): void {
    this.discontinuity ??= "crashed";
  }

  /** Ends a discontinuity. The new actor cannot rely on what this process has seen of the resource. */
  actorRestarted(): void {
    this.discontinuity = undefined;
    this.foreignWrite = undefined;
    this.seenSinceNew = false;
  }

  remove(source: VersionSource): void {
    // A watch event must not replace the proof from a read or a write, or `update` could bring the resource back.
    if (source !== "watch" || this.removed === undefined) this.removed = source;
  }

  /** Records that a resource that appeared to be gone exists. */
  reappear(): void {
    this.removed = undefined;
    this.discontinuity ??= "reappeared";
  }

  #discontinuitySince(before: ExternalDatabase): Discontinuity | undefined {
    const { object } = this;
    if (hasFinalizer(before) && !hasFinalizer(object) && !isTerminating(object)) return "finalizerStripped";

    // Getting the first ID is normal. If an ID was changed or erased, and not by this process, the actor's state may
    // describe another database.
    const id = object.status?.providerId;
    if ((before.status?.providerId ?? id) === id) return undefined;
    const change = this.#pendingChange ?? {};
    return "providerId" in change && change.providerId === id ? undefined : "idChanged";
  }
}
