/**
 * Blocks Kubernetes writes when this process is not the leader.
 *
 * @module
 */
import { messageOf } from "../util/text.ts";
import { type Cluster, KubeError } from "../kube/port.ts";
import type { LeasePort } from "../kube/client/lease.ts";
import type { Secrets } from "../kube/secrets_port.ts";

/**
 * Wraps a cluster so that `fence` runs before each write. If it throws, the write rejects with a `KubeError`
 * of kind `unavailable`.
 */
export function fencedCluster(cluster: Cluster, fence: (() => void) | undefined): Cluster {
  if (fence === undefined) return cluster;
  const check = checking(fence);
  return {
    get: (key, options) => cluster.get(key, options),
    list: (request) => cluster.list(request),
    watch: (request) => cluster.watch(request),
    crdState: (options) => cluster.crdState(options),
    clusterId: (options) => cluster.clusterId(options),
    namespace: (name, options) => cluster.namespace(name, options),
    // deno-lint-ignore require-await -- a failed check must reject, not throw
    patch: async (key, operations, options) => {
      check();
      return cluster.patch(key, operations, options);
    },
    // deno-lint-ignore require-await -- a failed check must reject, not throw
    patchStatus: async (key, operations, options) => {
      check();
      return cluster.patchStatus(key, operations, options);
    },
  };
}

/** Wraps a Secrets client like {@linkcode fencedCluster}. */
export function fencedSecrets(
  secrets: Secrets | undefined,
  fence: (() => void) | undefined,
): Secrets | undefined {
  if (secrets === undefined || fence === undefined) return secrets;
  const check = checking(fence);
  return {
    get: (key, options) => secrets.get(key, options),
    list: (request) => secrets.list(request),
    watch: (request) => secrets.watch(request),
    // deno-lint-ignore require-await -- a failed check must reject, not throw
    create: async (secret, options) => {
      check();
      return secrets.create(secret, options);
    },
    // deno-lint-ignore require-await -- a failed check must reject, not throw
    patch: async (key, operations, options) => {
      check();
      return secrets.patch(key, operations, options);
    },
    // deno-lint-ignore require-await -- a failed check must reject, not throw
    delete: async (key, uid, options) => {
      check();
      return secrets.delete(key, uid, options);
    },
  };
}

/** Wraps a Lease client like {@linkcode fencedCluster}. */
export function fencedLease(lease: LeasePort, fence: (() => void) | undefined): LeasePort {
  if (fence === undefined) return lease;
  const check = checking(fence);
  return {
    get: (signal) => lease.get(signal),
    // deno-lint-ignore require-await -- a failed check must reject, not throw
    create: async (write, signal) => {
      check();
      return lease.create(write, signal);
    },
    // deno-lint-ignore require-await -- a failed check must reject, not throw
    update: async (resourceVersion, write, signal) => {
      check();
      return lease.update(resourceVersion, write, signal);
    },
  };
}

function checking(fence: () => void): () => void {
  return () => {
    try {
      fence();
    } catch (error) {
      throw new KubeError("unavailable", messageOf(error), {
        cause: error,
      });
    }
  };
}
