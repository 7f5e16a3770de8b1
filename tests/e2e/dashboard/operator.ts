/**
 * Runs the operator in this process with the embedded Kubernetes API and a simulated provider.
 *
 * @module
 */
import { classResourceDefinition, customResourceDefinition } from "../../../src/api/crd.ts";
import { hostOperator } from "../../../src/cli/runtime/host.ts";
import { systemClock as clock } from "../../../src/util/clock.ts";
import { systemRandom as random } from "../../../src/util/random.ts";
import { serveEmbeddedApi } from "../../../src/demo/kube_api/serve.ts";
import { loadClusterConfig } from "../../../src/kube/config/load.ts";
import type { Operator } from "../../../src/controller/manager.ts";
import { createProvider, PROVIDERS } from "../../../src/providers/index.ts";
import { SimulatedCloud } from "../../../src/providers/simulated/cloud.ts";
import { createSimulatedProvider } from "../../../src/providers/simulated/provider.ts";
import type { DatabaseDetail } from "../../../src/dashboard/server/api/types.ts";
import type { FleetRow } from "../../../src/dashboard/server/fleet.ts";
import { eventually } from "../../support/eventually.ts";

/** Timeout for waits, in milliseconds. */
export const TIMEOUT_MS = 60_000;

/** A running operator and its environment. */
export interface RunningOperator extends AsyncDisposable {
  /** The dashboard URL, without a trailing slash. */
  readonly url: string;
  readonly cloud: SimulatedCloud;
  /** Fetches the first page of `/api/databases`. */
  rows(): Promise<readonly FleetRow[]>;
  detail(name: string): Promise<DatabaseDetail>;
  /** Sends a request to the Kubernetes API. */
  kube(method: "POST" | "PATCH" | "DELETE", path: string, body?: unknown): Promise<void>;
  /** Stops a resource's actor without waiting for the idle period. Returns false if it is busy. */
  hibernate(uid: string): boolean;
  /** Merge-patches a resource in the `default` namespace. */
  patch(name: string, change: unknown): Promise<void>;
}

const SPECS = {
  orders: { engine: "postgres", version: "14.2", sizeGb: 20 },
  catalog: { engine: "mysql", version: "8.0", sizeGb: 50 },
  analytics: { engine: "postgres", version: "15.4", sizeGb: 100 },
};
/** The API path of the resources in the `default` namespace. */
export const DATABASES = "/apis/crd.my.domain/v1/namespaces/default/externaldatabases";

/** Starts the operator with three databases and waits until they are Ready. */
export async function startOperator(): Promise<RunningOperator> {
  const log = { log: () => {} };
  const directory = await Deno.makeTempDir({ prefix: "externaldatabase-page-" });
  const served = await serveEmbeddedApi({ hostname: "127.0.0.1", port: 0, clock, random, log });
  const stop = new AbortController();
  const kube: RunningOperator["kube"] = async (method, path, body) => {
    const response = await served.api.fetch(
      new Request(`http://embedded${path}?fieldManager=test`, {
        method,
        headers: { "content-type": method === "PATCH" ? "application/merge-patch+json" : "application/json" },
        body: JSON.stringify(body),
      }),
    );
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} ${path}: ${text.slice(0, 512)}`);
  };
  for (const crd of [customResourceDefinition(), classResourceDefinition(PROVIDERS)]) {
    await kube("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", crd);
  }
  const cloud = new SimulatedCloud({ clock, random, provisionMs: 500, account: "demo" });
  cloud.settings.modifyMs = 3_000;
  const kubeconfig = `${directory}/kubeconfig`;
  await Deno.writeTextFile(kubeconfig, served.kubeconfig());
  const listening = Promise.withResolvers<[url: string, Operator]>();
  const running = hostOperator({
    config: await loadClusterConfig({ clock, kubeconfig, env: () => undefined }),
    provider: createSimulatedProvider(cloud, { clock, timeoutMs: 10_000 }),
    classes: {
      ownNamespace: "default",
      createProvider: (request) =>
        createProvider(request, { clock, random, timeoutMs: 10_000, caller: "page-test" }),
    },
    identity: "page-test",
    listen: { hostname: "127.0.0.1", port: 0 },
    namespaces: [],
    pollIntervalMs: 2_000,
    cacheTtlMs: 2_000,
    concurrency: 64,
    rate: 0,
    callTimeoutMs: 10_000,
  }, {
    clock,
    random,
    log,
    signal: stop.signal,
    onListen: ({ port }, operator) => listening.resolve([`http://127.0.0.1:${port}`, operator]),
  });
  running.catch(listening.reject);
  const [url, { supervisor }] = await listening.promise;
  const get = async (path: string) => await (await fetch(`${url}${path}`)).json();
  for (const [name, spec] of Object.entries(SPECS)) {
    await kube("POST", DATABASES, {
      apiVersion: "crd.my.domain/v1",
      kind: "ExternalDatabase",
      metadata: { name },
      spec,
    });
  }
  const operator: RunningOperator = {
    url,
    cloud,
    kube,
    hibernate: (uid) => supervisor.runner(uid)?.hibernate(0) ?? false,
    rows: async () => (await get("/api/databases")).items,
    detail: (name) => get(`/api/databases/default/${name}`),
    patch: (name, change) => kube("PATCH", `${DATABASES}/${name}`, change),
    async [Symbol.asyncDispose]() {
      stop.abort();
      await running;
      await served.close();
      await Deno.remove(directory, { recursive: true });
    },
  };
  await eventually(
    "the samples are Ready",
    async () => {
      const rows = await operator.rows();
      return rows.length === Object.keys(SPECS).length && rows.every((row) => row.ready === "True");
    },
    TIMEOUT_MS,
    100,
  );
  return operator;
}
