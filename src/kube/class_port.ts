/**
 * The interface for accessing ExternalDatabaseClasses and their credentials Secrets.
 *
 * @module
 */
import type { ExternalDatabaseClass } from "../api/class_schema.ts";
import type { ObjectKey } from "../api/schema.ts";
import type { JsonPatchOperation, RequestOptions, Source } from "./port.ts";
import type { StoredSecret } from "./secrets_port.ts";

/**
 * Accesses classes and their Secrets. Requests reject with a `KubeError`, which has no Secret data, or the
 * abort reason.
 */
export interface ClassesPort {
  /** Reads and watches classes. They are cluster-scoped, so `metadata.namespace` is empty. */
  readonly classes: Source<ExternalDatabaseClass>;
  /** Applies a JSON patch to a class's status. The patch must test `/metadata/uid`. */
  patchStatus(
    name: string,
    operations: readonly JsonPatchOperation[],
    options: RequestOptions,
  ): Promise<ExternalDatabaseClass>;
  /**
   * Returns a source for one Secret. It selects by name, so that RBAC can restrict access with
   * `resourceNames`.
   */
  secret(key: ObjectKey): Source<StoredSecret>;
}
