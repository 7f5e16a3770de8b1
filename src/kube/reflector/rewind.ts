/**
 * Detects that etcd was restored from a backup, with or without etcd's `--bump-revision` option.
 *
 * A version of an object that is behind an earlier version usually comes from a lagging API server. Only a quorum
 * read (a GET of the latest state in etcd) can tell that from a restore. After a restore, nothing in this
 * process's memory can be trusted, so the process must exit.
 *
 * @module
 */
import { FINALIZER } from "../../api/constants.ts";
import { isOlder, isOlderVersion } from "../../api/resource_version.ts";
import type { Services } from "../../telemetry/services.ts";
import { backoffMs } from "../../util/backoff.ts";
import { equal } from "../../util/equal.ts";
import { messageOf } from "../../util/text.ts";
import { sleep } from "../../util/wait.ts";
import { ignoreNotFound, KubeError, type Source, type Watched } from "../port.ts";

/** A quorum read confirmed that etcd was restored from a backup. */
export class ClusterRewoundError extends Error {
  override readonly name = "ClusterRewoundError";
}

/** Options for a {@linkcode RewindGuard}. */
export interface RewindGuardOptions extends Services {
  /** Aborts the guard's reads at shutdown. */
  readonly stopped: AbortSignal;
}

const RETRY = { baseMs: 1_000, capMs: 30_000 };

/** Blocks writes from the first sign of a restore until quorum reads have ruled it out. */
export class RewindGuard {
  readonly #confirmed = Promise.withResolvers<never>();
  #suspicions = 0;

  constructor(private readonly options: RewindGuardOptions) {
    this.confirmed.catch(() => {}); // avoids an unhandled rejection if a restore is confirmed during shutdown
  }

  /** Rejects with a {@linkcode ClusterRewoundError} once etcd is known to be restored from a backup. Never resolves. */
  get confirmed(): Promise<never> {
    return this.#confirmed.promise;
  }

  /** Whether a restore is confirmed, or has not been ruled out yet. */
  get suspected(): boolean {
    return this.#suspicions > 0;
  }

  /** Throws while a restore is suspected. Call immediately before sending a write or a mutation. */
  check(): void {
    if (this.suspected) throw new Error("Request not sent: etcd may have been restored from a backup");
  }

  /**
   * Checks versions that a later response contradicted, by rereading them until one is found. Returns whether
   * one was, which shows that the response was stale.
   * @throws {ClusterRewoundError} If the response was right.
   */
  verify<T extends Watched>(source: Source<T>, versions: readonly T[]): Promise<boolean> {
    return this.#settle(async () => {
      for (const known of versions) {
        const current = await this.#retry((signal) => reread(source, known, signal));
        if (current ? isRolledBack(current, known) : await this.#isLost(source, known)) this.#confirm(known);
        if (current !== undefined) return true;
      }
      return false;
    });
  }

  /**
   * Returns whether a listed object exists, although it was last seen as deleted, at `deletedVersion`.
   * @throws {ClusterRewoundError} If it exists in an earlier version.
   */
  verifyDeleted<T extends Watched>(source: Source<T>, listed: T, deletedVersion: string): Promise<boolean> {
    return this.#settle(async () => {
      const current = await this.#retry((signal) => reread(source, listed, signal));
      if (current && isOlderVersion(current.metadata.resourceVersion, deletedVersion)) this.#confirm(listed);
      return current !== undefined;
    });
  }

  /**
   * Returns whether a restore, rather than a deletion, removed an object: the finalizer protected it, and the
   * cluster has still not reached the object's version.
   */
  async #isLost<T extends Watched>(source: Source<T>, known: T): Promise<boolean> {
    const { namespace, resourceVersion, deletionTimestamp } = known.metadata;
    if (!isHeld(known) || deletionTimestamp !== undefined) return false;
    const list = await this.#retry((signal) => source.list({ namespace, limit: 1, signal }));
    return isOlderVersion(list.resourceVersion, resourceVersion);
  }

  /** If `decide` rejects, because of a restore or a shutdown, writes stay blocked for good. */
  async #settle(decide: () => Promise<boolean>): Promise<boolean> {
    this.#suspicions++;
    const result = await decide();
    this.#suspicions--;
    return result;
  }

  async #retry<R>(read: (signal: AbortSignal) => Promise<R>): Promise<R> {
    const { clock, random, log, stopped } = this.options;
    for (let failures = 0;; failures++) {
      try {
        return await read(stopped);
      } catch (error) {
        stopped.throwIfAborted();
        const message = "Failed to check whether etcd was restored; changing nothing until a retry succeeds";
        log.log("warn", message, { code: "RestoreCheckFailed", error: messageOf(error) });
        const retryAfterMs = error instanceof KubeError ? error.retryAfterMs ?? 0 : 0;
        await sleep(clock, retryAfterMs + backoffMs(RETRY, failures, random), stopped);
      }
    }
  }

  #confirm({ metadata: { namespace, name, uid } }: Watched): never {
    const error = new ClusterRewoundError(
      "etcd was restored from a backup, so the operator exits and must start again. " +
        "Rotate the passwords that changed after the backup.",
    );
    this.options.log.log("error", error.message, { code: "ClusterRestored", namespace, name, uid });
    this.#confirmed.reject(error);
    throw error;
  }
}

/**
 * Returns whether `version` cannot have come after `known`, a version of the same object: it is older, differs under
 * the same resourceVersion, or undoes a change that Kubernetes never undoes.
 */
export function isRolledBack(version: Watched, known: Watched): boolean {
  if (isOlder(version, known)) return true;
  const [now, before] = [version.metadata, known.metadata];
  if (now.resourceVersion === before.resourceVersion) {
    return !equal(contentOf(version), contentOf(known)) || !sharedFieldsAgree(version.status, known.status);
  }
  if ((now.generation ?? 0) < (before.generation ?? 0)) return true;
  return before.deletionTimestamp !== undefined &&
    (now.deletionTimestamp === undefined || (isHeld(version) && !isHeld(known)));
}

/** Rereads an object with a quorum read. Returns `undefined` if it was deleted or replaced. */
export async function reread<T extends Watched>(
  cluster: Source<T>,
  cached: T,
  signal: AbortSignal,
): Promise<T | undefined> {
  const { namespace, name, uid } = cached.metadata;
  const object = await cluster.get({ namespace, name }, { signal }).catch(ignoreNotFound);
  return object?.metadata.uid === uid ? object : undefined;
}

function isHeld({ metadata }: Watched): boolean {
  return metadata.finalizers?.includes(FINALIZER) === true;
}

/** Returns the fields of an object that the operator uses, apart from its status. */
function contentOf({ metadata, spec }: Watched): readonly unknown[] {
  const { generation, deletionTimestamp, finalizers, annotations } = metadata;
  return [generation, deletionTimestamp, finalizers, annotations, spec];
}

/**
 * Compares two values deeply, ignoring fields that only one of them has. After a CRD upgrade, a watch that
 * began earlier still omits the new fields, so the same resourceVersion can arrive with and without them.
 */
function sharedFieldsAgree(a: unknown, b: unknown): boolean {
  if (!isContainer(a) || !isContainer(b)) return a === b;
  if (Array.isArray(a) && a.length !== b.length) return false;
  return Object.keys(a).every((key) => !(key in b) || sharedFieldsAgree(a[key], b[key]));
}

function isContainer(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null;
}
