/** A world that follows a plan: it injects seeded faults and restarts the processes that exit. @module */
import { parseDuration } from "../../../../src/api/duration.ts";
import type { Operator, OperatorDeps } from "../../../../src/controller/manager.ts";
import type { DatabaseProvider } from "../../../../src/providers/provider.ts";
import { parseSettings } from "../../../../src/providers/simulated/settings.ts";
import { sleep } from "../../../../src/util/wait.ts";
import { FakeClasses } from "../../../support/kube/classes.ts";
import { HEALTHY_CLUSTER, SimulatedKube } from "../../../support/kube/faults.ts";
import { SimulatedLease } from "../../../support/kube/lease.ts";
import { KubeStore } from "../../../support/kube/store.ts";
import { ManualClock } from "../../../support/manual_clock.ts";
import { takingChosenPasswords } from "../../../support/overlay.ts";
import { SimulatedTransfers } from "../../../support/transfers/transfers.ts";
import { END_OF_RUN, World, type WorldParts } from "../../../support/world.ts";
import { ACCOUNT } from "../oracles/observed.ts";
import type { Action, Plan, TimedAction } from "../plans/plan.ts";
import { Rng } from "../random.ts";
import { runNeighbor } from "./neighbor.ts";
import type { ProcessDeps, ProcessObserver, SimulatedProcess } from "./process.ts";

export interface WorldObserver extends ProcessObserver, Pick<WorldParts, "fail" | "coverage"> {
  /** Adds a line to the trace. */
  trace(who: string, line: string): void;
  /** Called before an action is performed. */
  action(action: Action): void;
  /** Called if the API server refuses the action. */
  refused(): void;
}

export interface WorldOptions {
  readonly deps?: ProcessDeps | undefined;
  /** Replaces `new Operator`, so that a test can plant a bug. */
  readonly makeOperator?: ((deps: OperatorDeps) => Operator) | undefined;
  /** Wraps the provider, so that a test can inject faults. */
  readonly wrapProvider?: ((provider: DatabaseProvider) => DatabaseProvider) | undefined;
}

interface RecoverySettings {
  readonly previousClusters: string[];
  readonly namespaceMatch?: "Name";
  readonly hasBucket: boolean;
}

export class PlannedWorld extends World {
  declare readonly kube: SimulatedKube;
  declare readonly plan: Plan;
  readonly origin = this.clock.monotonic();
  readonly transfers: SimulatedTransfers | undefined;
  readonly classes: FakeClasses | undefined;
  /** The parts of the class that decide which earlier data it finds. */
  recovery: RecoverySettings = { previousClusters: [], hasBucket: true };
  readonly #grants: { namespace: string; providerIds: string[] }[] = [];
  readonly #lease: SimulatedLease | undefined;
  #started = 0;
  #faultsEnded = false;
  /** No process starts before this time. */
  #downUntil = 0;

