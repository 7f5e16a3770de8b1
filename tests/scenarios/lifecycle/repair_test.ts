/**
 * The statechart chooses to finish an interrupted create, or to close a database to other tenants.
 *
 * @module
 */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import type { CallOptions, ServerStatus } from "../../../src/providers/provider.ts";
import { MINUTE, provision } from "../../support/fleet.ts";
import { BLOCKED, EXPOSED, SimulatedRepairs, UNFINISHED } from "../../support/repairs.ts";
import { inWorld, type World } from "../../support/world.ts";

function test(name: string, body: (world: World, repairs: SimulatedRepairs) => Promise<void>): void {
  Deno.test(name, () =>
    inWorld({ provisionMs: 0 }, (world) => {
      const repairs = new SimulatedRepairs();
      const provider = repairs.wrap(world.provider());
      world.start({ provider, allowAdoption: true, pollIntervalMs: 10_000 });
      return body(world, repairs);
    }));
}

for (const problem of [UNFINISHED, EXPOSED]) {
  for (const hold of [{ paused: true }, { managementPolicy: "ObserveOnly" }] as const) {
    test(
      `an ${problem.kind} database is not repaired with ${JSON.stringify(hold)}`,
      async (world, repairs) => {
        await provision(world);
        world.cluster.edit("default", "orders", hold);
        await world.run(MINUTE);
        repairs.problem = problem;
        world.cluster.annotate("default", "orders", { [ANNOTATION.reconcile]: "1" });
        await world.run(5 * MINUTE);
        assertEquals(repairs.sent, 0);
        if (problem === EXPOSED) assertStringIncludes(world.message("orders", "Ready"), "Every tenant");
        world.cluster.edit("default", "orders", { paused: false, managementPolicy: "Full" });
        await world.run(MINUTE);
        await world.available("orders");
        assertEquals(repairs.sent, 1);
      },
    );
  }

  test(
    `a refused repair of an ${problem.kind} database is reported, and does not delay its deletion`,
    async (world, repairs) => {
      if (problem === EXPOSED) await provision(world);
      else world.cluster.create("default", "orders");
      Object.assign(repairs, { problem, refuses: true });
      await world.reaches(
        "orders",
        "Synced",
        problem === EXPOSED ? "False/UpdateFailed" : "False/CreateFailed",
      );
      await world.delete("orders");
      assertEquals(world.cloud.databases(), []);
    },
  );

  test(`an ${problem.kind} database can be adopted, and is then repaired`, async (world, repairs) => {
    const { id } = world.cloud.insert();
    repairs.problem = problem;
    await provision(world, "orders", { providerId: id });
    assertEquals(repairs.sent, 1);
  });
}

test("a database that a poll finds unfinished is finished", async (world, repairs) => {
  await provision(world);
  repairs.problem = UNFINISHED;
  await world.waitFor(() => repairs.sent === 1);
  await world.available("orders");
});

test("a blocked create is repeated at growing intervals until it succeeds", async (world, repairs) => {
  repairs.problem = BLOCKED;
  world.cluster.create("default", "orders");
  await world.run(10 * MINUTE);
  assertEquals(world.condition("orders", "Ready"), "False/ProvisioningBlocked");
  assert(repairs.sent > 15 && repairs.sent < 50, `${repairs.sent} repairs`);
  repairs.problem = UNFINISHED;
  await world.available("orders");
});

Deno.test("a lost record is rebuilt only while the class allows it", () =>
  inWorld({ provisionMs: 0 }, async (world) => {
    const inner = world.provider();
    let servers: ServerStatus[] | undefined = undefined;
    const provider = {
      ...inner,
      info: async (call: CallOptions) => ({ ...await inner.info(call), servers }),
    };
    world.start({ provider, allowAdoption: true, pollIntervalMs: 10_000 });
    await provision(world);
    const { providerId: identity = "", endpoint = "" } = world.get("orders")!.status!;
    world.cloud.edit(identity, { tags: {} });
    await world.reaches("orders", "Synced", "False/Conflict");
    servers = [{ address: endpoint, endpoint, identity, reachable: true, rebuildsRecords: true }];
    await world.available("orders");
    assertEquals(world.get("orders")!.status!.adopted, undefined);
  }));
