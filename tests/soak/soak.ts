/**
 * The soak test. It runs the operator, a real API server and the simulated cloud as processes, kills them at
 * random under load, and then checks that the system converges.
 *
 * @module
 */
import { type Random, seededRandom } from "../../src/util/random.ts";
import { installCrd } from "../e2e/support/crd.ts";
import { freshNamespace, type Kube } from "../e2e/support/kube.ts";
import { Chaos } from "./chaos.ts";
import { CloudMonitor } from "./cloud_monitor.ts";
import { changes, convergenceProblems, lostLease, reportedOrphans, unexpectedErrors } from "./oracles.ts";
import { pause } from "./pause.ts";
import type { Component } from "./processes.ts";
import { CONCURRENCY, keepLogs, makeRig, POLL_MS, type Rig, startAuditedKube } from "./rig.ts";
import { emptyStats, type Stats } from "./stats.ts";
import { Users } from "./users.ts";

export interface SoakOptions {
  readonly minutes: number;
  readonly databases: number;
  readonly seed: number;
  /** User actions per second. */
  readonly rate: number;
  readonly clientTokens: boolean;
  /** Runs two operators with leader election instead of one. */
  readonly leaderElect: boolean;
  /** Prints a progress line. */
  readonly say: (line: string) => void;
  /** Stops all processes early and skips the final checks. */
  readonly signal: AbortSignal;
}

export interface SoakReport {
  readonly violations: readonly string[];
  readonly stats: Stats;
  /** Seconds from the end of the faults until convergence, or `undefined` on timeout. */
  readonly convergedAfter: number | undefined;
  readonly resources: number;
  readonly databases: number;
  /** Number of databases left behind because the API server removed their resource despite its finalizer. */
  readonly left: number;
  readonly peakMiB: number;
  readonly endMiB: number;
  readonly warnings: number;
  /** How many processes became the leader, and how many lost the Lease while still running. */
  readonly leases: { readonly leaders: number; readonly lost: number } | undefined;
}

/** Time allowed for convergence: five times the 60 s backoff limit for transient create or update errors. */
const CONVERGENCE_LIMIT_MS = 300_000;
/** Interval between progress lines while waiting for convergence. */
const PROGRESS_MS = 20_000;
/**
 * Interval between polls of the cloud. It is short enough that no database can be created and deleted between
 * two polls.
 */
const MONITOR_MS = 400;
const FOREIGN = 20;
const SHOWN = 20;

/** Settings for a slow and unreliable cloud. Its state file keeps them across restarts. */
const UNRELIABLE_CLOUD = {
  latencyMs: 250,
  provisionMs: 2_000,
  modifyMs: 1_000,
  deleteMs: 1_000,
  readLagMs: 2_000,
  effectBoundMs: 5_000,
  loseAnswers: 0.05,
  lateEffects: 0.01,
  failBefore: 0.02,
  failAfter: 0.01,
};
const NO_FAULTS = { loseAnswers: 0, lateEffects: 0, failBefore: 0, failAfter: 0 };

export async function runSoak(options: SoakOptions): Promise<SoakReport> {
  const started = performance.now();
  const timestamped: SoakOptions = {
    ...options,
    say: (line) =>
      options.say(`${((performance.now() - started) / 1_000).toFixed(1).padStart(6)} s  ${line}`),
  };
  const { kube, end } = await startAuditedKube();
  try {
    await installCrd(kube);
    return await new Soak(kube, timestamped).run();
  } finally {
    await end();
  }
}

class Soak {
  readonly #stats = emptyStats();
  readonly #violations: string[] = [];
  readonly #random: Random;
  readonly #rig: Rig;
  #endMiB = 0;
  #leasesLost = 0;

  constructor(private readonly kube: Kube, private readonly options: SoakOptions) {
    this.#random = seededRandom(options.seed);
    this.#rig = makeRig(kube, options);
  }

