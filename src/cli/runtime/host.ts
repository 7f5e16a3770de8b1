/**
 * Runs the operator with leader election and its HTTP server. The `start` and `demo` commands both use this
 * module.
 *
 * On shutdown, the operator stops taking work, waits for provider calls in flight, releases the leader
 * election Lease, flushes Events and closes the server. If a call that changes a database is still in flight,
 * the operator lets the Lease expire instead. That gives the call time to finish before a new leader starts.
 *
 * @module
 */
import { fileURLToPath } from "node:url";
import { hostOf, type ListenAddress } from "../../util/address.ts";
import project from "../../../deno.json" with { type: "json" };
import type { Clock } from "../../util/clock.ts";
import type { Logger } from "../../telemetry/log.ts";
import type { Random } from "../../util/random.ts";
import type { Tracing } from "../../telemetry/tracing.ts";
import { messageOf } from "../../util/text.ts";
import type { ClusterConfig } from "../../kube/config/load.ts";
import { createClasses } from "../../kube/client/classes.ts";
import { createCluster } from "../../kube/client/cluster.ts";
import { createJobs } from "../../kube/client/jobs.ts";
import type { Jobs, PodSettings } from "../../kube/jobs_port.ts";
import { createSecrets } from "../../kube/client/secrets.ts";
import { createEventsPort, EventQueue } from "../../kube/events.ts";
import { createLeasePort } from "../../kube/client/lease.ts";
import { Transport } from "../../kube/transport/transport.ts";
import { logFirstError } from "../../actor/history/failure.ts";
import { ActorHistory } from "../../actor/history/history.ts";
import { Operator } from "../../controller/manager.ts";
import { LeaderRunner } from "../../controller/leader_runner.ts";
import { serveOperator } from "../../dashboard/server/http.ts";
import { startLoopMonitor } from "../../telemetry/event_loop.ts";
import { createMetrics } from "../../telemetry/prometheus.ts";
import { readOperator } from "./metrics.ts";
import { fleetView } from "../../dashboard/server/operator/view.ts";
import type { HttpOptions } from "../flags/http.ts";
import type { LogOptions } from "../flags/start.ts";
import { listenOn } from "./listen.ts";
import { secureHttp } from "./secure_http.ts";
import { checkLiveness, checkReadiness } from "./probes.ts";
import type { ClassesDeps } from "../../controller/classes/runtime.ts";
import type { OperatorDeps, OperatorSettings } from "../../controller/deps.ts";

/** Options of {@linkcode hostOperator}. */
export interface HostOptions extends Omit<OperatorSettings, "ratePerSecond">, Partial<HttpOptions> {
  readonly config: ClusterConfig;
  readonly classes: Omit<ClassesDeps, "port">;
  /** A unique name for this process, used as the Lease holder and in Events. */
  readonly identity: string;
  readonly listen: ListenAddress;
  /** Maximum provider calls per second. @default no limit */
  readonly rate?: number;
  readonly callTimeoutMs: number;
  /** Runs the Jobs that transfer data, unless `jobNamespace` is set. Without either, no Job is run. */
  readonly jobs?: Jobs | undefined;
  /** The namespace of those Jobs. */
  readonly jobNamespace?: string | undefined;
  readonly jobPod?: PodSettings | undefined;
  /** The Lease for leader election. Without it, leader election is disabled. */
  readonly lease?: { readonly namespace: string; readonly name: string } | undefined;
  readonly logFormat?: LogOptions["logFormat"];
  /** Observes every actor through XState's inspection API. */
  readonly inspect?: OperatorDeps["inspect"];
}

/** Dependencies of {@linkcode hostOperator}. */
export interface HostEnvironment {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger & { readonly lost?: () => number };
  readonly tracing?: Tracing | undefined;
  /** Starts a graceful shutdown. */
  readonly signal: AbortSignal;
  readonly onListen?: (address: ListenAddress, operator: Operator) => void;
}

/** The output directory of `tools/build_dashboard.ts`. */
const DASHBOARD_FOLDER = fileURLToPath(new URL("../../../dist/page", import.meta.url));
/** How long to wait for pending Events during shutdown. */
const FLUSH_MS = 2_000;
/** The timeout of a Lease request. It is less than half the Lease duration, which leaves time for a retry. */
const LEASE_DEADLINE_MS = 5_000;
const CONNECTED_POLL_MS = 100;

