/**
 * A resource can adopt or observe an existing database.
 *
 * @module
 */
import { assert, assertEquals, assertMatch, assertNotMatch, assertStringIncludes } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import { assertQuiet, databaseOf, POLL_INTERVAL, provision } from "../../support/fleet.ts";
import { inWorld, withOperator, type World } from "../../support/world.ts";

/** Provisions a resource, deletes it with the Retain policy, and returns the database ID. */
async function provisionAndRetain(world: World, name = "orders") {
  await provision(world, name, { deletionPolicy: "Retain" });
  const { id } = databaseOf(world, name);
  await world.delete(name);
  assert(world.cloud.get(id)?.tags[TAG.retained] !== undefined);
  return id;
}

Deno.test("taking a retained database by its ID takes one tag write and emits one Event", () =>
  withOperator({}, async (world) => {
    const id = await provisionAndRetain(world);
    const mark = world.cloud.ledger.mark();
    const events = world.events.length;
    const { uid } = world.cluster.create("default", "orders", { providerId: id }).metadata;
    await world.available("orders");
    const calls = world.cloud.ledger.mutatingCalls(mark);
    assertEquals(calls.map((c) => [c.verb, c.id]), [["modify", id]]);
    const { tags, sizeGb, version } = databaseOf(world, "orders");
    assertEquals([tags[TAG.uid], tags[TAG.retained], sizeGb, version], [uid, undefined, 20, "14.2"]);
    assertEquals(world.events.slice(events).filter((e) => e.reason === "Undeleted").length, 1);
    assertEquals(world.get("orders")?.status?.adopted, undefined);
    await assertQuiet(world, 5 * POLL_INTERVAL);
    world.cluster.delete("default", "orders"); // The database has kept its policy.
    await world.gone("orders");
    assertEquals(world.cloud.get(id)?.tags[TAG.retained], uid);
  }));

Deno.test("a refused adoption warns of the takeover, and prints no command for it", () =>
  withOperator({}, async (world) => {
    const { id } = world.cloud.insert({ tags: { [TAG.cluster]: "production" } });
    world.cluster.create("default", "orders", { providerId: id });
    await world.reaches("orders", "Synced", "False/Conflict");
    assertNotMatch(world.message("orders"), /kubectl/);
    assertMatch(world.message("orders"), /passwords.*import\.md/);
  }));

Deno.test("a missing adopted database is reported and never recreated", () =>
  withOperator({ operator: { allowAdoption: true } }, async (world) => {
    const { id } = world.cloud.insert();
    await provision(world, "orders", { providerId: id });
    world.cloud.remove(id);
    await world.reaches("orders", "Synced", "False/ExternalMissing", 2 * POLL_INTERVAL);
    await world.run(5 * POLL_INTERVAL);
    await world.delete("orders");
    assertEquals(world.cloud.ledger.createEffects(), []);
  }));

for (
  const [label, fault] of [
    ["succeeds without a response", { response: "lost", effect: "done" }],
    ["is lost without effect", { response: "lost", effect: "none" }],
    ["takes effect late", { response: "lost", effect: "late" }],
    ["is refused as busy", { response: { status: 409, code: "InvalidState", message: "busy" } }],
  ] as const
) {
  Deno.test(`an adoption completes exactly once if its tag write ${label}`, () =>
    withOperator({ operator: { allowAdoption: true } }, async (world) => {
      const { id } = world.cloud.insert();
      world.cloud.faults.add({ verbs: ["modify"], times: 1, fault });
      await provision(world, "orders", { providerId: id });
      assertEquals(databaseOf(world, "orders").id, id);
      assertEquals(world.events.filter((e) => e.reason === "Adopted").length, 1);
      assertEquals(world.cloud.ledger.createEffects(), []);
      world.assertSafe();
    }));
}

Deno.test("an unknown spec.providerId is reported until it is corrected", () =>
  withOperator({ operator: { allowAdoption: true } }, async (world) => {
    world.cluster.create("default", "orders", { providerId: "db-nowhere" });
    await world.reaches("orders", "Synced", "False/CreateFailed");
    assertMatch(world.message("orders"), /db-nowhere/);
    await world.run(600_000);
    assertEquals(world.cloud.ledger.mutatingCalls(), []);
    const { id } = world.cloud.insert();
    world.cluster.edit("default", "orders", { providerId: id });
    await world.available("orders");
    assertEquals(databaseOf(world, "orders").id, id);
  }));

