/**
 * The `Reconciling` and `Stalled` conditions.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { assertQuiet, databaseOf, MINUTE, POLL_INTERVAL, updates, withOrders } from "../../support/fleet.ts";
import { inWorld, type World } from "../../support/world.ts";

function progress(world: World): string[] {
  return [world.condition("orders", "Reconciling"), world.condition("orders", "Stalled")];
}

for (
  const [status, code, expected] of [[400, "InvalidParameter", "Stalled"], [
    500,
    "InternalError",
    "Reconciling",
  ], [503, "Unavailable", "Reconciling"]] as const
) {
  for (const verb of ["create", "modify"] as const) {
    Deno.test(`a ${verb} that fails with HTTP ${status} is ${expected}`, () =>
      inWorld({}, async (world) => {
        world.start();
        world.cloud.faults.add({
          verbs: [verb],
          fault: { response: { status, code, message: "failed" }, effect: "none" },
        });
        world.cluster.create("default", "orders", {});
        await world.run(MINUTE);
        world.cluster.edit("default", "orders", { sizeGb: 50 });
        for (let i = 0; i < 100; i++) {
          await world.run(3_000);
          assertEquals(world.get("orders")?.status?.conditions?.map((c) => c.type), [
            "Ready",
            "Synced",
            expected,
          ]);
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
      if (restart !== "no restart") {
        process.crash();
        world.start();
      }
      await world.run(6 * MINUTE);
      assertEquals(progress(world), ["True/Updating", "none"]);
      await world.run(5 * MINUTE);
      assertEquals(progress(world), ["none", "none"]);
      await assertQuiet(world, POLL_INTERVAL);
    }));
}

Deno.test("a paused resource is neither Reconciling nor Stalled", () =>
  withOrders({}, async (world) => {
    world.cluster.edit("default", "orders", { paused: true });
    await world.reaches("orders", "Synced", "False/Paused");
    assertEquals(progress(world), ["none", "none"]);
  }));

Deno.test("a resource that waits for its class is Reconciling", () =>
  inWorld({}, async (world) => {
    world.start();
    world.cluster.create("default", "orders", { className: "late" });
    await world.reaches("orders", "Reconciling", "True/ClassMissing");
  }));

Deno.test("a full database is Stalled across a restart, and Reconciling while it is resized", () =>
  withOrders({ passwords: "always" }, async (world, process) => {
    world.cloud.edit(databaseOf(world, "orders").id, { word: "storage-full" });
    await world.reaches("orders", "Ready", "False/StorageFull", 2 * POLL_INTERVAL);
    process.crash();
    world.start();
    await assertQuiet(world, POLL_INTERVAL);
    assertEquals(progress(world), ["none", "True/StorageFull"]);
    world.cluster.edit("default", "orders", { sizeGb: 50 });
    await world.reaches("orders", "Reconciling", "True/Updating");
    await world.available("orders");
  }));
