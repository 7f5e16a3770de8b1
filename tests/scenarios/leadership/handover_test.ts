/**
 * A leader that stops with no request in doubt lets its successor skip the effect bound. Any doubt keeps the
 * full consistency window.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { API_ERRORS } from "../../../src/providers/simulated/faults.ts";
import { MINUTE, SECOND } from "../../support/fleet.ts";
import { LONG } from "../../support/long.ts";
import type { SimulatedProcess } from "../../simulation/harness/world/process.ts";
import { assertOneEach, runScenario, type Simulation, sweep } from "../../support/scripted.ts";

const EFFECT_BOUND_MS = 2 * MINUTE;
const READ_LAG_MS = 10 * SECOND;
const WINDOW_MS = EFFECT_BOUND_MS + READ_LAG_MS;
const cloud = { clientTokens: false, effectBoundMs: EFFECT_BOUND_MS, readLagMs: READ_LAG_MS };

function test(name: string, body: (sim: Simulation) => Promise<void>): void {
  Deno.test(name, () => runScenario({ minutes: 12, plan: { replicas: 2, cloud } }, body));
}

/** Ends the leader, and waits until another process leads. */
async function replaceLeader(
  sim: Simulation,
  end = (leader: SimulatedProcess) => leader.stop(),
): Promise<void> {
  const leader = sim.world.working!;
  end(leader);
  await sim.until("another process leads", () => (sim.world.working ?? leader) !== leader);
}

/** Leaves the resource `a` with a finalizer and no database, as if its create may have been sent. */
async function startWork(sim: Simulation): Promise<void> {
  const since = sim.mark();
  sim.cloud.faults.add({ verbs: ["create"], times: 1, fault: { response: API_ERRORS.throttled } });
  sim.create("a");
  await sim.until("the create is sent", () => sim.calls("create", since).length > 0, MINUTE, 5);
  await sim.advance(200);
}

/** Waits for the database of `a`, and returns how many milliseconds that took. */
async function finishWork(sim: Simulation): Promise<number> {
  const ms = await sim.until("a has a database", () => sim.id("a") !== "", 2 * WINDOW_MS);
  await sim.available("a");
  assertEquals(sim.cloud.ledger.createEffects(sim.get("a").metadata.uid).length, 1);
  return ms;
}

async function assertFullWindow(sim: Simulation): Promise<void> {
  const ms = await finishWork(sim);
  assert(ms >= WINDOW_MS - SECOND, `the create was sent after only ${ms} ms`);
}

test("After a clean handover, started work waits only for the read lag", async (sim) => {
  await sim.advance(WINDOW_MS + MINUTE);
  await startWork(sim);
  await replaceLeader(sim);
  const ms = await finishWork(sim);
  assert(ms >= READ_LAG_MS - SECOND && ms < WINDOW_MS / 4, `the create was sent after ${ms} ms`);
});

test("A leader that crashes leaves the full window", async (sim) => {
  await sim.advance(WINDOW_MS + MINUTE);
  await startWork(sim);
  await replaceLeader(sim, (leader) => leader.crash("killed"));
  await assertFullWindow(sim);
});

test("A leader that stops during the window that it inherited leaves the full window", async (sim) => {
  await sim.advance(20 * SECOND);
  await startWork(sim);
  await replaceLeader(sim);
  await assertFullWindow(sim);
});

test("A clean handover does not apply to the leader after the next", async (sim) => {
  await sim.advance(WINDOW_MS + MINUTE);
  await startWork(sim);
  await replaceLeader(sim);
  await replaceLeader(sim, (leader) => leader.crash("killed"));
  await assertFullWindow(sim);
});

for (const verb of ["create", "modify", "delete"] as const) {
  test(`A ${verb} with an unknown outcome leaves the full window`, async (sim) => {
    if (verb !== "create") sim.create("b");
    await sim.advance(WINDOW_MS + MINUTE);
    const since = sim.mark();
    sim.cloud.faults.add({ verbs: [verb], times: 1, fault: { response: "lost", effect: "late" } });
    if (verb === "create") sim.create("b");
    else if (verb === "modify") sim.edit("b", { sizeGb: 40 });
    else sim.remove("b");
    await sim.until("the request is sent", () => sim.calls(verb, since).length > 0);
    await startWork(sim);
    await replaceLeader(sim);
    await assertFullWindow(sim);
  });
}

Deno.test("Creates continue without duplicates wherever SIGTERM interrupts them", async () => {
  const names = Array.from({ length: LONG ? 30 : 10 }, (_, n) => `db-${n}`);
  for (const ms of sweep(0, 400, 20)) {
    const plan = { replicas: 2, cloud, seed: ms, concurrency: 4 } as const;
    await runScenario({ minutes: 5, plan }, async (sim) => {
      await sim.advance(WINDOW_MS + MINUTE);
      sim.create(names);
      await sim.advance(ms);
      await replaceLeader(sim);
      await sim.available(names, WINDOW_MS / 4);
      assertOneEach(sim, ...names);
    });
  }
});
