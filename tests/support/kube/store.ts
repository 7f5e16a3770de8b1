/**
 * Stores ExternalDatabases with the API server's rules for generations, finalizers, the status subresource
 * and CRD deletion.
 *
 * @module
 */
import { API_VERSION, KIND } from "../../../src/api/constants.ts";
import {
  type ExternalDatabase,
  type ExternalDatabaseSpec,
  type ExternalDatabaseStatus,
  type ObjectKey,
  type ObjectMeta,
} from "../../../src/api/schema.ts";
import { type Clock, rfc3339 } from "../../../src/util/clock.ts";
import { equal } from "../../../src/util/equal.ts";
import { type CrdState, type JsonPatchOperation, KubeError } from "../../../src/kube/port.ts";
import { type ObjectChange, ObjectStore } from "./object_store.ts";
import { apply, withoutEmpty } from "./patch.ts";

/** A change to an ExternalDatabase. */
export type Change = ObjectChange<ExternalDatabase>;

const USER = "user";

/** The ExternalDatabases of one cluster. Methods throw the errors that the API server returns. */
export class KubeStore extends ObjectStore<ExternalDatabase> {
  /** UIDs of objects for which `startRacingDelete` was called and that have not been removed yet. */
  readonly #racingDeletes = new Set<string>();
  #uids: number;
  #crd: CrdState = "established";

  /** Use different values of `firstUid` to give two clusters distinct UIDs. */
  constructor(clock: Clock, firstUid = 0) {
    super(clock, "externaldatabases.crd.my.domain");
    this.#uids = firstUid;
  }

  get crd(): CrdState {
    return this.#crd;
  }

  /** Throws `notFound` if the object or the CRD is missing. */
  override get(key: ObjectKey): ExternalDatabase {
    this.requireCrd();
    return super.get(key);
  }

