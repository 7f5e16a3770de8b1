/**
 * Implements {@linkcode Metrics} with the Prometheus client library.
 *
 * Metrics that have an equivalent in controller-runtime or client-go use the same name. Every label has a
 * limited number of values, so user input cannot create unlimited series.
 *
 * @module
 */
import { Registry } from "@prometheus-io/client";
import type { AccessOutcome, Metrics } from "./metrics.ts";
import { addProcessGauges, CONTROLLER, createGaugeUpdater, type ProcessOptions } from "./gauges.ts";
import { finite, Instruments, labelCap, type MetricDescription } from "./instruments.ts";
import type { OperatorSample } from "./samples.ts";

/** Histogram buckets for request durations, in seconds. */
const CALL_SECONDS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60];
/** Histogram buckets for queue time. Calls can wait for minutes while an account is throttled. */
const QUEUE_SECONDS = [0.001, 0.01, 0.1, 0.5, 1, 5, 15, 30, 60, 120, 300, 600];
/** Histogram buckets for provisioning time, which ranges from seconds to about an hour. */
const READY_SECONDS = [1, 5, 15, 30, 60, 120, 300, 600, 900, 1_200, 1_800, 3_600, 7_200];

/** {@linkcode Metrics} that Prometheus can scrape. */
export interface PrometheusMetrics extends Metrics {
  /** Returns all metrics in the Prometheus text format. */
  render(): Promise<string>;
  /** The content type of {@linkcode render}. */
  readonly contentType: string;
  /** Sets the function that supplies gauge values on every scrape. */
  attach(read: () => OperatorSample): void;
  /** Records the outcome of authenticating and authorizing an HTTP request. */
  access(outcome: AccessOutcome): void;
  /** Records the expiry of the serving certificate in Unix milliseconds, or a failed reload. */
  certificate(expiresAt: number | "failed"): void;
  describe(): readonly MetricDescription[];
}

