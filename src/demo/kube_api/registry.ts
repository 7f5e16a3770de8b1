/**
 * The Kubernetes rules for creating, updating and deleting objects.
 *
 * @module
 */
import { type Clock, rfc3339 } from "../../util/clock.ts";
import { equal } from "../../util/equal.ts";
import { isObject } from "../../util/json.ts";
import type { Random } from "../../util/random.ts";
import { ApiError, badRequest, conflict, forbidden, invalid, notFound } from "./errors.ts";
import { BUILT_IN, NAMESPACES } from "./resources/builtin.ts";
import { CRDS, customResource } from "./resources/custom.ts";
import { apiVersionOf, collectionOf, qualifiedName, type Resource } from "./resources/resource.ts";
import type { Key, Store } from "./store.ts";
import type { KubeObject } from "./types.ts";
import { validateRules } from "./validation/cel.ts";
import { validateMetadata } from "./validation/metadata.ts";
import { defaultAndValidate, prune } from "./validation/schema.ts";

/** Options of a create or update. */
export interface WriteOptions {
  readonly dryRun?: boolean;
  /** Reject unknown fields instead of dropping them. */
  readonly strict?: boolean;
  /** The write goes to the status subresource. */
  readonly status?: boolean;
}

/** Options of a delete. */
export interface DeleteOptions {
  readonly dryRun?: boolean;
  readonly propagationPolicy?: string;
  readonly preconditions?: { readonly uid?: string; readonly resourceVersion?: string };
}

/** The finalizers that the garbage collector removes. */
export const GC_FINALIZERS = {
  foreground: "foregroundDeletion",
  orphan: "orphan",
  /** Keeps a namespace or a CRD until all of its objects are deleted. */
  contents: "kubernetes",
} as const;

/** Validates writes and applies them to the store. Methods throw an {@linkcode ApiError} on failure. */
export class Registry {
  #resources = BUILT_IN;

  constructor(readonly store: Store, readonly clock: Clock, readonly random: Random) {
    store.subscribe(({ collection }) => {
      if (collection !== collectionOf(CRDS)) return;
      this.#resources = [...BUILT_IN, ...store.list(collection).map(customResource)];
    });
  }

  /** The resource types that are currently served. */
  get resources(): readonly Resource[] {
    return this.#resources;
  }

  get(resource: Resource, key: Key): KubeObject {
    const object = this.store.get(collectionOf(resource), key);
    if (object === undefined) throw notFound(resource, key.name);
    return object;
  }

