/**
 * Runs the whole operator against a fake cluster and the simulated cloud, in virtual time. The
 * safety oracles check every step.
 *
 * @module
 */
import { assert } from "@std/assert";
import { ANNOTATION } from "../../src/api/constants.ts";
import type { ExternalDatabase, ExternalDatabaseStatus } from "../../src/api/schema.ts";
import type { LogCode, LogFields, LogLevel } from "../../src/telemetry/log.ts";
import { seededRandom } from "../../src/util/random.ts";
import type { CrdState, EventRecord } from "../../src/kube/port.ts";
import type { Transition } from "../../src/actor/runner.ts";
import type { Operator } from "../../src/controller/manager.ts";
import type { DatabaseProvider } from "../../src/providers/provider.ts";
import { createSimulatedProvider } from "../../src/providers/simulated/provider.ts";
import { SimulatedCloud, type SimulatedCloudOptions } from "../../src/providers/simulated/cloud.ts";
import type { CloudRecord } from "../../src/providers/simulated/types.ts";
import type { ConditionType } from "../../src/resource/vocabulary.ts";
import type { Coverage } from "../simulation/harness/coverage.ts";
import type { Observed } from "../simulation/harness/oracles/observed.ts";
import { Oracles } from "../simulation/harness/oracles/oracles.ts";
import { type CrashPoint, EMPTY_PLAN, keyOf } from "../simulation/harness/plans/plan.ts";
import {
  type ProcessDeps,
  type ProcessOptions,
  SimulatedProcess,
} from "../simulation/harness/world/process.ts";
import { waitFailed } from "./conditions.ts";
import { ManualClock, settle } from "./manual_clock.ts";
import { FakeKube, type KubeVerb } from "./kube/api.ts";
import { FakeClasses } from "./kube/classes.ts";
import { KubeStore } from "./kube/store.ts";
import { createScenarioCluster } from "./kube/scenario_cluster.ts";
import { liveByUid } from "./cloud_queries.ts";
import { sleep } from "../../src/util/wait.ts";

export type { ProcessDeps };

/** An operator process. */
export interface Process {
  readonly operator: Operator;
  /** The calls so far, such as `cloud.create` or `kube.patch`. Watches are excluded. */
  readonly calls: readonly string[];
  readonly dead: boolean;
  /** Kills the process. It sends no further requests. */
  crash(): void;
  /** Kills the process, and starts another with the same settings and no crash point. */
  restart(): Process;
  /** Shuts down gracefully. Resolves to the number of timers that were still pending after the shutdown. */
  stop(): Promise<number>;
}

/** The parts of a world that the simulation replaces. */
export interface WorldParts {
  readonly clock?: ManualClock;
  readonly kube?: FakeKube;
  readonly plan?: Observed["plan"];
  /** Receives each violation. By default, `run` and `end` throw the first. */
  readonly fail?: ((oracle: string, what: string) => void) | undefined;
  readonly coverage?: Coverage | undefined;
}

/** Why the processes exit in {@linkcode World.end}. */
export const END_OF_RUN = "end of run";

/** A cluster, a cloud, a clock, and the logs and Events of the operators that use them. */
export class World implements Observed {
  readonly clock: ManualClock;
  readonly kube: FakeKube;
  readonly store: KubeStore;
  readonly cluster;
  readonly secrets;
  readonly cloud: SimulatedCloud;
  readonly clouds: SimulatedCloud[];
  readonly clones = new Map<string, string>();
  readonly sidelined = new Set<string>();
  readonly plan: Observed["plan"];
  readonly oracles: Oracles;
  /** The running processes. */
  readonly processes: SimulatedProcess[] = [];
  readonly events: EventRecord[] = [];
  readonly lines: { level: LogLevel; message: string; fields: LogFields }[] = [];
  readonly transitions: Transition[] = [];
  readonly #random = seededRandom(42);
  readonly #deps: ProcessDeps[] = [];
  readonly #waived = new Set<string>();
  #violation: Error | undefined;