/** Calls `announce` once the operator has read its resources or its Lease. Returns a function that cancels this. */
function onceConnected(
  { operator, elector }: LeaderRunner<Operator>,
  clock: Clock,
  announce: () => void,
): () => void {
  let timer = clock.setTimeout(function check() {
    if (operator.reflector.synced || elector?.holder !== undefined) announce();
    else timer = clock.setTimeout(check, CONNECTED_POLL_MS);
  }, CONNECTED_POLL_MS);
  return () => clock.clearTimeout(timer);
}

/** Returns the fields of the two startup lines. A JSON line stands alone, but a person reads both text lines. */
function startupFields({ config, provider, logFormat, dashboard }: HostOptions, url: string) {
  const target = { cluster: config.source, provider: provider?.name };
  if (logFormat !== "text") return { connecting: { ...target, url }, started: { ...target, url } };
  return { connecting: target, started: dashboard === false ? { url } : { dashboard: url } };
}

/** Runs until the signal aborts. Rejects if the address is in use, leadership is lost or etcd is restored. */
export async function hostOperator(options: HostOptions, environment: HostEnvironment): Promise<void> {
  const { clock, random, log, signal, onListen, tracing } = environment;
  const { config, identity, lease, jobNamespace, jobPod } = options;
  const loop = startLoopMonitor(clock);
  const metrics = createMetrics({ loop, lostLogLines: log.lost, version: project.version });
  const transport = new Transport({ config, clock, metrics, tracing });
  const leaseTransport = transport.separate({ deadlineMs: LEASE_DEADLINE_MS, concurrency: 2 });
  const services = { clock, random, log, metrics };
  const recorder = new EventQueue({
    ...services,
    events: createEventsPort(transport),
    reportingInstance: identity,
  });
  const history = new ActorHistory(clock, { onFailure: logFirstError({ log, metrics }) });
  const leader = new LeaderRunner({
    operator: (fence) =>
      new Operator({
        ...options,
        cluster: createCluster(transport),
        secrets: createSecrets(transport),
        jobs: jobNamespace === undefined ? options.jobs : createJobs(transport, jobNamespace, jobPod),
        classes: { ...options.classes, port: createClasses(transport) },
        recorder,
        ...services,
        tracing,
        ratePerSecond: options.rate ?? 0,
        fence,
        history,
      }),
    ...services,
    identity,
    lease: lease && createLeasePort(leaseTransport, lease),
    callTimeoutMs: options.callTimeoutMs,
  });
  const { operator, elector } = leader;
  const probeState = {
    operator,
    clock,
    loop,
    holder: () => elector?.holder,
    leaseError: () => elector?.problem,
  };
  try {
    const secure = await secureHttp(options, { transport, clock, log, metrics });
    const server = await listenOn(options.listen, "listen", () =>
      serveOperator({
        listen: options.listen,
        clock,
        health: () => checkLiveness(probeState, leader.phase),
        ready: () => checkReadiness(probeState, leader.phase),
        metrics,
        view: options.dashboard === false
          ? undefined
          : fleetView({ operator, history, clock, phase: () => leader.phase }),
        dashboardDir: DASHBOARD_FOLDER,
        gate: secure.gate,
        keyPair: secure.pair,
        onError: (error) =>
          log.log("error", "Failed to accept or handle an HTTP request", {
            code: "HttpRequestFailed",
            error: messageOf(error),
          }),
      }));
    const url = `${secure.pair === undefined ? "http" : "https"}://${hostOf(server.address)}`;
    const { connecting, started } = startupFields(options, url);
    log.log("info", "Connecting to the cluster", { code: "OperatorConnecting", ...connecting });
    const cancelAnnouncement = onceConnected(leader, clock, () => {
      log.log("info", "The operator has started", { code: "OperatorStarted", ...started });
    });
    try {
      metrics.attach(() => readOperator(operator, leader.phase, clock));
      onListen?.(server.address, operator);
      secure.watchCertificate((pair) => server.setCertificate(pair));
      await leader.run(signal);
    } finally {
      cancelAnnouncement();
      await secure.close();
      await recorder.flush(FLUSH_MS);
      await server.close();
    }
  } finally {
    leaseTransport.close();
    transport.close();
    loop.stop();
  }
  log.log("info", "The operator has stopped", { code: "OperatorStopped" });
}
