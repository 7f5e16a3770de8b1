/**
 * The Leases that shards share in a test world.
 *
 * @module
 */
import { parseLabelSelector } from "../../src/api/label_selector.ts";
import type { ShardDeps } from "../../src/controller/shards/shard.ts";
import type { LeasePort } from "../../src/kube/client/lease.ts";
import { KubeError } from "../../src/kube/port.ts";
import { SimulatedLease } from "./kube/lease.ts";

/** The name of the leader election Lease of an operator without shards. */
export const INSTALLATION_LEASE = "operator";

/** A namespace of Leases. */
export class Leases {
  readonly #leases = new Map<string, SimulatedLease>();
  /** Requests fail if this returns true. */
  fails: (lease: string) => boolean = () => false;
  /** Awaited before each request. */
  latency: () => Promise<void> = () => Promise.resolve();

  /** Returns a client for the named Lease. */
  port(name: string): LeasePort {
    const lease = this.#leases.get(name) ?? new SimulatedLease();
    this.#leases.set(name, lease);
    return lease.client(async (_verb, request) => {
      await this.latency();
      if (this.fails(name)) throw new KubeError("network", "unreachable");
      return request();
    });
  }

  /** Returns the dependencies of a shard that uses these Leases. */
  shard(identity: string, selector: string, isDefault = false): ShardDeps {
    return {
      identity,
      selector: parseLabelSelector(selector),
      isDefault,
      installationLease: INSTALLATION_LEASE,
      lease: (name) => this.port(name),
    };
  }
}
