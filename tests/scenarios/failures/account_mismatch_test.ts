/** The credentials point to the wrong account. Resources report a Conflict and nothing is changed. @module */
import { assert, assertEquals } from "@std/assert";
import { MINUTE, SECOND } from "../../support/fleet.ts";
import { runScenario, type Simulation, sweep } from "../../support/scripted.ts";

function switchTo(sim: Simulation, account: string): void {
  sim.cloud.configure({ account });
}

Deno.test("A brief account switch loses no database, whatever its timing", async () => {
  for (const ms of [100, 2 * SECOND, 20 * SECOND, 65 * SECOND]) {
    for (const at of sweep(0, 60 * SECOND, 7_300)) {
      await runScenario({ minutes: 10, plan: { seed: at + ms } }, async (sim) => {
        // "a" has its own poll interval, so its database is read by ID. "b" relies on the periodic list of
        // all databases. "c" is deleted while the credentials point to the other account.
        sim.create("a", { pollInterval: "10s" });
        sim.create(["b", "c"]);
        await sim.available(["a", "b", "c"]);
        await sim.advance(at + 70 * SECOND - sim.time);
        const mark = sim.mark();
        const ids = ["a", "b", "c"].map((n) => sim.id(n));
        switchTo(sim, "another");
        sim.remove("c");
        await sim.advance(ms);
        switchTo(sim, "simulated");
        await sim.gone("c", 4 * MINUTE);
        await sim.available(["a", "b"], 3 * MINUTE);
        assertEquals([sim.id("a"), sim.id("b")], ids.slice(0, 2));
        assertEquals(sim.effects("create", mark), []);
        assertEquals(sim.effects("delete", mark).map((e) => e.id), [ids[2]]);
        assertEquals(sim.cloud.databases().length, 2);
      });
    }
  }
});

Deno.test("Databases with the same tags in another account are not changed", () =>
  runScenario({ minutes: 15 }, async (sim) => {
    sim.create(["a", "b"]);
    await sim.available(["a", "b"]);
    for (const name of ["a", "b"]) {
      const { tags, sizeGb, version, engine } = sim.database(name);
      sim.cloud.insert({ name, tags, sizeGb, version, engine, account: "another" });
    }
    const mark = sim.mark();
    switchTo(sim, "another");
    sim.edit("a", { sizeGb: 40 });
    sim.remove("b");
    await sim.advance(5 * MINUTE);
    assertEquals(sim.condition("a", "Synced"), "False/Conflict");
    assertEquals(sim.condition("b", "Synced"), "False/Conflict");
    assertEquals(sim.mutations(mark), []);
    const copies = sim.cloud.databases("another");
    assertEquals(copies.map((d) => [d.state, d.sizeGb]), [["Available", 20], ["Available", 20]]);
    for (const { id } of copies) sim.cloud.remove(id); // The final checks would count the copies as duplicates.
    switchTo(sim, "simulated");
    await sim.gone("b", 3 * MINUTE);
    await sim.available("a", 3 * MINUTE);
  }));

Deno.test("Deleting an adopted resource waits for the right account", () =>
  runScenario({ minutes: 15 }, async (sim) => {
    const { id } = sim.cloud.insert({ name: "legacy" });
    await sim.provision("a", { providerId: id });
    const mark = sim.mark();
    switchTo(sim, "another");
    sim.remove("a");
    await sim.reports("a", "False/Conflict", 3 * MINUTE);
    await sim.advance(3 * MINUTE);
    assertEquals(sim.mutations(mark), []);
    assert(sim.find("a") !== undefined, "the finalizer was removed under the wrong account");
    switchTo(sim, "simulated");
    await sim.gone("a", 3 * MINUTE);
    assertEquals(sim.cloud.get(id)?.state, "Available");
  }));

const SWITCH_TIMES = {
  "right after an account switch": 0,
  "during an account switch": 1,
  "5 s after an account switch": 5_000,
  "50 s after an account switch": 50_000,
};

for (const [label, ms] of Object.entries(SWITCH_TIMES)) {
  Deno.test(`A database created ${label} is recorded under the account that holds it`, () =>
    runScenario({ minutes: 20, plan: { cloud: { latencyMs: 400 } } }, async (sim) => {
      await sim.provision("a");
      await sim.advance(70 * SECOND);
      if (ms === 1) {
        sim.create("b");
        await sim.until("the create", () => sim.calls("create").length === 2, MINUTE, 1);
      }
      switchTo(sim, "another");
      if (ms !== 1) {
        await sim.advance(ms);
        sim.create("b");
      }
      await sim.until("recorded", () => sim.find("b")?.status?.providerId !== undefined);
      assertEquals(sim.get("b").status?.account, sim.database("b").account);
      switchTo(sim, "simulated");
      await sim.advance(5 * MINUTE);
      assertEquals(sim.get("b").status?.account, sim.database("b").account);
      assertEquals(sim.effects("create").length, 2);
    }));
}
