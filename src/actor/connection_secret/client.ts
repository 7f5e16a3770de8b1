/**
 * A Secret client for operations. Failures are reported as {@linkcode OperationError}.
 *
 * @module
 */
import { PAGE_SIZE, pagesOf } from "../../kube/list_all.ts";
import { type JsonPatchOperation, KubeError } from "../../kube/port.ts";
import type { NewSecret, Secrets, StoredSecret } from "../../kube/secrets_port.ts";
import { OperationError } from "../../resource/stores/backoff.ts";
import { type OperationEnv, toOperationError } from "../env.ts";

/** Reads and writes the Secrets of one namespace, bypassing the watch cache. */
export class SecretClient {
  readonly #secrets: Secrets;

  constructor(env: OperationEnv, private readonly namespace: string, private readonly signal: AbortSignal) {
    this.#secrets = env.secrets;
  }

  /** Returns the Secret, or `undefined` if it does not exist. */
  get(name: string): Promise<StoredSecret | undefined> {
    return this.#secrets.get({ namespace: this.namespace, name }, { signal: this.signal }).catch(
      ignoreNotFound,
    );
  }

  /** Yields the Secrets that have the operator's managed-by label. Keep little of each, because they can be large. */
  async *list(): AsyncGenerator<StoredSecret> {
    const { namespace, signal } = this;
    try {
      for await (const { items } of pagesOf(this.#secrets, { namespace, limit: PAGE_SIZE, signal })) {
        // The request is already limited to the namespace. The filter is only a second check.
        yield* items.filter(({ metadata }) => metadata.namespace === namespace);
      }
    } catch (error) {
      fail(error);
    }
  }

  create(secret: NewSecret): Promise<StoredSecret> {
    return this.#secrets.create(secret, { signal: this.signal }).catch(fail);
  }

  /** Applies the patch, unless it is empty. */
  async patch(secret: StoredSecret, operations: readonly JsonPatchOperation[]): Promise<StoredSecret> {
    if (operations.length === 0) return secret;
    return await this.#secrets.patch(secret.metadata, operations, { signal: this.signal }).catch(fail);
  }

  delete({ metadata }: StoredSecret): Promise<void> {
    return this.#secrets.delete(metadata, metadata.uid, { signal: this.signal }).catch(ignoreNotFound);
  }
}

/** Returns `undefined` for a "not found" error and throws any other error. */
export function ignoreNotFound(error: unknown): undefined {
  return error instanceof KubeError && error.kind === "notFound" ? undefined : fail(error);
}

function fail(error: unknown): never {
  const changed = error instanceof KubeError && (error.kind === "conflict" || error.kind === "notFound");
  throw changed ? new OperationError("conflict", error.message, { cause: error }) : toOperationError(error);
}
