/**
 * Runs the operator against an embedded or real Kubernetes API and a fast simulated cloud, and collects its
 * output.
 *
 * @module
 */
import { GROUP, PLURAL, VERSION } from "../../src/api/constants.ts";
import type { ExternalDatabase } from "../../src/api/schema.ts";
import { fleetRows } from "../../src/dashboard/server/operator/rows.ts";
import { systemClock } from "../../src/util/clock.ts";
import { noMetrics } from "../../src/telemetry/metrics.ts";
import { seededRandom } from "../../src/util/random.ts";
import { createEmbeddedApi } from "../../src/demo/kube_api/api.ts";
import { createCluster } from "../../src/kube/client/cluster.ts";
import { createSecrets } from "../../src/kube/client/secrets.ts";
import { createEventsPort, EventQueue } from "../../src/kube/events.ts";
import { Transport } from "../../src/kube/transport/transport.ts";
import { Operator } from "../../src/controller/manager.ts";
import { createSimulatedProvider } from "../../src/providers/simulated/provider.ts";
import { createLogger } from "../../src/telemetry/logger.ts";
import { viewOf } from "../support/fleet_view.ts";
import { serveView } from "../support/operator_server.ts";
import { loopbackConfig } from "../unit/kube/support.ts";
import { NO_CLASS_CRD } from "../support/kube/classes.ts";
import { fastCloud } from "../e2e/support/operator.ts";

/** A running operator and its environment. */
export type FuzzRig = ReturnType<typeof startFuzzRig>;

/** The engines and versions that a cloud offers. `null` allows all. */
export type Engines = Record<string, string[]> | null;

/** The Kubernetes API to run against. */
export interface FuzzApi {
  readonly namespace: string;
  /** Sends a request as an administrator. */
  readonly fetch: (path: string, init: RequestInit) => Promise<Response>;
  /** The operator's connection. */
  readonly transport: Transport;
  readonly close: () => void;
}

/** Starts an embedded API with `crd` installed. */
export async function embeddedApi(crd: unknown): Promise<FuzzApi> {
  const clock = systemClock;
  const api = createEmbeddedApi({ clock, random: seededRandom(1) });
  const fetch: FuzzApi["fetch"] = (path, init) => api.fetch(new Request(`http://embedded${path}`, init));
  const made = await fetch("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify(crd),
  });
  if (made.status !== 201) throw new Error(`Creating the CRD failed: ${await made.text()}`);
  await made.body?.cancel();
  const transport = new Transport({
    config: loopbackConfig("http://embedded"),
    clock,
    fetch: (url, { client: _, ...init }) => api.fetch(new Request(url, init)),
    createClient: () => ({ close: () => {} }),
  });
  return { namespace: "default", fetch, transport, close: () => api.close() };
}

/** Starts the operator and a simulated cloud. */
export function startFuzzRig(api: FuzzApi, engines: Engines) {
  const clock = systemClock;
  const times = { latencyMs: 1, provisionMs: 30, modifyMs: 30, deleteMs: 30, effectBoundMs: 100 };
  const cloud = fastCloud({ ...times, random: seededRandom(2), engines });
  /** Sends a request to the API. The body is a JSON value. */
  const request = async (method: string, path: string, body?: unknown, type = "application/json") => {
    const init = body === undefined
      ? { method }
      : { method, headers: { "content-type": type }, body: JSON.stringify(body) };
    const response = await api.fetch(path, init);
    const text = await response.text();
    return { status: response.status, body: text.startsWith("{") ? JSON.parse(text) : text };
  };
  const path = `/apis/${GROUP}/${VERSION}/namespaces/${api.namespace}/${PLURAL}`;
  const lines: string[] = [];
  const write = (line: string) => void lines.push(line);
  const json = createLogger({ format: "json", level: "debug", clock, write });
  const text = createLogger({ format: "text", level: "debug", clock, write });
  const log: typeof json = {
    lost: () => json.lost() + text.lost(),
    log: (level, message, fields) => {
      json.log(level, message, fields);
      text.log(level, message, fields);
    },
  };
  const recorder = new EventQueue({
    events: createEventsPort(api.transport),
    clock,
    random: seededRandom(3),
    log,
    reportingInstance: "fuzz",
    rate: 10_000,
  });
  const operator = new Operator({
    classes: NO_CLASS_CRD,
    cluster: createCluster(api.transport),
    secrets: createSecrets(api.transport),
    provider: createSimulatedProvider(cloud, { clock }),
    recorder,
    clock,
    random: seededRandom(4),
    log,
    metrics: noMetrics,
    pollIntervalMs: 10_000,
    namespaces: [api.namespace],
  });
  const server = serveView({ clock, view: viewOf(() => fleetRows(operator, clock)) });
  const abort = new AbortController();
  const running = operator.run(abort.signal);
  return {
    operator,
    cloud,
    /** The raw log output. Every entry appears twice: once as JSON and once as text. */
    lines,
    request,
    /** API path of the resource collection. */
    path,
    resources: async (): Promise<ExternalDatabase[]> => (await request("GET", path)).body.items,
    /** Returns the dashboard's JSON and the Event notes. */
    output: async (): Promise<{ json: string; notes: string[] }> => {
      await recorder.flush(2_000);
      const get = async (path: string) => await (await fetch(server.url + path)).text();
      const events = await request("GET", `/apis/events.k8s.io/v1/namespaces/${api.namespace}/events`);
      return {
        json: await get("/api/databases?limit=1000"),
        notes: events.body.items.map((event: { note?: string }) => event.note ?? ""),
      };
    },
    close: async () => {
      abort.abort(new Error("The test is over"));
      await operator.drain(2_000);
      await running;
      await recorder.flush(1_000);
      await server.close();
      api.transport.close();
      api.close();
    },
  };
}
