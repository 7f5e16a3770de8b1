/**
 * Describes a resource type: its names, schema and table columns.
 *
 * @module
 */
import type { KubeObject, Schema } from "../types.ts";

/** A column of `kubectl get`. */
export interface Column {
  readonly name: string;
  /** A column of type `date` is displayed as an age. @default "string" */
  readonly type?: string;
  readonly format?: string;
  /** Columns with a priority above 0 appear only with `-o wide`. */
  readonly priority?: number;
  value(object: KubeObject): unknown;
}

/** A resource type in one API version. */
export interface Resource {
  readonly group: string;
  readonly version: string;
  readonly plural: string;
  readonly kind: string;
  readonly shortNames?: readonly string[];
  readonly categories?: readonly string[];
  readonly namespaced: boolean;
  /** Whether a CRD defines the type. */
  readonly custom?: boolean;
  readonly hasStatus?: boolean;
  readonly schema: Schema;
  readonly columns: readonly Column[];
  /**
   * Set if this type is another view of an existing type's objects, and names the collection that stores
   * them. For example, Events in `events.k8s.io` are stored with the core Events.
   */
  readonly collection?: string;
  /** Converts a validated object to its stored form. */
  toStored?(object: KubeObject): KubeObject;
  /** Converts a stored object to this API version. */
  fromStored?(object: KubeObject): KubeObject;
}

/** The NAME column. */
export const NAME: Column = { name: "Name", format: "name", value: ({ metadata }) => metadata.name };
/** The AGE column. */
export const AGE: Column = { name: "Age", type: "date", value: ({ metadata }) => metadata.creationTimestamp };

/** The schema of a string. */
export const STRING: Schema = { type: "string" };
/** The schema of a map of strings. */
export const STRING_MAP: Schema = { type: "object", additionalProperties: STRING };
/** The schema of an object with arbitrary fields. */
export const ANY_OBJECT: Schema = { type: "object", "x-kubernetes-preserve-unknown-fields": true };

const METADATA: Schema = {
  type: "object",
  description: "Standard object metadata.",
  properties: {
    name: STRING,
    generateName: STRING,
    namespace: STRING,
    uid: STRING,
    resourceVersion: STRING,
    generation: { type: "integer" },
    creationTimestamp: STRING,
    deletionTimestamp: STRING,
    deletionGracePeriodSeconds: { type: "integer" },
    labels: STRING_MAP,
    annotations: STRING_MAP,
    finalizers: { type: "array", items: STRING },
    ownerReferences: {
      type: "array",
      items: { ...ANY_OBJECT, required: ["apiVersion", "kind", "name", "uid"] },
    },
    managedFields: { type: "array", items: ANY_OBJECT },
  },
};

/** Adds `apiVersion`, `kind` and `metadata` to a schema. */
export function objectSchema(schema: Schema): Schema {
  const properties = { ...schema.properties, apiVersion: STRING, kind: STRING, metadata: METADATA };
  return { ...schema, type: "object", properties };
}

/** Returns `group/version`, or only the version for the core group. */
export function apiVersionOf({ group, version }: Resource): string {
  return group === "" ? version : `${group}/${version}`;
}

/** Returns the URL path of a type's API version. */
export function rootOf(resource: Resource): string {
  return `/${resource.group === "" ? "api" : "apis"}/${apiVersionOf(resource)}`;
}

/** Returns the URL path that lists a type, in one namespace or in all. */
export function pathOf(resource: Resource, namespace?: string): string {
  const scope = resource.namespaced && namespace ? `/namespaces/${encodeURIComponent(namespace)}` : "";
  return `${rootOf(resource)}${scope}/${resource.plural}`;
}

/** Returns `plural.group`, or only the plural for the core group. */
export function qualifiedName({ group, plural }: Resource): string {
  return group === "" ? plural : `${plural}.${group}`;
}

/** Returns the name under which the store keeps the objects of a type. */
export function collectionOf(resource: Resource): string {
  return resource.collection ?? qualifiedName(resource);
}

/** Returns a stored object as clients of the given API version receive it. */
export function toServed(resource: Resource, object: KubeObject): KubeObject {
  return resource.fromStored?.(object) ?? object;
}
