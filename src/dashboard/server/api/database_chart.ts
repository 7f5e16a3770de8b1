/**
 * Lays out the operator's statechart. The imports are dynamic because elkjs uses a lot of memory.
 *
 * @module
 */
import type { ChartResponse } from "./types.ts";

/** Computes the chart layout. This is slow, so callers should cache the result. */
export async function databaseChart(): Promise<ChartResponse> {
  const [{ chartAnswer }, { databaseMachine }, { guardMeaning, stateMeaning, triggerMeaning }] = await Promise
    .all([
      import("./chart.ts"),
      import("../../../statechart/machine.ts"),
      import("../../../statechart/descriptions.ts"),
    ]);
  return await chartAnswer(databaseMachine, {
    state: stateMeaning,
    guard: guardMeaning,
    trigger: triggerMeaning,
  });
}
