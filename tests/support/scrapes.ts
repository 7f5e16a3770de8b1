/**
 * Reads the Prometheus metrics of an operator in a {@linkcode World}.
 *
 * @module
 */
import { readOperator } from "../../src/cli/runtime/metrics.ts";
import type { OperatorDeps } from "../../src/controller/manager.ts";
import type { Phase } from "../../src/controller/leader_runner.ts";
import { createMetrics, type PrometheusMetrics } from "../../src/telemetry/prometheus.ts";
import type { Process, World } from "./world.ts";

/** An operator process with metrics. */
export interface Metered {
  readonly process: Process;
  readonly metrics: PrometheusMetrics;
  /** The leader election phase to report. Tests can change it. */
  phase: Phase;
  /** Returns the value of a series, or 0 if it does not exist. */
  sample(series: string): Promise<number>;
}

/** Starts a process of the operator with its metrics. */
export function startMetered(world: World, deps: Partial<OperatorDeps> = {}): Metered {
  const loop = { lagMs: () => 0, onTick: () => {}, stop: () => {} };
  const metrics = createMetrics({ loop, lostLogLines: () => 0 });
  const process = world.start({ metrics, ...deps });
  const metered: Metered = {
    process,
    metrics,
    phase: "working",
    async sample(series) {
      const line = (await metrics.render()).split("\n").find((l) => l.startsWith(`${series} `));
      return line === undefined ? 0 : Number(line.slice(series.length + 1));
    },
  };
  metrics.attach(() => readOperator(process.operator, metered.phase, world.clock));
  return metered;
}
