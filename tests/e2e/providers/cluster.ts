/**
 * Runs the operator as a process against an embedded Kubernetes API with one default class.
 *
 * @module
 */
import { assert } from "@std/assert";
import { classResourceDefinition, customResourceDefinition } from "../../../src/api/crd.ts";
import type { ExternalDatabase } from "../../../src/api/schema.ts";
import { type ServedApi, serveEmbeddedApi } from "../../../src/demo/kube_api/serve.ts";
import { Child } from "../../unit/cli/support.ts";
import { eventually } from "../../support/eventually.ts";
import { AT, SECRETS } from "./stage.ts";

const CLASSES = "/apis/crd.my.domain/v1/externaldatabaseclasses";

type Status = NonNullable<ExternalDatabase["status"]>;

/** A cluster whose resources are all in the `default` namespace. */
export class TestCluster {
  #operator: Child | undefined;

  private constructor(private readonly served: ServedApi, readonly kubeconfig: string) {}

  /** Starts the API and the operator. `credentials` is the content of the class's Secret. */
  static async start(classSpec: object, credentials: Record<string, string>): Promise<TestCluster> {
    const cluster = new TestCluster(await serveEmbeddedApi(), await Deno.makeTempFile());
    await Deno.writeTextFile(cluster.kubeconfig, cluster.served.kubeconfig());
    for (const crd of [customResourceDefinition(), classResourceDefinition()]) {
      await cluster.request("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", crd);
    }
    await cluster.request("POST", SECRETS, {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: "account" },
    });
    await cluster.setCredentials(credentials);
    await cluster.request("POST", CLASSES, {
      apiVersion: "crd.my.domain/v1",
      kind: "ExternalDatabaseClass",
      metadata: { name: "production", annotations: { "db.my.domain/is-default-class": "true" } },
      spec: { ...classSpec, credentialsSecretRef: { name: "account", namespace: "default" } },
    });
    await cluster.restart();
    return cluster;
  }

  /** Kills the operator and starts a new one. */
  async restart(): Promise<void> {
    await this.#operator?.end();
    this.#operator = new Child([
      "start",
      `--kubeconfig=${this.kubeconfig}`,
      "--listen=127.0.0.1:0",
      "--poll-interval=10s",
      "--cache-ttl=1s",
      "--call-timeout=8s",
      "--missing-grace-period=1s",
    ], ["--allow-env", "--allow-read", "--allow-net=127.0.0.1"]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#operator?.end();
    await this.served.close();
    await Deno.remove(this.kubeconfig);
  }

  /** Returns the response body, or `undefined` after a 404. */
  async request<T>(method: string, path: string, body?: unknown): Promise<T | undefined> {
    const response = await this.served.api.fetch(
      new Request(`http://embedded${path}`, {
        method,
        headers: { "content-type": method === "PATCH" ? "application/merge-patch+json" : "application/json" },
        body: body === undefined ? null : JSON.stringify(body),
      }),
    );
    const text = await response.text();
    if (response.status === 404 && method === "GET") return undefined;
    assert(response.ok, `${method} ${path}: ${text}`);
    return JSON.parse(text);
  }

  async setCredentials(credentials: Record<string, string>): Promise<void> {
    const data = Object.fromEntries(Object.entries(credentials).map(([key, value]) => [key, btoa(value)]));
    await this.request("PATCH", `${SECRETS}/account`, { data });
  }

  /** Replaces the class's grants with a grant for one database. */
  async grant(id: string): Promise<void> {
    const adoption = [{ namespace: "default", providerIds: [id] }];
    await this.request("PATCH", `${CLASSES}/production`, { spec: { adoption } });
  }

  /** Creates a resource and returns the ID of its database once it is ready. */
  async create(name: string, spec: object = {}): Promise<string> {
    await this.request("POST", AT, {
      apiVersion: "crd.my.domain/v1",
      kind: "ExternalDatabase",
      metadata: { name },
      spec: { engine: "postgres", version: "16", sizeGb: 20, connectionSecretRef: {}, ...spec },
    });
    return (await this.ready(name)).providerId!;
  }

  async edit(name: string, spec: object): Promise<void> {
    await this.request("PATCH", `${AT}/${name}`, { spec });
  }

  async wipeStatus(name: string): Promise<void> {
    await this.request("PATCH", `${AT}/${name}/status`, { status: null });
  }

  /** Deletes a resource and, by default, waits until it is gone. */
  async delete(name: string, { wait = true } = {}): Promise<void> {
    await this.request("DELETE", `${AT}/${name}`);
    if (wait) await this.#until(name, "deleted", (resource) => resource === undefined);
  }

  /** Waits until the resource is Ready and Synced at its current generation, and `also` holds. */
  async ready(name: string, also: (status: Status) => boolean | undefined = () => true): Promise<Status> {
    return await this.#until(name, "ready", (resource) => {
      const status = resource?.status;
      const isTrue = (type: string) =>
        status?.conditions?.some((c) => c.type === type && c.status === "True");
      return isTrue("Ready") && isTrue("Synced") &&
        status?.observedGeneration === resource?.metadata.generation && also(status!);
    });
  }

  /** Waits for a condition with one of these reasons whose message includes `mention`. */
  async reports(name: string, reason: string | string[], mention = ""): Promise<Status> {
    return await this.#until(
      name,
      String(reason),
      (resource) =>
        resource?.status?.conditions?.some((c) =>
          [reason].flat().includes(c.reason) && c.message.includes(mention)
        ),
    );
  }

  /** Returns the decoded connection Secret of a resource. */
  async secret(name: string): Promise<Record<string, string>> {
    const secret = await this.request<{ data: Record<string, string> }>(
      "GET",
      `${SECRETS}/${name}-connection`,
    );
    return Object.fromEntries(Object.entries(secret!.data).map(([key, value]) => [key, atob(value)]));
  }

  async #until(
    name: string,
    what: string,
    holds: (resource?: ExternalDatabase) => boolean | undefined,
  ): Promise<Status> {
    let resource: ExternalDatabase | undefined;
    const check = async () => holds(resource = await this.request("GET", `${AT}/${name}`)) === true;
    await eventually(`${name}: ${what}`, check, 90_000, 100).catch((error: Error) => {
      throw new Error(`${error.message}\n${JSON.stringify(resource?.status)}\n${this.#operator?.err}`);
    });
    return resource?.status ?? {};
  }
}

/** Runs independent scenarios as concurrent steps, so that they wait for the same polls. */
export async function concurrently(
  t: Deno.TestContext,
  scenarios: Record<string, () => Promise<void>>,
): Promise<void> {
  const options = { sanitizeOps: false, sanitizeResources: false, sanitizeExit: false };
  await Promise.all(Object.entries(scenarios).map(([name, fn]) => t.step({ name, fn, ...options })));
}
