/**
 * A change that another resource's adoption overtakes, or a mark that outlives its owner: the database is the other's by then
 * (S3, rules 8, 16 and 18).
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { TAG } from "../../src/api/constants.ts";
import { inStep } from "../support/fleet.ts";
import { inWorld } from "../support/world.ts";

Deno.test("S3, rule 16: a delete of unknown outcome does not delete a database that was retained after it and adopted since", () =>
  inWorld({ effectBoundMs: 60_000 }, async (world) => {
    world.start({ allowAdoption: true });
    await inStep(world);
    const id = world.get("orders")!.status!.providerId!;
    world.cloud.faults.lateEffect("delete", 1, 45_000);
    world.cluster.delete("default", "orders");
    await world.until("sent", () => world.cloud.ledger.calls({ verb: "delete" }).length > 0, 20_000, 10);
    // A person has second thoughts.
    world.cluster.edit("default", "orders", { deletionPolicy: "Retain" });
    const { uid } = world.cluster.create("default", "invoices", { providerId: id }).metadata;
    await world.run(180_000);
    const deleted = world.cloud.ledger.effects({ kind: "delete", by: "api" });
    assertEquals(deleted.filter((e) => e.tags[TAG.uid] === uid).length, 0, world.describe());
    assertEquals(world.get("orders"), undefined);
  }));

Deno.test("S3, rule 18: a mark of 'retained' that takes effect late does not give the next owner's live database away", () =>
  inWorld({ effectBoundMs: 60_000 }, async (world) => {
    world.start({ allowAdoption: true });
    await inStep(world, "orders", { deletionPolicy: "Retain" });
    const id = world.get("orders")!.status!.providerId!;
    // The first marking loses its answer, and takes effect late; the second is answered.
    world.cloud.faults.lateEffect("modify", 1, 50_000);
    world.cluster.delete("default", "orders");
    await world.until("orders is gone", () => world.get("orders") === undefined, 40_000);
    const { uid } = world.cluster.create("default", "invoices", { providerId: id }).metadata;
    await world.available("invoices");
    await world.run(120_000);
    assertEquals(world.cloud.get(id)?.tags[TAG.uid], uid);
    // A user of another namespace, who was given nothing.
    world.cluster.create("other", "thief", { providerId: id });
    await world.run(60_000);
    assertEquals(world.cloud.get(id)?.tags[TAG.uid], uid, "taken from a resource that lives");
  }));

Deno.test("S3, rule 18: a retained tag of before a restore does not let another namespace take a living resource's database", () =>
  inWorld({}, async (world) => {
    world.start({ allowAdoption: true });
    await inStep(world);
    const { uid } = world.get("orders")!.metadata;
    const id = world.get("orders")!.status!.providerId!;
    // It was deleted under Retain, and the cluster was restored to before that.
    world.cloud.edit(id, { tags: { ...world.cloud.get(id)!.tags, [TAG.retained]: uid } });
    world.cluster.create("other", "thief", { providerId: id });
    await world.run(120_000);
    assertEquals(world.cloud.get(id)?.tags[TAG.uid], uid);
  }));
