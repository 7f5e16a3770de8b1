/**
 * The leader freezes for longer than its Lease lasts, and the standby replica takes over. When the old leader
 * resumes, it must exit without changing anything.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { HOUR, MINUTE, SECOND } from "../../support/fleet.ts";
import type { TimedAction } from "../../simulation/harness/plans/plan.ts";
import type { SimulatedProcess } from "../../simulation/harness/world/process.ts";
import { assertOneEach, EXTREMES, runScenario, type Simulation, sweep } from "../../support/scripted.ts";

/** Longer than both the Lease duration and the renew deadline. */
const FROZEN_MS = 40 * SECOND;

/**
 * A freeze that is scheduled too late to ever happen. The invariant checks allow the operator to react late
 * by as much as the longest freeze in the plan. These tests freeze the leader directly, outside the plan, so
 * they add this entry to get the same allowance.
 */
const MAX_FREEZE: TimedAction = { at: 24 * HOUR, do: "freeze", nth: 0, ms: FROZEN_MS };

async function freezeLeader(sim: Simulation): Promise<SimulatedProcess> {
  await sim.until("a leader is elected", () => sim.world.working !== undefined);
  const leader = sim.world.working;
  assert(leader !== undefined);
  leader.clock.freeze();
  return leader;
}

function assertSilentSince(sim: Simulation, { name }: SimulatedProcess, wokeAt: number): void {
  const calls = sim.cloud.ledger.calls().filter((c) =>
    c.caller === name && c.at - sim.world.origin >= wokeAt
  );
  assertEquals(calls.map((c) => `${c.verb} ${c.id ?? c.uid ?? ""}`), [], "the old leader called the cloud");
  const writes = sim.world.store.since(0).filter((c) => c.by === name && c.at - sim.world.origin >= wokeAt);
  assertEquals(writes, [], "the old leader wrote to the cluster");
}

/** Creates, resizes and deletes a resource, freezing the leader after `at` milliseconds. */
async function lifecycle(sim: Simulation, at: number): Promise<void> {
  const woken = sim.advance(at).then(async () => {
    const leader = await freezeLeader(sim);
    await sim.advance(FROZEN_MS);
    leader.clock.wake();
    return { leader, wokeAt: sim.time };
  });
  sim.create("a");
  await sim.until("created", () => sim.inSync("a"), 2 * MINUTE);
  sim.edit("a", { sizeGb: 40 });
  await sim.until("grown", () => sim.inSync("a") && sim.database("a").sizeGb === 40, 2 * MINUTE);
  sim.remove("a");
  await sim.gone("a", 2 * MINUTE);
  const { leader, wokeAt } = await woken;
  await sim.advance(3 * SECOND);
  assertSilentSince(sim, leader, wokeAt);
  assert(!leader.alive, "the old leader is still running");
  assertEquals(sim.effects("create").length, 1);
  assertEquals(sim.effects("delete").length, 1);
  assert(sim.effects("modify").length <= 2, "too many modifies");
}

for (const [label, cloud] of Object.entries(EXTREMES)) {
  Deno.test(`A leader frozen at any point in a lifecycle is replaced, sends nothing more and exits (${label})`, async () => {
    for (const at of sweep(1, 3_000, 97)) {
      await runScenario(
        { minutes: 8, plan: { seed: at, replicas: 2, cloud, actions: [MAX_FREEZE] } },
        (sim) => lifecycle(sim, at),
      );
    }
  });
}

type Verb = "create" | "modify" | "delete";

/** Freezes the leader `ms` milliseconds after it sends a mutation whose response is lost. */
async function inFlight(sim: Simulation, verb: Verb, effect: "done" | "late", ms: number): Promise<void> {
  if (verb !== "create") {
    await sim.provision("a");
  } else await sim.until("a leader is elected", () => sim.world.working !== undefined);
  sim.cloud.faults.add({ verbs: [verb], times: 1, fault: { response: "lost", effect } });
  if (verb === "create") sim.create("a");
  else if (verb === "modify") sim.edit("a", { sizeGb: 40 });
  else sim.remove("a");
  await sim.until("in flight", () => sim.mutations().some((c) => c.verb === verb), MINUTE, 5);
  await sim.advance(ms);
  const leader = await freezeLeader(sim);
  const frozenAt = sim.time;
  await sim.until(
    "the standby takes over",
    () => sim.world.processes.some((p) => p !== leader && p.working),
    MINUTE,
  );
  const done = verb === "delete"
    ? () => sim.find("a") === undefined
    : () => sim.inSync("a") && (verb === "create" || sim.database("a").sizeGb === 40);
  await sim.until("the new leader finishes", done, 2 * MINUTE);
  await sim.advance(Math.max(0, frozenAt + FROZEN_MS - sim.time));
  const wokeAt = sim.time;
  leader.clock.wake();
  await sim.advance(5 * SECOND);
  assert(!leader.alive, "the old leader is still running");
  assertSilentSince(sim, leader, wokeAt);
  assertEquals(sim.effects(verb).length, 1, `${verb} twice`);
}

for (const verb of ["create", "modify", "delete"] as const) {
  for (const effect of ["done", "late"] as const) {
    const label = effect === "late" ? "late" : "at once";
    Deno.test(`A frozen leader's ${verb} that takes effect ${label} is not repeated by the new leader`, async () => {
      for (const ms of sweep(0, 80, 20)) {
        const plan = { replicas: 2, seed: 5 + ms, cloud: { latencyMs: 100 }, actions: [MAX_FREEZE] } as const;
        await runScenario({ minutes: 10, plan }, (sim) => inFlight(sim, verb, effect, ms));
      }
    });
  }
}

Deno.test("A leader keeps its Lease through a short freeze, and never acts on an expired Lease", async () => {
  for (const seconds of [2, 5, 7, 9, 11, 13, 14.9, 16]) {
    for (const at of sweep(300, 1_800, 500)) {
      const plan = { replicas: 2, seed: seconds + at, actions: [MAX_FREEZE] } as const;
      await runScenario({ minutes: 6, plan }, async (sim) => {
        const woken = sim.advance(at).then(async () => {
          const leader = await freezeLeader(sim);
          await sim.advance(seconds * SECOND);
          leader.clock.wake();
          return leader;
        });
        sim.create("a");
        await sim.available("a", 2 * MINUTE);
        sim.edit("a", { sizeGb: 40 });
        await sim.available("a", 2 * MINUTE);
        assertOneEach(sim, "a");
        const leader = await woken;
        await sim.advance(20 * SECOND);
        if (seconds <= 5) assert(leader.working, "the leader gave up a valid Lease");
        else assert(sim.world.working !== undefined, "there is no leader");
      });
    }
  }
});