  /** Throws `notFound` while the CRD is missing. */
  requireCrd(): void {
    if (this.#crd !== "missing") return;
    throw new KubeError("notFound", "the server could not find the requested resource", { status: 404 });
  }

  create(key: ObjectKey, spec: ExternalDatabaseSpec, more: Partial<ObjectMeta> = {}): ExternalDatabase {
    if (this.#crd !== "established") throw new KubeError("forbidden", "the CRD is not established");
    if (this.find(key) !== undefined) {
      throw new KubeError("conflict", `${key.name} exists`, { status: 409 });
    }
    const uid = `00000000-0000-4000-8000-${String(++this.#uids).padStart(12, "0")}`;
    const metadata = withoutEmpty({
      ...more,
      namespace: key.namespace,
      name: key.name,
      uid,
      generation: 1,
      resourceVersion: "0",
      creationTimestamp: rfc3339(this.clock.now()),
    });
    const object = { apiVersion: API_VERSION, kind: KIND, metadata, spec, status: { observedGeneration: 0 } };
    return this.put(object, USER);
  }

  edit(key: ObjectKey, change: Partial<ExternalDatabaseSpec>): ExternalDatabase {
    const before = this.get(key);
    const spec = Object.fromEntries(
      Object.entries({ ...before.spec, ...change }).filter(([, v]) => v !== undefined),
    ) as unknown as ExternalDatabaseSpec;
    return this.#update(before, { ...before, spec }, USER);
  }

  /** Stores an unvalidated spec, as an older CRD could have. */
  replaceSpec(key: ObjectKey, spec: unknown): ExternalDatabase {
    const before = this.get(key);
    return this.#update(before, { ...before, spec: spec as ExternalDatabaseSpec }, USER);
  }

  meta(key: ObjectKey, change: Partial<ObjectMeta>): ExternalDatabase {
    const before = this.get(key);
    return this.#update(before, { ...before, metadata: { ...before.metadata, ...change } }, USER);
  }

  annotate(key: ObjectKey, annotations: Readonly<Record<string, string>>): ExternalDatabase {
    const { metadata } = this.get(key);
    return this.meta(key, { annotations: { ...metadata.annotations, ...annotations } });
  }

  setStatus(key: ObjectKey, status: ExternalDatabaseStatus): ExternalDatabase {
    const before = this.get(key);
    return this.#update(before, { ...before, status }, USER);
  }

  delete(key: ObjectKey): void {
    this.#delete(this.get(key));
  }

  /**
   * Starts a DELETE that overlaps with the patch that adds the object's first finalizer. A real API server
   * checks for finalizers only when the DELETE starts, so it removes the object even though the patch
   * succeeds.
   */
  startRacingDelete(key: ObjectKey): void {
    const { metadata } = this.get(key);
    if (metadata.finalizers?.length) this.delete(key);
    else this.#racingDeletes.add(metadata.uid);
  }

  /**
   * Removes the object passed to `startRacingDelete`, unless a finalizer patch already triggered its removal.
   */
  finishRacingDelete(key: ObjectKey): void {
    const object = this.find(key);
    if (object !== undefined && this.#racingDeletes.delete(object.metadata.uid)) this.vanish(key);
  }

  /** Removes an object regardless of its finalizers. */
  vanish(key: ObjectKey): void {
    this.remove(this.get(key), USER);
  }

  /** Deletes the CRD and all objects. The CRD is terminating until the last object is gone. */
  deleteCrd(): void {
    if (this.#crd !== "established") return;
    this.#crd = "terminating";
    for (const object of this.all()) this.#delete(object);
    this.#afterRemoval();
  }

  /** Reinstalls a missing CRD. */
  installCrd(): void {
    if (this.#crd === "missing") this.#crd = "established";
  }

  /** Restores the state at monotonic time `at`. Returns the UIDs of the affected objects. */
  restore(at: number, bump: number): readonly string[] {
    return [...new Set(this.rollBack(at, bump).map((c) => c.object.metadata.uid))];
  }

  patch(key: ObjectKey, operations: readonly JsonPatchOperation[], by: string): ExternalDatabase {
    const before = this.get(key);
    const after = apply({ ...before, status: before.status ?? {} }, operations);
    return this.#update(before, { ...after, status: before.status }, by);
  }

  patchStatus(key: ObjectKey, operations: readonly JsonPatchOperation[], by: string): ExternalDatabase {
    const before = this.get(key);
    const after = apply({ ...before, status: before.status ?? {} }, operations);
    return this.#update(before, { ...before, status: after.status }, by);
  }

  #delete(before: ExternalDatabase): void {
    if (!before.metadata.finalizers?.length) return this.remove(before, USER);
    if (before.metadata.deletionTimestamp !== undefined) return;
    const metadata = {
      ...before.metadata,
      generation: before.metadata.generation + 1,
      deletionTimestamp: rfc3339(this.clock.now()),
    };
    this.put({ ...before, metadata }, USER);
  }

  #update(before: ExternalDatabase, after: ExternalDatabase, by: string): ExternalDatabase {
    const { metadata: was } = before;
    const { metadata: is } = after;
    const added = (is.finalizers ?? []).filter((f) => !was.finalizers?.includes(f));
    if (was.deletionTimestamp !== undefined && added.length > 0) {
      throw new KubeError("invalid", "no new finalizers can be added if the object is being deleted", {
        status: 422,
      });
    }
    const sameSpec = equal(before.spec, after.spec);
    const next: ExternalDatabase = {
      ...after,
      // Reuse an unchanged spec object, because some caches look it up by identity.
      spec: sameSpec ? before.spec : after.spec,
      metadata: withoutEmpty({
        ...is,
        uid: was.uid,
        generation: was.generation + (sameSpec ? 0 : 1),
        resourceVersion: was.resourceVersion,
      }),
    };
    if (equal(next, before)) return before;
    if (was.deletionTimestamp !== undefined && !next.metadata.finalizers?.length) {
      this.remove(before, by, next);
      return next;
    }
    const stored = this.put(next, by);
    if (stored.metadata.finalizers?.length) this.finishRacingDelete(stored.metadata);
    return stored;
  }

  override remove(before: ExternalDatabase, by: string, patched?: ExternalDatabase): void {
    super.remove(before, by, patched);
    this.#afterRemoval();
  }

  #afterRemoval(): void {
    if (this.#crd === "terminating" && this.all().length === 0) this.#crd = "missing";
  }
}
