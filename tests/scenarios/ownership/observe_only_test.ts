/** `managementPolicy: ObserveOnly` reports on a database and never changes it, not even its tags. @module */
import { assert, assertEquals } from "@std/assert";
import { FINALIZER, TAG } from "../../../src/api/constants.ts";
import type { ExternalDatabaseSpec } from "../../../src/api/schema.ts";
import { MINUTE, SECOND } from "../../support/fleet.ts";
import { EXTREMES, runScenario, runWithCrashes, type Simulation } from "../../support/scripted.ts";

const observing = (id: string, more: Partial<ExternalDatabaseSpec> = {}): Partial<ExternalDatabaseSpec> => ({
  managementPolicy: "ObserveOnly",
  providerId: id,
  ...more,
});

function assertUntouched(sim: Simulation, id: string): void {
  assertEquals(sim.mutations(), [], "a mutating call was sent");
  assertEquals(sim.cloud.ledger.effects({ by: "api" }), []);
  assertEquals(sim.cloud.get(id)?.tags, {});
}

for (const [label, cloud] of Object.entries(EXTREMES)) {
  Deno.test(`An observer reports state and drift, and leaves the database when deleted (${label})`, () =>
    runWithCrashes({ minutes: 20, plan: { cloud } }, async (sim) => {
      const { id } = sim.cloud.insert({ name: "legacy" });
      await sim.provision("a", observing(id));
      const { status, metadata } = sim.get("a");
      assertEquals(
        [status?.providerId, status?.endpoint, status?.observed?.sizeGb, status?.internal?.observeOnly],
        [id, sim.cloud.get(id)?.endpoint, 20, true],
      );
      assertEquals(metadata.finalizers ?? [], []);
      sim.cloud.edit(id, { sizeGb: 10, version: "13.4" });
      await sim.reports("a", "False/DriftReported", 3 * MINUTE);
      assert(sim.message("a").includes("ObserveOnly"), sim.message("a"));
      await sim.until("seen", () => sim.get("a").status?.observed?.sizeGb === 10);
      sim.edit("a", { sizeGb: 40 });
      await sim.advance(2 * MINUTE);
      sim.remove("a");
      assertEquals(sim.find("a"), undefined, "the deletion waited for the operator");
      await sim.advance(2 * MINUTE);
      assertEquals([sim.cloud.get(id)?.sizeGb, sim.cloud.get(id)?.version], [10, "13.4"]);
      assertUntouched(sim, id);
    }, 6));
}

Deno.test("An idle observer writes nothing and reads once per poll", () =>
  runScenario({ minutes: 30 }, async (sim) => {
    const ids = ["a", "b", "c", "d", "e"].map((name) => {
      const { id } = sim.cloud.insert({ name });
      sim.create(name, observing(id));
      return id;
    });
    await sim.available(["a", "b", "c", "d", "e"]);
    await sim.advance(2 * MINUTE);
    const { rv } = sim.world.store;
    const mark = sim.mark();
    await sim.advance(10 * MINUTE);
    assertEquals(sim.world.store.rv, rv);
    const reads = sim.calls("get", mark).length;
    assert(reads >= 40 && reads <= 65, `${reads} reads in ten minutes`);
    for (const id of ids) assertUntouched(sim, id);
  }));

Deno.test("An observer reports a missing database and accepts a corrected ID", () =>
  runWithCrashes({ minutes: 20 }, async (sim) => {
    const { id } = sim.cloud.insert({ name: "legacy" });
    sim.create("a", observing("db-none"));
    await sim.reports("a", "False/ExternalMissing");
    assert(sim.message("a").includes("db-none"), sim.message("a"));
    await sim.advance(2 * MINUTE);
    sim.edit("a", { providerId: id });
    await sim.available("a");
    sim.cloud.remove(id);
    await sim.reports("a", "False/ExternalMissing", 3 * MINUTE);
    await sim.advance(3 * MINUTE);
    assertEquals([sim.mutations(), sim.cloud.databases()], [[], []]);
  }, 4));

Deno.test("Missing observed databases do not block the recreation of a managed database", () =>
  runScenario({ minutes: 30 }, async (sim) => {
    const names = [..."cdefgh"];
    const ids = names.map((name) => sim.cloud.insert({ name }).id);
    names.forEach((name, n) => sim.create(name, observing(ids[n] ?? "")));
    sim.create(["a", "b"]);
    await sim.available(["a", "b", ...names]);
    for (const id of ids) sim.cloud.remove(id);
    const lost = sim.id("a");
    sim.cloud.remove(lost);
    await sim.replaced("a", lost, 5 * MINUTE);
    await sim.available("a");
    for (const name of names) assertEquals(sim.condition(name, "Synced"), "False/ExternalMissing");
    assertEquals(sim.world.lines.filter(({ level }) => level === "error"), []);
    assertEquals(sim.world.logged("CircuitBreakerOpened"), []);
    assertEquals(sim.mutations().filter(({ id = "" }) => ids.includes(id)), []);
  }));

