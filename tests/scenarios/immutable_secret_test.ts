/**
 * A connection Secret of our own that a person made immutable (K2).
 *
 * @module
 */
import { assert, assertEquals, assertMatch, assertNotEquals } from "@std/assert";
import { ANNOTATION } from "../../src/api/constants.ts";
import { databaseOf, MINUTE } from "../support/fleet.ts";
import { inWorld, type World } from "../support/world.ts";

const KEY = { namespace: "default", name: "orders-connection" };

/** A resource whose Secret is immutable. */
async function immutable(world: World): Promise<string> {
  world.start();
  world.cluster.create("default", "orders", { connectionSecretRef: {} });
  await world.available("orders");
  world.secrets.store.patch(KEY, [{ op: "add", path: "/immutable", value: true }], "user");
  await world.run(5_000);
  return world.secrets.read(KEY.name)?.password ?? "";
}

function synced(world: World): string {
  return world.get("orders")?.status?.conditions?.find((c) => c.type === "Synced")?.message ?? "";
}

Deno.test("K2: an immutable Secret that is as it is to be is let be", () =>
  inWorld({}, async (world) => {
    await immutable(world);
    const { resourceVersion } = world.secrets.store.get(KEY).metadata;
    await world.run(10 * MINUTE);
    assertEquals(world.condition("orders", "Synced"), "True/Available");
    assertEquals(world.secrets.store.get(KEY).metadata.resourceVersion, resourceVersion);
  }));

Deno.test("K2: an immutable Secret whose password is to be rotated is a SecretConflict with its way out, and nothing is set", () =>
  inWorld({}, async (world) => {
    const password = await immutable(world);
    const effects = world.effects().length;
    world.cluster.annotate("default", "orders", { [ANNOTATION.rotatePassword]: "1" });
    await world.until("told", () => world.condition("orders", "Synced") === "False/SecretConflict", MINUTE);
    assertMatch(
      synced(world),
      /"orders-connection" is this resource's but immutable.*; delete it, and it is made anew/,
    );
    const before = world.cluster.writes.length;
    await world.run(30 * MINUTE);
    const writes = world.cluster.writes.length - before;
    assert(writes <= 8, `${writes} status writes in half an hour`);
    assertEquals(world.effects().length, effects, "no password is sent that no Secret holds");
    assertEquals(world.cloud.loginWorks(databaseOf(world, "orders").id, password), true);

    const { uid } = world.secrets.store.get(KEY).metadata;
    world.secrets.store.delete(KEY, uid, "user");
    await world.until("made anew", () => world.secrets.read(KEY.name) !== undefined, MINUTE);
    await world.available("orders");
    const anew = world.secrets.read(KEY.name)?.password ?? "";
    assertNotEquals(anew, password);
    assertEquals(world.cloud.loginWorks(databaseOf(world, "orders").id, anew), true);
  }));

Deno.test("K2: another name is a way out of an immutable Secret too", () =>
  inWorld({}, async (world) => {
    await immutable(world);
    world.cluster.annotate("default", "orders", { [ANNOTATION.rotatePassword]: "1" });
    await world.until("told", () => world.condition("orders", "Synced") === "False/SecretConflict", MINUTE);
    world.cluster.edit("default", "orders", { connectionSecretRef: { name: "login" } });
    await world.until("moved", () => world.secrets.read("login") !== undefined, MINUTE);
    await world.available("orders");
    const password = world.secrets.read("login")?.password ?? "";
    assertEquals(world.cloud.loginWorks(databaseOf(world, "orders").id, password), true);
    await world.until("gone", () => world.secrets.store.find(KEY) === undefined, MINUTE);
  }));
