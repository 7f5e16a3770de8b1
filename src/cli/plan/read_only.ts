/**
 * Read-only wrappers for the provider and the cluster, which guarantee that `plan` changes nothing.
 *
 * @module
 */
import type { Cluster } from "../../kube/port.ts";
import type { Secrets } from "../../kube/secrets_port.ts";
import type { DatabaseProvider } from "../../providers/provider.ts";

/** Thrown on an attempt to write through a read-only wrapper. It indicates a bug. */
export class ChangeRefusedError extends Error {
  override readonly name = "ChangeRefusedError";
}

function refuse(what: string): never {
  throw new ChangeRefusedError(`The plan command is read-only and cannot ${what}`);
}

/** Wraps a provider so that every mutation throws. */
export function readOnlyProvider(provider: DatabaseProvider): DatabaseProvider {
  return {
    name: provider.name,
    info: (options) => provider.info(options),
    get: (id, options) => provider.get(id, options),
    list: (options) => provider.list(options),
    snapshot: async (name, options) => await provider.snapshot?.(name, options),
    checkCreate: async (request, options) => await provider.checkCreate?.(request, options),
    create: () => refuse("create a database"),
    modify: () => refuse("change a database"),
    delete: () => refuse("delete a database"),
  };
}

/** Wraps a cluster client so that every write throws. */
export function readOnlyCluster(cluster: Cluster): Cluster {
  return {
    get: (key, options) => cluster.get(key, options),
    list: (request) => cluster.list(request),
    watch: () => refuse("watch"),
    crdState: (options) => cluster.crdState(options),
    clusterId: (options) => cluster.clusterId(options),
    namespace: (name, options) => cluster.namespace(name, options),
    patch: () => refuse("patch a resource"),
    patchStatus: () => refuse("patch a status"),
  };
}

/** Wraps a Secrets client so that it can only read individual Secrets. */
export function readOnlySecrets(secrets: Secrets): Pick<Secrets, "get"> {
  return { get: (key, options) => secrets.get(key, options) };
}
