/** The credentials point to the wrong account. Resources report a Conflict and nothing is changed. @module */
import { assert, assertEquals } from "@std/assert";
import {
  each,
  EXTREMES,
  MINUTE,
  runScenario,
  runWithCrashes,
  SECOND,
  type Simulation,
  sweep,
} from "./support.ts";

function switchTo(sim: Simulation, account: string): void {
  sim.cloud.configure({ account });
}

each(
  EXTREMES,
  (label) => `An account mismatch blocks edits and deletions until the credentials are fixed (${label})`,
  (cloud) =>
    runWithCrashes({ minutes: 25, plan: { cloud } }, async (sim) => {
      const names = ["a", "b", "c", "d", "e"];
      sim.create(names);
      await sim.available(names);
      const mark = sim.mark();
      const ids = names.map((n) => sim.id(n));
      switchTo(sim, "another");
      await sim.until(
        "reported",
        () => names.every((n) => sim.condition(n, "Synced") === "False/Conflict"),
        3 * MINUTE,
      );
      assert(sim.message("a").includes('"another"') && sim.message("a").includes('"simulated"'));
      sim.edit("a", { sizeGb: 40 });
      await sim.advance(2 * MINUTE);
      sim.remove("b");
      await sim.advance(4 * MINUTE);
      assertEquals(sim.mutations(mark), []);
      assertEquals(sim.get("b").metadata.finalizers?.length, 1);
      assertEquals(sim.condition("b", "Synced"), "False/Conflict");
      for (const name of names) {
        assertEquals(sim.condition(name, "Synced"), "False/Conflict");
        assert(sim.get(name).status?.endpoint !== undefined, "the endpoint was dropped");
      }
      assertEquals(names.map((n) => sim.id(n)), ids);
      switchTo(sim, "simulated");
      await sim.gone("b", 3 * MINUTE);
      const rest = names.filter((n) => n !== "b");
      await sim.available(rest, 2 * MINUTE);
      assertEquals(rest.map((n) => sim.id(n)), ids.filter((_, i) => names[i] !== "b"));
      assertEquals(sim.database("a").sizeGb, 40);
      assertEquals([sim.effects("create", mark).length, sim.effects("delete", mark).length], [0, 1]);
    }, 4),
);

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

Deno.test("Repeated account switches neither create nor delete a database", async () => {
  for (const seed of sweep(1, 6)) {
    await runScenario({ minutes: 20, plan: { seed, pollMs: 30 * SECOND } }, async (sim) => {
      sim.create("a", { pollInterval: "10s" });
      sim.create("b");
      await sim.available(["a", "b"]);
      const mark = sim.mark();
      for (let n = 0; n < 24; n++) {
        switchTo(sim, n % 2 === 0 ? "another" : "simulated");
        await sim.advance((3 + ((n * seed * 7) % 31)) * SECOND);
      }
      await sim.available(["a", "b"], 5 * MINUTE);
      assertEquals([sim.effects("create", mark), sim.effects("delete", mark)], [[], []]);
      assertEquals(sim.cloud.databases().length, 2);
    });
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

each(
  {
    "right after an account switch": 0,
    "during an account switch": 1,
    "5 s after an account switch": 5_000,
    "50 s after an account switch": 50_000,
  },
  (label) => `A database created ${label} is recorded under the account that holds it`,
  (ms) =>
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
    }),
);
