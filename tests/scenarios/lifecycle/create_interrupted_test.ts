/**
 * Crashes and lost responses during a create never cause a duplicate database.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import type { CloudSettings } from "../../../src/providers/simulated/settings.ts";
import { assertWithin } from "../../support/crash_points.ts";
import { provision } from "../../support/fleet.ts";
import { assertCleanLifecycle, CLOUDS, EXPIRING_TOKENS } from "../../support/lifecycle.ts";
import { LONG } from "../../support/long.ts";
import { inWorld } from "../../support/world.ts";

/**
 * Counts the calls needed to provision a database. With `recovering`, counts the calls after a crash during
 * the create.
 */
async function callsOfOneCreate(settings: Partial<CloudSettings>, recovering = false): Promise<number> {
  let length = 0;
  await inWorld(settings, async (world) => {
    if (recovering) world.cloud.faults.loseResponse("create");
    let process = world.start();
    world.cluster.create("default", "orders");
    if (recovering) {
      await world.waitFor(() => process.calls.includes("cloud.create"));
      process.crash();
      process = world.start();
    }
    await world.available("orders");
    length = process.calls.length;
  });
  return length;
}

for (const { label, settings } of CLOUDS) {
  Deno.test(`a crash before or after any call results in one database (${label})`, async () => {
    const length = await callsOfOneCreate(settings);
    assert(length > 8, `only ${length} calls`);
    for (let at = 0; at < length; at++) {
      for (const when of ["before", "sent"] as const) {
        await inWorld(settings, async (world) => {
          world.cluster.latencyMs = 10;
          const first = world.start({}, { call: at, when });
          world.cluster.create("default", "orders");
          await world.waitFor(() => first.dead || world.condition("orders", "Synced") === "True/Available");
          const what = `killed ${when} call ${at} (${first.calls[at]})`;
          first.crash();
          await world.run(30);
          world.start();
          await assertCleanLifecycle(world, what);
          assertWithin(world, { writes: 14, calls: 95, mutations: 5 }, what);
        });
      }
    }
  });
}

for (const { label, settings } of [...CLOUDS, EXPIRING_TOKENS]) {
  Deno.test(`a crash after a create that takes effect late results in one database (${label})`, async () => {
    for (const delayMs of LONG ? [0, 900, 2_500, 5_000, 7_500, 9_800] : [0, 5_000, 9_800]) {
      for (const restartMs of [0, 3_000, 9_000]) {
        await inWorld(settings, async (world) => {
          const counting = world.start();
          await provision(world, "other");
          const at = counting.calls.indexOf("cloud.create");
          counting.crash();
          world.cluster.delete("default", "other");
          world.start();
          await world.gone("other");
          world.end();
          world.cloud.ledger.clear();
          world.cloud.faults.lateEffect("create", 1, delayMs);
          const first = world.start({}, { call: at, when: "sent" });
          world.cluster.create("default", "orders");
          await world.waitFor(() => first.dead);
          assertEquals(first.calls[at], "cloud.create");
          await world.run(restartMs);
          world.start();
          await assertCleanLifecycle(world, `effect after ${delayMs} ms, restart after ${restartMs} ms`);
        });
      }
    }
  });

  Deno.test(`a second crash at any call during recovery results in one database (${label})`, async () => {
    const length = await callsOfOneCreate(settings, true);
    assert(length > 5, `only ${length} calls`);
    for (let at = 0; at < length; at++) {
      await inWorld(settings, async (world) => {
        world.cloud.faults.loseResponse("create");
        const probe = world.start();
        world.cluster.create("default", "orders");
        await world.waitFor(() => probe.calls.includes("cloud.create"));
        probe.crash();
        const second = world.start({}, { call: at, when: at % 2 === 0 ? "sent" : "before" });
        await world.waitFor(() => second.dead || world.condition("orders", "Synced") === "True/Available");
        const what = `killed again at call ${at} (${second.calls[at]})`;
        second.crash();
        world.start();
        await assertCleanLifecycle(world, what);
        assertWithin(world, { writes: 16, calls: 120, mutations: 6 }, what);
      });
    }
  });

  Deno.test(`repeated lost create responses result in one database (${label})`, async () => {
    for (
      const [first, second] of [["done", 9_800], ["done", 5_000], [2_000, 9_800], [9_800, 9_800], [9_800, 0]]
    ) {
      await inWorld(settings, async (world) => {
        world.start();
        const { faults } = world.cloud;
        if (first === "done") faults.loseResponse("create");
        else faults.lateEffect("create", 1, first as number);
        faults.lateEffect("create", 3, second as number);
        world.cluster.create("default", "orders");
        await assertCleanLifecycle(world, `effects after ${first} and ${second} ms`);
        assertWithin(world, { writes: 16, calls: 120, mutations: 8 });
      });
    }
  });
}

