/**
 * Injects seeded faults into a soak test: kills, freezes, and reset or stalled connections. Each component
 * has at most one fault at a time.
 *
 * @module
 */
import type { Random } from "../../src/util/random.ts";
import type { Kube } from "../e2e/support/kube.ts";
import type { FaultProxy } from "../support/fault_proxy.ts";
import type { CloudMonitor } from "./cloud_monitor.ts";
import { pause } from "./pause.ts";
import type { Component } from "./processes.ts";
import type { Stats } from "./stats.ts";

export interface Targets {
  readonly kube: Kube;
  readonly operators: readonly Component[];
  readonly leader: () => Promise<Component | undefined>;
  readonly cloud: Component;
  readonly proxy: FaultProxy;
  readonly monitor: CloudMonitor;
}

type Target = "operator" | "control plane" | "cloud" | "network";

interface Fault {
  readonly name: string;
  readonly target: Target;
  readonly weight: number;
  readonly inject: (targets: Targets, chaos: Chaos) => Promise<void>;
}

const FAULTS: readonly Fault[] = [
  { name: "operator kill", target: "operator", weight: 30, inject: killOperator },
  {
    name: "operator freeze",
    target: "operator",
    weight: 6,
    inject: async (targets, chaos) =>
      freeze(
        await chaos.someOperator(targets),
        targets.monitor,
        chaos,
        targets.operators.length > 1 ? FREEZE_PAST_LEASE_MS : FREEZE_MS,
      ),
  },
  {
    name: "API server kill",
    target: "control plane",
    weight: 14,
    inject: async ({ kube }, chaos) => {
      await kube.killApiServer();
      await chaos.wait(0, 2_000);
      await kube.startApiServer();
    },
  },
  {
    name: "etcd kill",
    target: "control plane",
    weight: 10,
    inject: async ({ kube }, chaos) => {
      await kube.killEtcd();
      await chaos.wait(0, 2_000);
      await kube.startEtcd();
    },
  },
  { name: "cloud kill", target: "cloud", weight: 14, inject: killCloud },
  {
    name: "cloud freeze",
    target: "cloud",
    weight: 6,
    inject: ({ cloud, monitor }, chaos) => freeze(cloud, monitor, chaos, FREEZE_MS),
  },
  {
    name: "watch reset",
    target: "network",
    weight: 12,
    inject: ({ proxy }) => Promise.resolve(proxy.reset()),
  },
  {
    name: "watch stall",
    target: "network",
    weight: 8,
    inject: async ({ proxy }, chaos) => {
      const release = proxy.hold();
      await chaos.wait(2_000, 15_000);
      release();
    },
  },
  {
    // Open connections stall and are reset much later, as with a TCP timeout. New connections work.
    name: "half-open connection",
    target: "network",
    weight: 3,
    inject: async ({ proxy }, chaos) => {
      proxy.hold();
      await chaos.wait(20_000, 45_000);
      proxy.reset();
    },
  },
];

/** Maximum length of a freeze. */
const FREEZE_MS = 8_000;
/** Longest freeze when a standby operator runs. It exceeds the 15 s Lease, so the standby can take over. */
const FREEZE_PAST_LEASE_MS = 30_000;
/** How long to wait for the operator to send a mutating call, in order to kill it during that call. */
const AIM_MS = 8_000;

/**
 * Kills and restarts an operator. If it is the leader, 80% of the kills first wait for a mutating call to be
 * in flight, in order to interrupt that call.
 */
async function killOperator(targets: Targets, chaos: Chaos): Promise<void> {
  const { monitor, leader } = targets;
  const { hits } = chaos.stats;
  const operator = await chaos.someOperator(targets);
  const acts = await leader() === operator;
  const inFlight = () => acts ? monitor.inFlight().catch(() => 0) : 0; // The cloud may be down.
  const until = performance.now() + (acts && chaos.draw() < 0.8 ? AIM_MS : 0);
  let calls = await inFlight();
  while (calls === 0 && performance.now() < until && !chaos.ending) calls = await inFlight();
  await operator.kill();
  hits.kills++;
  if (calls > 0) hits.withCalls++;
  hits.callsInFlight += calls;
  await chaos.wait(0, 1_500);
  await operator.start();
}

async function killCloud({ cloud, monitor }: Targets, chaos: Chaos): Promise<void> {
  await cloud.kill();
  await chaos.wait(0, 2_000);
  monitor.restarted();
  await cloud.start();
}

async function freeze(
  component: Component,
  monitor: CloudMonitor,
  chaos: Chaos,
  maxMs: number,
): Promise<void> {
  component.signal("SIGSTOP");
  monitor.frozen();
  try {
    await chaos.wait(1_000, maxMs);
  } finally {
    component.signal("SIGCONT");
  }
}

export class Chaos {
  readonly #busy = new Set<Target>();
  readonly #open = new Set<Promise<void>>();
  #signal = new AbortController().signal;

  constructor(
    private readonly targets: Targets,
    private readonly random: Random,
    readonly stats: Stats,
    private readonly say: (line: string) => void,
    private readonly failed: (what: string) => void,
  ) {}

  /** Injects a fault every 1 to 5 s until the signal aborts. Resolves when all components have recovered. */
  async run(signal: AbortSignal): Promise<void> {
    this.#signal = signal;
    while (!signal.aborted) {
      await this.wait(1_000, 5_000);
      if (signal.aborted) break;
      const fault = this.#draw();
      if (fault !== undefined) this.#inject(fault);
    }
    await this.idle();
  }

  /** Waits for the faults and restarts in progress. */
  async idle(): Promise<void> {
    await Promise.all(this.#open);
  }

  /** Returns a seeded random number in [0, 1). */
  draw(): number {
    return this.random.next();
  }

  /** Picks the leader or the standby with equal probability. */
  async someOperator({ operators, leader }: Targets): Promise<Component> {
    const first = await leader() ?? operators[0]!;
    return operators.length > 1 && this.draw() < 0.5 ? operators.find((o) => o !== first)! : first;
  }

  get ending(): boolean {
    return this.#signal.aborted;
  }

  /** Starts `work` with exclusive use of a component. Does nothing if the component is busy. */
  occupy(target: Target, name: string, work: () => Promise<void>): void {
    if (this.#busy.has(target)) return;
    this.#busy.add(target);
    const done = work()
      .catch((error: unknown) => this.failed(`${name}: ${describeError(error)}`))
      .finally(() => {
        this.#busy.delete(target);
        this.#open.delete(done);
      });
    this.#open.add(done);
  }

  /** Waits between `min` and `max` milliseconds, or until the fault phase ends. */
  async wait(min: number, max: number): Promise<void> {
    const ms = min + this.random.next() * (max - min);
    await pause(ms, this.#signal);
  }

  #draw(): Fault | undefined {
    const free = FAULTS.filter((f) => !this.#busy.has(f.target));
    let at = this.random.next() * free.reduce((sum, f) => sum + f.weight, 0);
    return free.find((f) => (at -= f.weight) < 0);
  }

  #inject(fault: Fault): void {
    this.stats.faults.add(fault.name);
    this.say(fault.name);
    this.occupy(fault.target, fault.name, () => fault.inject(this.targets, this));
  }
}

function describeError(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause === undefined ? error.message : `${error.message} (${describeError(error.cause)})`;
}
