/**
 * Metrics that are collected at scrape time: resources, provider accounts and the process.
 *
 * The default metrics of the library are not used. Under Deno they miss event loop stalls and report zero
 * memory.
 *
 * @module
 */
import { cpuUsage } from "node:process";
import { getHeapStatistics } from "node:v8";
import type { Gauge } from "@prometheus-io/client";
import { backupGauges } from "./backup_gauges.ts";
import { finite, type Instruments, MAX_LABEL_VALUES } from "./instruments.ts";
import type { LoopMonitor } from "./event_loop.ts";
import type { AccountSample, ActorSample, ClassSample, OperatorSample } from "./samples.ts";
import { usageGauges } from "./usage_gauges.ts";

/** The controller's name in controller-runtime's metrics. */
export const CONTROLLER = "externaldatabase";

type Cap = (label: string, value: string) => string;

/** Registers the gauges and returns a function that updates them and removes obsolete series. */
export function createGaugeUpdater(instruments: Instruments, capped: Cap): (sample: OperatorSample) => void {
  const fleet = resourceGauges(instruments, capped);
  const accounts = accountGauges(instruments, capped);
  const classes = classGauges(instruments);
  const usage = usageGauges(instruments);
  const backups = backupGauges(instruments);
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
  leading.set({ name: CONTROLLER }, 0);
  return (sample) => {
    leading.set({ name: CONTROLLER }, sample.leading ? 1 : 0);
    synced.set(sample.synced ? 1 : 0);
    // Omit the metric until the first contact. A value of 0 would look like a contact in 1970.
    if (sample.lastKubeContactAt === undefined) contact.remove();
    else contact.set(finite(sample.lastKubeContactAt / 1_000));
    fleet(sample.actors);
    accounts(sample.accounts);
    usage(sample.accounts);
    backups(sample);
    classes(sample.classes ?? []);
  };
}

/** Only administrators create classes and list servers, so these labels need no limit. */
function classGauges(instruments: Instruments): (classes: readonly ClassSample[]) => void {
  const classReady = instruments.gauge("externaldatabase_class_ready", "1 if the class is Ready.", "class");
  const serverUp = instruments.gauge(
    "externaldatabase_server_up",
    "0 if the last probe found the server, or its clientEndpoint, unusable.",
    "class",
    "server",
  );
  const unpinned = instruments.gauge(
    "externaldatabase_unpinned_roles",
    "Roles in connectRoles that are refused because their search_path is not pg_catalog.",
    "class",
    "server",
  );
  return (classes) => {
    for (const gauge of [classReady, serverUp, unpinned]) gauge.reset();
    for (const { name, ready, servers } of classes) {
      classReady.set({ class: name }, Number(ready));
      for (const { address, up, unpinnedRoles = 0 } of servers) {
        serverUp.set({ class: name, server: address }, Number(up));
        unpinned.set({ class: name, server: address }, unpinnedRoles);
      }
    }
  };
}

