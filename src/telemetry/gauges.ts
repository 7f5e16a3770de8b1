/**
 * Metrics that are collected at scrape time: resources, provider accounts and the process.
 *
 * The default metrics of prom-client are not used. Under Deno they miss event loop stalls and report zero
 * memory.
 *
 * @module
 */
import { cpuUsage } from "node:process";
import { getHeapStatistics } from "node:v8";
import type { Gauge } from "prom-client";
import { finite, type Instruments } from "./instruments.ts";
import type { LoopMonitor } from "./event_loop.ts";
import type { AccountSample, ActorSample, OperatorSample } from "./samples.ts";

/** Registers the gauges and returns a function that updates them and removes obsolete series. */
export function createGaugeUpdater(
  instruments: Instruments,
  controller: string,
  capped: (label: string, value: string) => string,
): (sample: OperatorSample) => void {
  const fleet = resourceGauges(instruments, capped);
  const accounts = accountGauges(instruments, controller, capped);
  const leading = instruments.gauge(
    "leader_election_master_status",
    "1 if this replica is the leader, 0 if it is on standby or shutting down.",
    "name",
  );
  const synced = instruments.gauge(
    "externaldatabase_resources_synced",
    "1 if all resources have been listed and can be read, otherwise 0.",
  );
  const contact = instruments.gauge(
    "externaldatabase_kubernetes_contact_timestamp_seconds",
    "Time of the last response or watch event from the Kubernetes API.",
  );
  const served = instruments.gauge(
    "externaldatabase_class_served",
    "1 if this shard holds the Leases of the class and its account, otherwise 0. Only shards report it.",
    "database_class",
  );
  leading.set({ name: controller }, 0);
  return (sample) => {
    leading.set({ name: controller }, sample.leading ? 1 : 0);
    synced.set(sample.synced ? 1 : 0);
    // Omit the metric until the first contact. A value of 0 would look like a contact in 1970.
    if (sample.lastKubeContactAt === undefined) contact.remove();
    else contact.set(finite(sample.lastKubeContactAt / 1_000));
    served.reset();
    for (const [name, isServed] of sample.servedClasses ?? []) {
      served.set({ database_class: name }, isServed ? 1 : 0);
    }
    fleet(sample.actors);
    accounts(sample.accounts);
  };
}

function resourceGauges(
  instruments: Instruments,
  capped: (label: string, value: string) => string,
): (actors: Iterable<ActorSample>) => void {
  const actors = instruments.gauge(
    "externaldatabase_actors",
    "Number of resources, by state and reason. The reason comes from the first of Ready, Synced and WithinQuota that is not True, or else from Ready.",
    "state",
    "reason",
  );
  const asleep = instruments.gauge(
    "externaldatabase_actors_asleep",
    "Idle resources whose state machine (actor) is stopped to save memory until something changes.",
  );
  const queued = instruments.gauge(
    "externaldatabase_actors_queued",
    "Resources that wait for their turn to be reconciled.",
  );
  const attention = instruments.gauge(
    "externaldatabase_attention",
    "Resources that need manual intervention, by reason.",
    "reason",
  );
  const oldest = instruments.gauge(
    "externaldatabase_oldest_unready_seconds",
    "Age of the oldest resource that has never been Ready, excluding those that are paused or need intervention.",
  );
  const replaced = instruments.gauge(
    "externaldatabase_replaced",
    "Resources whose database went missing and was replaced by a new one.",
  );
  const lastReplacement = instruments.gauge(
    "externaldatabase_last_replacement_timestamp_seconds",
    "When a missing database of any existing resource was last replaced by a new one, or 0 if never.",
  );
  const used = instruments.gauge(
    "externaldatabase_storage_used_bytes",
    "Sum of status.observed.used. Only providers that do not enforce sizeGb report it.",
    "database_class",
  );
  const overQuota = instruments.gauge(
    "externaldatabase_over_quota",
    "Databases that use more storage than their sizeGb.",
    "database_class",
  );
  return (all) => {
    const byStateAndReason = new Map<string, Map<string, number>>();
    let suspendedCount = 0;
    let queuedCount = 0;
    let age = 0;
    let replacements = 0;
    let replacedAt = 0;
    for (const gauge of [attention, used, overQuota]) gauge.reset();
    for (const actor of all) {
      if (actor.usage !== undefined) {
        const labels = { database_class: capped("database_class", actor.usage.databaseClass) };
        used.inc(labels, actor.usage.bytes);
        overQuota.inc(labels, actor.usage.overQuota ? 1 : 0);
      }
      if (actor.needsAttention) attention.inc({ reason: capped("reason", actor.reason) });
      let reasons = byStateAndReason.get(actor.state);
      if (!reasons) byStateAndReason.set(actor.state, reasons = new Map());
      reasons.set(actor.reason, (reasons.get(actor.reason) ?? 0) + 1);
      if (actor.asleep) suspendedCount++;
      if (actor.queued) queuedCount++;
      age = Math.max(age, actor.unreadySeconds ?? 0);
      if (actor.replacedAt !== undefined) replacements++;
      replacedAt = Math.max(replacedAt, finite(actor.replacedAt ?? 0));
    }
    actors.reset();
    for (const [state, reasons] of byStateAndReason) {
      for (const [reason, count] of reasons) {
        actors.inc({ state: capped("state", state), reason: capped("reason", reason) }, count);
      }
    }
    asleep.set(suspendedCount);
    queued.set(queuedCount);
    oldest.set(finite(age));
    replaced.set(replacements);
    lastReplacement.set(replacedAt / 1_000);
  };
}

