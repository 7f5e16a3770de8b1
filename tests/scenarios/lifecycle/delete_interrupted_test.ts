/**
 * Crashes, outages and lost responses during a deletion never leak a database.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { KubeError } from "../../../src/kube/port.ts";
import { API_ERRORS } from "../../../src/providers/simulated/faults.ts";
import { assertWithin } from "../../support/call_budget.ts";
import { withOrders } from "../../support/fleet.ts";
import { assertNothingLeft, CLOUDS } from "../../support/lifecycle.ts";
import { sample, STRIDE } from "../../support/sample.ts";
import { inWorld, withOperator } from "../../support/world.ts";

for (
  const [label, refusal] of [
    ["rejected", { status: 400, code: "InvalidParameter", message: "bad version" }],
    ["forbidden", API_ERRORS.forbidden],
    ["revoked", API_ERRORS.unauthenticated],
    ["throttled", API_ERRORS.throttled],
  ] as const
) {
  Deno.test(`the finalizer is removed immediately if every create was refused (${label})`, () =>
    withOperator({}, async (world) => {
      await world.run(500);
      world.cloud.faults.outage(refusal);
      world.cluster.create("default", "orders");
      await world.run(5_000);
      world.cluster.delete("default", "orders");
      await world.run(1_500);
      assertEquals(world.get("orders"), undefined);
      await assertNothingLeft(world);
    }));
}

Deno.test("after a restart, deletion waits until a lookup confirms that no database exists", () =>
  withOperator({ readLagMs: 5_000 }, async (world, first) => {
    await world.run(500);
    const endFault = world.cloud.faults.add({
      verbs: ["create", "list", "get"],
      fault: { response: API_ERRORS.forbidden },
    });
    world.cluster.create("default", "orders");
    await world.run(5_000);
    first.restart();
    world.cluster.delete("default", "orders");
    await world.run(60_000);
    assert(world.get("orders") !== undefined, "the finalizer must stay while lookups fail");
    assertEquals(world.condition("orders", "Synced"), "Unknown/Unauthorized");
    endFault();
    await world.gone("orders", 45_000);
    await assertNothingLeft(world);
    assertWithin(world, { writes: 24, calls: 60, mutations: 6 });
  }));

for (const { label, settings } of CLOUDS) {
  const { readLagMs = 0 } = settings;
  Deno.test(`a create with a lost response keeps the finalizer for the consistency window (${label})`, async () => {
    for (const effect of ["none", "done", "late"] as const) {
      await withOperator(settings, async (world) => {
        await world.run(60_000);
        world.cloud.faults.add({ verbs: ["create"], times: 1, fault: { response: "lost", effect } });
        world.cluster.create("default", "orders");
        await world.run(100);
        const sent = world.cloud.ledger.calls({ verb: "create" })[0]!.answeredAt!;
        await world.delete("orders");
        const waited = world.clock.monotonic() - sent;
        if (effect === "none") assert(waited >= 10_000 + readLagMs, `only ${waited} ms`);
        assert(waited <= 45_000 + readLagMs, `${waited} ms`);
        await assertNothingLeft(world, effect);
        assertWithin(world, { writes: 12, calls: 80, mutations: 4 }, effect);
      });
    }
  });

  Deno.test(`deletion and a crash during a slow create leave no database (${label})`, async () => {
    for (const delayMs of [1_000, 29_000, 60_000, 110_000]) {
      for (const killAt of sample([500, 20_000, 45_000, 100_000], label, delayMs)) {
        await withOperator({ ...settings, effectBoundMs: 120_000 }, async (world, first) => {
          await world.run(500);
          world.cloud.faults.lateEffect("create", 1, delayMs);
          world.cluster.create("default", "orders");
          await world.run(100);
          world.cluster.delete("default", "orders");
          await world.run(killAt);
          first.restart();
          await world.gone("orders", 400_000);
          await assertNothingLeft(world, `effect after ${delayMs} ms, killed after ${killAt} ms`);
          assertWithin(world, { writes: 12, calls: 300, mutations: 4 });
        });
      }
    }
  });

  Deno.test(`a crash before or after any call of a deletion leaves no database (${label})`, async () => {
    for (let at = 0, crashed = true; crashed; at += STRIDE) {
      for (const when of ["before", "sent"] as const) {
        await withOrders(settings, async (world, initial) => {
          initial.crash();
          world.cluster.delete("default", "orders");
          const first = world.start({}, { call: at, when });
          await world.waitFor(() => first.dead || world.get("orders") === undefined);
          crashed = first.dead;
          assert(crashed || at > 8, `only ${at} calls`);
          const what = `killed ${when} call ${at} (${first.calls[at]})`;
          first.restart();
          await world.gone("orders");
          await assertNothingLeft(world, what);
          assertWithin(world, { writes: 14, calls: 100 + readLagMs / 300, mutations: 4 }, what);
        });
      }
    }
  });
}

Deno.test("a crash at any call while a new resource is being deleted leaves no database", async () => {
  for (const readLagMs of [0, 20_000]) {
    for (let at = 0; at < 14; at += STRIDE) {
      for (const when of ["before", "sent"] as const) {
        await inWorld({ clientTokens: false, readLagMs, latencyMs: 200 }, async (world) => {
          world.cluster.latencyMs = 20;
          const first = world.start({}, { call: at, when });
          world.cluster.create("default", "orders");
          await world.run(350 + 50 * at);
          if (world.get("orders")) world.cluster.delete("default", "orders");
          await world.waitFor(() => first.dead || world.get("orders") === undefined);
          first.restart();
          await world.gone("orders");
          await assertNothingLeft(world, `killed ${when} call ${at} (${first.calls[at]})`);
        });
      }
    }
  }
});

Deno.test("deletion finishes despite repeated lost responses", async () => {
  for (const effect of ["none", "done", "late"] as const) {
    await withOrders({}, async (world) => {
      world.cloud.faults.add({ verbs: ["delete"], times: 3, fault: { response: "lost", effect } });
      await world.delete("orders", 90_000);
      await assertNothingLeft(world, effect);
      assertWithin(world, { writes: 14, calls: 80, mutations: 6 }, effect);
    });
  }
});

Deno.test("deletion polls an unrecorded, provisioning database with backoff", () =>
  withOperator({ provisionMs: 1_200_000 }, async (world, first) => {
    world.cloud.faults.loseResponse("create");
    world.cluster.create("default", "orders");
    await world.run(100);
    first.crash();
    world.cluster.delete("default", "orders");
    world.start();
    await world.gone("orders", 1_260_000);
    await assertNothingLeft(world);
    assertWithin(world, { writes: 10, calls: 180, mutations: 2 });
  }));

Deno.test("deletion survives outages of the provider and the API server", async () => {
  for (const [cloud, kube] of sample([[true, false], [false, true], [true, true]])) {
    for (const beforeMs of [0, 300, 2_500]) {
      await withOrders({ latencyMs: 100, deleteMs: 4_000 }, async (world) => {
        world.cluster.delete("default", "orders");
        await world.run(beforeMs);
        const until = world.clock.monotonic() + 600_000;
        if (cloud) world.cloud.faults.outage(API_ERRORS.unavailable, 600_000);
        if (kube) {
          world.cluster.fault = ({ verb, phase }) => {
            if (verb !== "watch" && phase === "before" && world.clock.monotonic() < until) {
              throw new KubeError("network", "connection refused");
            }
          };
        }
        await world.run(590_000);
        assert(world.get("orders") !== undefined, "the resource was removed during the outage");
        await world.gone("orders", 60_000);
        await assertNothingLeft(world);
        assertWithin(world, { writes: 24, calls: 200, mutations: 45 });
      });
    }
  }
});

Deno.test("deletion finishes even if the status cannot be written", () =>
  withOrders({}, async (world) => {
    world.refuse("patchStatus", new KubeError("forbidden", "write rejected"));
    await world.delete("orders");
    assertEquals(world.cloud.databases(), []);
  }));