function resourceGauges(instruments: Instruments, capped: Cap): (actors: Iterable<ActorSample>) => void {
  const actors = instruments.gauge(
    "externaldatabase_actors",
    "Resources, by state and by the reason of the first of Ready, Synced and WithinQuota that is not True.",
    "state",
    "reason",
  );
  const asleep = instruments.gauge(
    "externaldatabase_actors_asleep",
    "Idle resources whose actor is stopped to save memory.",
  );
  const queued = instruments.gauge(
    "externaldatabase_actors_queued",
    "Resources that wait for their turn to be reconciled.",
  );
  const attention = instruments.gauge(
    "externaldatabase_attention",
    "Resources that need manual intervention.",
    "reason",
  );
  const notReady = instruments.gauge(
    "externaldatabase_not_ready",
    `1 for each resource that is neither Ready nor being deleted. Up to ${MAX_LABEL_VALUES} resources with the same reason and was_ready are named. One series with name=other counts the rest.`,
    "namespace",
    "name",
    "reason",
    "was_ready",
  );
  const oldest = instruments.gauge(
    "externaldatabase_oldest_unready_seconds",
    "Age of the oldest resource that has never been Ready, excluding those that are paused or need intervention.",
  );
  const replaced = instruments.gauge(
    "externaldatabase_replaced",
    "Resources whose missing database was replaced.",
  );
  const lastReplacement = instruments.gauge(
    "externaldatabase_last_replacement_timestamp_seconds",
    "When an existing resource's missing database was last replaced, or 0.",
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
    // Each cause has its own limit, so that many faulty manifests cannot hide the name of a lost database.
    const notReadyByCause = new Map<string, number>();
    let suspendedCount = 0;
    let queuedCount = 0;
    let age = 0;
    let replacements = 0;
    let replacedAt = 0;
    for (const gauge of [attention, notReady, used, overQuota]) gauge.reset();
    for (const actor of all) {
      if (actor.usage !== undefined) {
        const labels = { database_class: capped("database_class", actor.usage.databaseClass) };
        used.inc(labels, actor.usage.bytes);
        overQuota.inc(labels, actor.usage.overQuota ? 1 : 0);
      }
      if (actor.needsAttention) attention.inc({ reason: capped("reason", actor.reason) });
      if (actor.notReady !== undefined) {
        const { namespace, name, reason, wasReady } = actor.notReady;
        const cause = { reason: capped("reason", reason), was_ready: String(wasReady) };
        const key = `${cause.reason}/${wasReady}`;
        const count = (notReadyByCause.get(key) ?? 0) + 1;
        notReadyByCause.set(key, count);
        const resource = count > MAX_LABEL_VALUES
          ? { namespace: "other", name: "other" }
          : { namespace, name };
        notReady.inc({ ...resource, ...cause });
      }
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

function accountGauges(instruments: Instruments, capped: Cap): (accounts: readonly AccountSample[]) => void {
  const depth = instruments.gauge("workqueue_depth", "Provider calls waiting in the rate limiter.", "name");
  const byClass: Gauge<"database_class">[] = [];
  const classGauge = (name: string, help: string) => {
    byClass.push(instruments.gauge(name, help, "database_class"));
    return byClass.at(-1)!;
  };
  const queue = instruments.gauge(
    "externaldatabase_cloud_queue_depth",
    "Provider calls waiting in the rate limiter, by priority.",
    "database_class",
    "lane",
  );
  const running = classGauge("externaldatabase_cloud_calls_in_flight", "Provider calls in progress.");
  const throttled = classGauge(
    "externaldatabase_cloud_throttled",
    "1 while calls are paused at the provider's request.",
  );
  const throttledTime = instruments.counter(
    "externaldatabase_cloud_throttled_seconds_total",
    "Time that calls were paused at the provider's request.",
    "database_class",
  );
  const listed = classGauge(
    "externaldatabase_last_list_timestamp_seconds",
    "When the last complete poll started or, before the first, when polling started.",
  );
  const period = classGauge("externaldatabase_list_period_seconds", "Interval between polls.");
  const absent = classGauge(
    "externaldatabase_mass_absence",
    "Missing databases that are not recreated, because many disappeared at once.",
  );
  const orphans = classGauge(
    "externaldatabase_orphans",
    "External databases whose resource no longer exists.",
  );
  const unwatched = classGauge(
    "externaldatabase_unwatched_databases",
    "Databases in namespaces that the operator does not watch, except retained ones.",
  );
  const recoverable = classGauge(
    "externaldatabase_recoverable_databases",
    "Deleted databases that can still be undeleted.",
  );
  const blocked = classGauge(
    "externaldatabase_blocked_purges",
    "Deleted databases whose purge is due but blocked.",
  );
  const retained = classGauge(
    "externaldatabase_retained_databases",
    "Databases that were kept on purpose when their resource stopped using them.",
  );
  depth.set({ name: CONTROLLER }, 0);
  return (accounts) => {
    for (const metric of [queue, throttledTime, ...byClass]) metric.reset();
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
      unwatched.inc(labels, finite(account.unwatched));
      recoverable.inc(labels, finite(account.recoverable));
      blocked.inc(labels, finite(account.blockedPurges));
      retained.inc(labels, finite(account.retained));
    }
    depth.set({ name: CONTROLLER }, waiting);
  };
}

/** Histogram buckets for event loop lag, in seconds. */
const LAG_SECONDS = [0.001, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30];

/** What the process metrics report besides memory and CPU time. */
export interface ProcessOptions {
  /** Enables the event loop metrics. */
  readonly loop?: LoopMonitor | undefined;
  /** Enables the counter of lost log lines. */
  readonly lostLogLines?: (() => number) | undefined;
  /** The operator version. @default unknown */
  readonly version?: string | undefined;
}

/** Registers the metrics for memory, CPU time, event loop lag and lost log lines. */
export function addProcessGauges(instruments: Instruments, options: ProcessOptions): void {
  const buildInfo = instruments.gauge("externaldatabase_build_info", "Always 1.", "version");
  buildInfo.set({ version: options.version ?? "unknown" }, 1);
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
  const memory = (kind: keyof Deno.MemoryUsage) => () => Deno.memoryUsage()[kind];
  instruments.collected("process_resident_memory_bytes", "Resident memory of the process.", memory("rss"));
  instruments.collected("deno_heap_used_bytes", "V8 heap memory in use.", memory("heapUsed"));
  instruments.collected(
    "deno_heap_limit_bytes",
    "V8 heap size limit. The process exits if it exceeds this limit.",
    () => getHeapStatistics().heap_size_limit,
  );
  instruments.collected(
    "deno_external_memory_bytes",
    "Memory that V8 uses outside its heap.",
    memory("external"),
  );
  const { loop, lostLogLines } = options;
  if (loop) {
    const lagSeconds = () => loop.lagMs() / 1_000;
    instruments.collected("deno_event_loop_lag_seconds", "Most recent event loop lag sample.", lagSeconds);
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
