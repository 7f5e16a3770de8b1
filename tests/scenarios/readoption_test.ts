/** Deleting a resource and applying it again must not weaken protection or select stale data. */
import { assertEquals } from "@std/assert";
import { TAG } from "../../src/api/constants.ts";
import { createSimulatedProvider } from "../../src/providers/simulated/provider.ts";
import { inWorld, type World } from "../support/world.ts";
import { amongAccounts, GOLD } from "./classes_support.ts";

async function deleteOrders(world: World): Promise<void> {
  world.cluster.delete("default", "orders");
  await world.until("the resource is gone", () => world.get("orders") === undefined);
}

Deno.test("Removing a class's Retain default does not affect existing databases", () =>
  amongAccounts(async (accounts) => {
    const { world, classes } = accounts;
    classes.apply("gold", { ...GOLD, defaults: { deletionPolicy: "Retain" } });
    accounts.start();
    world.cluster.create("default", "orders", { className: "gold" });
    await world.available("orders");
    classes.apply("gold", GOLD);
    await world.run(10_000);
    await deleteOrders(world);
    assertEquals(accounts.names("gold"), ["orders"]);
  }));

Deno.test("A tenant cannot delete a retained database through a less restrictive class", () =>
  amongAccounts(async (accounts) => {
    const { world, classes } = accounts;
    classes.apply("production", { ...GOLD, allowed: { deletionPolicies: ["Retain"] } });
    classes.apply("development", GOLD);
    accounts.start();
    world.cluster.create("default", "orders", { className: "production" });
    await world.available("orders");
    const providerId = world.get("orders")?.status?.providerId;
    await deleteOrders(world);
    world.cluster.create("default", "orders", {
      className: "development",
      providerId,
      deletionPolicy: "Delete",
    });
    await world.run(60_000);
    assertEquals(world.condition("orders", "Synced"), "False/Conflict");
    await deleteOrders(world);
    assertEquals(accounts.names("gold"), ["orders"]);
    world.cluster.create("default", "orders", { className: "production", providerId });
    await world.available("orders");
  }));

Deno.test("A new resource does not adopt an instance that a switchover retired", () =>
  inWorld({}, async (world) => {
    const { id } = world.cloud.insert({
      name: "orders",
      tags: { [TAG.uid]: "previous", [TAG.cluster]: "other", [TAG.original]: "orders" },
    });
    const provider = createSimulatedProvider(world.cloud, { clock: world.clock });
    world.start({
      allowAdoption: true,
      provider: {
        ...provider,
        get: async (...args) => ({ ...await provider.get(...args), identifier: "orders-old1" }),
      },
    });
    world.cluster.create("default", "orders", { providerId: id });
    await world.run(60_000);
    assertEquals(world.condition("orders", "Synced"), "False/Conflict");
    assertEquals(world.effects(), []);
  }));