for (const { label, settings } of CLOUDS) {
  Deno.test(`a create that takes effect after the request timed out is discovered (${label})`, async () => {
    for (const delayMs of [31_000, 60_000, 115_000]) {
      await inWorld({ ...settings, effectBoundMs: 120_000 }, async (world) => {
        world.start();
        world.cloud.faults.add({ verbs: ["create"], times: 1, fault: { delayMs } });
        world.cluster.create("default", "orders");
        await world.run(29_000);
        assertEquals(world.get("orders")?.status?.state, "Creating");
        await world.reaches("orders", "Synced", "True/Available", 400_000);
        assertEquals(world.cloud.ledger.createEffects().length, 1, `response after ${delayMs} ms`);
        world.assertSafe();
        assertWithin(world, { writes: 12, calls: 120, mutations: 4 });
      });
    }
  });
}

Deno.test("a spec edit after a lost create response causes an update, not a second create", async () => {
  for (const clientTokens of [true, false]) {
    await inWorld({ clientTokens, readLagMs: 5_000 }, async (world) => {
      world.start();
      world.cloud.faults.loseResponse("create");
      world.cluster.create("default", "orders");
      await world.run(300);
      world.cluster.edit("default", "orders", { sizeGb: 50 });
      await world.available("orders");
      assertEquals(world.cloud.ledger.createEffects().length, 1);
      assertEquals(world.cloud.databases()[0]?.sizeGb, 50);
      assertWithin(world, { writes: 12, calls: 60, mutations: 6 });
    });
  }
});

for (const sizeGb of [20, 50]) {
  Deno.test(`a client token whose database was deleted is replaced by starting a new incarnation (sizeGb 20 to ${sizeGb})`, () =>
    inWorld({ readLagMs: 5_000 }, async (world) => {
      const first = world.start();
      world.cloud.faults.loseResponse("create");
      world.cluster.create("default", "orders");
      await world.run(200);
      first.crash();
      world.cloud.remove(world.cloud.databases()[0]!.id); // Deleted by hand before its ID is in the status.
      world.cluster.edit("default", "orders", { sizeGb });
      world.start();
      await world.available("orders");
      assertEquals(world.get("orders")?.status?.incarnation, 2);
      assertEquals(world.cloud.databases().map((d) => d.sizeGb), [sizeGb]);
      assertWithin(world, { writes: 12, calls: 80, mutations: 6 });
    }));
}

Deno.test("a discovered database that is being deleted is not recorded", () =>
  inWorld({ deleteMs: 60_000, clientTokens: true }, async (world) => {
    const first = world.start();
    world.cloud.faults.loseResponse("create");
    world.cluster.create("default", "orders");
    await world.run(200);
    first.crash();
    const lost = world.cloud.databases()[0]!.id;
    world.cloud.edit(lost, { state: "Available" });
    void world.cloud.call({ verb: "delete", id: lost }); // A manual deletion.
    world.start();
    await world.run(30_000);
    assertEquals(world.get("orders")?.status?.providerId, undefined);
    await world.available("orders");
    assertEquals(world.get("orders")?.status?.incarnation, 2);
    assertEquals(world.cloud.databases().map((d) => d.id), [world.get("orders")?.status?.providerId]);
    assertWithin(world, { writes: 12, calls: 160, mutations: 5 });
  }));

Deno.test("two operators without leader election create one database per resource", async () => {
  for (const readLagMs of [0, 5_000]) {
    for (let apart = 0; apart <= 160; apart += 20) {
      await inWorld({ clientTokens: false, readLagMs, latencyMs: 100 }, async (world) => {
        world.cluster.latencyMs = 40;
        world.start();
        await world.run(100_000);
        world.cluster.create("default", "first");
        await world.run(apart);
        world.start();
        await world.run(apart);
        world.cluster.create("default", "second");
        await world.available("first", "second");
        await world.run(60_000);
        assertEquals(world.cloud.ledger.createEffects().length, 2, `${apart} ms apart`);
        world.assertSafe();
      });
    }
  }
});
