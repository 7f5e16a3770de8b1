/**
 * Stores Secrets and garbage-collects those whose owners are gone.
 *
 * @module
 */
import { MANAGED_BY, OPERATOR_NAME, PASSWORD_LABEL } from "../../../src/api/constants.ts";
import type { ObjectKey } from "../../../src/api/schema.ts";
import type { Clock } from "../../../src/util/clock.ts";
import { equal } from "../../../src/util/equal.ts";
import { type JsonPatchOperation, KubeError } from "../../../src/kube/port.ts";
import type { NewSecret, StoredSecret } from "../../../src/kube/secrets_port.ts";
import { type ObjectChange, ObjectStore } from "./object_store.ts";
import { apply } from "./patch.ts";

/** A change to a Secret. */
export type SecretChange = ObjectChange<StoredSecret>;

/** Delay of the garbage collector, in milliseconds. */
const COLLECT_MS = 2_000;

/** The Secrets of one cluster. */
export class SecretStore extends ObjectStore<StoredSecret> {
  #uids = 0;

  constructor(clock: Clock, private readonly ownerExists: (uid: string) => boolean) {
    super(clock, "secrets");
  }

  create(secret: NewSecret, by: string): StoredSecret {
    if (this.find(secret.metadata) !== undefined) {
      throw new KubeError("conflict", `secrets "${secret.metadata.name}" already exists`, { status: 409 });
    }
    const metadata = {
      ...secret.metadata,
      uid: `00000000-0000-4000-8000-5${String(++this.#uids).padStart(11, "0")}`,
      resourceVersion: "0",
    };
    const stored = this.put({ ...secret, metadata }, by);
    this.collectLater();
    return stored;
  }

  patch(key: ObjectKey, operations: readonly JsonPatchOperation[], by: string): StoredSecret {
    const before = this.get(key);
    const after = apply(before, operations);
    if (equal(before, after)) return before;
    if (before.immutable === true && !(after.immutable === true && equal(before.data, after.data))) {
      const message = "data: Forbidden: field is immutable when `immutable` is set";
      throw new KubeError("invalid", message, { status: 422 });
    }
    return this.put(after, by);
  }

  /** Edits the data as a user. A value of `undefined` removes the key. */
  edit(key: ObjectKey, data: Readonly<Record<string, string | undefined>>): void {
    const before = this.get(key);
    const merged = Object.entries({ ...before.data, ...data }).filter(([, v]) => v !== undefined);
    this.put(
      { ...before, data: Object.fromEntries(merged) as Record<string, string> },
      "user",
    );
  }

  /** Writes the Secret for a `passwordSecretRef`, as a user. A `value` of `undefined` deletes it. */
  putPassword(key: ObjectKey, value: string | undefined, labeled = true): void {
    if (value === undefined) return this.delete(key, undefined, "user");
    const labels = labeled ? { [PASSWORD_LABEL]: "true" } : {};
    const secret = { type: "Opaque", data: { password: new TextEncoder().encode(value).toBase64() } };
    const before = this.find(key);
    if (before === undefined) this.create({ ...secret, metadata: { ...key, labels } }, "user");
    else this.put({ ...secret, metadata: { ...before.metadata, labels } }, "user");
  }

  delete(key: ObjectKey, uid: string | undefined, by: string): void {
    const before = this.get(key);
    if (uid !== undefined && before.metadata.uid !== uid) {
      throw new KubeError("conflict", "the UID in the precondition differs", { status: 409 });
    }
    this.remove(before, by);
  }

  /** Schedules garbage collection. */
  collectLater(): void {
    if (this.all().every((s) => !this.#isOrphan(s))) return;
    this.clock.setTimeout(() => {
      for (const secret of this.all()) {
        if (this.#isOrphan(secret)) this.delete(secret.metadata, undefined, "collector");
      }
    }, COLLECT_MS);
  }

  #isOrphan({ metadata: { ownerReferences = [] } }: StoredSecret): boolean {
    return ownerReferences.length > 0 && !ownerReferences.some((o) => this.ownerExists(o.uid));
  }

  /** Restores the state at monotonic time `at`. Returns the names of the affected Secrets. */
  restore(at: number, bump: number): readonly string[] {
    const undone = this.rollBack(at, bump);
    this.collectLater();
    return [...new Set(undone.map((c) => c.object.metadata.name))];
  }
}

/** Returns whether a Secret matches the operator's label selector. */
export function isManaged(secret: StoredSecret | undefined): boolean {
  return secret?.metadata.labels?.[MANAGED_BY] === OPERATOR_NAME;
}