  constructor(
    plan: Plan,
    perform: (world: PlannedWorld, action: TimedAction) => void,
    readonly observer: WorldObserver,
    readonly options: WorldOptions = {},
  ) {
    const clock = new ManualClock();
    const kube = new SimulatedKube(new KubeStore(clock), clock, new Rng(plan.seed, "kube"));
    kube.faults = { ...plan.kube };
    const { fail, coverage } = observer;
    const cloud = { random: new Rng(plan.seed, "cloud"), jitter: parseSettings({}).jitter, ...plan.cloud };
    super(cloud, { clock, kube, plan, fail, coverage });
    this.#lease = plan.lease ?? plan.replicas === 2 ? new SimulatedLease() : undefined;
    this.classes = plan.adoption === "class" || plan.backups ? new FakeClasses(clock) : undefined;
    this.#applyClass();
    if (plan.transfers !== undefined) {
      const rng = new Rng(plan.seed, "jobs");
      const faults = [
        "fails",
        "killed",
        "lost",
        "vanishes",
        "pending",
        ...plan.backups && !plan.disasters ? ["unloadable" as const] : [],
      ] as const;
      this.transfers = new SimulatedTransfers(this, {
        random: rng,
        fail: fail!,
        coverage,
        servers: plan.transfers.servers,
      });
      this.transfers.faultRate = plan.transfers.faultRate;
      const { jobFaultRate, jobMs } = plan.transfers;
      this.transfers.jobs.fate = () => [
        this.#faultsEnded || !rng.chance(jobFaultRate) ? "succeeds" : rng.pick(faults),
        rng.int(500, jobMs),
      ];
    }
    if (plan.backups !== undefined) this.#setUpBucket(plan.backups);
    if (plan.backups && plan.hasNeighbor) void runNeighbor(this, this.transfers!, plan, fail!);
    for (const action of plan.actions) {
      clock.setTimeout(() => perform(this, action), action.at);
    }
    for (let n = 0; n < plan.replicas; n++) this.#spawn(0);
    clock.setTimeout(() => this.#endFaults(), plan.chaosMs);
  }

  /** Milliseconds since the start of the run. */
  get time(): number {
    return this.clock.monotonic() - this.origin;
  }

  get faultsEnded(): boolean {
    return this.#faultsEnded;
  }

  /** The process that is reconciling, if any. */
  get working(): SimulatedProcess | undefined {
    return this.processes.find((p) => p.working);
  }

  /** Waits for virtual time to pass. `runPlan` advances it. */
  override run(ms: number): Promise<void> {
    return sleep(this.clock, ms);
  }

  /** Returns the `nth` running process. */
  process(nth: number): SimulatedProcess | undefined {
    const alive = this.processes.filter((p) => p.alive);
    return alive[nth % Math.max(1, alive.length)];
  }

  /**
   * Allows `namespace` to adopt database `id`, by editing the default class. Needs `adoption: "class"`.
   */
  grant(namespace: string, id: string): void {
    if (this.plan.adoption !== "class") return;
    this.#grants.push({ namespace, providerIds: [id] });
    this.#applyClass();
  }

  override isGranted(namespace: string, id: string): boolean {
    return this.plan.adoption === "all" ||
      this.#grants.some((grant) => grant.namespace === namespace && grant.providerIds.includes(id));
  }

  override get trustsNames(): boolean {
    return this.kube.previousClusters.length > 0 || super.trustsNames;
  }

  override replaceCluster(): void {
    super.replaceCluster();
    this.configure({ previousClusters: [...this.kube.previousClusters] });
  }

  /** Edits the class. */
  configure(change: Partial<RecoverySettings>): void {
    this.recovery = { ...this.recovery, ...change };
    if (this.transfers) this.transfers.lossOracle.hasBucket = this.recovery.hasBucket;
    this.#applyClass();
  }

  #setUpBucket({ keep, interval, emptyMs = 0, latencyMs }: NonNullable<Plan["backups"]>): void {
    const { bucket, backupOracle, oracle } = this.transfers!;
    const hasWrongClock = this.plan.skews !== undefined ||
      this.plan.actions.some((each) => each.do === "skew");
    backupOracle.keepMs = hasWrongClock ? undefined : parseDuration(keep);
    backupOracle.intervalMs = hasWrongClock ? undefined : parseDuration(interval);
    oracle.emptyMs = emptyMs;
    bucket.latencyMs = latencyMs;
    this.classes!.writeSecret("operator", "bucket", { ageIdentity: "key" });
  }

