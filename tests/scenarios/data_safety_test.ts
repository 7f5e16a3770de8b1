/**
 * One short scenario for each mechanism that prevents data from being replaced or handed to the wrong resource.
 *
 * @module
 */
import { assertEquals, assertNotEquals } from "@std/assert";
import { FINALIZER, TAG } from "../../src/api/constants.ts";
import { inWorld, type World } from "../support/world.ts";
import { amongAccounts, GOLD } from "./classes_support.ts";

const MINUTE = 60_000;
const UNMANAGED = { name: "legacy", engine: "postgres", version: "14.2", sizeGb: 20, tags: {} };

const recordedId = (world: World, name: string) => world.get(name)?.status?.providerId;

/** Creates the resource "orders" and returns the ID of its database. */
async function createOrders(world: World): Promise<string> {
  world.cluster.create("default", "orders", { deletionPolicy: "Retain" });
  await world.available("orders");
  return recordedId(world, "orders")!;
}

async function deleteOrders(world: World): Promise<void> {
  world.cluster.delete("default", "orders");
  await world.until("orders is deleted", () => world.get("orders") === undefined);
}

async function assertAdoptionRefused(world: World, namespace: string, providerId: string): Promise<void> {
  const before = world.effects();
  world.cluster.create(namespace, "adopter", { providerId });
  await world.run(3 * MINUTE);
  const conditions = world.cluster.read(namespace, "adopter")?.status?.conditions;
  assertEquals(conditions?.find(({ type }) => type === "Synced")?.reason, "Conflict");
  assertEquals(world.effects(), before);
}

for (const clientTokens of [true, false]) {
  const outcome = clientTokens
    ? "the proven original, not its copy"
    : "nothing if no database is provably the original";
  Deno.test(`a resource that lost its status records ${outcome}`, () =>
    inWorld({ clientTokens }, async (world) => {
      const operator = world.start();
      const id = await createOrders(world);
      operator.crash();
      world.cloud.copy(id);
      world.cluster.setStatus("default", "orders", {});
      world.start();
      await world.run(3 * MINUTE);
      assertEquals(recordedId(world, "orders"), clientTokens ? id : undefined);
      assertEquals(world.cloud.databases().length, 2);
    }));
}

Deno.test("another namespace cannot adopt a retained database without a grant", () =>
  inWorld({}, async (world) => {
    world.start({ allowAdoption: false });
    const id = await createOrders(world);
    await deleteOrders(world);
    await assertAdoptionRefused(world, "other", id);
  }));

Deno.test("a copy cannot be adopted without a grant, even in the same namespace", () =>
  inWorld({ clientTokens: true }, async (world) => {
    world.start({ allowAdoption: false });
    const copy = world.cloud.copy(await createOrders(world));
    await assertAdoptionRefused(world, "default", copy.id);
  }));

Deno.test("a grant does not override a live owner", () =>
  inWorld({}, async (world) => {
    world.start({ allowAdoption: true });
    await assertAdoptionRefused(world, "other", await createOrders(world));
  }));

Deno.test("repointing marks the previous database as retained", () =>
  inWorld({}, async (world) => {
    world.start({ allowAdoption: true });
    const previous = await createOrders(world);
    const { id } = world.cloud.insert(UNMANAGED);
    const { metadata } = world.cluster.edit("default", "orders", { providerId: id });
    await world.until("orders is repointed", () => recordedId(world, "orders") === id);
    assertEquals(world.cloud.databases().find((d) => d.id === previous)?.tags[TAG.retained], metadata.uid);
  }));

Deno.test("a missing database is recreated only after the grace period", () =>
  inWorld({}, async (world) => {
    world.start({ missingGraceMs: 20 * MINUTE });
    world.cloud.remove(await createOrders(world));
    await world.run(19 * MINUTE);
    assertEquals(world.cloud.databases().length, 0);
    await world.run(15 * MINUTE);
    assertEquals(world.cloud.databases().length, 1);
  }));

Deno.test("a recreated resource reports its retained database instead of creating an empty one", () =>
  inWorld({}, async (world) => {
    world.start();
    await createOrders(world);
    await deleteOrders(world);
    world.cluster.create("default", "orders", {});
    await world.run(3 * MINUTE);
    assertEquals(world.condition("orders", "Synced"), "False/DatabaseExists");
    assertEquals(world.cloud.databases().length, 1);
  }));

Deno.test("a class creates nothing for a namespace outside its selector", () =>
  amongAccounts(async (accounts) => {
    const { world, classes } = accounts;
    classes.apply("gold", { ...GOLD, allowed: { namespaceSelector: { matchLabels: { tier: "gold" } } } });
    accounts.start();
    world.cluster.create("default", "orders", { className: "gold" });
    await world.run(MINUTE);
    assertEquals(world.condition("orders", "Synced"), "False/NotAllowed");
    assertEquals(accounts.names("gold"), []);
  }));

Deno.test("a database tagged for another cluster is not recorded, even with the resource's UID", () =>
  inWorld({ clientTokens: false }, async (world) => {
    const { metadata: { uid } } = world.cluster.create("default", "orders", {});
    world.cluster.meta("default", "orders", { finalizers: [FINALIZER] });
    const { id } = world.cloud.insert({ ...UNMANAGED, tags: { [TAG.uid]: uid, [TAG.cluster]: "other" } });
    world.start();
    await world.run(3 * MINUTE);
    assertNotEquals(recordedId(world, "orders"), id);
  }));
