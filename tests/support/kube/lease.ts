/**
 * The Lease that simulated processes use for leader election.
 *
 * @module
 */
import type { LeasePort, LeaseRecord, LeaseWrite } from "../../../src/kube/client/lease.ts";
import { KubeError } from "../../../src/kube/port.ts";

/** Stores one Lease with optimistic concurrency. */
export class SimulatedLease {
  record: LeaseRecord | undefined;
  /** Counts the writes. */
  version = 0;

  /** The recorded holder, which may have crashed. */
  get holder(): string | undefined {
    return this.record?.holderIdentity || undefined;
  }

  get(): LeaseRecord | undefined {
    return this.record;
  }

  /** Returns a client that makes each request through `send`. */
  client(send: <T>(verb: keyof LeasePort, apply: () => T, signal: AbortSignal) => Promise<T>): LeasePort {
    return {
      get: (signal) => send("get", () => this.get(), signal),
      create: (write, signal) => send("create", () => this.create(write), signal),
      update: (version, write, signal) => send("update", () => this.update(version, write), signal),
    };
  }

  /** Throws `conflict` if the Lease exists. */
  create(write: LeaseWrite): LeaseRecord {
    if (this.record !== undefined) throw new KubeError("conflict", "the Lease exists", { status: 409 });
    return this.#store(write);
  }

  /** Throws `notFound` if the Lease is missing, or `conflict` if the version differs. */
  update(resourceVersion: string, write: LeaseWrite): LeaseRecord {
    if (this.record === undefined) {
      throw new KubeError("notFound", "the Lease was not found", { status: 404 });
    }
    if (this.record.resourceVersion !== resourceVersion) {
      throw new KubeError("conflict", "the Lease has been modified", { status: 409 });
    }
    return this.#store(write);
  }

  #store(write: LeaseWrite): LeaseRecord {
    return this.record = {
      ...write,
      resourceVersion: String(++this.version),
      acquireTime: String(write.acquireTime),
      renewTime: String(write.renewTime),
    };
  }
}