  #applyClass(): void {
    const { latencyMs: _, emptyMs: _emptyMs, ...durations } = this.plan.backups ?? {};
    const backups = {
      url: "s3://bucket",
      secretRef: { name: "bucket" },
      ...(!this.#faultsEnded && durations),
    };
    const { hasBucket, ...rules } = this.recovery;
    const spec = this.plan.backups
      ? { provider: "postgres", ...(hasBucket && { backups }) }
      : { provider: "simulated" };
    const recovery = this.kube.previousClusters.length > 0 && { recovery: rules };
    this.classes?.apply("standard", { ...spec, ...recovery, adoption: [...this.#grants] }, {
      isDefault: true,
    });
  }

  /** Kills every process, and delays all restarts by `ms` milliseconds. */
  takeDown(ms: number): void {
    this.#downUntil = this.time + ms;
    for (const process of [...this.processes]) process.crash("taken down");
  }

  #spawn(afterMs: number): void {
    const n = ++this.#started;
    const rng = new Rng(this.plan.seed, `process ${n}`);
    const secret = new Rng(this.plan.seed, `passwords ${n}`);
    this.clock.setTimeout(() => {
      if (this.time < this.#downUntil) return this.#spawn(this.#downUntil - this.time + afterMs);
      const name = `p${n}`;
      this.observer.trace(name, "starts");
      this.launch({
        name,
        lease: this.#lease && { port: this.kube.leasePort(this.#lease), state: this.#lease },
        crashPoint: this.#faultsEnded ? undefined : this.plan.crashes[n - 1] ?? undefined,
        skewMs: this.plan.skews?.[n - 1] ?? 0,
        classes: this.classes &&
          { port: this.classes, ...(this.transfers && { openBucket: this.transfers.bucket.open }) },
        deps: {
          cluster: this.kube.port(name),
          secrets: this.kube.secretsPort(name),
          jobs: this.transfers?.jobs,
          random: rng,
          allowAdoption: this.plan.adoption === "all",
          missingGraceMs: this.plan.missingGraceMs,
          pollIntervalMs: this.plan.pollMs,
          cacheTtlMs: this.plan.pollMs,
          hibernateAfterMs: this.plan.hibernateAfterMs,
          concurrency: this.plan.concurrency,
          entropy: { bytes: (size) => Uint8Array.from({ length: size }, () => secret.int(0, 255)) },
          reflector: { pageSize: this.plan.pageSize },
          ...this.options.deps,
        },
        makeOperator: this.options.makeOperator,
        wrapProvider: (provider) => {
          const wrapped = takingChosenPasswords(this.options.wrapProvider?.(provider) ?? provider);
          return this.transfers?.wrap(wrapped) ?? wrapped;
        },
        observers: [this.observer, {
          exited: (_, why) => {
            if (why === END_OF_RUN) return;
            this.#spawn(100 + rng.next() * (this.#faultsEnded ? 1_000 : this.plan.restartMs));
          },
        }],
      });
    }, afterMs);
  }

  #endFaults(): void {
    this.#faultsEnded = true;
    this.observer.trace("world", "all faults end");
    const { latencyMs, ratePerSecond } = this.plan.kube;
    this.kube.faults = {
      ...HEALTHY_CLUSTER,
      latencyMs,
      watchLagMs: 1_000,
      ...(ratePerSecond === undefined ? {} : { ratePerSecond }),
    };
    this.kube.outage = undefined;
    this.kube.denied.clear();
    this.kube.breakWatches();
    this.store.installCrd();
    this.cloud.faults.clear();
    if (this.transfers) this.transfers.faultRate = 0;
    if (this.plan.backups) {
      this.transfers!.bucket.fault = undefined;
      this.transfers!.backupOracle.intervalMs = undefined;
      this.#applyClass();
    }
    if (!this.plan.disasters) { for (const server of this.transfers?.servers.all ?? []) server.bringBack(); }
    this.cloud.configure({
      account: ACCOUNT,
      loseAnswers: 0,
      failBefore: 0,
      failAfter: 0,
      lateEffects: 0,
      provisionFailures: 0,
      snapshotFailures: 0,
      ratePerSecond: 0,
    });
    for (const process of this.processes) {
      process.cancelCrash();
      process.clock.wake();
    }
  }
}
