/** Resources compete for one database, or are repointed to another database. @module */
import { assert, assertEquals } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import { MINUTE, SECOND } from "../../support/fleet.ts";
import { runScenario, runWithCrashes, sweep } from "../../support/scripted.ts";

Deno.test("A database cannot be adopted while its owner exists or is deleting it", () =>
  runWithCrashes({ minutes: 25, plan: { cloud: { deleteMs: 30 * SECOND } } }, async (sim) => {
    const id = await sim.provision("a");
    sim.create("b", { providerId: id });
    await sim.reports("b", "False/Conflict", 3 * MINUTE);
    assertEquals(sim.condition("b", "Ready"), "False/Conflict");
    assert(!sim.message("b").includes("default/a"), `reveals the owner: ${sim.message("b")}`);
    sim.remove("a");
    await sim.until("deleting", () => sim.cloud.get(id)?.state === "Deleting");
    sim.create("c", { providerId: id });
    await sim.advance(10 * SECOND);
    assertEquals(sim.mutations().filter((c) => c.verb === "modify"), []);
    await sim.gone("a", 2 * MINUTE);
    for (const name of ["b", "c"]) {
      await sim.reports(name, "False/CreateFailed", 11 * MINUTE);
      assert(sim.message(name).includes(id));
      sim.remove(name);
    }
    await sim.gone(["b", "c"], MINUTE);
    assertEquals([sim.effects("create").length, sim.effects("delete").length], [1, 1]);
  }, 5));

Deno.test("Deleting a competing resource during adoption leaves the owner's tags unchanged", async () => {
  for (const ms of sweep(0, 500, 20)) {
    await runScenario({ minutes: 8, plan: { seed: 1 + ms } }, async (sim) => {
      const id = sim.cloud.insert({ name: "legacy" }).id;
      sim.create("a", { providerId: id });
      sim.create("b", { providerId: id, deletionPolicy: "Delete" });
      await sim.advance(ms);
      sim.remove("b");
      await sim.until("b is gone", () => sim.find("b") === undefined, 3 * MINUTE);
      if (sim.cloud.get(id) === undefined) {
        // "b" won the race and deleted the database, as its policy requires.
        assertEquals(sim.effects("delete").length, 1);
        return;
      }
      await sim.until(
        "a owns the database",
        () => sim.inSync("a") && sim.cloud.get(id)?.tags[TAG.uid] === sim.get("a").metadata.uid,
        3 * MINUTE,
      );
      assertEquals(sim.effects("delete"), []);
    });
  }
});

Deno.test("Concurrent adoptions of an owned database are all reported as refused, never as busy", () =>
  runScenario({}, async (sim) => {
    await sim.provision("a");
    const names = ["b", "c", "d"];
    sim.create(names, { providerId: sim.id("a") });
    const refused = (name: string) => ["none", "False/Conflict"].includes(sim.condition(name, "Synced"));
    await sim.always("refused", () => names.every(refused), 10 * SECOND, 10);
  }));

Deno.test("A resource with a short poll interval stays Ready while its repointing is refused", () =>
  runScenario({ minutes: 20, plan: { adoption: "none", pollMs: 5 * MINUTE } }, async (sim) => {
    await sim.provision("a", { pollInterval: "10s" });
    sim.edit("a", { providerId: sim.cloud.insert().id });
    await sim.always("Ready", () => sim.condition("a", "Ready") === "True/Available", 15 * MINUTE);
  }));

for (const late of ["current", "target"] as const) {
  for (const restart of [false, true]) {
    const title = `A rollback undoes a late tag write on the ${late} database${
      restart ? " after a restart" : ""
    }`;
    Deno.test(title, () =>
      runScenario({}, async (sim) => {
        await sim.provision("a");
        await sim.advance(MINUTE);
        const ids = { current: sim.id("a"), target: sim.cloud.insert().id };
        const fault = { response: "lost", effect: "late", delayMs: 2_900 } as const;
        sim.cloud.faults.add({ verbs: ["modify"], id: ids[late], times: 1, fault });
        sim.edit("a", { providerId: ids.target });
        await sim.until("sent", () => sim.calls("modify").some((call) => call.id === ids[late]));
        sim.edit("a", { providerId: undefined });
        if (restart) sim.do({ do: "crash", nth: 0 });
        await sim.advance(10 * SECOND);
        await sim.available("a");
        const unretained = sim.cloud.databases().filter(({ tags }) => tags[TAG.uid] !== tags[TAG.retained]);
        assertEquals(unretained.map((d) => d.id), [ids.current]);
      }));
  }
}
