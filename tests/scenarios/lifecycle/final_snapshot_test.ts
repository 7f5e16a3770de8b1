/** `deletionPolicy: Snapshot` records a snapshot name, takes the snapshot once, and then deletes. @module */
import fc from "fast-check";
import { assert, assertEquals } from "@std/assert";
import type { ExternalDatabaseSpec } from "../../../src/api/schema.ts";
import { type DatabaseProvider } from "../../../src/providers/provider.ts";
import { finalSnapshotName } from "../../../src/resource/model/snapshot.ts";
import { MINUTE, SECOND } from "../../support/fleet.ts";
import { OUTSIDER } from "../../simulation/harness/oracles/provenance.ts";
import { EXTREMES, runScenario, runWithCrashes, type Simulation, sweep } from "../../support/scripted.ts";
import { buildResource } from "../../support/builders.ts";

Deno.test("An unknown deletionPolicy is reported and blocks deletion", () =>
  runWithCrashes({ minutes: 20 }, async (sim) => {
    const id = await sim.provision("a");
    // This release does not know "Archive", but the CRD of a newer release could have allowed it to be
    // stored.
    sim.edit("a", { deletionPolicy: "Archive" as ExternalDatabaseSpec["deletionPolicy"] & string });
    await sim.reports("a", "False/InvalidSpec");
    assert(sim.message("a").includes("deletionPolicy"), sim.message("a"));
    sim.remove("a");
    await sim.until(
      "the state is Deleting",
      () => sim.get("a").status?.state === "Deleting",
      10 * SECOND,
    );
    assert(sim.message("a").includes("deletionPolicy"), sim.message("a"));
    const mark = sim.mark();
    const { rv } = sim.world.store;
    await sim.advance(5 * MINUTE);
    assertEquals(sim.cloud.get(id)?.state, "Available");
    assertEquals(sim.mutations(mark), []);
    assert(sim.cloud.ledger.calls({ since: mark }).length < 60, "a hot loop");
    assert(sim.writes("a", rv) <= 2, "too many status writes");
    sim.edit("a", { deletionPolicy: "Delete" });
    await sim.gone("a", MINUTE);
    assertEquals(sim.cloud.databases(), []);
  }, 4));

/** Wraps the provider to reject a delete whose snapshot name is not in the status. */
const requireRecordedSnapshot = (inner: DatabaseProvider, sim: () => Simulation): DatabaseProvider => ({
  ...inner,
  delete: (id, call) => {
    const reported = sim().find("a")?.status?.finalSnapshot;
    if (reported === undefined || reported !== call.finalSnapshot) {
      throw new Error(`delete with snapshot ${call.finalSnapshot}, but the status has ${reported}`);
    }
    return inner.delete(id, call);
  },
});

for (const [label, cloud] of Object.entries(EXTREMES)) {
  Deno.test(`Creating and deleting a resource three times takes three distinct snapshots (${label})`, () =>
    runWithCrashes({ minutes: 30, plan: { cloud }, wrap: requireRecordedSnapshot }, async (sim) => {
      const ids: string[] = [];
      for (let n = 1; n <= 3; n++) {
        await sim.provision("a", { deletionPolicy: "Snapshot" });
        ids.push(sim.id("a"));
        sim.remove("a");
        await sim.gone("a");
      }
      assertEquals(sim.cloud.databases(), []);
      const taken = sim.cloud.snapshots();
      assertEquals(taken.map((s) => s.databaseId), ids);
      assertEquals(new Set(taken.map((s) => s.name)).size, 3);
      for (const { name } of taken) assert(/^[a-z][a-z0-9-]{0,62}$/.test(name), name);
    }, 12));
}

Deno.test("A failed snapshot keeps the database and is retried slowly until it succeeds", () =>
  runWithCrashes({ minutes: 40, wrap: requireRecordedSnapshot }, async (sim) => {
    const id = await sim.provision("a", { deletionPolicy: "Snapshot" });
    sim.cloud.configure({ snapshotFailures: 1 });
    sim.remove("a");
    await sim.reports("a", "False/SnapshotFailed");
    assert(sim.message("a").includes("deletionPolicy"), sim.message("a"));
    const mark = sim.mark();
    await sim.advance(10 * MINUTE);
    assertEquals([sim.cloud.get(id)?.state, sim.cloud.snapshots().length], ["Available", 0]);
    const tries = sim.calls("delete", mark).length;
    assert(tries >= 1 && tries <= 12, `${tries} deletes in ten minutes`);
    sim.cloud.configure({ snapshotFailures: 0 });
    await sim.gone("a", 11 * MINUTE);
    assertEquals(sim.cloud.snapshots().map((s) => s.databaseId), [id]);
  }, 8));

