import { assertEquals } from "@std/assert";
import { LOOP_TICK_MS, startLoopMonitor } from "../../../src/telemetry/event_loop.ts";
import { ManualClock } from "../../support/manual_clock.ts";

Deno.test("reports lag during and after an event loop stall", async () => {
  const clock = new ManualClock();
  const loop = startLoopMonitor(clock);
  const samples: number[] = [];
  loop.onTick((lagMs) => samples.push(lagMs));
  await clock.advance(LOOP_TICK_MS * 4);
  assertEquals([loop.lagMs(), ...samples], [0, 0, 0, 0, 0]);
  clock.freeze(LOOP_TICK_MS + 3_000);
  assertEquals(loop.lagMs(), 3_000);
  await clock.advance(LOOP_TICK_MS * 4);
  assertEquals(loop.lagMs(), 0);
  assertEquals(Math.max(...samples), 3_000);
  loop.stop();
  assertEquals(clock.pending, 0);
});
