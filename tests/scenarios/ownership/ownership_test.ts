/**
 * A resource cannot take or change a database that it does not own.
 *
 * @module
 */
import { assert, assertEquals, assertNotEquals, assertNotMatch } from "@std/assert";
import { FINALIZER, TAG } from "../../../src/api/constants.ts";
import { sleep } from "../../../src/util/wait.ts";
import { GOLD, withAccounts } from "../../support/accounts.ts";
import { assertWithin } from "../../support/call_budget.ts";
import { databaseOf, fleet, MINUTE, POLL_INTERVAL, provision, withOrders } from "../../support/fleet.ts";
import { CLOUDS, OPERATOR_TAGS } from "../../support/lifecycle.ts";
import { withFields } from "../../support/overlay.ts";
import { followSkipAdvice } from "../../support/skips.ts";
import { inWorld, withOperator, type World } from "../../support/world.ts";

const RETAIN = { deletionPolicy: "Retain" } as const;
const recordedId = (world: World, name: string) => world.get(name)?.status?.providerId;

for (const clientTokens of [true, false]) {
  const outcome = clientTokens
    ? "the proven original, not its copy"
    : "nothing if no database is provably the original";
  Deno.test(`a resource that lost its status records ${outcome}`, () =>
    withOperator({ clientTokens }, async (world, operator) => {
      const id = await provision(world, "orders", RETAIN);
      operator.crash();
      world.clone(id);
      world.cluster.setStatus("default", "orders", {});
      world.start();
      await world.run(3 * MINUTE);
      assertEquals(recordedId(world, "orders"), clientTokens ? id : undefined);
      assertEquals(world.cloud.databases().length, 2);
    }));
}

Deno.test("another namespace cannot adopt a retained database without a grant", () =>
  withOperator({ operator: { allowAdoption: false } }, async (world) => {
    const id = await provision(world, "orders", RETAIN);
    await world.delete("orders");
    const before = world.effects();
    world.cluster.create("other", "adopter", { providerId: id });
    await world.run(3 * MINUTE);
    assertEquals([world.condition("other/adopter", "Synced"), world.effects()], ["False/Conflict", before]);
  }));

/** Ways in which the resource "orders" comes to own a database. */
const OWNERS: Record<string, (world: World) => Promise<unknown>> = {
  "created its database": (world) => provision(world),
  "adopted its database": (world) => provision(world, "orders", { providerId: world.cloud.insert().id }),
  // This happens if the resource is deleted with the Retain policy and then restored from a cluster backup.
  "has a stale retained tag": async (world) => {
    await provision(world);
    const { id, tags } = databaseOf(world, "orders");
    world.cloud.edit(id, { tags: { ...tags, [TAG.retained]: tags[TAG.uid]! } });
  },
};

for (const [how, own] of Object.entries(OWNERS)) {
  for (const namespace of ["default", "other"]) {
    Deno.test(`a grant to namespace ${namespace} neither overrides nor reveals a live owner that ${how}`, () =>
      withOperator({ operator: { allowAdoption: true } }, async (world) => {
        await own(world);
        const { id, tags } = databaseOf(world, "orders");
        const mark = world.cloud.ledger.mark();
        world.cluster.create(namespace, "thief", { providerId: id, deletionPolicy: "Delete", sizeGb: 99 });
        await world.run(30 * MINUTE);
        const thief = `${namespace}/thief`;
        for (const type of ["Ready", "Synced"] as const) {
          assertEquals(world.condition(thief, type), "False/Conflict");
          assertNotMatch(world.message(thief, type), new RegExp(`${tags[TAG.uid]}|orders`));
        }
        await world.delete(thief);
        assertEquals([world.cloud.ledger.mutatingCalls(mark), databaseOf(world, "orders").tags], [[], tags]);
        await world.available("orders");
      }));
  }
}

const UNMANAGED = { name: "legacy", engine: "postgres", version: "14.2", sizeGb: 20, tags: {} };