  constructor(cloud: Partial<SimulatedCloudOptions> = {}, parts: WorldParts = {}) {
    const clock = this.clock = parts.clock ?? new ManualClock();
    this.kube = parts.kube ?? new FakeKube(new KubeStore(clock), clock);
    this.store = this.kube.store;
    const { cluster, secrets } = createScenarioCluster(this.kube, (uids) => this.oracles.restored(uids));
    this.cluster = cluster;
    this.secrets = secrets;
    this.cloud = new SimulatedCloud({ clock, random: seededRandom(7), jitter: 0, ...cloud });
    this.clouds = [this.cloud];
    this.plan = parts.plan ?? { ...EMPTY_PLAN, pollMs: 300_000 };
    this.oracles = new Oracles(this, parts.fail ?? this.fail, parts.coverage);
  }

  /** Records a violation, which the next `run` throws. */
  readonly fail = (oracle: string, what: string): void => {
    if (this.#waived.has(oracle)) return;
    this.#violation ??= new Error(`Oracle ${oracle}: ${what}\n${this.describe()}`);
  };

  get crd(): CrdState {
    return this.cluster.crd === "established" ? this.store.crd : this.cluster.crd;
  }

  cloudOf(id: string): SimulatedCloud {
    return this.clouds.find((cloud) => cloud.get(id) !== undefined) ?? this.cloud;
  }

  database(id = ""): CloudRecord | undefined {
    return this.cloudOf(id).get(id);
  }

  isGranted(namespace: string, id: string): boolean {
    return this.#deps.some(({ allowAdoption }) => allowAdoption) ||
      this.#classes.some(({ adoption }) =>
        adoption?.some((grant) => grant.namespace === namespace && grant.providerIds.includes(id))
      );
  }