Deno.test("If the provider has no snapshots, deletion waits until the policy changes", () =>
  runWithCrashes({ minutes: 20, plan: { cloud: { snapshots: false } } }, async (sim) => {
    await sim.provision("a");
    sim.edit("a", { deletionPolicy: "Snapshot" });
    await sim.reports("a", "False/InvalidSpec");
    const id = sim.id("a");
    sim.remove("a");
    await sim.until("deleting", () => sim.get("a").status?.state === "Deleting", 5 * MINUTE);
    await sim.reports("a", "False/InvalidSpec");
    const mark = sim.mark();
    const { rv } = sim.world.store;
    await sim.advance(6 * MINUTE);
    assertEquals([sim.cloud.get(id)?.state, sim.mutations(mark).length], ["Available", 0]);
    assert(sim.writes("a", rv) <= 1, "too many status writes");
    sim.edit("a", { deletionPolicy: "Delete" });
    await sim.gone("a", MINUTE);
    assertEquals([sim.cloud.databases(), sim.cloud.snapshots()], [[], []]);
  }, 8));

Deno.test("A snapshot name that is already in use is a Conflict and keeps the database", () =>
  runScenario({ minutes: 30 }, async (sim) => {
    const id = await sim.provision("a", { deletionPolicy: "Snapshot" });
    const other = sim.cloud.insert({ name: "other" }).id;
    const name = finalSnapshotName(sim.get("a"), id);
    await sim.cloud.call({ verb: "delete", id: other, finalSnapshot: name }, { caller: OUTSIDER });
    sim.remove("a");
    await sim.reports("a", "False/Conflict");
    assert(sim.message("a").includes(name), sim.message("a"));
    await sim.advance(5 * MINUTE);
    assertEquals(sim.cloud.get(id)?.state, "Available");
    sim.edit("a", { deletionPolicy: "Retain" });
    await sim.gone("a", MINUTE);
    assertEquals(sim.cloud.get(id)?.state, "Available");
  }));

Deno.test("A Snapshot policy that races with a deletion takes at most one snapshot", async () => {
  for (const ms of sweep(0, 300, 20)) {
    await runScenario({}, async (sim) => {
      await sim.provision("a");
      sim.remove("a");
      await sim.advance(ms);
      if (sim.find("a") !== undefined) sim.edit("a", { deletionPolicy: "Snapshot" });
      await sim.gone("a");
      assert(sim.cloud.snapshots().length <= 1);
      if (ms === 0) assertEquals(sim.cloud.snapshots().length, 1);
    });
  }
});

Deno.test("A database that never became available is deleted without a snapshot", () =>
  runScenario({ plan: { cloud: { provisionFailures: 1, snapshotFailures: 1 } } }, async (sim) => {
    sim.create("a", { deletionPolicy: "Snapshot" });
    await sim.reports("a", "False/ProvisioningFailed", 5 * MINUTE);
    sim.remove("a");
    await sim.gone("a");
    assertEquals([sim.cloud.databases(), sim.cloud.snapshots()], [[], []]);
  }));

Deno.test("Snapshot names are valid for every provider, deterministic and unique per database", () => {
  const object = (namespace: string, name: string, uid: string) =>
    buildResource({ meta: { namespace, name, uid } });
  const part = fc.stringMatching(/^[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$/);
  fc.assert(
    fc.property(part, part, fc.uuid(), fc.string(), fc.string(), (namespace, name, uid, one, two) => {
      const snapshot = finalSnapshotName(object(namespace, name, uid), one);
      assert(/^[a-z](?!.*--)[a-z0-9-]{0,61}[a-z0-9]$/.test(snapshot), snapshot);
      assertEquals(finalSnapshotName(object(namespace, name, uid), one), snapshot);
      if (one !== two) assert(finalSnapshotName(object(namespace, name, uid), two) !== snapshot);
    }),
    { numRuns: 300 },
  );
});
