/**
 * Lets concurrent operations share one request for a Namespace object. Every create reads its resource's
 * Namespace, so a burst of creates would otherwise repeat the same request.
 *
 * @module
 */
import { LRUCache } from "lru-cache";
import type { Cluster, NamespaceInfo } from "../kube/port.ts";
import { SharedRead } from "../kube/shared_read.ts";
import type { Clock } from "../util/clock.ts";

/** Returns a function that reads a namespace. Its requests end when `stopped` aborts. */
export function sharedNamespaceReads(
  cluster: Cluster,
  clock: Clock,
  stopped: AbortSignal,
): Cluster["namespace"] {
  const reads = new LRUCache<string, SharedRead<NamespaceInfo>>({
    max: 256,
    memoMethod: (name) => new SharedRead(() => cluster.namespace(name, { signal: stopped }), clock, stopped),
  });
  return async (name, { signal }) => await reads.memo(name).read(signal);
}
