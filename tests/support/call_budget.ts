/**
 * Limits the calls of a scenario.
 *
 * @module
 */
import { assert } from "@std/assert";
import type { World } from "./world.ts";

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