for (const [label, cloud] of Object.entries(EXTREMES)) {
  Deno.test(`Switching from ObserveOnly to Full adopts the database and changes only its tags (${label})`, () =>
    runWithCrashes({ minutes: 20, plan: { cloud } }, async (sim) => {
      const { id } = sim.cloud.insert({ name: "legacy", sizeGb: 10 });
      sim.create("a", observing(id));
      await sim.reports("a", "False/DriftReported", 3 * MINUTE);
      sim.edit("a", { managementPolicy: "Full" });
      const { uid } = sim.get("a").metadata;
      await sim.until("adopted", () => sim.cloud.get(id)?.tags[TAG.uid] === uid, 3 * MINUTE);
      await sim.until("reported", () => sim.get("a").status?.internal?.observeOnly === undefined);
      assertEquals([sim.id("a"), sim.get("a").status?.adopted], [id, true]);
      assert(sim.get("a").metadata.finalizers?.includes(FINALIZER));
      await sim.advance(3 * MINUTE);
      assertEquals(sim.condition("a", "Synced"), "False/DriftReported"); // Adoption defaults to driftPolicy Report.
      assertEquals(sim.effects("modify").length, 1, "only the tags may change");
      assertEquals([sim.effects("create"), sim.cloud.get(id)?.sizeGb], [[], 10]);
      if (!sim.crashes) {
        assertEquals(sim.eventReasons("a").filter((r) => r === "Adopted").length, 1);
        assertEquals(sim.eventReasons("a").filter((r) => r === "Observing").length, 1);
      }
      sim.edit("a", { driftPolicy: "Repair" });
      await sim.until("repaired", () => sim.cloud.get(id)?.sizeGb === 20);
      sim.remove("a");
      await sim.gone("a");
      assertEquals(sim.cloud.get(id)?.tags[TAG.retained], uid);
    }, 8));
}

Deno.test("Switching to ObserveOnly during an update stops all changes, including deletion", () =>
  runWithCrashes({ minutes: 20 }, async (sim) => {
    const id = await sim.provision("a");
    sim.cloud.configure({ modifyMs: 20 * SECOND });
    sim.edit("a", { sizeGb: 40 });
    await sim.until("changing", () => sim.database("a").state === "Modifying");
    sim.edit("a", { managementPolicy: "ObserveOnly", providerId: id, sizeGb: 80 });
    await sim.advance(SECOND);
    const mark = sim.mark();
    await sim.reports("a", "False/DriftReported", 2 * MINUTE);
    sim.cloud.edit(id, { version: "13.1" });
    await sim.advance(3 * MINUTE);
    sim.remove("a");
    await sim.gone("a", 10 * SECOND + MINUTE);
    await sim.advance(2 * MINUTE);
    assertEquals(sim.mutations(mark), []);
    assertEquals(sim.cloud.get(id)?.state, "Available");
  }, 10));

Deno.test("Deleting a paused observer waits if it still has a finalizer", () =>
  runScenario({ minutes: 15 }, async (sim) => {
    const id = await sim.provision("a");
    sim.edit("a", { managementPolicy: "ObserveOnly", providerId: id, paused: true });
    sim.remove("a");
    await sim.reports("a", "False/Paused");
    await sim.advance(2 * MINUTE);
    assert(sim.find("a") !== undefined);
    sim.edit("a", { paused: false });
    await sim.gone("a", 10 * SECOND);
    assertEquals(sim.cloud.get(id)?.state, "Available");
  }));

Deno.test("Only the managing resource changes a database that others observe", () =>
  runScenario({ minutes: 30 }, async (sim) => {
    const { id } = sim.cloud.insert({ name: "legacy", sizeGb: 10 });
    sim.create(["a", "b"], observing(id));
    await sim.world.reaches(["a", "b"], "Synced", "False/DriftReported", 3 * MINUTE);
    sim.create("c", { providerId: id, driftPolicy: "Repair", deletionPolicy: "Delete" });
    await sim.available("c", 5 * MINUTE);
    await sim.reports("b", "False/Conflict", 3 * MINUTE);
    // The database now has an owner, so a second adoption is refused.
    sim.edit("a", { managementPolicy: "Full" });
    await sim.reports("a", "False/Conflict", 2 * MINUTE);
    sim.remove("a");
    await sim.gone("a", 2 * MINUTE);
    assertEquals(sim.cloud.get(id)?.tags[TAG.uid], sim.get("c").metadata.uid);
    sim.remove("c");
    await sim.gone("c", 2 * MINUTE);
    await sim.reports("b", "False/ExternalMissing", 3 * MINUTE);
    assertEquals(sim.effects("modify").length, 2, "expected one tag change and one resize");
  }));

Deno.test("A former observer's new Secret never points to the observed database", () =>
  runScenario({}, async (sim) => {
    const { id } = sim.cloud.insert();
    await sim.provision("a", observing(id));
    sim.do({ do: "stripStatus", name: "a" });
    sim.edit("a", { managementPolicy: "Full", providerId: undefined, connectionSecretRef: {} });
    await sim.available("a");
    assert(sim.id("a") !== id); // The simulation itself checks the Secret's endpoint on every write.
  }));
