/**
 * Runs the whole operator against a fake cluster and the simulated cloud, in virtual time.
 *
 * @module
 */
import { assert } from "@std/assert";
import type { ExternalDatabase } from "../../src/api/schema.ts";
import type { LogCode, LogFields, LogLevel } from "../../src/telemetry/log.ts";
import { noMetrics } from "../../src/telemetry/metrics.ts";
import { seededRandom } from "../../src/util/random.ts";
import type { EventRecord } from "../../src/kube/port.ts";
import type { Transition } from "../../src/actor/runner.ts";
import { createOperator, type Operator, type OperatorDeps } from "../../src/controller/manager.ts";
import { SimulatedCloud, type SimulatedCloudOptions } from "../../src/providers/simulated/cloud.ts";
import { createSimulatedProvider } from "../../src/providers/simulated/provider.ts";
import type { ConditionType } from "../../src/statechart/vocabulary.ts";
import { ManualClock } from "./manual_clock.ts";
import { createTestCluster } from "./kube/test_cluster.ts";

export type { ConditionType };

/** An operator process. */
export interface Process {
  readonly operator: Operator;
  /** Kills the process. It sends no further requests. */
  crash(): void;
  /** Shuts down gracefully. Resolves to the number of timers that were still pending after the shutdown. */
  stop(): Promise<number>;
}

/** A cluster, a cloud, a clock, and the logs and Events of the operators that use them. */
export class World {
  readonly clock = new ManualClock();
  readonly #kube = createTestCluster(this.clock);
  readonly cluster = this.#kube.cluster;
  readonly secrets = this.#kube.secrets;
  readonly cloud: SimulatedCloud;
  readonly events: EventRecord[] = [];
  readonly lines: { level: LogLevel; message: string; fields: LogFields }[] = [];
  readonly transitions: Transition[] = [];
  readonly #random = seededRandom(42);
  readonly #processes: Process[] = [];

  constructor(cloud: Partial<SimulatedCloudOptions> = {}) {
    this.cloud = new SimulatedCloud({ clock: this.clock, random: seededRandom(7), jitter: 0, ...cloud });
  }

  /** Starts an operator process. */
  start(deps: Partial<OperatorDeps> = {}): Process {
    let dead = false;
    // After a crash, calls never reach their target and never settle.
    const gate = <T extends object>(target: T): T =>
      new Proxy(target, {
        get: (t, property) => {
          const value = Reflect.get(t, property);
          if (typeof value !== "function") return value;
          return (...args: unknown[]) => dead ? new Promise(() => {}) : Reflect.apply(value, t, args);
        },
      });
    const operator = createOperator({
      cluster: gate(this.cluster),
      secrets: gate(this.secrets.port),
      entropy: { bytes: (n) => Uint8Array.from({ length: n }, () => Math.floor(this.#random.next() * 256)) },
      provider: gate(createSimulatedProvider(this.cloud, { clock: this.clock })),
      recorder: { record: (event) => void (dead || this.events.push(event)) },
      clock: this.clock,
      random: this.#random,
      log: {
        log: (level, message, fields = {}) => void (dead || this.lines.push({ level, message, fields })),
      },
      metrics: noMetrics,
      onTransition: (t) => void (dead || this.transitions.push(t)),
      ...deps,
    });
    const abort = new AbortController();
    const running = operator.run(abort.signal);
    const process: Process = {
      operator,
      crash: () => {
        dead = true;
        abort.abort(new Error("crashed"));
        for (const runner of operator.supervisor.runners) runner.stop();
      },
      stop: async () => {
        abort.abort(new Error("stopped"));
        const drained = operator.drain(5_000).then(() => this.clock.pending);
        await this.run(6_000);
        await running;
        return await drained;
      },
    };
    this.#processes.push(process);
    return process;
  }

  /** Advances virtual time. */
  async run(ms: number): Promise<void> {
    await this.clock.advance(ms);
  }

  /** Advances virtual time until `condition` holds. Throws after `limitMs`. */
  async until(what: string, condition: () => boolean, limitMs = 120_000, stepMs = 100): Promise<void> {
    for (let passed = 0; !condition(); passed += stepMs) {
      if (passed > limitMs) {
        throw new Error(
          `Timed out after ${limitMs} ms of virtual time waiting for: ${what}\n${this.describe()}`,
        );
      }
      await this.run(stepMs);
    }
  }

  /** Like `until`, but describes a timeout with the source text of `condition`. */
  waitFor(condition: () => boolean, limitMs?: number, stepMs?: number): Promise<void> {
    return this.until(String(condition), condition, limitMs, stepMs);
  }

  /** Waits until a condition has the expected `status/reason`. */
  reaches(
    name: string,
    type: ConditionType,
    expected: string,
    limitMs?: number,
    stepMs?: number,
  ): Promise<void> {
    const reached = () => this.condition(name, type) === expected;
    return this.until(`${name} to have ${type}=${expected}`, reached, limitMs, stepMs);
  }

  /** Waits until a resource no longer exists. */
  gone(name: string, limitMs?: number, stepMs?: number): Promise<void> {
    return this.until(`${name} to be deleted`, () => this.get(name) === undefined, limitMs, stepMs);
  }

  /** Deletes a resource and waits until it no longer exists. */
  delete(name: string, limitMs?: number, stepMs?: number): Promise<void> {
    this.cluster.delete("default", name);
    return this.gone(name, limitMs, stepMs);
  }

  /** Returns the fields of each log line with the given code. */
  logged(code: LogCode): LogFields[] {
    return this.lines.map((line) => line.fields).filter((fields) => fields.code === code);
  }

  /** Returns a resource in the `default` namespace. */
  get(name: string): ExternalDatabase | undefined {
    return this.cluster.read("default", name);
  }

  /** Returns a condition as `status/reason`. */
  condition(name: string, type: ConditionType): string {
    const c = this.get(name)?.status?.conditions?.find((c) => c.type === type);
    return c === undefined ? "none" : `${c.status}/${c.reason}`;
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
    for (const [uid, live] of this.cloud.liveByUid()) {
      assert(live.length <= 1, `${live.length} live databases for UID ${uid}`);
      assert(uids.has(uid), `orphaned database with UID ${uid}`);
    }
  }

  /** Kills all processes. */
  end(): void {
    for (const process of this.#processes) process.crash();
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
