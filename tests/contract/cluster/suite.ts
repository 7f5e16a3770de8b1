/**
 * Checks that the fake Kubernetes API responds like a reference server.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { generateActions } from "./actions.ts";
import { fakeSubject } from "./subjects.ts";
import { type ClusterSubject, transcribe } from "./transcript.ts";

/** Number of actions per seed. */
const ACTIONS = 60;

/**
 * Runs the same random actions on the fake API and on a reference cluster, and asserts equal results. `open`
 * connects to the reference cluster, and must use a new namespace for each seed.
 */
export async function assertFakeMatches(
  seeds: number,
  open: (seed: number) => Promise<ClusterSubject>,
): Promise<void> {
  const drawn = Array.from(
    { length: seeds },
    (_, i) => ({ seed: i + 1, actions: generateActions(i + 1, ACTIONS) }),
  );
  // Run the seeds concurrently, because each waits in real time for its watches to end.
  const real = await Promise.all(
    drawn.map(async ({ seed, actions }) => await transcribe(await open(seed), actions)),
  );
  for (const [i, { seed, actions }] of drawn.entries()) {
    assertEquals(await transcribe(fakeSubject(), actions), real[i], `seed ${seed}`);
  }
}
