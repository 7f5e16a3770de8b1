/**
 * The JSON types that the embedded Kubernetes API works with.
 *
 * @module
 */

/** A JSON object whose fields have not been validated. */
export type JsonObject = Record<string, unknown>;

/** The query parameters of a request. */
export type Query = Record<string, string | undefined>;

/** The fields of `metav1.ObjectMeta` that the embedded API reads or sets. */
export interface Metadata {
  name: string;
  generateName?: string;
  namespace?: string | undefined;
  uid: string;
  resourceVersion: string;
  generation?: number | undefined;
  creationTimestamp: string;
  deletionTimestamp?: string | undefined;
  labels?: Record<string, string>;
  annotations?: Record<string, string>;
  finalizers?: string[];
  ownerReferences?: { kind: string; uid: string; blockOwnerDeletion?: boolean }[];
}

/** A Kubernetes object. Stored objects are never modified; every write stores a new copy. */
export type KubeObject = JsonObject & { apiVersion: string; kind: string; metadata: Metadata };

/** An OpenAPI schema. Keywords that only the JSON Schema validator reads are not listed. */
export interface Schema {
  readonly [keyword: string]: unknown;
  readonly type?: string;
  readonly default?: unknown;
  readonly properties?: Record<string, Schema>;
  readonly additionalProperties?: Schema;
  readonly items?: Schema;
}

/** Returns the value at a path of field names or array indexes, or `undefined` if there is none. */
export function valueAt(value: unknown, ...path: string[]): unknown {
  for (const key of path) {
    if (typeof value !== "object" || value === null || !Object.hasOwn(value, key)) return undefined;
    value = (value as JsonObject)[key];
  }
  return value;
}

/** Splits a JSON Pointer, such as `/spec/sizeGb`, into field names. */
export function splitPointer(pointer: string): string[] {
  return pointer.split("/").slice(1).map((key) => key.replaceAll("~1", "/").replaceAll("~0", "~"));
}

/** Returns the schema of a field or array item, or `undefined` if the schema does not define it. */
export function childSchema(schema: Schema, key: string): Schema | undefined {
  return valueAt(schema.properties, key) as Schema | undefined ?? schema.additionalProperties ?? schema.items;
}