Deno.test("repointing marks the previous database as retained", () =>
  withOperator({ operator: { allowAdoption: true } }, async (world) => {
    const previous = await provision(world, "orders", RETAIN);
    const { id } = world.cloud.insert(UNMANAGED);
    const { metadata } = world.cluster.edit("default", "orders", { providerId: id });
    await world.waitFor(() => recordedId(world, "orders") === id);
    assertEquals(world.cloud.databases().find((d) => d.id === previous)?.tags[TAG.retained], metadata.uid);
  }));

Deno.test("repointing to a clone takes effect if it is requested while an erased ID is recorded again", () =>
  withOperator({ clientTokens: true, operator: { allowAdoption: true } }, async (world, first) => {
    const original = await provision(world);
    const clone = world.clone(original);
    await world.run(MINUTE);
    first.crash();
    world.cluster.setStatus("default", "orders", {});
    // The operator checks its account after it has found the original, and before it records the ID.
    world.cloud.faults.add({ verbs: ["info"], fault: { delayMs: 5_000 } });
    first.restart();
    await world.waitFor(() => world.transitions.at(-1)?.to === "Creating");
    await world.run(2_000);
    assertEquals(recordedId(world, "orders"), undefined);
    const { metadata } = world.cluster.edit("default", "orders", { providerId: clone });
    await world.waitFor(() => recordedId(world, "orders") === clone);
    assertEquals(world.cloud.get(original)?.tags[TAG.retained], metadata.uid);
  }));

Deno.test("a resource that lost its status records the clone that its spec names, even without a restart", () =>
  withOperator({}, async (world) => {
    const clone = world.clone(await provision(world));
    await world.run(MINUTE);
    world.cluster.edit("default", "orders", { providerId: clone });
    await world.reaches("orders", "Synced", "False/Conflict");
    world.cluster.setStatus("default", "orders", {});
    await world.waitFor(() => recordedId(world, "orders") !== undefined);
    assertEquals(recordedId(world, "orders"), clone);
  }));