for (const instead of ["another", "none"] as const) {
  Deno.test(`a database is not deleted if spec.providerId changed to ${instead} while it was being adopted`, () =>
    withOperator({ latencyMs: 1_000, operator: { allowAdoption: true } }, async (world) => {
      await world.run(3_000);
      const { id } = world.cloud.insert();
      const other = world.cloud.insert().id;
      world.cluster.create("default", "orders", { providerId: id });
      await world.waitFor(() => world.cloud.ledger.calls({ verb: "modify" }).length > 0, 20_000, 50);
      world.cluster.edit("default", "orders", { providerId: instead === "another" ? other : undefined });
      await world.run(120_000);
      world.cluster.delete("default", "orders");
      await world.run(600_000);
      assert(world.cloud.get(id) !== undefined, "it was deleted: " + world.describe());
    }));
}

for (const late of ["killed", "wiped"] as const) {
  Deno.test(`an adopted database is retained after spec.providerId is unset and its record is lost (${late})`, () =>
    withOperator({ latencyMs: 500, operator: { allowAdoption: true } }, async (world, first) => {
      await world.run(3_000);
      const { id } = world.cloud.insert();
      world.cluster.create("default", "orders", { providerId: id });
      if (late === "killed") {
        await world.waitFor(() => world.cloud.get(id)?.tags[TAG.uid] !== undefined, 20_000, 10);
        first.crash();
        assertEquals(world.get("orders")?.status?.providerId, undefined);
        world.cluster.edit("default", "orders", { providerId: undefined });
        world.start({ allowAdoption: true });
      } else {
        await world.available("orders");
        world.cluster.edit("default", "orders", { providerId: undefined });
        await world.run(10_000);
        world.cluster.setStatus("default", "orders", {});
      }
      world.cluster.delete("default", "orders");
      await world.run(600_000);
      assertEquals(world.get("orders"), undefined);
      assert(world.cloud.get(id) !== undefined, "it was deleted: " + world.describe());
    }));
}

Deno.test("changing spec.providerId during an adoption releases the first database", () =>
  withOperator({ operator: { allowAdoption: true } }, async (world) => {
    await world.run(1_000);
    const [one, two] = [world.cloud.insert().id, world.cloud.insert().id];
    // Let the adoption tag the database, but fail the read with which the operator then verifies the tags.
    const endFault = world.cloud.faults.add({
      verbs: ["get"],
      skip: 1,
      id: one,
      fault: { response: { status: 503, code: "Unavailable", message: "later" } },
    });
    world.cluster.create("default", "orders", { providerId: one });
    await world.waitFor(() => world.cloud.get(one)?.tags[TAG.uid] !== undefined, 30_000, 10);
    await world.run(1_000);
    world.cluster.edit("default", "orders", { providerId: two });
    await world.run(30_000);
    endFault();
    await world.run(600_000);
    const { metadata, status } = world.get("orders")!;
    assertEquals(status?.providerId, two);
    assertEquals([one, two].map((id) => world.cloud.get(id)?.tags[TAG.retained]), [metadata.uid, undefined]);
  }));

/** Sets `spec.providerId` to another database while the create request is in flight. */
async function setProviderIdDuringCreate(world: World): Promise<{ readonly other: string }> {
  const other = world.cloud.insert().id;
  world.cluster.create("default", "orders");
  await world.waitFor(() => world.cloud.ledger.calls({ verb: "create" }).length === 1);
  assertEquals(world.get("orders")?.status?.providerId, undefined);
  world.cluster.edit("default", "orders", { providerId: other });
  return { other };
}

