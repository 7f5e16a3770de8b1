/**
 * The spec fields that only some providers support.
 *
 * @module
 */
import { valueAt } from "./validate.ts";

/**
 * Paths of the spec fields that only some providers support. Each provider lists those that it supports in
 * `ProviderInfo.fields`.
 */
export const PROVIDER_FIELDS = [
  "databaseName",
  "username",
  "extensions",
  "users",
  "passwordSecretRef",
  "rotation",
  "rotation.overlap",
  "tags",
  "restoreFrom.snapshot",
  "restoreFrom.database",
  "restoreFrom.time",
  "restoreFrom.point",
  "recoveryWindow",
] as const;

/** One of {@linkcode PROVIDER_FIELDS}. */
export type ProviderField = typeof PROVIDER_FIELDS[number];

const PATHS = PROVIDER_FIELDS.map((field) => [field, field.split(".")] as const);

/** Returns the first field that the spec sets and that is not in `supported`. */
export function unsupportedField(
  spec: unknown,
  supported: readonly ProviderField[] = [],
): ProviderField | undefined {
  return PATHS.find(([field, path]) => valueAt(spec, path) !== undefined && !supported.includes(field))?.[0];
}
