/**
 * The clusters under comparison: one reached over HTTP, and the in-memory fake.
 *
 * @module
 */
import { API_VERSION, GROUP, KIND, PLURAL, VERSION } from "../../../src/api/constants.ts";
import { createCluster } from "../../../src/kube/client/cluster.ts";
import { type Cluster, KubeError, type KubeErrorKind } from "../../../src/kube/port.ts";
import { createSecrets } from "../../../src/kube/client/secrets.ts";
import type { Transport } from "../../../src/kube/transport/transport.ts";
import { FakeKube } from "../../support/kube/api.ts";
import { KubeStore } from "../../support/kube/store.ts";
import type { ManualClock } from "../../support/manual_clock.ts";
import type { ExternalDatabaseSpec } from "../../../src/api/schema.ts";
import type { Secrets } from "../../../src/kube/secrets_port.ts";
import type { Fetch } from "../kube/suite.ts";

/** One cluster under test. */
export interface ClusterSubject {
  readonly cluster: Cluster;
  readonly secrets: Secrets;
  readonly namespace: string;
  /** User actions that the operator's client does not offer. Failures are {@linkcode KubeError}s. */
  readonly users: {
    create(name: string, spec: ExternalDatabaseSpec, finalizers: readonly string[]): unknown;
    edit(name: string, spec: Partial<ExternalDatabaseSpec>): unknown;
    annotate(name: string, annotations: Readonly<Record<string, string>>): unknown;
    finalizers(name: string, finalizers: readonly string[]): unknown;
    wipeStatus(name: string): unknown;
    delete(name: string): unknown;
  };
}

const KINDS: Readonly<Record<number, KubeErrorKind>> = {
  403: "forbidden",
  404: "notFound",
  409: "conflict",
  422: "invalid",
};

/** Returns a cluster under test that is reached through the operator's HTTP client, in `namespace`. */
export function httpSubject(transport: Transport, fetch: Fetch, namespace: string): ClusterSubject {
  const all = `/apis/${GROUP}/${VERSION}/namespaces/${namespace}/${PLURAL}`;
  const send = async (method: string, path: string, body?: unknown) => {
    const type = method === "PATCH" ? "application/merge-patch+json" : "application/json";
    const response = await fetch(path, {
      method,
      ...(body === undefined ? {} : { body: JSON.stringify(body), headers: { "content-type": type } }),
    });
    const { message } = await response.json() as { readonly message?: string };
    const { status } = response;
    if (!response.ok) throw new KubeError(KINDS[status] ?? "server", String(message), { status });
  };
  const patch = (name: string, change: unknown) => send("PATCH", `${all}/${name}`, change);
  return {
    cluster: createCluster(transport),
    secrets: createSecrets(transport),
    namespace,
    users: {
      create: (name, spec, finalizers) =>
        send("POST", all, { apiVersion: API_VERSION, kind: KIND, metadata: { name, finalizers }, spec }),
      edit: (name, spec) => patch(name, { spec }),
      annotate: (name, annotations) => patch(name, { metadata: { annotations } }),
      finalizers: (name, finalizers) => patch(name, { metadata: { finalizers } }),
      wipeStatus: (name) => send("PATCH", `${all}/${name}/status`, { status: null }),
      delete: (name) => send("DELETE", `${all}/${name}`),
    },
  };
}

/** Returns a cluster under test that is backed by the in-memory fake of the Kubernetes API. */
export function fakeSubject(clock: ManualClock): ClusterSubject {
  const store = new KubeStore(clock);
  const kube = new FakeKube(store, clock);
  const namespace = "contract";
  return {
    cluster: kube.port("operator"),
    secrets: kube.secretsPort("operator"),
    namespace,
    users: {
      create: (name, spec, finalizers) => store.create({ namespace, name }, spec, { finalizers }),
      edit: (name, spec) => store.edit({ namespace, name }, spec),
      finalizers: (name, finalizers) => store.meta({ namespace, name }, { finalizers }),
      annotate: (name, annotations) => store.annotate({ namespace, name }, annotations),
      wipeStatus: (name) => store.setStatus({ namespace, name }, { observedGeneration: 0 }),
      delete: (name) => store.delete({ namespace, name }),
    },
  };
}
