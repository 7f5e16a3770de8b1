/**
 * Retry limits and delays apply when they should, and only then.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { API_ERRORS } from "../../../src/providers/simulated/faults.ts";
import { databaseOf, MINUTE, withOrders } from "../../support/fleet.ts";

Deno.test("successful repairs do not count toward the limit on updates", () =>
  withOrders({ spec: { pollInterval: "10s" } }, async (world) => {
    for (let repair = 1; repair <= 40; repair++) {
      world.cloud.edit(databaseOf(world, "orders").id, { sizeGb: 10 });
      await world.run(MINUTE);
      assertEquals(databaseOf(world, "orders").sizeGb, 20, `repair ${repair}`);
      assertEquals(world.cloud.ledger.calls({ verb: "modify" }).length, repair);
    }
  }));

for (const verb of ["modify", "delete"] as const) {
  Deno.test(`a ${verb} call backs off if it cannot find a database that reads still return`, () =>
    withOrders({}, async (world) => {
      world.cloud.faults.add({ verbs: [verb], fault: { response: API_ERRORS.notFound } });
      if (verb === "delete") world.cluster.delete("default", "orders");
      else world.cluster.edit("default", "orders", { sizeGb: 50 });
      await world.run(MINUTE);
      const calls = world.cloud.ledger.calls({ verb }).length;
      assert(calls > 1 && calls <= 10, `${calls} calls`);
    }));
}

Deno.test("a reconcile request ends the delay after repeated losses", () =>
  withOrders({ operator: { missingGraceMs: 10_000 }, spec: { pollInterval: "10s" } }, async (world) => {
    const losses = { recreateCount: 5, lastRecreateTime: new Date(world.clock.now()).toISOString() };
    const status = world.get("orders")!.status!;
    world.cluster.setStatus("default", "orders", { ...status, internal: { ...status.internal, ...losses } });
    world.cloud.remove(databaseOf(world, "orders").id);
    await world.run(3 * MINUTE);
    assertEquals(world.cloud.databases(), []);
    world.cloud.faults.add({ verbs: ["list"], times: 1, fault: { delayMs: 5_000 } }); // A slow poll.
    world.cluster.annotate("default", "orders", { [ANNOTATION.reconcile]: "1" });
    await world.available("orders");
  }));
