/**
 * Crashes and lost responses during a create never cause a duplicate database.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { assertWithin } from "../../support/call_budget.ts";
import { assertCleanLifecycle, CLOUDS, EXPIRING_TOKENS } from "../../support/lifecycle.ts";
import { LONG } from "../../support/long.ts";
import { sample, STRIDE } from "../../support/sample.ts";
import { inWorld, withOperator } from "../../support/world.ts";

for (const { label, settings } of CLOUDS) {
  Deno.test(`a crash before or after any call results in one database (${label})`, async () => {
    for (let at = 0, crashed = true; crashed; at += STRIDE) {
      for (const when of ["before", "sent"] as const) {
        await inWorld(settings, async (world) => {
          world.cluster.latencyMs = 10;
          const first = world.start({}, { call: at, when });
          world.cluster.create("default", "orders");
          await world.waitFor(() => first.dead || world.condition("orders", "Synced") === "True/Available");
          crashed = first.dead;
          assert(crashed || at > 8, `only ${at} calls`);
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
      for (const restartMs of sample([0, 3_000, 9_000], label, delayMs)) {
        await withOperator(settings, async (world, first) => {
          world.cloud.faults.lateEffect("create", 1, delayMs);
          world.cluster.create("default", "orders");
          await world.waitFor(() => first.calls.includes("cloud.create"), 60_000, 5);
          first.crash();
          assertEquals(world.cloud.ledger.calls({ verb: "create" }).map((c) => c.outcome), ["pending"]);
          await world.run(restartMs);
          world.start();
          await assertCleanLifecycle(world, `effect after ${delayMs} ms, restart after ${restartMs} ms`);
        });
      }
    }
  });

  Deno.test(`a second crash at any call during recovery results in one database (${label})`, async () => {
    for (let at = 0, crashed = true; crashed; at += STRIDE) {
      await inWorld(settings, async (world) => {
        world.cloud.faults.loseResponse("create");
        const probe = world.start();
        world.cluster.create("default", "orders");
        await world.waitFor(() => probe.calls.includes("cloud.create"));
        probe.crash();
        const second = world.start({}, { call: at, when: at % 2 === 0 ? "sent" : "before" });
        await world.waitFor(() => second.dead || world.condition("orders", "Synced") === "True/Available");
        crashed = second.dead;
        assert(crashed || at > 5, `only ${at} calls`);
        const what = `killed again at call ${at} (${second.calls[at]})`;
        second.restart();
        await assertCleanLifecycle(world, what);
        assertWithin(world, { writes: 16, calls: 120, mutations: 6 }, what);
      });
    }
  });

  Deno.test(`repeated lost create responses result in one database (${label})`, async () => {
    for (
      const [first, second] of [["done", 9_800], ["done", 5_000], [2_000, 9_800], [9_800, 9_800], [9_800, 0]]
    ) {
      await withOperator(settings, async (world) => {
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
      await withOperator({ ...settings, effectBoundMs: 120_000 }, async (world) => {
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
    await withOperator({ clientTokens, readLagMs: 5_000 }, async (world) => {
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
    withOperator({ readLagMs: 5_000 }, async (world, first) => {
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
  withOperator({ deleteMs: 60_000, clientTokens: true }, async (world, first) => {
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
    for (let apart = 0; apart <= 160; apart += 20 * STRIDE) {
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
