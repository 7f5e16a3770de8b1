/**
 * A deletion is blocked by deletion protection or a pause, and continues when the block is lifted.
 *
 * @module
 */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { HOUR, MINUTE, SECOND } from "../../support/fleet.ts";
import { EXTREMES, runScenario, runWithCrashes, type Simulation, sweep } from "../../support/scripted.ts";

const PROTECTED = { deletionProtection: true };

async function refused(sim: Simulation): Promise<string> {
  const id = await sim.provision("a");
  sim.remove("a");
  await sim.reports("a", "False/DeletionProtected");
  assertEquals(sim.get("a").status?.state, "Deleting");
  return id;
}

for (const [label, cloud] of Object.entries(EXTREMES)) {
  const plan = { pollMs: 5 * MINUTE, cloud: { ...cloud, ...PROTECTED } };
  Deno.test(`A protected deletion is retried slowly for hours and finishes when protection is lifted (${label})`, () =>
    runScenario({ minutes: 300, plan }, async (sim) => {
      const id = await refused(sim);
      const mark = sim.mark();
      const { rv } = sim.world.store;
      await sim.always(
        "DeletionProtected is reported",
        () => sim.condition("a", "Synced") === "False/DeletionProtected" && sim.cloud.get(id) !== undefined,
        4 * HOUR,
        10 * SECOND,
      );
      const tries = sim.calls("delete", mark);
      const early = tries.filter(({ at }) => at < tries[0]!.at + HOUR).length;
      assert(early >= 5 && early <= 15, `${early} deletes in the first hour`);
      // The backoff is up to 10 minutes.
      assert(tries.length >= 10 && tries.length <= 80, `${tries.length} deletes in four hours`);
      assert(sim.cloud.ledger.calls({ since: mark }).length <= 4 * 150, "a hot loop");
      assert(sim.writes("a", rv) <= 9, "the status was written on every retry");
      sim.cloud.edit(id, { protected: false });
      await sim.gone("a", 10 * MINUTE + 10 * SECOND);
      assertEquals(sim.cloud.databases(), []);
      assertEquals(sim.eventReasons("a").filter((r) => r === "DeletionProtected").length, 1);
    }));
}

/** Ways to unblock the deletion, and whether each keeps the database. */
const FIXES: Readonly<
  Record<string, { readonly fix: (sim: Simulation, id: string) => void; readonly kept?: boolean }>
> = {
  "protection is lifted and a reconcile is requested": {
    fix: (sim, id) => {
      sim.cloud.edit(id, { protected: false });
      sim.do({ do: "annotate", name: "a", key: ANNOTATION.reconcile, value: "now" });
    },
  },
  "the policy changes to Retain": {
    fix: (sim) => sim.edit("a", { deletionPolicy: "Retain" }),
    kept: true,
  },
  "the resource is abandoned": { fix: (sim) => sim.do({ do: "abandon", name: "a" }), kept: true },
  "the database is deleted in the console": { fix: (sim, id) => sim.cloud.remove(id) },
  "protection is lifted during a pause": {
    fix: (sim, id) => {
      sim.edit("a", { paused: true });
      sim.cloud.edit(id, { protected: false });
      sim.edit("a", { paused: false });
    },
  },
};

for (const [label, { fix, kept }] of Object.entries(FIXES)) {
  Deno.test(`A protected deletion finishes when ${label}`, () =>
    runWithCrashes({ minutes: 20, plan: { cloud: PROTECTED } }, async (sim) => {
      const id = await refused(sim);
      const mark = sim.mark();
      await sim.advance(2 * MINUTE);
      fix(sim, id);
      // The operator sees an edit of the resource at once. It sees a change in the cloud console only at its
      // next poll or retry.
      const limit = kept ? 10 * SECOND : MINUTE + 15 * SECOND;
      await sim.gone("a", limit);
      const left = sim.cloud.get(id);
      assertEquals(left !== undefined, kept === true);
      if (kept) assertEquals(sim.effects("delete", mark), []);
    }, 8));
}