Deno.test("a recreated resource gets its retained database back instead of creating an empty one", () =>
  withOrders({ spec: RETAIN }, async (world) => {
    await world.delete("orders");
    world.cluster.create("default", "orders", {});
    await world.run(3 * MINUTE);
    assertEquals(world.condition("orders", "Synced"), "True/Available");
    assertEquals(world.cloud.databases().length, 1);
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

Deno.test("a delayed delete never removes a database that another resource has adopted", () =>
  withOrders({ effectBoundMs: 60_000, operator: { allowAdoption: true } }, async (world) => {
    const id = world.get("orders")!.status!.providerId!;
    world.cloud.faults.lateEffect("delete", 1, 45_000);
    world.cluster.delete("default", "orders");
    await world.waitFor(() => world.cloud.ledger.calls({ verb: "delete" }).length > 0, 20_000, 10);
    // The user changes the policy after the delete was sent.
    world.cluster.edit("default", "orders", { deletionPolicy: "Retain" });
    const { uid } = world.cluster.create("default", "invoices", { providerId: id }).metadata;
    await world.run(180_000);
    const deleted = world.cloud.ledger.effects({ kind: "delete", by: "api" });
    assertEquals(deleted.filter((e) => e.tags[TAG.uid] === uid).length, 0, world.describe());
    assertEquals(world.get("orders"), undefined);
  }));

Deno.test("a delayed retained tag does not let a third resource take the database from its new owner", () =>
  withOperator({ effectBoundMs: 60_000, operator: { allowAdoption: true } }, async (world) => {
    const id = await provision(world, "orders", { deletionPolicy: "Retain" });
    // The first request that tags the database as retained fails, but takes effect 50 seconds later. The
    // operator's retry succeeds immediately.
    world.cloud.faults.lateEffect("modify", 1, 50_000);
    await world.delete("orders", 40_000);
    const { uid } = world.cluster.create("default", "invoices", { providerId: id }).metadata;
    await world.available("invoices");
    await world.run(120_000);
    assertEquals(world.cloud.get(id)?.tags[TAG.uid], uid);
    world.cluster.create("other", "thief", { providerId: id });
    await world.run(60_000);
    assertEquals(world.cloud.get(id)?.tags[TAG.uid], uid, "the database must stay with its owner");
  }));

Deno.test("another namespace can adopt a database after its owner releases it", () =>
  withOperator({ operator: { allowAdoption: true } }, async (world) => {
    const id = await provision(world, "team-db", { deletionPolicy: "Retain" });
    world.cluster.create("successors", "successor", { providerId: id });
    await world.reaches("successors/successor", "Synced", "False/Conflict");
    world.cluster.delete("default", "team-db");
    await world.reaches("successors/successor", "Synced", "True/Available", 2 * POLL_INTERVAL);
    assertEquals(world.cluster.read("successors", "successor")?.status?.providerId, id);
  }));

Deno.test("concurrent adoptions do not overwrite each other's tags", () =>
  inWorld({ latencyMs: 100 }, async (world) => {
    const provider = world.provider();
    let changes = 0;
    world.start({
      allowAdoption: true,
      provider: {
        ...provider,
        // Two resources race to tag the database. Delay the second write until the first writer has read back
        // its tags.
        tag: async (id, request, options) => {
          if (++changes === 2) await sleep(world.clock, 2_000, options.signal);
          return await provider.tag(id, request, options);
        },
      },
    });
    const { id } = world.cloud.insert();
    const names = ["orders", "invoices"];
    const uids = names.map((n) => world.cluster.create("default", n, { providerId: id }).metadata.uid);
    await world.run(60_000);
    const owners = world.cloud.ledger.effects({ kind: "modify" }).map((e) => e.tags[TAG.uid]);
    const owner = world.cloud.get(id)?.tags[TAG.uid] ?? "";
    assertEquals(owners, [owner], "the tags must be written only once");
    const synced = names.map((n) => world.condition(n, "Synced"));
    const won = uids.indexOf(owner);
    assertEquals([synced[won], synced[1 - won]], ["True/Available", "False/Conflict"]);
  }));

Deno.test("an adoption waits while another resource's tag write can still take effect", () =>
  withOperator({ latencyMs: 50, effectBoundMs: 30_000, operator: { allowAdoption: true } }, async (world) => {
    const { id } = world.cloud.insert();
    world.cloud.configure({ lateEffects: 1 }); // The request fails, but the tags are written later.
    world.cluster.create("default", "orders", { providerId: id });
    await world.waitFor(() => world.cloud.ledger.calls({ verb: "modify" }).length > 0, 60_000);
    await world.run(5_000);
    world.cloud.configure({ lateEffects: 0 });
    // Imitates a restore from a backup that does not contain the resource.
    world.cluster.vanish("default", "orders");
    const { uid } = world.cluster.create("default", "invoices", { providerId: id }).metadata;
    await world.reaches("invoices", "Synced", "True/Available", 300_000);
    await world.run(60_000);
    assertEquals(world.cloud.get(id)?.tags[TAG.uid], uid);
    assertEquals(world.condition("invoices", "Synced"), "True/Available");
  }));

Deno.test("a tenant cannot delete a retained database through a less restrictive class", () =>
  withAccounts(async (accounts, world, classes) => {
    classes.apply("production", { ...GOLD, allowed: { deletionPolicies: ["Retain"] } });
    classes.apply("development", GOLD);
    accounts.start();
    const providerId = await provision(world, "orders", { className: "production" });
    await world.delete("orders");
    world.cluster.create("default", "orders", {
      className: "development",
      providerId,
      deletionPolicy: "Delete",
    });
    await world.run(60_000);
    assertEquals(world.condition("orders", "Synced"), "False/Conflict");
    await world.delete("orders");
    assertEquals(accounts.names("gold"), ["orders"]);
    await provision(world, "orders", { className: "production", providerId });
  }));

Deno.test("a new resource does not adopt an instance that a switchover retired", () =>
  inWorld({}, async (world) => {
    const { id } = world.cloud.insert({
      name: "orders",
      tags: { [TAG.uid]: "previous", [TAG.cluster]: "other", [TAG.original]: "orders" },
    });
    const retired = { identifier: "orders-old1", updates: { retiredFrom: "orders" } };
    world.start({ allowAdoption: true, provider: withFields(world.provider(), new Map([[id, retired]])) });
    world.cluster.create("default", "orders", { providerId: id });
    await world.run(60_000);
    assertEquals(world.condition("orders", "Synced"), "False/Conflict");
    assertEquals(world.effects(), []);
  }));

Deno.test("a spec restored into another cluster creates a database only if it skips the first", () =>
  withOrders({ operator: { clusterId: "first" } }, async (world, first) => {
    const old = world.get("orders")!;
    first.crash();
    world.cluster.meta("default", "orders", { finalizers: [] });
    // With the resource removed, the same fake cluster can act as the second cluster.
    world.cluster.delete("default", "orders");
    const restored = world.cluster.create("default", "orders");
    assert(restored.metadata.uid !== old.metadata.uid);
    world.start({ clusterId: "second" });
    await world.reaches("orders", "Synced", "False/DatabaseExists");
    assertEquals(world.cloud.databases().length, 1);
    await followSkipAdvice(world);
    await world.available("orders");
    assert(world.get("orders")?.status?.providerId !== old.status?.providerId);
    await world.delete("orders");
    assertEquals(world.cloud.databases().map((d) => [d.id, d.state]), [[
      old.status?.providerId,
      "Available",
    ]]);
  }));

Deno.test("an orphan from this cluster can be adopted, but an orphan from another cluster cannot", () =>
  inWorld({}, async (world) => {
    world.waive(["ownership", "credentials"], "The orphan is made by hand, so it has no known owner");
    world.start();
    await provision(world);
    const { tags } = databaseOf(world, "orders");
    const orphan = (cluster: string) =>
      world.cloud.insert({
        clientToken: cluster === "cluster-1" ? "00000000-0000-4000-8000-00000000dead-1" : undefined,
        tags: {
          [TAG.incarnation]: "1",
          [TAG.namespaceUid]: tags[TAG.namespaceUid]!,
          [TAG.uid]: "00000000-0000-4000-8000-00000000dead",
          [TAG.crName]: "lost",
          [TAG.namespace]: "default",
          [TAG.className]: tags[TAG.className]!,
          [TAG.cluster]: cluster,
        },
      }).id;
    const here = orphan("cluster-1"), there = orphan("cluster-2");
    world.cluster.create("default", "finder", { providerId: here });
    world.cluster.create("default", "stranger", { providerId: there });
    await world.available("finder");
    await world.reaches("stranger", "Synced", "False/Conflict");
    assertEquals(world.cloud.get(there)?.tags[TAG.uid], "00000000-0000-4000-8000-00000000dead");
  }));

for (const { label, settings } of CLOUDS) {
  Deno.test(`exactly one of two concurrent adopters wins, even across a restart (${label})`, async () => {
    for (let at = 0; at < 1_000; at += 100) {
      await inWorld({ ...settings, latencyMs: 200 }, async (world) => {
        const process = world.start({ allowAdoption: true });
        await world.run(500);
        const { id } = world.cloud.insert();
        for (const name of ["a", "b"]) {
          world.cluster.create("default", name, { providerId: id, deletionPolicy: "Delete" });
        }
        await world.run(at);
        process.restart();
        const synced = () => ["a", "b"].map((name) => world.condition(name, "Synced"));
        await world.waitFor(() => synced().sort().join() === "False/Conflict,True/Available", 4 * MINUTE);
        const [loser, winner] = synced()[0] === "False/Conflict" ? ["a", "b"] as const : ["b", "a"] as const;
        assertEquals(world.cloud.get(id)?.tags[TAG.uid], world.get(winner)?.metadata.uid);
        const mark = world.cloud.ledger.mark();
        await world.delete(loser);
        await world.run(2 * POLL_INTERVAL);
        assertEquals(world.cloud.ledger.mutatingCalls(mark), [], "the loser's deletion touches nothing");
        assertEquals(world.cloud.databases().length, 1);
        assertEquals(world.condition(winner, "Synced"), "True/Available");
      });
    }
  });
}

Deno.test("a cloned cluster with its own --cluster-id reports conflicts and changes nothing", () =>
  withOperator({}, async (world, first) => {
    const names = await fleet(world, 5);
    await first.stop();
    const mark = world.cloud.ledger.mark();
    world.start({ clusterId: "cluster-2" });
    for (const name of names) world.cluster.edit("default", name, { sizeGb: 50 });
    await world.reaches(names, "Synced", "False/Conflict", 2 * POLL_INTERVAL);
    world.cluster.delete("default", names[0]!);
    await world.run(2 * POLL_INTERVAL);
    assertEquals(world.cloud.ledger.mutatingCalls(mark), []);
    assert(world.get(names[0]!) !== undefined, "the deletion must be blocked");
    // With the original's --cluster-id, the operator would delete the original's database.
    const named = [TAG.cluster, TAG.uid, "--cluster-id"].filter((each) =>
      world.message(names[0]!).includes(each)
    );
    assertEquals(named, [TAG.cluster]);
  }));

Deno.test("a resource with no ID records the original, reports an older copy and creates nothing", () =>
  inWorld({}, async (world) => {
    world.cluster.create("default", "orders", {}, { finalizers: [FINALIZER] });
    const { uid } = world.get("orders")!.metadata;
    const tags = { ...OPERATOR_TAGS, [TAG.uid]: uid };
    const copy = world.cloud.insert({ tags });
    await world.run(1_000);
    const original = world.cloud.insert({ tags, clientToken: `${uid}-1` });
    world.start();
    await world.waitFor(() => world.get("orders")?.status?.observed?.related?.length === 1, 20_000);
    assertEquals(world.get("orders")?.status?.providerId, original.id);
    assertEquals(world.condition("orders", "Ready"), "True/Available");
    assertEquals(world.get("orders")?.status?.observed?.related, [copy.id]);
    assertEquals(world.condition("orders", "Synced"), "True/Available");
    await world.run(1_500_000);
    assertEquals(world.cloud.ledger.mutatingCalls(), []);
    world.cloud.remove(copy.id);
    await world.waitFor(() => !world.get("orders")?.status?.observed?.related?.length, 400_000);
    assertWithin(world, { writes: 6, calls: 60, mutations: 0 });
  }));

Deno.test("an ObserveOnly resource stops reporting a database that another namespace adopts", () =>
  withOperator({ operator: { allowAdoption: true, pollIntervalMs: 30_000 } }, async (world) => {
    await world.run(2_000);
    const { id } = world.cloud.insert();
    world.cluster.create("default", "look", { providerId: id, managementPolicy: "ObserveOnly" });
    await world.reaches("look", "Ready", "True/Available", 30_000);
    world.cluster.create("other", "owner", { providerId: id, driftPolicy: "Repair" });
    await world.waitFor(() => world.cluster.read("other", "owner")?.status?.providerId === id, 30_000);
    await world.reaches("look", "Synced", "False/Conflict", 90_000);
    world.cluster.edit("other", "owner", { sizeGb: 77 });
    await world.run(180_000);
    assertNotMatch(JSON.stringify(world.get("look")?.status), /77/);
  }));

Deno.test("policy Retain releases a database that has another owner's tags without changing it", () =>
  withOperator({}, async (world) => {
    world.cloud.edit(await provision(world, "orders", RETAIN), { tags: { [TAG.uid]: "another" } });
    await world.reaches("orders", "Synced", "False/Conflict", 2 * POLL_INTERVAL, 5_000);
    const before = world.effects();
    await world.delete("orders");
    assertEquals(world.effects(), before);
  }));
