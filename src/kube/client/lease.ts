/**
 * The client for the leader election Lease (coordination.k8s.io/v1).
 *
 * @module
 */
import { CoordinationV1Api, type V1Lease, V1MicroTime } from "@kubernetes/client-node";
import { OPERATOR_NAME } from "../../api/constants.ts";
import type { ObjectKey } from "../../api/schema.ts";
import { apiConfiguration, send, type Via } from "./request.ts";
import { ignoreNotFound } from "../port.ts";
import type { Transport } from "../transport/transport.ts";

/** Holds `cleanReleaseAt`. Every write replaces the annotations, so the next holder removes it. */
const CLEAN_RELEASE = "db.my.domain/clean-release-at";

/** A Lease as read from the API server. */
export interface LeaseRecord {
  readonly resourceVersion: string;
  /** Empty if the lease was released. */
  readonly holderIdentity: string;
  readonly leaseDurationSeconds: number;
  /** An RFC 3339 timestamp with microseconds. */
  readonly acquireTime: string | undefined;
  readonly renewTime: string | undefined;
  readonly leaseTransitions: number;
  /** See {@linkcode LeaseWrite.cleanReleaseAt}. */
  readonly cleanReleaseAt?: number;
}

/** The fields to write to a Lease. Times are wall time in milliseconds. */
export interface LeaseWrite {
  readonly holderIdentity: string;
  readonly leaseDurationSeconds: number;
  readonly acquireTime: number;
  readonly renewTime: number;
  readonly leaseTransitions: number;
  /** When the holder released the Lease, if none of its requests could still take effect. */
  readonly cleanReleaseAt?: number;
}

/** One Lease object. Its methods reject with {@linkcode KubeError} or the signal's reason. */
export interface LeasePort {
  /** Returns the Lease, or `undefined` if it does not exist. */
  get(signal: AbortSignal): Promise<LeaseRecord | undefined>;
  /** Creates the Lease. Rejects with `conflict` if it exists. */
  create(write: LeaseWrite, signal: AbortSignal): Promise<LeaseRecord>;
  /** Replaces the Lease. Rejects with `conflict` if its resourceVersion has changed. */
  update(resourceVersion: string, write: LeaseWrite, signal: AbortSignal): Promise<LeaseRecord>;
}

/**
 * Creates a client for one Lease. Pass a transport from `Transport.separate`, so that renewals do not queue
 * behind other requests.
 */
export function createLeasePort(transport: Transport, key: ObjectKey): LeasePort {
  const api = new CoordinationV1Api(apiConfiguration(transport));
  const request = (
    verb: string,
    doing: string,
    signal: AbortSignal,
    work: (via: Via) => Promise<V1Lease>,
  ) => {
    const call = { verb, action: `${doing} the Lease ${key.namespace}/${key.name}`, signal };
    return send(transport, call, (via) => work(via).then(toRecord));
  };
  return {
    get: (signal) =>
      request("get", "Reading", signal, (via) => api.readNamespacedLease(key, via)).catch(ignoreNotFound),
    create(write, signal) {
      const lease = { namespace: key.namespace, body: toLease(key, write), fieldManager: OPERATOR_NAME };
      return request("create", "Creating", signal, (via) => api.createNamespacedLease(lease, via));
    },
    update(resourceVersion, write, signal) {
      const lease = { ...key, body: toLease(key, write, resourceVersion), fieldManager: OPERATOR_NAME };
      return request("update", "Writing", signal, (via) => api.replaceNamespacedLease(lease, via));
    },
  };
}

function toLease(key: ObjectKey, write: LeaseWrite, resourceVersion?: string): V1Lease {
  return {
    metadata: {
      ...key,
      ...(resourceVersion === undefined ? {} : { resourceVersion }),
      ...(write.cleanReleaseAt !== undefined &&
        { annotations: { [CLEAN_RELEASE]: new Date(write.cleanReleaseAt).toISOString() } }),
    },
    spec: {
      holderIdentity: write.holderIdentity,
      leaseDurationSeconds: write.leaseDurationSeconds,
      acquireTime: new V1MicroTime(write.acquireTime), // the API server requires six fractional digits
      renewTime: new V1MicroTime(write.renewTime),
      leaseTransitions: write.leaseTransitions,
    },
  };
}

function toRecord(lease: V1Lease): LeaseRecord {
  const spec = lease.spec ?? {};
  // Despite their type, client-node returns these timestamps as strings.
  const time = (value: unknown) => value === undefined || value === null ? undefined : String(value);
  const cleanReleaseAt = Date.parse(lease.metadata?.annotations?.[CLEAN_RELEASE] ?? "");
  return {
    resourceVersion: lease.metadata?.resourceVersion ?? "",
    holderIdentity: spec.holderIdentity ?? "",
    leaseDurationSeconds: spec.leaseDurationSeconds ?? 0,
    acquireTime: time(spec.acquireTime),
    renewTime: time(spec.renewTime),
    leaseTransitions: spec.leaseTransitions ?? 0,
    ...(Number.isFinite(cleanReleaseAt) && { cleanReleaseAt }),
  };
}
