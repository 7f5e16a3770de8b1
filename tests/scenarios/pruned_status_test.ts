/**
 * A CRD of another build, or a webhook, that drops a field of the status: what is said before a delete is sent (rule 12)
 * is said once, in virtual time.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { inWorld, type World } from "../support/world.ts";

/** Lets the API server drop `status.deletingProviderId`; counts the requests but watches. */
function pruneRemoving(world: World): { requests: number } {
  const { cluster } = world;
  const patch = cluster.patchStatus.bind(cluster);
  cluster.patchStatus = (key, operations, options) =>
    patch(key, operations.filter(({ path }) => path !== "/status/deletingProviderId"), options);
  const seen = { requests: 0 };
  cluster.fault = ({ verb, phase }) => void (phase === "before" && verb !== "watch" && seen.requests++);
  return seen;
}

Deno.test("S5, L2: a deletion whose status.deletingProviderId is not kept ends, without a loop", () =>
  inWorld({}, async (world) => {
    const seen = pruneRemoving(world);
    world.start();
    world.cluster.create("default", "orders");
    await world.available("orders");
    seen.requests = 0;
    world.cluster.delete("default", "orders");
    await world.until("gone", () => world.get("orders") === undefined, 60_000);
    assertEquals(world.cloud.databases(), []);
    assert(seen.requests < 40, `${seen.requests} requests`);
  }));

Deno.test("S5, L1: a database that failed in provisioning is made anew though status.deletingProviderId is not kept", () =>
  inWorld({}, async (world) => {
    const seen = pruneRemoving(world);
    world.cloud.configure({ provisionFailures: 1 });
    world.start();
    world.cluster.create("default", "orders");
    await world.run(60_000);
    assert(seen.requests < 120, `${seen.requests} requests`);
  }));
