/**
 * Serves classes and their credential Secrets. Tests call the synchronous methods to act as a user.
 *
 * @module
 */

import type { ClassSpec, ExternalDatabaseClass } from "../../../src/api/class_schema.ts";
import { INSTANCE_LABEL, IS_DEFAULT_CLASS } from "../../../src/api/constants.ts";
import { keyText, type ObjectKey } from "../../../src/api/schema.ts";
import { noBuckets } from "../../../src/backups/open_bucket.ts";
import { type Clock, rfc3339 } from "../../../src/util/clock.ts";
import { sleep } from "../../../src/util/wait.ts";
import type { ClassesPort } from "../../../src/kube/class_port.ts";
import { KubeError, type Source } from "../../../src/kube/port.ts";
import type { StoredSecret } from "../../../src/kube/secrets_port.ts";

import { FakeKube } from "./api.ts";
import { type ObjectChange, ObjectStore } from "./object_store.ts";
import { apply, withoutEmpty } from "./patch.ts";
import { KubeStore } from "./store.ts";
import type { ClassesDeps } from "../../../src/controller/classes/runtime.ts";

const LATENCY_MS = 5;

function notInstalled(): never {
  throw new KubeError("notFound", "The class CRD is not installed");
}

/** The classes of a cluster that lacks their CRD, so that only the shorthand class exists. */
export const NO_CLASS_CRD: ClassesDeps = {
  port: {
    classes: { get: notInstalled, list: notInstalled, watch: notInstalled },
    patch: notInstalled,
    patchStatus: notInstalled,
    secret: notInstalled,
  },
  createProvider: notInstalled,
  ownNamespace: "operator",
  openBucket: noBuckets,
};

/** The classes of one cluster. */
export class FakeClasses implements ClassesPort {
  readonly #classes: ObjectStore<ExternalDatabaseClass>;
  readonly #api: FakeKube;
  readonly classes: Source<ExternalDatabaseClass>;
  /** While set, reads of classes fail with this error. */
  fault: KubeError | undefined;
  /** The class name of each status patch. */
  readonly writes: string[] = [];
  /** The Secrets that the operator watches, as `namespace/name`. */
  readonly watchedSecrets: string[] = [];
  #uids = 0;

  constructor(private readonly clock: Clock) {
    this.#classes = new ObjectStore(clock, "externaldatabaseclasses");
    // A separate server keeps class traffic out of the request logs and faults of the main cluster.
    this.#api = new FakeKube(new KubeStore(clock), clock);
    this.#api.latencyMs = LATENCY_MS;
    this.#api.fault = ({ plural }) => {
      if (this.fault !== undefined && plural === this.#classes.plural) throw this.fault;
    };
    this.classes = this.#api.source(this.#classes, () => true);
  }

  /** Creates a class or replaces its spec. */
  apply(
    name: string,
    spec: ClassSpec,
    more: { readonly isDefault?: boolean } = {},
  ): void {
    const before = this.get(name);
    const annotations = more.isDefault === undefined
      ? before?.metadata.annotations
      : { [IS_DEFAULT_CLASS]: String(more.isDefault) };
    this.#classes.put({
      metadata: {
        ...before?.metadata,
        name,
        namespace: "",
        uid: before?.metadata.uid ?? `class-${++this.#uids}`,
        generation: (before?.metadata.generation ?? 0) + 1,
        creationTimestamp: before?.metadata.creationTimestamp ?? rfc3339(this.clock.now()),
        ...(annotations === undefined ? {} : { annotations }),
        resourceVersion: "0",
      },
      spec,
      status: before?.status ?? {},
    }, "user");
  }

  /** Gives a class to the operator with this instance name, or to the unnamed one. */
  assign(name: string, instance: string | undefined): void {
    const before = this.get(name)!;
    const labels = instance === undefined ? {} : { [INSTANCE_LABEL]: instance };
    this.#classes.put({ ...before, metadata: { ...before.metadata, labels } }, "user");
  }

  get(name: string): ExternalDatabaseClass | undefined {
    return this.#classes.find({ namespace: "", name });
  }

  all(): ExternalDatabaseClass[] {
    return this.#classes.all();
  }

  /** Calls `listener` on every change. Returns a function that unsubscribes. */
  listen(listener: (change: ObjectChange<ExternalDatabaseClass>) => void): () => void {
    return this.#classes.listen(listener);
  }

  /** Deletes a class as the API server does: one that has finalizers is only marked. */
  delete(name: string): void {
    const before = this.#classes.get({ namespace: "", name });
    if (!before.metadata.finalizers?.length) return this.remove(name);
    const deletionTimestamp = rfc3339(this.clock.now());
    this.#classes.put({ ...before, metadata: { ...before.metadata, deletionTimestamp } }, "user");
  }

  /** Removes a class despite its finalizers. */
  remove(name: string): void {
    const existing = this.get(name);
    if (existing !== undefined) this.#classes.remove(existing, "user");
  }

  /** A condition as `status/reason`. */
  condition(name: string, type: string): string {
    const c = this.get(name)?.status?.conditions?.find((c) => c.type === type);
    return c === undefined ? "none" : `${c.status}/${c.reason}`;
  }

  /** Writes a Secret. */
  writeSecret(namespace: string, name: string, data: Readonly<Record<string, string>>): void {
    this.#api.secrets.put({
      metadata: { namespace, name, uid: `secret-${namespace}-${name}`, resourceVersion: "0" },
      data: Object.fromEntries(Object.entries(data).map(([key, value]) => [key, btoa(value)])),
    }, "user");
  }

  deleteSecret(namespace: string, name: string): void {
    const existing = this.#api.secrets.find({ namespace, name });
    if (existing !== undefined) this.#api.secrets.remove(existing, "user");
  }

  async patch(name: string, operations: Parameters<ClassesPort["patch"]>[1]): Promise<ExternalDatabaseClass> {
    await sleep(this.clock, LATENCY_MS);
    const before = this.#classes.get({ namespace: "", name });
    const after = { ...before, metadata: withoutEmpty(apply(before, operations).metadata) };
    const { finalizers, deletionTimestamp } = after.metadata;
    if (finalizers !== undefined || deletionTimestamp === undefined) {
      return this.#classes.put(after, "operator");
    }
    this.#classes.remove(before, "operator");
    return after;
  }

  async patchStatus(
    name: string,
    operations: Parameters<ClassesPort["patchStatus"]>[1],
  ): Promise<ExternalDatabaseClass> {
    await sleep(this.clock, LATENCY_MS);
    const before = this.#classes.get({ namespace: "", name });
    this.writes.push(name);
    return this.#classes.put({ ...apply(before, operations), metadata: before.metadata }, "operator");
  }

  secret(key: ObjectKey): Source<StoredSecret> {
    const wanted = keyText(key);
    this.watchedSecrets.push(wanted);
    return this.#api.source(this.#api.secrets, ({ metadata }) => keyText(metadata) === wanted);
  }
}
