/** Runs the operator on a real API server, either in this process or in a subprocess. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { Operator, type OperatorDeps } from "../../../src/controller/manager.ts";
import { createSecrets } from "../../../src/kube/client/secrets.ts";
import { createEventsPort, EventQueue } from "../../../src/kube/events.ts";
import type { Fetch } from "../../../src/kube/transport/transport.ts";
import type { SimulatedCloud } from "../../../src/providers/simulated/cloud.ts";
import { createSimulatedProvider } from "../../../src/providers/simulated/provider.ts";
import { serveCloud } from "../../../src/providers/simulated/server.ts";
import { noMetrics } from "../../../src/telemetry/metrics.ts";
import { systemClock } from "../../../src/util/clock.ts";
import { seededRandom } from "../../../src/util/random.ts";
import type { Child } from "../../support/subprocess.ts";
import { connect } from "../kube/support.ts";
import { type Namespace, until } from "../support/namespace.ts";
import { httpProvider, type Launch, probe, startOperator } from "../../support/operator_process.ts";
import { NO_CLASS_CRD } from "../../support/kube/classes.ts";
import { liveByUid } from "../../support/cloud_queries.ts";
import { silentLogger } from "../../../src/telemetry/log.ts";

interface RunOptions extends Partial<OperatorDeps> {
  /** Intercepts requests to the API server. */
  readonly fetch?: Fetch;
}

/** Runs the operator for one namespace in this process, which is cheaper and allows a short poll interval. */
export async function runOperator(ns: Namespace, cloud: SimulatedCloud, options: RunOptions = {}) {
  const { fetch = globalThis.fetch, ...overrides } = options;
  const deps = { clock: systemClock, random: seededRandom(1), log: silentLogger };
  const { cluster, transport } = await connect(ns.kube.kubeconfig, { fetch });
  const events = createEventsPort(transport);
  const recorder = new EventQueue({ ...deps, events, reportingInstance: "test", rate: 200 });
  const operator = new Operator({
    classes: NO_CLASS_CRD,
    ...deps,
    cluster,
    secrets: createSecrets(transport),
    provider: createSimulatedProvider(cloud, { clock: systemClock }),
    recorder,
    metrics: noMetrics,
    namespaces: [ns.name],
    pollIntervalMs: 2_000,
    ...overrides,
  });
  const abort = new AbortController();
  const running = operator.run(abort.signal);
  return {
    async [Symbol.asyncDispose]() {
      abort.abort(new Error("The test has finished"));
      await operator.drain(5_000);
      await running;
      await recorder.flush(1_000);
      transport.close();
    },
  };
}

/** Serves a cloud over HTTP until the result is disposed. */
export function serve(...args: Parameters<typeof serveCloud>) {
  const server = serveCloud(...args);
  return { url: server.url, [Symbol.asyncDispose]: () => server.close() };
}

/** Starts an operator subprocess for one namespace, with the shortest allowed poll interval. */
export function spawnOperator(
  ns: Namespace,
  cloudUrl: string,
  { kubeconfig = ns.kube.kubeconfig, args = [], ...launch }: Launch & {
    kubeconfig?: string;
    args?: string[];
  } = {},
): Child {
  const flags = [...httpProvider(cloudUrl), `--namespace=${ns.name}`, "--poll-interval=10s", ...args];
  return startOperator(kubeconfig, flags, launch);
}

/** Waits for `/readyz` to return `status` and include `text`, and asserts that `/healthz` succeeds. */
export async function waitForReadiness(operator: Child, status: number, text = ""): Promise<void> {
  await until(`/readyz returns ${status} ${text}`, async () => {
    const response = await probe(operator, "/readyz");
    return response.status === status && response.text.includes(text);
  });
  assertEquals((await probe(operator, "/healthz")).status, 200);
}

/** Sends SIGTERM and asserts that the operator exits normally. */
export async function terminate(operator: Child): Promise<void> {
  operator.kill("SIGTERM");
  assertEquals([await operator.code(), operator.err], [0, ""]);
}

/** Asserts that `count` resources have one database each, and that no other database was ever created. */
export function assertOneDatabaseEach(cloud: SimulatedCloud, count: number): void {
  assertEquals([...liveByUid(cloud).values()].map(({ length }) => length), Array(count).fill(1));
  assertEquals(cloud.ledger.createEffects().length, count);
}

export async function assertNoOrphans(operator: Child): Promise<void> {
  assertStringIncludes(
    (await probe(operator, "/metrics")).text,
    'externaldatabase_orphans{database_class="http"} 0\n',
  );
}
