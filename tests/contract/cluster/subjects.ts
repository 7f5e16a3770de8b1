/**
 * The implementations of the cluster's ports: the client over HTTP, the simulation's model, and the tests' own.
 *
 * @module
 */
import { API_VERSION, GROUP, KIND, PLURAL, VERSION } from "../../../src/api/constants.ts";
import { createCluster } from "../../../src/kube/client.ts";
import { KubeError, type KubeErrorKind } from "../../../src/kube/port.ts";
import { createSecrets } from "../../../src/kube/secrets.ts";
import type { Transport } from "../../../src/kube/transport.ts";
import { drive } from "../../simulation/harness/drain.ts";
import { SimulatedKube } from "../../simulation/harness/kube_port.ts";
import { KubeStore } from "../../simulation/harness/kube_store.ts";
import { Dice } from "../../simulation/harness/random.ts";
import { VirtualClock } from "../../simulation/harness/virtual_clock.ts";
import { ModelCluster } from "../../support/model_cluster.ts";
import { ModelSecrets } from "../../support/model_secrets.ts";
import type { ClusterSubject, ClusterUsers } from "./transcript.ts";

/** A request as an admin; the path begins with `/`. */
export type Fetch = (path: string, init?: RequestInit) => Promise<Response>;

const KINDS: Readonly<Record<number, KubeErrorKind>> = {
  403: "forbidden",
  404: "notFound",
  409: "conflict",
  422: "invalid",
};

/** The client over HTTP, in a namespace of its own. */
export function httpSubject(transport: Transport, fetch: Fetch, namespace: string): ClusterSubject {
  const all = `/apis/${GROUP}/${VERSION}/namespaces/${namespace}/${PLURAL}`;
  const send = async (method: string, path: string, body?: unknown) => {
    const type = method === "PATCH" ? "application/merge-patch+json" : "application/json";
    const answer = await fetch(path, {
      method,
      ...(body === undefined ? {} : { body: JSON.stringify(body), headers: { "content-type": type } }),
    });
    const { message } = await answer.json() as { readonly message?: string };
    const { status } = answer;
    if (!answer.ok) throw new KubeError(KINDS[status] ?? "server", String(message), { status });
  };
  const patch = (name: string, change: unknown) => send("PATCH", `${all}/${name}`, change);
  return {
    cluster: createCluster(transport),
    secrets: createSecrets(transport),
    namespace,
    pages: true,
    users: {
      create: (name, spec, finalizers) =>
        send("POST", all, { apiVersion: API_VERSION, kind: KIND, metadata: { name, finalizers }, spec }),
      edit: (name, spec) => patch(name, { spec }),
      annotate: (name, annotations) => patch(name, { metadata: { annotations } }),
      finalizers: (name, finalizers) => patch(name, { metadata: { finalizers } }),
      wipeStatus: (name) => send("PATCH", `${all}/${name}/status`, { status: null }),
      delete: (name) => send("DELETE", `${all}/${name}`),
    },
    run: (work) => work(),
  };
}

/** What users do, by calls of a model that throw. */
function usersOf(
  model: {
    readonly [K in keyof ClusterUsers]: (...args: Parameters<ClusterUsers[K]>) => unknown;
  },
): ClusterUsers {
  // deno-lint-ignore require-await -- what the model throws is to be a rejection
  const done = async (work: () => unknown): Promise<void> => void work();
  return {
    create: (...args) => done(() => model.create(...args)),
    edit: (...args) => done(() => model.edit(...args)),
    annotate: (...args) => done(() => model.annotate(...args)),
    finalizers: (...args) => done(() => model.finalizers(...args)),
    wipeStatus: (...args) => done(() => model.wipeStatus(...args)),
    delete: (...args) => done(() => model.delete(...args)),
  };
}

const NAMESPACE = "contract";

/** Lets virtual time pass until `work` is done; throws where it waits for nothing. */
function driven(clock: VirtualClock): ClusterSubject["run"] {
  return async (work) => {
    let over = false;
    const done = work().finally(() => over = true);
    done.catch(() => {}); // told below
    await drive(() => {
      if (over) return false;
      if (clock.pending === 0) throw new Error("The deeds wait for something that never comes");
      clock.step(clock.monotonic() + 600_000);
      return true;
    });
    return await done;
  };
}

/** The Kubernetes of the simulation, without faults. */
export function simulatedSubject(): ClusterSubject {
  const clock = new VirtualClock();
  const store = new KubeStore(clock);
  const kube = new SimulatedKube(store, clock, new Dice(1, "kube"));
  const key = (name: string) => ({ namespace: NAMESPACE, name });
  return {
    cluster: kube.port("operator"),
    secrets: kube.secretsPort("operator"),
    namespace: NAMESPACE,
    pages: true,
    users: usersOf({
      create: (name, spec, finalizers) => store.create(key(name), spec, { finalizers }),
      edit: (name, spec) => store.edit(key(name), spec),
      finalizers: (name, finalizers) => store.meta(key(name), { finalizers }),
      annotate: (name, annotations) => store.annotate(key(name), annotations),
      wipeStatus: (name) => store.setStatus(key(name), {}),
      delete: (name) => store.delete(key(name)),
    }),
    run: driven(clock),
  };
}

/** The model of the operator's tests. */
export function modelSubject(): ClusterSubject {
  const clock = new VirtualClock();
  const cluster = new ModelCluster(clock);
  return {
    cluster,
    secrets: new ModelSecrets(clock, () => true).port,
    namespace: NAMESPACE,
    pages: false,
    users: usersOf({
      create: (name, spec, finalizers) => cluster.create(NAMESPACE, name, spec, { finalizers }),
      edit: (name, spec) => cluster.edit(NAMESPACE, name, spec),
      finalizers: (name, finalizers) => cluster.meta(NAMESPACE, name, { finalizers }),
      annotate: (name, annotations) => cluster.annotate(NAMESPACE, name, { ...annotations }),
      wipeStatus: (name) => cluster.setStatus(NAMESPACE, name, {}),
      delete: (name) => cluster.delete(NAMESPACE, name),
    }),
    run: driven(clock),
  };
}
