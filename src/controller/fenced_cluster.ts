/**
 * Blocks Kubernetes writes when this process is not the leader.
 *
 * @module
 */
import { messageOf } from "../util/text.ts";
import { type Cluster, KubeError } from "../kube/port.ts";
import type { Jobs } from "../kube/jobs_port.ts";
import type { Secrets } from "../kube/secrets_port.ts";

/**
 * Wraps a cluster so that `fence` runs before each write. If it throws, the write rejects with a `KubeError`
 * of kind `unavailable`.
 */
export function fencedCluster(cluster: Cluster, fence: (() => void) | undefined): Cluster {
  if (fence === undefined) return cluster;
  return {
    get: (key, options) => cluster.get(key, options),
    list: (request) => cluster.list(request),
    watch: (request) => cluster.watch(request),
    crdState: (options) => cluster.crdState(options),
    clusterId: (options) => cluster.clusterId(options),
    namespace: (name, options) => cluster.namespace(name, options),
    patch: (key, operations, options) => fenced(fence, () => cluster.patch(key, operations, options)),
    patchStatus: (key, operations, options) =>
      fenced(fence, () => cluster.patchStatus(key, operations, options)),
  };
}

/** Wraps a Secrets client like {@linkcode fencedCluster}. */
export function fencedSecrets(secrets: Secrets, fence: (() => void) | undefined): Secrets {
  if (fence === undefined) return secrets;
  return {
    get: (key, options) => secrets.get(key, options),
    list: (request) => secrets.list(request),
    watch: (request) => secrets.watch(request),
    passwordSources: secrets.passwordSources,
    create: (secret, options) => fenced(fence, () => secrets.create(secret, options)),
    patch: (key, operations, options) => fenced(fence, () => secrets.patch(key, operations, options)),
    delete: (key, uid, options) => fenced(fence, () => secrets.delete(key, uid, options)),
  };
}

/** Wraps a Job client like {@linkcode fencedCluster}. */
export function fencedJobs(jobs: Jobs | undefined, fence: (() => void) | undefined): Jobs | undefined {
  if (jobs === undefined || fence === undefined) return jobs;
  return {
    get: (name, options) => jobs.get(name, options),
    start: (request, options) => fenced(fence, () => jobs.start(request, options)),
    delete: (name, options) => fenced(fence, () => jobs.delete(name, options)),
  };
}

/**
 * Calls `fence`, which throws if writes are not allowed, and then starts the write with no delay in between.
 */
export async function fenced<T>(fence: () => void, write: () => Promise<T>): Promise<T> {
  try {
    fence();
  } catch (error) {
    throw new KubeError("unavailable", messageOf(error), { cause: error });
  }
  return await write();
}