Deno.test("setting spec.providerId during a create does not mark the new database as adopted", () =>
  withOperator({ latencyMs: 2_000 }, async (world) => {
    const { other } = await setProviderIdDuringCreate(world);
    await world.reaches("orders", "Synced", "False/Conflict");
    const { id } = databaseOf(world, "orders");
    assertEquals([id === other, world.get("orders")?.status?.adopted], [false, undefined]);
    assertStringIncludes(world.message("orders"), other);
    await world.reaches("orders", "Ready", "True/Available", 2 * POLL_INTERVAL);
    world.cloud.edit(id, { sizeGb: 30 });
    world.cluster.edit("default", "orders", { sizeGb: 40, providerId: undefined });
    await world.waitFor(() => world.cloud.get(id)?.sizeGb === 40, 2 * POLL_INTERVAL);
    await world.delete("orders", 2 * POLL_INTERVAL);
    assertEquals(world.cloud.get(id), undefined, "the created database must be deleted");
    assertEquals(world.cloud.get(other)?.tags[TAG.uid], undefined);
    world.assertSafe();
  }));

for (const effect of ["done", "late", "none"] as const) {
  Deno.test(`a create with a lost response (effect: ${effect}) is resolved before an adoption starts`, () =>
    inWorld({ latencyMs: 2_000 }, async (world) => {
      world.cloud.faults.add({ verbs: ["create"], times: 1, fault: { response: "lost", effect } });
      world.start({ allowAdoption: effect === "none" });
      const { other } = await setProviderIdDuringCreate(world);
      const synced = effect === "none" ? "True/Available" : "False/Conflict";
      await world.reaches("orders", "Synced", synced, 4 * POLL_INTERVAL);
      assertEquals(databaseOf(world, "orders").id === other, effect === "none");
      assertEquals(world.cloud.ledger.createEffects().length, effect === "none" ? 0 : 1);
      world.assertSafe();
    }));

  Deno.test(`deletion cleans up a create with a lost response (effect: ${effect}) even if spec.providerId is set`, () =>
    inWorld({ latencyMs: 2_000 }, async (world) => {
      world.cloud.faults.add({ verbs: ["create"], times: 1, fault: { response: "lost", effect } });
      world.start();
      const { other } = await setProviderIdDuringCreate(world);
      await world.delete("orders", 4 * POLL_INTERVAL);
      assertEquals(world.cloud.databases().map((d) => [d.id, d.tags[TAG.uid]]), [[other, undefined]]);
    }));
}

Deno.test("after a crash, the operator looks for a database it created before it uses spec.providerId", async () => {
  for (let at = 0; at < 6_000; at += 500) {
    await withOperator({ latencyMs: 2_000 }, async (world, first) => {
      await setProviderIdDuringCreate(world);
      await world.run(at);
      first.restart();
      await world.reaches("orders", "Synced", "False/Conflict", 4 * POLL_INTERVAL);
      world.assertSafe();
      await world.delete("orders", 4 * POLL_INTERVAL);
      assertEquals(world.cloud.databases().length, 1, "only the preexisting database remains");
    });
  }
});

for (const deletionPolicy of ["Delete", "Retain"] as const) {
  for (const lost of ["tag write", "verifying read"] as const) {
    Deno.test(`policy ${deletionPolicy} applies to an adopted database after the response to the ${lost} is lost`, () =>
      inWorld({}, async (world) => {
        const db = world.cloud.insert({ state: "Available", tags: {}, endpoint: "db.example:5432" });
        world.start({ allowAdoption: true });
        await world.run(1_000);
        if (lost === "tag write") world.cloud.faults.loseResponse("modify", 1);
        world.cluster.create("default", "orders", { providerId: db.id, deletionPolicy });
        await world.waitFor(() => world.cloud.get(db.id)?.tags[TAG.uid] !== undefined, 5_000, 5);
        if (lost === "verifying read") world.cloud.faults.loseResponse("get", 1);
        await world.delete("orders", 200_000);
        const left = world.cloud.get(db.id);
        if (deletionPolicy === "Delete") assertEquals(left, undefined);
        else assertEquals(typeof left?.tags[TAG.retained], "string", "marked as retained");
      }));
  }
}

