/**
 * Applies class defaults to resources returned by the API server, so that an operation that rereads a
 * resource uses the same policies as its actor.
 *
 * @module
 */
import type { ExternalDatabase } from "../../api/schema.ts";
import type { Cluster } from "../../kube/port.ts";
import { withClass } from "../../statechart/class_view.ts";
import type { View } from "../../statechart/view.ts";

/** Wraps a cluster so that `get` and the patch methods return resources with their class defaults. */
export function defaultingCluster(cluster: Cluster, viewOf: (object: ExternalDatabase) => View): Cluster {
  const withDefaults = async (response: Promise<ExternalDatabase>) => {
    const object = await response;
    return withClass(object, viewOf(object));
  };
  return {
    get: (key, options) => withDefaults(cluster.get(key, options)),
    patch: (key, operations, options) => withDefaults(cluster.patch(key, operations, options)),
    patchStatus: (key, operations, options) => withDefaults(cluster.patchStatus(key, operations, options)),
    list: (request) => cluster.list(request),
    watch: (request) => cluster.watch(request),
    crdState: (options) => cluster.crdState(options),
    clusterId: (options) => cluster.clusterId(options),
    namespace: (name, options) => cluster.namespace(name, options),
  };
}
