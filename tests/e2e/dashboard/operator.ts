/**
 * Runs the operator in this process with the embedded Kubernetes API and a simulated provider.
 *
 * @module
 */
import { bucketOpener } from "../../../src/backups/open_bucket.ts";
import { hostOperator } from "../../../src/cli/runtime/host.ts";
import { systemClock as clock } from "../../../src/util/clock.ts";
import { systemRandom as random } from "../../../src/util/random.ts";
import { loadClusterConfig } from "../../../src/kube/config/load.ts";
import type { Jobs } from "../../../src/kube/jobs_port.ts";
import type { Operator } from "../../../src/controller/manager.ts";
import { createProvider } from "../../../src/providers/index.ts";
import { SimulatedCloud } from "../../../src/providers/simulated/cloud.ts";
import { createSimulatedProvider } from "../../../src/providers/simulated/provider.ts";
import type { DatabaseDetail } from "../../../src/dashboard/model/responses.ts";
import type { FleetRow } from "../../../src/dashboard/model/fleet.ts";
import { eventually } from "../../support/eventually.ts";
import { TestCluster } from "../providers/cluster.ts";

/** Timeout for waits, in milliseconds. */
export const TIMEOUT_MS = 60_000;

const SPECS = {
  orders: { engine: "postgres", version: "14.2", sizeGb: 20 },
  catalog: { engine: "mysql", version: "8.0", sizeGb: 50 },
  analytics: { engine: "postgres", version: "15.4", sizeGb: 100 },
};
/** The API path of the resources in the `default` namespace. */
export const DATABASES = "/apis/crd.my.domain/v1/namespaces/default/externaldatabases";

/** Starts the operator with three simulated databases, and waits until they are Ready. */
export async function startOperator(jobs?: Jobs) {
  const cluster = await TestCluster.open();
  const stop = new AbortController();
  const cloud = new SimulatedCloud({ clock, random, provisionMs: 500, modifyMs: 3_000, account: "demo" });
  const listening = Promise.withResolvers<[url: string, Operator]>();
  const running = hostOperator({
    config: await loadClusterConfig({ clock, kubeconfig: cluster.kubeconfig, env: () => undefined }),
    provider: createSimulatedProvider(cloud, { clock, timeoutMs: 10_000 }),
    classes: {
      ownNamespace: "default",
      openBucket: bucketOpener({ localJobs: true }, clock),
      createProvider: (request) =>
        createProvider(request, { clock, random, timeoutMs: 10_000, caller: "page-test" }),
    },
    jobs,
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
    log: { log: () => {} },
    signal: stop.signal,
    onListen: ({ port }, operator) => listening.resolve([`http://127.0.0.1:${port}`, operator]),
  });
  running.catch(listening.reject);
  const [url, { supervisor }] = await listening.promise;
  const get = async (path: string) => await (await fetch(`${url}${path}`)).json();
  await Promise.all(
    Object.entries(SPECS).map(([name, spec]) =>
      cluster.create(name, { ...spec, connectionSecretRef: undefined })
    ),
  );
  return {
    /** The dashboard URL, without a trailing slash. */
    url,
    cloud,
    kubeconfig: cluster.kubeconfig,
    /** Sends a request to the Kubernetes API. */
    kube: cluster.request.bind(cluster),
    /** Stops a resource's actor without waiting for the idle period. Returns false if it is busy. */
    hibernate: (uid: string) => supervisor.runner(uid)?.hibernate(0) ?? false,
    /** Crashes the actor of a resource in the `default` namespace, as soon as it is not busy. */
    async crash(name: string): Promise<void> {
      const { row } = await get(`/api/databases/default/${name}`);
      const crash = () => supervisor.runner(row.uid)!.crash(new Error("This crash was planted."));
      await eventually("the actor crashes", crash, TIMEOUT_MS, 50);
    },
    /** Fetches the first page of `/api/databases`. */
    rows: async (): Promise<readonly FleetRow[]> => (await get("/api/databases")).items,
    detail: (name: string): Promise<DatabaseDetail> => get(`/api/databases/default/${name}`),
    /** Merge-patches a resource in the `default` namespace. */
    patch: (name: string, change: unknown) => cluster.request("PATCH", `${DATABASES}/${name}`, change),
    async [Symbol.asyncDispose]() {
      stop.abort();
      await running;
      await cluster[Symbol.asyncDispose]();
    },
  };
}

export type RunningOperator = Awaited<ReturnType<typeof startOperator>>;
