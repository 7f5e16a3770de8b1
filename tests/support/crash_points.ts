/**
 * Crashes an operator at a chosen call to the cluster or the cloud.
 *
 * @module
 */
import { assert } from "@std/assert";
import type { OperatorDeps } from "../../src/controller/manager.ts";
import { createSimulatedProvider } from "../../src/providers/simulated/provider.ts";
import type { Process, World } from "./world.ts";

/** The call to crash at: before it is sent, or after it is sent but before the response arrives. */
export interface CrashPoint {
  /** Index of the call, from 0. */
  readonly at: number;
  readonly when: "before" | "after";
}

/** A process that records its calls. */
export interface CountedProcess extends Process {
  /** The calls so far, such as `cluster.patch` or `cloud.create`. Watches are excluded. */
  readonly calls: readonly string[];
  /** Whether the process has crashed. */
  readonly dead: boolean;
}

/** Starts a process that records its calls and crashes at `crashPoint`. */
export function startWithCrashPoint(
  world: World,
  crashPoint?: CrashPoint,
  deps: Partial<OperatorDeps> = {},
): CountedProcess {
  const calls: string[] = [];
  let dead = false;
  const never = () => new Promise(() => {});
  const gate = <T extends object>(target: T, prefix: string): T =>
    new Proxy(target, {
      get: (t, property) => {
        const value = Reflect.get(t, property);
        if (typeof value !== "function") return value;
        return (...args: unknown[]) => {
          if (dead) return never();
          if (property === "watch") return Reflect.apply(value, t, args);
          const index = calls.push(`${prefix}.${String(property)}`) - 1;
          if (index !== crashPoint?.at) return Reflect.apply(value, t, args);
          dead = true;
          queueMicrotask(() => process.crash());
          if (crashPoint.when === "after") {
            // A request that was sent still takes effect after the crash.
            const options = args.at(-1) as { beforeSend?: () => void };
            const detached = { ...options, signal: new AbortController().signal };
            Reflect.apply(value, t, [...args.slice(0, -1), detached]).catch(() => {}); // The caller has crashed.
          }
          return never();
        };
      },
    });
  const process = world.start({
    cluster: gate(world.cluster, "cluster"),
    provider: gate(createSimulatedProvider(world.cloud, { clock: world.clock }), "cloud"),
    ...deps,
  });
  return {
    operator: process.operator,
    stop: process.stop,
    crash: () => {
      dead = true;
      process.crash();
    },
    get calls() {
      return calls;
    },
    get dead() {
      return dead;
    },
  };
}

/** Upper limits for a scenario, which catch hot loops. */
export interface Budget {
  /** Writes to the cluster. */
  readonly writes: number;
  /** All calls to the cloud. */
  readonly calls: number;
  /** Mutating calls to the cloud. */
  readonly mutations: number;
}

/** Asserts that the scenario stayed within its budget. */
export function assertWithin(world: World, budget: Budget, what = "scenario"): void {
  const spent = {
    writes: world.cluster.writes.length,
    calls: world.cloud.ledger.calls().length,
    mutations: world.cloud.ledger.mutatingCalls().length,
  };
  for (const key of ["writes", "calls", "mutations"] as const) {
    assert(
      spent[key] <= budget[key],
      `${what}: ${spent[key]} ${key}, more than ${budget[key]}\n${world.describe()}`,
    );
  }
}