  async run(): Promise<SoakReport> {
    try {
      return await this.#run();
    } finally {
      if (this.#violations.length > 0) this.options.say(`the logs are kept in ${await keepLogs(this.kube)}`);
      for (const operator of this.#rig.operators) await operator.kill();
      await this.#rig.cloud.kill();
      await this.#rig.proxy.close();
    }
  }

  async #run(): Promise<SoakReport> {
    const { say, databases: count, minutes, rate, signal } = this.options;
    const namespace = await freshNamespace(this.kube, "soak");
    const users = new Users(this.kube, namespace, count, this.#random, this.#stats);
    const monitor = new CloudMonitor(this.#rig.cloudUrl, {
      stats: this.#stats,
      deleteRequested: users.deleteRequested,
      log: `${this.kube.dir}/effects.log`,
      leaderElect: this.options.leaderElect,
      concurrency: CONCURRENCY,
      violation: this.#violation,
    });
    await this.#rig.cloud.start();
    await monitor.configure({ ...UNRELIABLE_CLOUD, clientTokens: this.options.clientTokens });
    await monitor.addForeign(FOREIGN);
    for (const operator of this.#rig.operators) await operator.start();
    const chaos = new Chaos(
      { ...this.#rig, kube: this.kube, monitor },
      seededRandom(this.options.seed + 1),
      this.#stats,
      say,
      (what) => this.#violation("rig", what),
    );
    const watched = new AbortController();
    const watching = this.#watch(monitor, chaos, watched.signal);
    const faults = new AbortController();
    const over = AbortSignal.any([faults.signal, signal]);
    say(`creating ${count} resources under faults`);
    const load = (async () => {
      await users.createAll(over);
      await users.churn(rate, over);
    })();
    const chaosRun = chaos.run(over);
    await pause(minutes * 60_000, signal);
    faults.abort();
    await Promise.all([load, chaosRun]);
    say(`the fault phase ended after ${this.#stats.faults.total} faults`);
    try {
      return await this.#verify(users, monitor);
    } finally {
      watched.abort();
      await watching;
    }
  }

  async #verify(users: Users, monitor: CloudMonitor): Promise<SoakReport> {
    const { say, signal } = this.options;
    const begin = performance.now();
    let convergedAfter: number | undefined;
    let prepared = false;
    let objects: Awaited<ReturnType<Users["list"]>> = [];
    let problems: readonly string[] = [];
    let reportedAt = begin;
    let left: ReadonlySet<string> = new Set();
    while (!signal.aborted && performance.now() - begin < CONVERGENCE_LIMIT_MS) {
      try {
        if (!prepared) {
          await monitor.configure(NO_FAULTS);
          await users.resumeAll();
          prepared = await users.createAll(signal) === 0;
        } // Recreate the resources that were still terminating.
        else if (objects.length < this.options.databases) await users.createAll(signal);
        objects = await users.list();
        const reported = reportedOrphans(await this.#logs());
        left = new Set([...reported].filter((uid) => users.removedAtOnce.has(uid)));
        const databases = await monitor.databases();
        problems = convergenceProblems(
          objects,
          databases,
          (id) => monitor.isForeign(id),
          (uid) => left.has(uid),
        );
        if (prepared && problems.length === 0 && objects.length === this.options.databases) {
          convergedAfter = (performance.now() - begin) / 1_000;
          break;
        }
        if (performance.now() - reportedAt > PROGRESS_MS) {
          reportedAt = performance.now();
          say(
            `${problems.length} problems remain, such as: ${problems[0] ?? "resources to recreate"}`,
          );
        }
      } catch (error) {
        say(`retrying after: ${error instanceof Error ? error.message : error}`);
      }
      await pause(1_000, signal);
    }
    if (convergedAfter === undefined && !signal.aborted) {
      this.#violation("L1", `not converged: ${objects.length} resources, ${problems.length} problems`);
      for (const problem of problems.slice(0, SHOWN)) this.#violation("L1", problem);
      if (problems.length > SHOWN) this.#violation("L1", `and ${problems.length - SHOWN} more`);
    } else if (!signal.aborted) {
      say(`converged ${convergedAfter?.toFixed(1)} s after the faults`);
      await this.#checkIdle(users, monitor);
    }
    const log = await this.#logs();
    for (const line of unexpectedErrors(log, (uid) => left.has(uid)).slice(0, SHOWN)) {
      this.#violation("crash", line.slice(0, 500));
    }
    return {
      left: left.size,
      violations: this.#violations,
      stats: this.#stats,
      convergedAfter,
      resources: objects.length,
      databases: signal.aborted ? 0 : (await monitor.databases()).length - FOREIGN,
      peakMiB: Math.max(...this.#rig.operators.map((operator) => operator.peakMiB)),
      endMiB: this.#endMiB,
      warnings: log.split("\n").filter((l) => l.includes('"level":"warn"')).length,
      leases: this.options.leaderElect ? { leaders: monitor.leaders, lost: this.#leasesLost } : undefined,
    };
  }

  /** Checks that the operator changes no resource or database for two poll intervals. */
  async #checkIdle(users: Users, monitor: CloudMonitor): Promise<void> {
    const { say, signal } = this.options;
    const before = await users.list();
    const { mark } = await monitor.mutationsSince(0);
    await pause(2.2 * POLL_MS, signal);
    if (signal.aborted) return;
    for (const what of changes(before, await users.list()).slice(0, SHOWN)) this.#violation("S5", what);
    for (const what of (await monitor.mutationsSince(mark)).calls.slice(0, SHOWN)) {
      this.#violation("S5", what);
    }
    this.#endMiB = Math.max(...this.#rig.operators.map((operator) => operator.measure()));
    say("the idle check is complete");
  }

  async #logs(): Promise<string> {
    return (await Promise.all(this.#rig.operators.map((operator) => operator.tail(Infinity)))).join("\n");
  }

  /** Monitors the cloud and the processes until the signal aborts. */
  async #watch(monitor: CloudMonitor, chaos: Chaos, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await monitor.poll().catch(() => {}); // The cloud may be down. The next poll catches up.
      for (const operator of this.#rig.operators) {
        operator.measure();
        this.#revive(operator, "operator", chaos);
      }
      this.#revive(this.#rig.cloud, "cloud", chaos);
      await pause(MONITOR_MS, signal);
    }
    await chaos.idle();
  }

  /** Restarts an exited process, as a kubelet would. Losing the Lease is the only valid reason to exit. */
  #revive(component: Component, target: "operator" | "cloud", chaos: Chaos): void {
    if (component.alive) return;
    chaos.occupy(target, `restart of the ${component.name}`, async () => {
      if (this.options.leaderElect && lostLease(await component.currentLog())) this.#leasesLost++;
      else this.#violation("crash", `the ${component.name} exited unexpectedly: ${await component.tail(5)}`);
      await component.start();
    });
  }

  readonly #violation = (oracle: string, what: string): void => {
    this.#violations.push(`${oracle}: ${what}`);
    this.options.say(`VIOLATION ${oracle}: ${what}`);
  };
}
