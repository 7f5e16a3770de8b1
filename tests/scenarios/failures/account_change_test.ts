/**
 * Credentials for the wrong account never cause a duplicate or leaked database.
 *
 * @module
 */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { ANNOTATION, FINALIZER, TAG } from "../../../src/api/constants.ts";
import { KubeError } from "../../../src/kube/port.ts";
import { API_ERRORS } from "../../../src/providers/simulated/faults.ts";
import { databaseOf, fleet, POLL_INTERVAL, provision, withOrders } from "../../support/fleet.ts";
import { inWorld, withOperator, type World } from "../../support/world.ts";
import { LONG } from "../../support/long.ts";
import { STRIDE } from "../../support/sample.ts";

Deno.test("credentials for another account cause a conflict and no mutations", () =>
  withOperator({}, async (world) => {
    // Use only one database. If many went missing at once, the circuit breaker would block mutations anyway.
    const id = await provision(world);
    const mark = world.cloud.ledger.mark();
    world.cloud.configure({ account: "another" });
    await world.reaches("orders", "Synced", "False/Conflict", 2 * POLL_INTERVAL);
    assertMatch(world.message("orders"), /another.*simulated|simulated.*another/);
    await world.run(3_600_000);
    world.cluster.edit("default", "orders", { sizeGb: 50 });
    await world.run(POLL_INTERVAL);
    assertEquals(world.cloud.ledger.mutatingCalls(mark), []);
    world.cloud.configure({ account: "simulated" });
    await world.waitFor(() => world.cloud.get(id)?.sizeGb === 50, 2 * POLL_INTERVAL);
    await world.available("orders");
    assertEquals(databaseOf(world, "orders").id, id);
    world.assertSafe();
  }));

Deno.test("nothing is recreated or finalized while the account cannot be verified", () =>
  withOperator({}, async (world) => {
    await fleet(world, 2, { pollInterval: "10s" });
    const mark = world.cloud.ledger.mark();
    const endFault = world.cloud.faults.add({ verbs: ["info"], fault: { response: "lost", effect: "none" } });
    world.cloud.configure({ account: "another" });
    await world.run(60_000);
    world.cluster.delete("default", "db-001");
    await world.run(2 * POLL_INTERVAL);
    assertEquals(world.cloud.ledger.mutatingCalls(mark), []);
    assertEquals(world.cluster.all().length, 2);
    endFault();
    await world.reaches("db-000", "Synced", "False/Conflict", 60_000);
    await world.run(POLL_INTERVAL);
    assertEquals(world.cloud.ledger.mutatingCalls(mark), []);
    assertEquals(world.cluster.all().length, 2);
  }));

Deno.test("a copy in another account is not recorded if the account changes between two identity checks", () =>
  withOrders({ latencyMs: 40 }, async (world) => {
    const { id, tags } = databaseOf(world, "orders");
    const copy = world.cloud.insert({ tags: { ...tags }, account: "another" });
    const { account } = world.cloud.settings;
    const { ledger } = world.cloud;
    const checks = () => ledger.calls({ verb: "info" }).filter((c) => c.outcome === "ok").length;
    const before = checks();
    await world.waitFor(() => checks() > before, 2 * POLL_INTERVAL, 10);
    // Fail the operator's next account check, so that it never sees the temporary switch to another account.
    world.cloud.faults.refuse("info", { status: 500, code: "InternalError", message: "no" }, 1);
    world.cloud.configure({ account: "another" });
    const mark = ledger.mark();
    world.cluster.annotate("default", "orders", { [ANNOTATION.reconcile]: "1" });
    const lookedUp = () =>
      ledger.calls({ since: mark }).some((c) => c.verb === "list" && c.uid !== undefined);
    await world.waitFor(lookedUp, 4_000, 5);
    await world.run(30);
    world.cloud.configure({ account });
    world.cloud.faults.add({ verbs: ["list"], forMs: 5_000, fault: { response: API_ERRORS.unavailable } });
    await world.run(POLL_INTERVAL);
    assert(
      ledger.calls({ since: mark }).filter((c) => c.verb === "get").length > 1,
      "the database must be read again",
    );
    const named = new Set(world.cluster.writes.map((w) => w.object.status?.providerId));
    assert(!named.has(copy.id), "the copy must never be recorded");
    assertEquals(world.get("orders")?.status?.providerId, id);
    assertEquals(world.condition("orders", "Ready"), "True/Available");
  }));

