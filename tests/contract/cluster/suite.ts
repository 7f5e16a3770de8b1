/**
 * Checks that the fake Kubernetes API responds like a reference server.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { ManualClock } from "../../support/manual_clock.ts";
import { type ClusterSubject, fakeSubject } from "./subjects.ts";
import { transcribe } from "./transcript.ts";

/**
 * Runs the same random actions on the fake API and on a reference cluster, and asserts equal results. `open`
 * connects to the reference cluster, and must use a new namespace for each seed.
 */
export async function assertFakeMatches(
  seeds: number,
  open: (seed: number) => Promise<ClusterSubject>,
): Promise<void> {
  // Run the seeds concurrently, because each waits in real time for its watches to end.
  await Promise.all(Array.from({ length: seeds }, async (_, index) => {
    const [seed, clock] = [index + 1, new ManualClock()];
    const reference = await transcribe(await open(seed), seed);
    assertEquals(await clock.resolve(transcribe(fakeSubject(clock), seed)), reference, `seed ${seed}`);
  }));
}