Deno.test("switching from ObserveOnly to Full adopts the database without waiting for the consistency window", () =>
  withOperator({ readLagMs: 60_000 }, async (world) => {
    await world.run(1_000);
    const id = await provisionAndRetain(world, "first");
    world.cluster.create("default", "orders", { providerId: id, managementPolicy: "ObserveOnly" });
    await world.waitFor(() => world.get("orders")?.status?.internal?.observeOnly === true, 10_000);
    const { uid } = world.cluster.edit("default", "orders", { managementPolicy: "Full" }).metadata;
    await world.waitFor(() => world.cloud.get(id)?.tags[TAG.uid] === uid, 4_800);
  }));

/** Starts an operator whose provider also accepts the name "legacy" for a new database, and returns its ID. */
function startWithNamedDatabase(world: World, allowAdoption: boolean): string {
  const { id } = world.cloud.insert();
  const cloud = world.provider();
  world.start({
    allowAdoption,
    provider: { ...cloud, get: (target, call) => cloud.get(target === "legacy" ? id : target, call) },
  });
  return id;
}

for (const managementPolicy of ["Full", "ObserveOnly"] as const) {
  Deno.test(`a name in spec.providerId is resolved to the database ID (${managementPolicy})`, () =>
    inWorld({}, async (world) => {
      world.waive(
        ["ownership", "credentials"],
        "The oracles do not know that the name refers to this database",
      );
      const id = startWithNamedDatabase(world, true);
      world.cluster.create("default", "orders", { providerId: "legacy", managementPolicy });
      await world.reaches("orders", "Ready", "True/Available");
      const { providerId, internal } = world.get("orders")!.status!;
      assertEquals([providerId, internal?.resolvedProviderId], [id, { name: "legacy", id }]);
      await assertQuiet(world, 2 * POLL_INTERVAL);
    }));

  Deno.test(`a name does not reveal the ID of an unauthorized database (${managementPolicy})`, () =>
    inWorld({}, async (world) => {
      const id = startWithNamedDatabase(world, false);
      world.cluster.create("default", "orders", { providerId: "legacy", managementPolicy });
      await world.reaches("orders", "Synced", "False/Conflict");
      assert(!JSON.stringify([world.cluster.writes, world.events]).includes(id));
      assertEquals(world.effects(), []);
    }));
}

Deno.test("pausing during an adoption does not lose the database's ID", () =>
  withOperator({ operator: { allowAdoption: true } }, async (world) => {
    const { id } = world.cloud.insert();
    world.cloud.faults.add({ verbs: ["modify"], times: 1, fault: { delayMs: 5_000 } });
    world.cluster.create("default", "orders", { providerId: id });
    await world.waitFor(() => world.cloud.pendingEffects() === 1);
    world.cluster.edit("default", "orders", { paused: true });
    await world.waitFor(() => world.get("orders")?.status?.providerId === id);
  }));

Deno.test("deleting an observer whose adoption never took effect leaves the database alone", () =>
  withOperator({ operator: { allowAdoption: true } }, async (world) => {
    const { id } = world.cloud.insert();
    await provision(world, "orders", { providerId: id, managementPolicy: "ObserveOnly" });
    world.cloud.faults.add({ verbs: ["modify"], fault: { response: "lost", effect: "none" } });
    world.cluster.edit("default", "orders", { managementPolicy: "Full", deletionPolicy: "Delete" });
    await world.waitFor(() => world.cloud.ledger.calls({ verb: "modify" }).length > 0);
    const sentAt = world.clock.monotonic();
    await world.delete("orders");
    assert(world.clock.monotonic() - sentAt >= world.cloud.settings.effectBoundMs);
    assertEquals(world.effects(), []);
  }));

Deno.test("an observer that is set to Full during provisioning gets its finalizer", () =>
  withOperator({ operator: { allowAdoption: true } }, async (world) => {
    const { id } = world.cloud.insert({ state: "Provisioning", endpoint: undefined });
    world.cluster.create("default", "orders", { providerId: id, managementPolicy: "ObserveOnly" });
    await world.waitFor(() => world.get("orders")?.status?.state === "Creating");
    world.cluster.edit("default", "orders", { managementPolicy: "Full" });
    await world.waitFor(() => world.get("orders")?.metadata.finalizers?.length === 1);
  }));
