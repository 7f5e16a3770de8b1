/**
 * Detects that etcd was restored from a backup, with or without etcd's `--bump-revision` option.
 *
 * When the API server returns an older copy of an object than the cached one, the server is usually just
 * lagging, and the copy must be ignored. The copy proves a restore only if the response cannot be lagging: it
 * comes from a quorum read (a GET of the latest state in etcd), or from a list whose resourceVersion is at
 * least that of the cached copy. Different content under the same resourceVersion also proves a restore.
 *
 * @module
 */
import { isOlderVersion } from "../../api/resource_version.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { equal } from "../../util/equal.ts";
import type { Logger } from "../../telemetry/log.ts";
import { KubeError, type Source, type Watched } from "../port.ts";

/** How a copy of an object from the API server compares with the cached copy. */
export type Freshness =
  /** At least as new as the cached copy. */
  | "current"
  /** The copy shows that the object was rolled back, so the cluster was restored from a backup. */
  | "restored"
  /** Older than the cached copy, but possibly only because the API server is lagging. */
  | "unverified";

/**
 * Compares a received copy of an object with the cached one. `asOf` is a resourceVersion up to which the
 * response is known to be current, such as that of the list that contained the copy.
 */
export function freshnessOf(copy: Watched, asOf: string, cached: Watched | undefined): Freshness {
  if (cached === undefined) return "current";
  const { resourceVersion } = copy.metadata;
  const known = cached.metadata.resourceVersion;
  if (resourceVersion === known) return sameContent(copy, cached) ? "current" : "restored";
  if (!isOlderVersion(resourceVersion, known)) return "current";
  return isOlderVersion(asOf, known) ? "unverified" : "restored";
}

/**
 * Returns whether an API response shows that the object was rolled back by an etcd restore. Pass only the
 * response to a quorum read or a write, and only if the request was sent after `cached` was received. Any
 * other response could be older than `cached` without a restore.
 */
export function provesRestore(response: Watched, cached: Watched): boolean {
  return response.metadata.uid === cached.metadata.uid &&
    freshnessOf(response, cached.metadata.resourceVersion, cached) === "restored";
}

/** Rereads an object with a quorum read. Returns `undefined` if it was deleted or replaced. */
export async function reread<T extends Watched>(
  cluster: Source<T>,
  cached: T,
  signal: AbortSignal,
): Promise<T | undefined> {
  const { namespace, name, uid } = cached.metadata;
  try {
    const object = await cluster.get({ namespace, name }, { signal });
    return object.metadata.uid === uid ? object : undefined;
  } catch (error) {
    if (error instanceof KubeError && error.kind === "notFound") return undefined;
    throw error;
  }
}

/** Maximum number of objects to reread when checking an outdated list. */
const MAX_READS = 3;

/** Determines whether an outdated list comes from a lagging server or a restored cluster. */
export class StaleListCheck<T extends Watched = ExternalDatabase> {
  #staleSince: number | undefined;

  constructor(
    private readonly options: {
      readonly cluster: Source<T>;
      readonly log: Logger;
      readonly now: () => number;
      /**
       * How long to keep rejecting outdated lists while it is unclear whether the API server is lagging or
       * etcd was restored, in milliseconds.
       */
      readonly refuseMs: number;
      /** Returns the cached objects in the list's scope. */
      readonly cached: () => Iterable<T>;
    },
  ) {}

  /** Resets the `refuseMs` timer. Call it after a list is accepted. */
  reset(): void {
    this.#staleSince = undefined;
  }

  /**
   * Checks a list's resourceVersion, `listed`, against the newest one seen so far, `seen`. Returns true if
   * the list is older and rereading a cached object proves that etcd was restored.
   * @throws {KubeError} If the list is older because the API server is lagging. If the cause is unclear,
   * throws until `refuseMs` has passed, and then returns false.
   */
  async check(listed: string, seen: string, signal: AbortSignal): Promise<boolean> {
    if (!isOlderVersion(listed, seen)) return false;
    const { now, refuseMs, log } = this.options;
    const proof = await this.#probe(listed, signal);
    if (proof === undefined) this.#staleSince ??= now();
    else this.#staleSince = undefined;
    if (proof === "restored" || (this.#staleSince !== undefined && now() - this.#staleSince >= refuseMs)) {
      log.log("warn", "The cluster's resourceVersion decreased; it may have been restored from a backup", {
        code: "ClusterRestored",
        seen,
        listed,
      });
      return proof === "restored";
    }
    throw new KubeError(
      "unavailable",
      `The API server returned a stale list: resourceVersion ${listed} is older than ${seen}`,
    );
  }

  async #probe(listed: string, signal: AbortSignal): Promise<"restored" | "stale" | undefined> {
    let reads = 0;
    for (const cached of this.options.cached()) {
      if (!isOlderVersion(listed, cached.metadata.resourceVersion)) continue;
      const found = await reread(this.options.cluster, cached, signal);
      if (found !== undefined) return provesRestore(found, cached) ? "restored" : "stale";
      if (++reads >= MAX_READS) break;
    }
    return undefined;
  }
}

/** Returns whether two copies of an object are equal in the fields that the operator uses. */
function sameContent(a: Watched, b: Watched): boolean {
  return a === b || equal(comparedFields(a), comparedFields(b));
}

function comparedFields({ metadata, spec, status }: Watched): readonly unknown[] {
  const { generation, deletionTimestamp, finalizers, annotations } = metadata;
  return [generation, deletionTimestamp, finalizers, annotations, spec, status];
}
