/**
 * What a resource says that was released while another's finalizer holds it.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { ANNOTATION } from "../../src/api/constants.ts";
import { inWorld, type World } from "../support/world.ts";

const HELD = { finalizers: ["other/one"] };

/** State and words of both conditions. */
function said(world: World): readonly (string | undefined)[] {
  const { state, conditions = [] } = world.get("orders")?.status ?? {};
  return [state, ...new Set(conditions.map((c) => `${c.status}/${c.reason}: ${c.message}`))];
}

const ENDS: readonly (readonly [string, Record<string, unknown>, (id: string) => string])[] = [
  ["deleted", {}, (id) => `The database ${id} is deleted`],
  [
    "kept",
    { deletionPolicy: "Retain" },
    (id) => `The database ${id} is kept (deletionPolicy Retain) and marked as retained`,
  ],
];

for (const [what, spec, words] of ENDS) {
  Deno.test(`D6, L4: a resource whose database is ${what} and which another's finalizer holds says once that it is done`, () =>
    inWorld({}, async (world) => {
      const process = world.start();
      world.cluster.create("default", "orders", spec, HELD);
      await world.available("orders");
      const id = JSON.stringify(world.get("orders")!.status!.providerId);
      world.cluster.delete("default", "orders");
      await world.until("done", () => world.get("orders")?.status?.state === "Finalized", 120_000);
      assertEquals(said(world), [
        "Finalized",
        `False/Deleting: ${words(id)}; the resource waits for the finalizers of others: other/one`,
      ]);
      const { resourceVersion } = world.get("orders")!.metadata;
      const calls = world.cloud.ledger.mutatingCalls().length;
      await world.run(600_000);
      process.crash();
      world.start(); // after a restart there is nothing more to say, nor to do
      await world.run(120_000);
      assertEquals(world.get("orders")?.metadata.resourceVersion, resourceVersion);
      assertEquals(world.cloud.ledger.mutatingCalls().length, calls);
      world.cluster.meta("default", "orders", { finalizers: [] });
      assertEquals(world.get("orders"), undefined);
    }));
}

Deno.test("D6, S4: a release stands though its last word cannot be written", () =>
  inWorld({}, async (world) => {
    world.start();
    world.cluster.create("default", "orders", {}, HELD);
    await world.available("orders");
    world.cluster.annotate("default", "orders", {
      [ANNOTATION.abandon]: world.get("orders")!.metadata.uid,
    });
    await world.run(1_000);
    world.cluster.fault = ({ verb, phase }) => {
      if (verb === "patchStatus" && phase === "before") throw new Error("not now");
    };
    world.cluster.delete("default", "orders");
    await world.run(60_000);
    assertEquals([world.get("orders")?.metadata.finalizers, world.cloud.databases().length], [
      ["other/one"],
      1,
    ]);
  }));