Deno.test("a deletion finishes and leaves a copy alone whenever the credentials change", async () => {
  for (let at = 0; at < 12_000; at += 500 * STRIDE) {
    await withOrders({ latencyMs: 1_000, jitter: 0.5, operator: { missingGraceMs: 0 } }, async (world) => {
      const { id, tags } = databaseOf(world, "orders");
      const copy = world.cloud.insert({ tags: { ...tags } });
      world.clones.set(copy.id, id);
      world.cloud.remove(id);
      world.cluster.delete("default", "orders");
      await world.run(at);
      world.cloud.configure({ account: "another" });
      await world.run(POLL_INTERVAL);
      world.cloud.configure({ account: "simulated" });
      await world.gone("orders", 2 * POLL_INTERVAL);
      assertEquals(world.cloud.databases().map((d) => d.id), [copy.id], `changed after ${at} ms`);
    });
  }
});

Deno.test("a stale resource does not let a copy in another account replace the recorded database", async () => {
  let late = 0;
  for (let ms = 0; ms < 3_000; ms += LONG ? 50 : 100) {
    await withOrders({ latencyMs: 400 }, async (world, first) => {
      const { id, tags } = databaseOf(world, "orders");
      const copy = world.cloud.insert({ tags: { ...tags }, account: "another" });
      const { status = {} } = world.get("orders") ?? {};
      first.crash();
      world.cloud.configure({ account: "another" });
      // Make the restarted operator see an outdated copy of the resource, without the database ID.
      world.cluster.setStatus("default", "orders", {});
      world.start();
      const mark = world.cloud.ledger.mark();
      const lookedUp = () => world.cloud.ledger.calls({ since: mark }).some((c) => c.uid !== undefined);
      await world.waitFor(lookedUp, 60_000, 5);
      await world.run(ms);
      // Skip this run if the operator has already stored an ID, because the race is then over.
      if (world.get("orders")?.status?.providerId !== undefined) return;
      late++;
      world.cluster.setStatus("default", "orders", status);
      await world.run(POLL_INTERVAL);
      assertEquals(world.get("orders")?.status?.providerId, id, `${ms} ms after the lookup`);
      assert(world.cloud.get(copy.id) !== undefined);
    });
  }
  assert(late > 5, `only ${late} runs hit the race`);
});

for (const deleted of [false, true]) {
  const harm = deleted ? "skip the retained tag" : "cause a duplicate database";
  Deno.test(`a wiped status during a brief account change does not ${harm}`, () =>
    withOrders({ provisionMs: 500, spec: { deletionPolicy: "Retain" } }, async (world, first) => {
      const { uid } = world.get("orders")!.metadata;
      first.crash();
      const down = world.cloud.faults.add({ verbs: ["list"], fault: { response: API_ERRORS.unavailable } });
      world.start();
      await world.run(70_000);
      // Change the account just after the operator has checked it.
      const since = world.cloud.ledger.mark();
      await world.waitFor(() => world.cloud.ledger.calls({ verb: "info", since }).length > 0, 120_000, 10);
      await world.run(1_000);
      world.cloud.configure({ account: "another" });
      world.cluster.setStatus("default", "orders", {});
      if (deleted) world.cluster.delete("default", "orders");
      down();
      await world.run(40_000);
      world.cloud.configure({ account: "simulated" });
      await world.run(600_000);
      assertEquals(world.cloud.ledger.createEffects().length, 1, world.describe());
      assertEquals(world.cloud.databases().map((d) => d.tags[TAG.retained]), [deleted ? uid : undefined]);
    }));
}