function accountGauges(
  instruments: Instruments,
  controller: string,
  capped: (label: string, value: string) => string,
): (accounts: readonly AccountSample[]) => void {
  const depth = instruments.gauge("workqueue_depth", "Provider calls waiting in the rate limiter.", "name");
  const classGauges: Gauge<"database_class">[] = [];
  const classGauge = (name: string, help: string) => {
    classGauges.push(instruments.gauge(name, help, "database_class"));
    return classGauges.at(-1)!;
  };
  const queue = instruments.gauge(
    "externaldatabase_cloud_queue_depth",
    "Provider calls waiting in the rate limiter, by priority (the lane label).",
    "database_class",
    "lane",
  );
  const running = classGauge("externaldatabase_cloud_calls_in_flight", "Provider calls in progress.");
  const throttled = classGauge(
    "externaldatabase_cloud_throttled",
    "1 while calls are paused because the provider throttled the account or requested a delay with HTTP 503.",
  );
  const throttledTime = instruments.counter(
    "externaldatabase_cloud_throttled_seconds_total",
    "Total time that calls were paused because the provider throttled the account or requested a delay.",
    "database_class",
  );
  const listed = classGauge(
    "externaldatabase_last_list_timestamp_seconds",
    "When the last complete list of the provider account's databases started. Before the first list, when polling started.",
  );
  const period = classGauge(
    "externaldatabase_list_period_seconds",
    "Interval between polls of the account's database list.",
  );
  const absent = classGauge(
    "externaldatabase_mass_absence",
    "Resources whose missing database is not recreated, because many databases in the provider account disappeared at once (the circuit breaker is open).",
  );
  const orphans = classGauge(
    "externaldatabase_orphans",
    "External databases whose resource no longer exists.",
  );
  const recoverable = classGauge(
    "externaldatabase_recoverable_databases",
    "Deleted databases that are locked, and can be recovered until their purge.",
  );
  const blocked = classGauge(
    "externaldatabase_blocked_purges",
    "Deleted databases whose recovery window has ended, but that the operator cannot purge.",
  );
  const retained = classGauge(
    "externaldatabase_retained_databases",
    "Databases that were kept on purpose when their resource stopped using them.",
  );
  depth.set({ name: controller }, 0);
  return (accounts) => {
    for (const metric of [queue, throttledTime, ...classGauges]) metric.reset();
    let waiting = 0;
    for (const account of accounts) {
      const labels = { database_class: capped("database_class", account.databaseClass) };
      for (const [lane, length] of Object.entries(account.queue)) {
        queue.inc({ ...labels, lane: capped("lane", lane) }, finite(length));
        waiting += finite(length);
      }
      running.inc(labels, finite(account.running));
      throttled.set(labels, account.throttled ? 1 : 0);
      throttledTime.inc(labels, finite(account.throttledMs / 1_000));
      listed.set(labels, finite(account.listedAt / 1_000));
      period.set(labels, finite(account.periodMs / 1_000));
      absent.inc(labels, finite(account.blockedByBreaker));
      orphans.inc(labels, finite(account.orphans));
      recoverable.inc(labels, finite(account.recoverable));
      blocked.inc(labels, finite(account.blockedPurges));
      retained.inc(labels, finite(account.retained));
    }
    depth.set({ name: controller }, waiting);
  };
}

/** Histogram buckets for event loop lag, in seconds. */
const LAG_SECONDS = [0.001, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30];

/** Registers the metrics for memory, CPU time, event loop lag and lost log lines. */
export function addProcessGauges(
  instruments: Instruments,
  options: {
    readonly loop?: LoopMonitor | undefined;
    readonly lostLogLines?: (() => number) | undefined;
    readonly version?: string | undefined;
  },
): void {
  instruments.gauge(
    "externaldatabase_build_info",
    "Always 1. The label contains the operator version.",
    "version",
  )
    .set({ version: options.version ?? "unknown" }, 1);
  const startedAt = performance.timeOrigin / 1_000;
  instruments.collected(
    "process_start_time_seconds",
    "Start time of the process, in seconds since the Unix epoch.",
    () => startedAt,
  );
  instruments.collected("process_cpu_seconds_total", "Total user and system CPU time.", () => {
    const { user, system } = cpuUsage();
    return (user + system) / 1e6;
  });
  instruments.collected(
    "process_resident_memory_bytes",
    "Resident memory of the process.",
    () => Deno.memoryUsage().rss,
  );
  instruments.collected(
    "deno_heap_used_bytes",
    "V8 heap memory in use.",
    () => Deno.memoryUsage().heapUsed,
  );
  instruments.collected(
    "deno_heap_limit_bytes",
    "V8 heap size limit. The process exits if it exceeds this limit.",
    () => getHeapStatistics().heap_size_limit,
  );
  instruments.collected(
    "deno_external_memory_bytes",
    "Memory that V8 uses outside its heap.",
    () => Deno.memoryUsage().external,
  );
  const { loop, lostLogLines } = options;
  if (loop) {
    instruments.collected(
      "deno_event_loop_lag_seconds",
      "Most recent event loop lag sample.",
      () => loop.lagMs() / 1_000,
    );
    const lags = instruments.histogram(
      "deno_event_loop_delay_seconds",
      "Distribution of event loop lag samples.",
      LAG_SECONDS,
    );
    loop.onTick((lagMs) => lags.observe(finite(lagMs / 1_000)));
  }
  if (lostLogLines) {
    instruments.collected(
      "externaldatabase_log_lines_lost_total",
      "Log lines that could not be written.",
      lostLogLines,
    );
  }
}