  get trustsNames(): boolean {
    return this.#classes.some(({ recovery }) =>
      recovery?.namespaceMatch === "Name" || recovery?.previousClusters
    );
  }

  get #classes() {
    return this.#deps.flatMap(({ classes }) => classes?.port instanceof FakeClasses ? classes.port.all() : [])
      .map(({ spec }) => spec);
  }

  /**
   * Copies a database with its tags and password, and returns the new ID. The clone never appears in list
   * responses earlier than the original does.
   */
  clone(source: string): string {
    const listedFrom = Math.max(this.clock.monotonic(), this.cloud.get(source)?.listedFrom ?? 0);
    const { id } = this.cloud.clone(source, { listedFrom });
    this.clones.set(id, source);
    return id;
  }

  /** Turns off oracles by name, because the scenario deliberately does something that they cannot judge. */
  waive(oracles: string | readonly string[], _reason: string): void {
    for (const oracle of [oracles].flat()) this.#waived.add(oracle);
  }

  /** Returns a provider for the cloud, for a test to wrap. */
  provider(): DatabaseProvider {
    return createSimulatedProvider(this.cloud, { clock: this.clock });
  }

  /** Starts an operator process, which is not restarted if it exits. */
  start(deps: ProcessDeps = {}, crashPoint?: CrashPoint): Process {
    const random = this.#random;
    const entropy = {
      bytes: (n: number) => Uint8Array.from({ length: n }, () => Math.floor(random.next() * 256)),
    };
    let timers = 0;
    const process = this.launch({
      name: "operator",
      crashPoint,
      clockOrigin: 0,
      deps: { cluster: this.cluster, secrets: this.secrets.port, entropy, random, ...deps },
      observers: [{ stopped: () => timers = this.clock.pending }],
    });
    return {
      operator: process.operator,
      get calls() {
        return process.calls.map((call) => call.split(" ", 2).join("."));
      },
      get dead() {
        return !process.alive;
      },
      crash: () => process.crash("killed"),
      restart: () => {
        process.crash("killed");
        return this.start(deps);
      },
      stop: async () => {
        process.stop();
        await this.run(6_000);
        await this.until("the shutdown", () => !process.alive);
        return timers;
      },
    };
  }

  protected launch(options: Omit<ProcessOptions, "clock" | "cloud">): SimulatedProcess {
    const process = new SimulatedProcess({
      ...options,
      clock: this.clock,
      cloud: this.cloud,
      observers: [
        {
          log: (p, level, message, fields = {}) => p.alive && this.lines.push({ level, message, fields }),
          event: (p, event) => p.alive && this.events.push(event),
          transition: (p, transition) => p.alive && this.transitions.push(transition),
          exited: (p) => this.processes.splice(this.processes.indexOf(p), 1),
        },
        ...options.observers,
        this.oracles,
      ],
    });
    this.#deps.push(options.deps);
    this.processes.push(process);
    process.start();
    return process;
  }

  /** Advances virtual time. Throws if an oracle finds a violation. */
  async run(ms: number): Promise<void> {
    const end = this.clock.monotonic() + ms;
    this.#check();
    do {
      await settle();
      this.#check();
    } while (this.clock.fireNext(end));
  }

  #check(): void {
    this.oracles.check();
    if (this.#violation !== undefined) throw this.#violation;
  }

  /** Advances virtual time until `condition` holds. Throws after `limitMs`. */
  async until(what: string, condition: () => boolean, limitMs = 120_000, stepMs = 100): Promise<void> {
    for (let passed = 0; !condition(); passed += stepMs) {
      if (passed > limitMs) {
        throw waitFailed(`${what} (${limitMs} ms of virtual time)`, this.cluster.all(), this.describe());
      }
      await this.run(stepMs);
    }
  }

  /** Like `until`, but describes a timeout with the source text of `condition`. */
  waitFor(condition: () => boolean, limitMs?: number, stepMs?: number): Promise<void> {
    return this.until(String(condition), condition, limitMs, stepMs);
  }

  /** Waits until a condition of each named resource has the expected `status/reason`. */
  reaches(
    names: string | readonly string[],
    type: ConditionType,
    expected: string,
    limitMs?: number,
    stepMs?: number,
  ): Promise<void> {
    const reached = () => [names].flat().every((name) => this.condition(name, type) === expected);
    return this.until(`${names} to have ${type}=${expected}`, reached, limitMs, stepMs);
  }

  /** Waits until a resource no longer exists. */
  gone(name: string, limitMs?: number, stepMs?: number): Promise<void> {
    return this.until(`${name} to be deleted`, () => this.get(name) === undefined, limitMs, stepMs);
  }

  /** Deletes a resource and waits until it no longer exists. */
  delete(name: string, limitMs?: number, stepMs?: number): Promise<void> {
    this.store.delete(keyOf(name));
    return this.gone(name, limitMs, stepMs);
  }

  /** Annotates a resource, so that its deletion leaves the database alone. */
  abandon(name: string): void {
    this.store.annotate(keyOf(name), { [ANNOTATION.abandon]: this.get(name)!.metadata.uid });
  }

  /** Kills the operator, and gives the next one a cluster with a new ID, new namespaces and only the same manifests. */
  replaceCluster(): void {
    const { store, kube } = this;
    for (const process of [...this.processes]) process.crash("lost its cluster");
    const objects = store.all();
    for (const { metadata } of objects) store.vanish(metadata);
    for (const { metadata } of objects) kube.recreateNamespace(metadata.namespace);
    kube.previousClusters.push(kube.clusterId);
    for (const { metadata: { namespace, name }, spec } of objects) store.create({ namespace, name }, spec);
  }

  /** Changes fields of a resource's status, as a user would. */
  editStatus(name: string, change: ExternalDatabaseStatus): void {
    this.store.setStatus(keyOf(name), { ...this.get(name)!.status, ...change });
  }

  /** Makes the API server refuse all requests with this verb, until `cluster.fault` is replaced. */
  refuse(refused: KubeVerb, error: Error): void {
    this.cluster.fault = ({ verb, phase }) => {
      if (verb === refused && phase === "before") throw error;
    };
  }

  /** Delays each event of later resource watches by the number of milliseconds that `lagMs` returns for its type. */
  delayWatches(lagMs: (type: string) => number): void {
    const { cluster, clock } = this;
    const watch = cluster.watch.bind(cluster);
    cluster.watch = async function* (request) {
      for await (const event of watch(request)) {
        const ms = lagMs(event.type);
        if (ms > 0) await sleep(clock, ms, request.signal);
        yield event;
      }
    };
  }

  /** Returns the fields of each log line with the given code. */
  logged(code: LogCode): LogFields[] {
    return this.lines.map((line) => line.fields).filter((fields) => fields.code === code);
  }

  /** Returns a resource by `namespace/name`, or by its name in the `default` namespace. */
  get(name: string): ExternalDatabase | undefined {
    return this.store.find(keyOf(name));
  }

  /** Returns a condition as `status/reason`. */
  condition(name: string, type: ConditionType): string {
    const c = this.get(name)?.status?.conditions?.find((c) => c.type === type);
    return c === undefined ? "none" : `${c.status}/${c.reason}`;
  }

  /** Returns the message of a condition. */
  message(name: string, type: ConditionType = "Synced"): string {
    return this.get(name)?.status?.conditions?.find((c) => c.type === type)?.message ?? "";
  }

  /** Waits until the resources are Ready and Synced. */
  async available(...names: string[]): Promise<void> {
    await this.until(
      `${names.join(", ")} to be available`,
      () =>
        names.every((n) =>
          this.condition(n, "Ready") === "True/Available" && this.condition(n, "Synced") === "True/Available"
        ),
    );
  }

  /** Returns the mutations that took effect, as `verb id`. */
  effects(): string[] {
    return this.cloud.ledger.effects({ by: "api" }).map((e) => `${e.kind} ${e.id}`);
  }

  /** Asserts that there are no duplicate or orphaned databases. */
  assertSafe(): void {
    const uids = new Set(this.cluster.all().map((o) => o.metadata.uid));
    for (const [uid, live] of liveByUid(this.cloud)) {
      assert(live.length <= 1, `${live.length} live databases for UID ${uid}`);
      assert(uids.has(uid), `orphaned database with UID ${uid}`);
    }
  }

  /** Kills all processes. Throws if an oracle found a violation. */
  end(): void {
    for (const process of [...this.processes]) process.crash(END_OF_RUN);
    this.oracles.finish();
    this.#check();
  }

  /** Dumps the resources, recent log lines and mutations for a failure message. */
  describe(): string {
    const objects = this.cluster.all().map((o) =>
      JSON.stringify({
        meta: { f: o.metadata.finalizers, d: o.metadata.deletionTimestamp, g: o.metadata.generation },
        spec: o.spec,
        status: o.status,
      })
    );
    const lines = this.lines.slice(-25).map((l) => `${l.level} ${l.message} ${JSON.stringify(l.fields)}`);
    return [...objects, ...lines, ...this.effects()].join("\n");
  }
}

/** Runs `body` in a new world and stops all operators afterward. */
export async function inWorld(
  cloud: Partial<SimulatedCloudOptions>,
  body: (world: World) => Promise<void>,
): Promise<void> {
  const world = new World(cloud);
  try {
    await body(world);
  } finally {
    world.end();
  }
}

/** The cloud's settings, and overrides for the operator. */
export interface OperatorSetup extends Partial<SimulatedCloudOptions> {
  readonly operator?: ProcessDeps | undefined;
}

/** Like `inWorld`, but first starts an operator. */
export function withOperator(
  { operator, ...cloud }: OperatorSetup,
  body: (world: World, process: Process) => Promise<void>,
): Promise<void> {
  return inWorld(cloud, (world) => body(world, world.start(operator)));
}
