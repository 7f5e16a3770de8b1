/**
 * The `Reconciling` and `Stalled` conditions.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { API_ERRORS } from "../../../src/providers/simulated/faults.ts";
import { assertQuiet, databaseOf, MINUTE, POLL_INTERVAL, updates, withOrders } from "../../support/fleet.ts";
import { sample } from "../../support/sample.ts";
import { withOperator, type World } from "../../support/world.ts";

function progress(world: World): string[] {
  return [world.condition("orders", "Reconciling"), world.condition("orders", "Stalled")];
}

const FAILURES = [
  [{ status: 400, code: "InvalidParameter", message: "failed" }, "Stalled"],
  [API_ERRORS.internalError, "Reconciling"],
  [API_ERRORS.unavailable, "Reconciling"],
] as const;

for (const [response, expected] of sample(FAILURES)) {
  for (const verb of ["create", "modify"] as const) {
    Deno.test(`a ${verb} that fails with HTTP ${response.status} is ${expected}`, () =>
      withOperator({}, async (world) => {
        world.cloud.faults.refuse(verb, response, Infinity);
        world.cluster.create("default", "orders", {});
        await world.run(MINUTE);
        world.cluster.edit("default", "orders", { sizeGb: 50 });
        for (let i = 0; i < 100; i++) {
          await world.run(3_000);
          const types = world.get("orders")?.status?.conditions?.map((c) => c.type);
          assertEquals(types, ["Ready", "Synced", expected]);
        }
      }));
  }
}

for (const restart of ["no restart", "a restart before the status write", "a later restart"]) {
  Deno.test(`a resize is Reconciling until it ends, even if the new size appears early: ${restart}`, () =>
    withOrders({ modifyMs: 10 * MINUTE, latencyMs: 400 }, async (world, process) => {
      world.cluster.edit("default", "orders", { sizeGb: 50 });
      await world.waitFor(() => updates(world).length > 0, MINUTE, 10);
      world.cloud.edit(databaseOf(world, "orders").id, { sizeGb: 50 });
      if (restart === "a later restart") await world.run(MINUTE);
      if (restart !== "no restart") process.restart();
      await world.run(6 * MINUTE);
      assertEquals(progress(world), ["True/Updating", "none"]);
      await world.run(5 * MINUTE);
      assertEquals(progress(world), ["none", "none"]);
      await assertQuiet(world, POLL_INTERVAL);
    }));
}

Deno.test("a resource that waits for its class is Reconciling", () =>
  withOperator({}, async (world) => {
    world.cluster.create("default", "orders", { className: "late" });
    await world.reaches("orders", "Reconciling", "True/ClassMissing");
  }));

Deno.test("a full database is Stalled across a restart, and Reconciling while it is resized", () =>
  withOrders({ passwords: "always" }, async (world, process) => {
    world.cloud.edit(databaseOf(world, "orders").id, { word: "storage-full" });
    await world.reaches("orders", "Ready", "False/StorageFull", 2 * POLL_INTERVAL);
    process.restart();
    await assertQuiet(world, POLL_INTERVAL);
    assertEquals(progress(world), ["none", "True/StorageFull"]);
    world.cluster.edit("default", "orders", { sizeGb: 50 });
    await world.reaches("orders", "Reconciling", "True/Updating");
    await world.available("orders");
  }));