  create(
    resource: Resource,
    namespace: string | undefined,
    body: unknown,
    options: WriteOptions = {},
  ): KubeObject {
    const object = decode(resource, namespace, body, options);
    this.#checkNotTerminating(resource, namespace);
    const { generateName } = object.metadata;
    const name = object.metadata.name ?? (generateName ? generateName + this.#randomHex(5) : "");
    object.metadata = {
      ...object.metadata,
      name,
      uid: [8, 4, 4, 4, 12].map((length) => this.#randomHex(length)).join("-"),
      generation: resource.custom ? 1 : undefined,
      creationTimestamp: rfc3339(this.clock.now()),
      deletionTimestamp: undefined,
    };
    if (resource.hasStatus) delete object.status;
    const created = admit(resource, object, undefined);
    if (this.store.get(collectionOf(resource), created.metadata) !== undefined) {
      throw new ApiError(409, "AlreadyExists", `${qualifiedName(resource)} "${name}" already exists`);
    }
    return options.dryRun ? created : this.store.put(collectionOf(resource), created);
  }

  /** Replaces an object or its status. Removing the last finalizer completes a pending deletion. */
  update(resource: Resource, key: Key, body: unknown, options: WriteOptions = {}): KubeObject {
    const old = this.get(resource, key);
    let object = decode(resource, key.namespace, body, options);
    if (object.metadata.name !== key.name) throw badRequest("the name of the object does not match the URL");
    checkPreconditions(resource, old, object.metadata);
    if (options.status) object = { ...structuredClone(old), status: object.status };
    else if (resource.hasStatus) object.status = structuredClone(old.status);
    const { uid, resourceVersion, generation, creationTimestamp, deletionTimestamp } = old.metadata;
    Object.assign(object.metadata, {
      uid,
      resourceVersion,
      generation,
      creationTimestamp,
      deletionTimestamp,
    });

    const updated = admit(resource, object, old);
    if (generation !== undefined && !equal(updated.spec, old.spec)) {
      updated.metadata.generation = generation + 1;
    }
    return options.dryRun ? updated : this.#commit(resource, old, updated);
  }

  /** Deletes an object, or marks it for deletion if it has finalizers. */
  delete(resource: Resource, key: Key, options: DeleteOptions = {}): KubeObject {
    const old = this.get(resource, key);
    checkPreconditions(resource, old, options.preconditions);
    if (resource === NAMESPACES && ["default", "kube-system"].includes(key.name)) {
      throw forbidden(`namespaces "${key.name}" is forbidden: this namespace may not be deleted`);
    }
    if (options.dryRun || old.metadata.deletionTimestamp !== undefined) return old;

    const finalizers = [...old.metadata.finalizers ?? []];
    if (options.propagationPolicy === "Foreground") finalizers.push(GC_FINALIZERS.foreground);
    if (options.propagationPolicy === "Orphan") finalizers.push(GC_FINALIZERS.orphan);
    if (resource === NAMESPACES || resource === CRDS) finalizers.push(GC_FINALIZERS.contents);
    const generation = old.metadata.generation && old.metadata.generation + 1;
    const metadata = {
      ...old.metadata,
      finalizers,
      generation,
      deletionTimestamp: rfc3339(this.clock.now()),
    };
    const status = resource === NAMESPACES ? { phase: "Terminating" } : old.status;
    return this.#commit(resource, old, { ...old, metadata, status });
  }

  #commit(resource: Resource, old: KubeObject, updated: KubeObject): KubeObject {
    if (equal(old, updated)) return old;
    const { deletionTimestamp, finalizers = [] } = updated.metadata;
    if (deletionTimestamp === undefined || finalizers.length > 0) {
      return this.store.put(collectionOf(resource), updated);
    }
    this.store.remove(collectionOf(resource), old.metadata);
    return updated;
  }

  #checkNotTerminating(resource: Resource, namespace: string | undefined): void {
    if (namespace !== undefined && this.get(NAMESPACES, { name: namespace }).metadata.deletionTimestamp) {
      const message = `unable to create new content in namespace ${namespace} because it is being terminated`;
      const causes = [{ reason: "NamespaceTerminating", field: "metadata.namespace", message }];
      throw forbidden(message, { causes });
    }
    if (resource.custom && this.get(CRDS, { name: qualifiedName(resource) }).metadata.deletionTimestamp) {
      throw forbidden("create not allowed while custom resource definition is terminating");
    }
  }

  #randomHex(length: number): string {
    return Array.from({ length }, () => Math.floor(this.random.next() * 16).toString(16)).join("");
  }
}

/** Checks that a request body matches the URL, and returns a copy without unknown fields. */
function decode(
  resource: Resource,
  namespace: string | undefined,
  body: unknown,
  { strict }: WriteOptions,
): KubeObject {
  if (!isObject(body) || !isObject(body.metadata)) {
    throw badRequest("the body must be an object with metadata");
  }
  const apiVersion = apiVersionOf(resource);
  const object: KubeObject = { apiVersion, kind: resource.kind, ...JSON.parse(JSON.stringify(body)) };
  if (object.apiVersion !== apiVersion || object.kind !== resource.kind) {
    throw badRequest(`the object must have apiVersion ${apiVersion} and kind ${resource.kind}`);
  }
  if (resource.namespaced && (object.metadata.namespace || namespace) !== namespace) {
    throw badRequest("the namespace of the object does not match the URL");
  }
  object.metadata.namespace = namespace;
  const unknown = prune(object, resource.schema).map((path) => `unknown field ${JSON.stringify(path)}`);
  if (strict && unknown.length > 0) throw badRequest(`strict decoding error: ${unknown.join(", ")}`);
  return object;
}

/** Defaults and validates an object, and returns its stored form. */
function admit(resource: Resource, object: KubeObject, old: KubeObject | undefined): KubeObject {
  const errors = defaultAndValidate(object, old, resource.schema);
  // The remaining checks assume that every field has the right type.
  if (errors.length === 0) {
    errors.push(...validateMetadata(object, old), ...validateRules(object, old, resource.schema));
  }
  if (errors.length > 0) throw invalid(resource, object.metadata.name, errors);
  for (const field of ["labels", "annotations", "finalizers", "ownerReferences"] as const) {
    if (Object.keys(object.metadata[field] ?? {}).length === 0) delete object.metadata[field];
  }
  return resource.toStored?.(object) ?? object;
}

function checkPreconditions(
  resource: Resource,
  { metadata }: KubeObject,
  expected: DeleteOptions["preconditions"],
): void {
  for (const field of ["uid", "resourceVersion"] as const) {
    if (expected?.[field] && expected[field] !== metadata[field]) throw conflict(resource, metadata.name);
  }
}