/** Crashes the actor of `orders` with a malformed status, which stays in place. */
async function crashActor(world: World): Promise<void> {
  world.waive("operator-bug", "The test crashes an actor");
  world.editStatus("orders", { conditions: 7 as never });
  world.cluster.edit("default", "orders", { sizeGb: 30 });
  await world.waitFor(() => world.logged("ActorCrashed").length > 0, 60_000, 10);
}

Deno.test("an actor crash and a wiped status do not cause a duplicate in another account", () =>
  withOrders({ provisionMs: 500 }, async (world) => {
    await crashActor(world);
    world.cloud.settings.account = "another";
    world.cluster.setStatus("default", "orders", {});
    await world.run(600_000);
    assertEquals(world.cloud.ledger.createEffects().length, 1, world.describe());
  }));

for (const ends of ["actor crashed", "process restarted"] as const) {
  Deno.test(`an unrecorded database is not duplicated in another account after the ${ends}`, () =>
    withOperator({ provisionMs: 500 }, async (world, first) => {
      world.refuse("patchStatus", new KubeError("unavailable", "try later"));
      world.cluster.create("default", "orders");
      await world.waitFor(() => world.cloud.ledger.createEffects().length > 0, 20_000, 10);
      await world.run(30_000);
      if (ends === "actor crashed") {
        await crashActor(world);
        world.cluster.setStatus("default", "orders", {});
      } else {
        first.restart();
      }
      await world.run(70_000);
      const own = world.cloud.settings.account;
      world.cloud.settings.account = "another";
      await world.run(200_000);
      world.cluster.fault = () => {};
      await world.run(400_000);
      assertEquals(world.cloud.ledger.createEffects().length, 1, world.describe());
      assertEquals(world.condition("orders", "Synced"), "False/Conflict");
      world.cloud.settings.account = own;
      await world.available("orders");
    }));
}

Deno.test("the finalizer stays until the original account is back, if it changes before or during a deletion", async () => {
  for (const deleteMs of [2_000, 600_000]) {
    // A negative delay changes the account before the deletion.
    for (const delayMs of [-120_000, -20_000, -1_000, -1, 0, 30, 1_000]) {
      await withOrders({ deleteMs, latencyMs: 20 }, async (world) => {
        const remove = () => world.cluster.delete("default", "orders");
        const change = () => world.cloud.configure({ account: "another" });
        const [first, second] = delayMs < 0 ? [change, remove] : [remove, change];
        first();
        await world.run(Math.abs(delayMs));
        second();
        await world.run(2 * POLL_INTERVAL);
        // Even if the delete was accepted, only the original account can confirm that it finished.
        assertEquals(world.get("orders")?.metadata.finalizers, [FINALIZER], `${deleteMs}, ${delayMs}`);
        assertEquals(world.condition("orders", "Synced"), "False/Conflict");
        world.cloud.configure({ account: "simulated" });
        await world.gone("orders", POLL_INTERVAL + deleteMs);
        assertEquals(world.cloud.databases(), []);
      });
    }
  }
});

Deno.test("repointing stops if the account changes just before the previous database is read", () =>
  inWorld({}, async (world) => {
    const { cloud } = world;
    const provider = world.provider();
    let hasSwitched = false;
    const get: typeof provider.get = (id, call) => {
      const { providerId, internal } = world.get("orders")?.status ?? {};
      if (!hasSwitched && internal?.repointingTo !== undefined && id === providerId) {
        hasSwitched = true;
        cloud.configure({ account: "another" });
      }
      return provider.get(id, call);
    };
    world.start({ allowAdoption: true, provider: { ...provider, get } });
    const previous = await provision(world);
    const { id } = cloud.insert();
    const mark = cloud.ledger.mark();
    const { metadata } = world.cluster.edit("default", "orders", { providerId: id });
    await world.run(POLL_INTERVAL);
    assertEquals([hasSwitched, cloud.ledger.mutatingCalls(mark)], [true, []]);

    cloud.configure({ account: "simulated" });
    await world.waitFor(() => world.get("orders")?.status?.providerId === id, 2 * POLL_INTERVAL);
    assertEquals(cloud.get(previous)?.tags[TAG.retained], metadata.uid);
  }));
