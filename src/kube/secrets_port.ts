/**
 * The interface for accessing connection Secrets.
 *
 * @module
 */
import type { ObjectKey } from "../api/schema.ts";
import type { JsonPatchOperation, RequestOptions, Source } from "./port.ts";

/** A `metav1.OwnerReference`. */
export interface OwnerReference {
  readonly apiVersion: string;
  readonly kind: string;
  readonly name: string;
  readonly uid: string;
  readonly controller?: boolean | undefined;
}

/** A stored Secret. The values in `data` are base64-encoded. */
export interface StoredSecret {
  readonly metadata: ObjectKey & {
    readonly uid: string;
    readonly resourceVersion: string;
    readonly deletionTimestamp?: string | undefined;
    readonly labels?: Readonly<Record<string, string>> | undefined;
    readonly annotations?: Readonly<Record<string, string>> | undefined;
    readonly ownerReferences?: readonly OwnerReference[] | undefined;
  };
  readonly type?: string | undefined;
  /** If true, the Secret can be deleted but its data cannot change. */
  readonly immutable?: boolean | undefined;
  readonly data?: Readonly<Record<string, string>> | undefined;
  /** The field manager of each key of `data` that someone other than the operator wrote. */
  readonly otherManagers?: Readonly<Record<string, string>> | undefined;
}

/** A Secret to create. */
export interface NewSecret {
  readonly metadata: ObjectKey & Pick<StoredSecret["metadata"], "labels" | "annotations" | "ownerReferences">;
  readonly type: string;
  readonly data: Readonly<Record<string, string>>;
}

/**
 * Reads and writes connection Secrets. Requests reject with a `KubeError` or the signal's reason, and errors
 * never include Secret data. Lists and watches return only Secrets labeled as managed by this operator.
 */
export interface Secrets extends Source<StoredSecret> {
  /** Lists and watches the Secrets that are labeled for use in `passwordSecretRef`. */
  readonly passwordSources: Source<StoredSecret>;
  /** Creates a Secret. Rejects with `conflict` if the name is taken. */
  create(secret: NewSecret, options: RequestOptions): Promise<StoredSecret>;
  /** Applies a JSON patch. The patch must test `/metadata/uid` and `/metadata/resourceVersion`. */
  patch(
    key: ObjectKey,
    operations: readonly JsonPatchOperation[],
    options: RequestOptions,
  ): Promise<StoredSecret>;
  /** Deletes a Secret only if it has this UID. */
  delete(key: ObjectKey, uid: string, options: RequestOptions): Promise<void>;
}

/**
 * Decodes Secret data as UTF-8, replacing invalid bytes with U+FFFD.
 * @throws If a value is not base64.
 */
export function secretTexts(data: StoredSecret["data"]): Readonly<Record<string, string>> {
  const text = (value: string) =>
    new TextDecoder().decode(Uint8Array.from(atob(value), (c) => c.charCodeAt(0)));
  return Object.fromEntries(Object.entries(data ?? {}).map(([key, value]) => [key, text(value)]));
}
