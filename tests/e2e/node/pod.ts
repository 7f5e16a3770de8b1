/** Runs single pods and reads their state. */
import { assertEquals } from "@std/assert";
import { type Manifest, succeeds } from "../support/helm.ts";
import type { Kube } from "../support/kube.ts";
import { request, until } from "../support/namespace.ts";
import type { Output } from "../support/process.ts";
import { POD_TIMEOUT_MS } from "./cluster.ts";

/** A pod with one container. Disposing of it deletes it. */
export class Pod {
  constructor(readonly kube: Kube, readonly namespace: string, readonly name: string) {}

  /** Creates a pod that is never restarted, and waits until its container has started. */
  static async start(kube: Kube, namespace: string, spec: Manifest): Promise<Pod> {
    const { status, body } = await request(kube, "POST", `/api/v1/namespaces/${namespace}/pods`, {
      metadata: { generateName: "test-" },
      spec: { ...spec, restartPolicy: "Never" },
    });
    assertEquals(status, 201, body.message);
    const pod = new Pod(kube, namespace, body.metadata.name);
    await pod.#waitFor("has started", ({ state }) => !state.waiting);
    return pod;
  }

  get #path(): string {
    return `/api/v1/namespaces/${this.namespace}/pods/${this.name}`;
  }

  async status(): Promise<Manifest> {
    return (await request(this.kube, "GET", this.#path)).body.status;
  }

  async log(): Promise<string> {
    return await (await this.kube.fetch(`${this.#path}/log`)).text();
  }

  /** Runs a command in the container. Does not throw if the command fails. */
  exec(...command: string[]): Promise<Output> {
    return this.kube.kubectl("exec", "-n", this.namespace, this.name, "--", ...command);
  }

  /** Evaluates an expression with the container's Deno, and returns its JSON value. `fs` is `node:fs`. */
  async evaluate<T>(expression: string): Promise<T> {
    const script = `import fs from "node:fs"; console.log(JSON.stringify(await (${expression})))`;
    return JSON.parse(await succeeds(this.exec("deno", "eval", script)));
  }

  async ready(): Promise<void> {
    await this.#waitFor("is ready", ({ ready }) => ready);
  }

  /** Has the kubelet stop the pod as it does for a deletion, and returns the exit code. The log remains. */
  async terminate(): Promise<number> {
    await request(this.kube, "PATCH", this.#path, { spec: { activeDeadlineSeconds: 1 } });
    return (await this.#waitFor("has exited", ({ state }) => state.terminated)).state.terminated.exitCode;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await request(this.kube, "DELETE", this.#path, { gracePeriodSeconds: 1 });
  }

  /** Waits until the container's status matches, and returns it. A timeout reports the pod's status and log. */
  async #waitFor(what: string, matches: (container: Manifest) => unknown): Promise<Manifest> {
    let container: Manifest | undefined;
    const check = async () => {
      container = (await this.status()).containerStatuses?.[0];
      return Boolean(container && matches(container));
    };
    await until(`pod ${this.name} ${what}`, check, POD_TIMEOUT_MS).catch(async (cause) => {
      throw new Error(`${JSON.stringify(await this.status())}\n${(await this.log()).slice(-4_000)}`, {
        cause,
      });
    });
    return container!;
  }
}

/** Waits until a Deployment's old pods are gone and its new ones are ready. Their label `app` must be its name. */
export async function settledPods(kube: Kube, namespace: string, name: string): Promise<Pod[]> {
  const get = async (path: string) => (await request(kube, "GET", path)).body;
  let items: Manifest[] = [];
  await until(`${name} has only its new pods`, async () => {
    const { metadata, spec, status } = await get(`/apis/apps/v1/namespaces/${namespace}/deployments/${name}`);
    ({ items } = await get(`/api/v1/namespaces/${namespace}/pods?labelSelector=app=${name}`));
    const isUpdated = status.observedGeneration === metadata.generation &&
      status.updatedReplicas === spec.replicas;
    return isUpdated && items.length === spec.replicas &&
      items.every((pod) => !pod.metadata.deletionTimestamp);
  }, POD_TIMEOUT_MS);
  const pods = items.map(({ metadata }) => new Pod(kube, namespace, metadata.name));
  await Promise.all(pods.map((pod) => pod.ready()));
  return pods;
}
