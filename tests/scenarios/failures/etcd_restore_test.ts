/** The operator changes nothing while it suspects a restore of etcd, and exits only if a read confirms it. */
import { assert, assertEquals } from "@std/assert";
import { KubeError } from "../../../src/kube/port.ts";
import { databaseOf, MINUTE, provision, withOrders } from "../../support/fleet.ts";
import { inWorld, type World } from "../../support/world.ts";

/** Provisions `orders` and `other`, schedules a purge, and pauses `orders`. Returns a time before the pause. */
async function pauseAfterBackup(world: World): Promise<number> {
  await provision(world, "orders");
  await provision(world, "other");
  await provision(world, "deleted", { recoveryWindow: "5m" });
  await world.delete("deleted");
  await world.run(MINUTE);
  const backupAt = world.clock.monotonic();
  await world.run(1_000);
  world.cluster.edit("default", "orders", { paused: true });
  await world.reaches("orders", "Synced", "False/Paused");
  return backupAt;
}

for (const cause of ["a restore", "a stale list"] as const) {
  Deno.test(`nothing changes until a read shows that ${cause} took a resource back in time`, () =>
    inWorld({ undelete: true }, async (world) => {
      let stale: Awaited<ReturnType<World["cluster"]["list"]>> | undefined;
      const list: World["cluster"]["list"] = async (request) => stale ?? await world.cluster.list(request);
      const process = world.start({ cluster: { ...world.cluster, list } });
      const backupAt = await pauseAfterBackup(world);
      let reads = 0;
      world.cluster.fault = ({ verb, key }) => {
        if (verb !== "get" || key?.name !== "orders") return;
        reads++;
        throw new KubeError("unavailable", "service unavailable");
      };
      if (cause === "a restore") world.cluster.restore(backupAt, 1_000_000);
      else {
        const version = world.store.versionAt(backupAt);
        stale = { items: world.store.asOf(version), resourceVersion: String(version) };
      }
      process.operator.reflector.relist();
      await world.until("the first read", () => reads > 0);

      const changes = () => [world.effects(), world.cluster.writes.length];
      const before = changes();
      world.cloud.edit(databaseOf(world, "other").id, { sizeGb: 10 });
      await world.run(8 * MINUTE);
      assertEquals([changes(), process.dead], [before, false]);
      assert(reads > 10 && reads < 60, `${reads} reads`);

      // The lists stay stale, but that alone is no reason to exit or to keep waiting.
      world.cluster.fault = () => {};
      await world.run(MINUTE);
      assertEquals(process.dead, cause === "a restore");
      if (process.dead) {
        assertEquals(changes(), before);
        world.start();
      }
      await world.until("the repair", () => databaseOf(world, "other").sizeGb === 20, 10 * MINUTE);
      await world.until("the purge", () => world.cloud.databases().length === 2, 10 * MINUTE);
      assertEquals(world.logged("ClusterRestored").length, cause === "a restore" ? 1 : 0);
    }));
}

Deno.test("the read before a mutation reveals a restore that the watch missed", () =>
  withOrders({}, async (world, process) => {
    const backupAt = world.clock.monotonic();
    await world.run(1_000);
    world.cluster.edit("default", "orders", { sizeGb: 30 });
    await world.until("the resize", () => databaseOf(world, "orders").sizeGb === 30);
    await world.available("orders");
    await world.run(MINUTE);
    const effects = world.effects();
    world.cluster.silenceWatches();
    world.cluster.restore(backupAt, 0);
    world.cloud.edit(databaseOf(world, "orders").id, { sizeGb: 25 });
    process.operator.shorthand!.poller.requestPoll();
    await world.until("the exit", () => process.dead, MINUTE);
    assertEquals([world.effects(), world.logged("ClusterRestored").length], [effects, 1]);
  }));