for (const protectable of [true, false]) {
  Deno.test(`spec.deletionProtection blocks deletion until it is false (provider support: ${protectable})`, () =>
    runWithCrashes({ minutes: 20, plan: { cloud: { protectable } } }, async (sim) => {
      const id = await sim.provision("a", { deletionProtection: true });
      await sim.until("set", () => sim.database("a").protected === protectable);
      if (!protectable) assertMatch(sim.message("a"), /deletion ?protection/i);
      sim.remove("a");
      await sim.reports("a", "False/DeletionProtected");
      assert(sim.message("a").includes("spec.deletionProtection"), sim.message("a"));
      const mark = sim.mark();
      const { rv } = sim.world.store;
      await sim.advance(6 * MINUTE);
      assertEquals([sim.cloud.get(id)?.state, sim.mutations(mark).length], ["Available", 0]);
      assert(sim.writes("a", rv) <= 1, "too many status writes");
      sim.edit("a", { deletionProtection: false });
      await sim.gone("a", MINUTE);
      assertEquals(sim.cloud.databases(), []);
    }, 8));
}

Deno.test("Drift in deletion protection follows the drift policy", () =>
  runScenario({ minutes: 20, plan: { cloud: { protectable: true } } }, async (sim) => {
    sim.create(["a", "b", "c"]);
    await sim.available(["a", "b", "c"]);
    assertEquals(sim.mutations().filter((c) => c.verb === "modify"), []);
    sim.edit("a", { deletionProtection: true });
    sim.edit("b", { deletionProtection: true, driftPolicy: "Report" });
    await sim.until("set", () => sim.database("a").protected);
    await sim.reports("b", "False/DriftReported");
    assert(sim.message("b").includes("deletionProtection"), sim.message("b"));
    sim.cloud.edit(sim.id("a"), { protected: false });
    // The spec of "c" does not set deletionProtection, so the operator must leave this change alone.
    sim.cloud.edit(sim.id("c"), { protected: true });
    await sim.until("repaired", () => sim.database("a").protected, 2 * MINUTE);
    await sim.advance(3 * MINUTE);
    assertEquals([sim.database("b").protected, sim.database("c").protected], [false, true]);
    sim.edit("a", { deletionProtection: false });
    await sim.until("lifted", () => !sim.database("a").protected);
    for (const name of ["a", "b", "c"]) sim.edit(name, { deletionProtection: false });
    for (const name of ["a", "b", "c"]) sim.remove(name);
    await sim.gone(["a", "b", "c"], 5 * MINUTE);
  }));

Deno.test("spec.deletionProtection does not block Retain, abandonment or a resource without a database", () =>
  runScenario({ minutes: 20, plan: { cloud: { protectable: true } } }, async (sim) => {
    sim.create(["a", "b"], { deletionProtection: true });
    await sim.available(["a", "b"]);
    sim.cloud.configure({ engines: {} });
    sim.create("c", { deletionProtection: true });
    await sim.reports("c", "False/CreateFailed");
    sim.edit("a", { deletionPolicy: "Retain" });
    for (const name of ["a", "b", "c"]) sim.remove(name);
    await sim.gone(["a", "c"], MINUTE);
    await sim.reports("b", "False/DeletionProtected");
    sim.do({ do: "abandon", name: "b" });
    await sim.gone("b", 10 * SECOND);
    assertEquals(sim.cloud.databases().length, 2);
  }));

Deno.test("spec.deletionProtection that races with a deletion blocks any delete not yet sent", async () => {
  for (const ms of sweep(0, 300, 20)) {
    await runScenario({}, async (sim) => {
      await sim.provision("a");
      sim.remove("a");
      await sim.advance(ms);
      if (sim.find("a") === undefined) return;
      sim.edit("a", { deletionProtection: true });
      await sim.advance(30 * SECOND);
      if (sim.find("a") === undefined) return;
      assertEquals(sim.condition("a", "Synced"), "False/DeletionProtected");
      assertEquals(sim.effects("delete"), []);
      sim.edit("a", { deletionProtection: false });
      await sim.gone("a", MINUTE);
    });
  }
});

Deno.test("A resource that is created paused and then deleted never gets a database", () =>
  runWithCrashes({}, async (sim) => {
    sim.create("a", { paused: true });
    await sim.reports("a", "False/Paused");
    await sim.advance(SECOND);
    sim.remove("a");
    await sim.advance(MINUTE);
    if (sim.find("a") !== undefined) {
      assertEquals(sim.condition("a", "Synced"), "False/Paused");
      sim.edit("a", { paused: false });
      await sim.gone("a", 30 * SECOND);
    }
    assertEquals(sim.calls("create"), []);
  }));