/** Creates the operator's metrics in a new registry. */
export function createMetrics(options: ProcessOptions = {}): PrometheusMetrics {
  const registry = new Registry();
  const instruments = new Instruments(registry);
  const reconciles = instruments.counter(
    "controller_runtime_reconcile_total",
    "Completed reconcile operations, by result.",
    "controller",
    "result",
  );
  const errors = instruments.counter(
    "controller_runtime_reconcile_errors_total",
    "Failed reconcile operations.",
    "controller",
  );
  const panics = instruments.counter(
    "controller_runtime_reconcile_panics_total",
    "Actor crashes that caused a restart.",
    "controller",
  );
  const reconcileTime = instruments.histogram(
    "controller_runtime_reconcile_time_seconds",
    "Duration of reconcile operations.",
    CALL_SECONDS,
    "controller",
  );
  const operationTime = instruments.histogram(
    "externaldatabase_effect_duration_seconds",
    "Duration of each operation, such as create.",
    CALL_SECONDS,
    "effect",
  );
  const retries = instruments.counter(
    "externaldatabase_retries_total",
    "Retries, by operation and kind of error.",
    "effect",
    "class",
  );
  const transitions = instruments.counter(
    "externaldatabase_transitions_total",
    "Transitions between top-level states.",
    "from",
    "to",
  );
  const readyTime = instruments.histogram(
    "externaldatabase_time_to_ready_seconds",
    "Time from the creation of a resource until it first became Ready.",
    READY_SECONDS,
    "database_class",
  );
  const found = instruments.counter(
    "externaldatabase_drift_found_total",
    "Times that a database drifted from an unchanged spec.",
    "reason",
  );
  const repaired = instruments.counter(
    "externaldatabase_drift_repaired_total",
    "Times that a drifted database matched its spec again.",
    "reason",
  );
  const released = instruments.counter(
    "externaldatabase_released_total",
    "Databases that were kept when their resource was deleted.",
    "cause",
  );
  const cloudCalls = instruments.counter(
    "externaldatabase_cloud_calls_total",
    "Provider calls, by outcome: ok, notSent, or a kind of error such as throttled.",
    "provider",
    "database_class",
    "verb",
    "outcome",
  );
  const cloudTime = instruments.histogram(
    "externaldatabase_cloud_call_duration_seconds",
    "Duration of provider calls, excluding time in the rate limiter.",
    CALL_SECONDS,
    "provider",
    "database_class",
    "verb",
  );
  const queueTime = instruments.histogram(
    "externaldatabase_cloud_queue_duration_seconds",
    "Time that provider calls waited in the rate limiter.",
    QUEUE_SECONDS,
    "database_class",
    "lane",
  );
  const requests = instruments.counter(
    "rest_client_requests_total",
    "Requests to the Kubernetes API, by status code or error kind.",
    "code",
    "method",
  );
  const requestTime = instruments.histogram(
    "rest_client_request_duration_seconds",
    "Duration of Kubernetes API requests.",
    CALL_SECONDS,
    "method",
  );
  const restarts = instruments.counter(
    "externaldatabase_watch_restarts_total",
    "Watch reconnections, by cause.",
    "cause",
  );
  const hits = instruments.counter(
    "externaldatabase_cache_hits_total",
    "Resource changes that needed no provider call.",
  );
  const misses = instruments.counter(
    "externaldatabase_cache_misses_total",
    "Times that a resource read its database from the provider.",
  );
  const accesses = instruments.counter(
    "externaldatabase_http_access_total",
    "Requests for metrics, if they need a token.",
    "outcome",
  );
  const expiry = instruments.gauge(
    "externaldatabase_tls_certificate_expiry_timestamp_seconds",
    "Expiry time of the HTTP server's certificate, if TLS is enabled.",
  );
  const reloads = instruments.counter(
    "externaldatabase_tls_reload_failures_total",
    "Failed reloads of the HTTP server's certificate.",
  );
  const historyFailures = instruments.counter(
    "externaldatabase_history_failures_total",
    "Entries that could not be added to the dashboard's history.",
  );
  const droppedEvents = instruments.counter(
    "externaldatabase_events_dropped_total",
    "Events that were not written, because the queue was full or the request failed.",
    "type",
  );
  expiry.remove();
  const capped = labelCap();
  const classLabel = (databaseClass: string) => capped("database_class", databaseClass);
  const refresh = createGaugeUpdater(instruments, capped);
  addProcessGauges(instruments, options);

  const controller = CONTROLLER;
  reconciles.inc({ controller, result: "success" }, 0);
  errors.inc({ controller }, 0);
  panics.inc({ controller }, 0);

  let read: (() => OperatorSample) | undefined;
  /**
   * The classes for which a time-to-ready histogram exists. Each histogram is first exported with a count of
   * 0, because PromQL's `increase()` would otherwise miss its first observation.
   */
  const zeroed = new Set<string>();
  return {
    contentType: registry.contentType,
    render: () => {
      const sample = read?.();
      for (const { databaseClass } of sample?.accounts ?? []) {
        const label = classLabel(databaseClass);
        if (!zeroed.has(label)) readyTime.zero({ database_class: label });
        zeroed.add(label);
      }
      if (sample) refresh(sample);
      return registry.metrics();
    },
    attach: (source) => void (read = source),
    describe: () => instruments.descriptions,
    reconcile(result, seconds, effect) {
      reconciles.inc({ controller, result });
      if (result === "error") errors.inc({ controller });
      reconcileTime.observe({ controller }, finite(seconds));
      operationTime.observe({ effect: capped("effect", effect) }, finite(seconds));
    },
    transition(from, to) {
      if (from !== undefined && to !== undefined && from !== to) {
        transitions.inc({ from: capped("state", from), to: capped("state", to) });
      }
    },
    cloudCall(account, verb, outcome, seconds) {
      const labels = {
        provider: capped("provider", account.provider),
        database_class: classLabel(account.databaseClass),
        verb: capped("verb", verb),
      };
      cloudCalls.inc({ ...labels, outcome: capped("outcome", outcome) });
      cloudTime.observe(labels, finite(seconds));
    },
    queued(databaseClass, lane, waited) {
      const labels = { database_class: classLabel(databaseClass), lane: capped("lane", lane) };
      queueTime.observe(labels, finite(waited));
    },
    kubeRequest(verb, code, seconds) {
      const method = capped("method", verb);
      requests.inc({ code: capped("code", code), method });
      requestTime.observe({ method }, finite(seconds));
    },
    cache: (hit) => (hit ? hits : misses).inc(),
    watchRestart: (cause) => restarts.inc({ cause: capped("cause", cause) }),
    retry: (errorClass, effect) =>
      retries.inc({ effect: capped("effect", effect), class: capped("class", errorClass) }),
    released: (cause) => released.inc({ cause }),
    ready(databaseClass, age) {
      const label = classLabel(databaseClass);
      zeroed.add(label);
      readyTime.observe({ database_class: label }, finite(age));
    },
    drift: (what, reason) => (what === "found" ? found : repaired).inc({ reason: capped("reason", reason) }),
    crash: () => panics.inc({ controller }),
    historyFailed: () => historyFailures.inc(),
    eventDropped: (type) => droppedEvents.inc({ type }),
    access: (outcome) => accesses.inc({ outcome }),
    certificate(expiresAt) {
      if (expiresAt === "failed") reloads.inc();
      else expiry.set(finite(expiresAt / 1_000));
    },
  };
}
