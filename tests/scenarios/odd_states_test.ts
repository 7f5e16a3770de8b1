/**
 * Databases that fail, hide their endpoint, or stay in a state that nobody knows, on a cloud that keeps to the contract's
 * text and no more, in virtual time.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { MINUTE, PERIOD } from "../support/fleet.ts";
import type { FreeCloud } from "../support/free_cloud.ts";
import { onFreeCloud } from "../support/free_world.ts";

/** Calls of one kind since `from`. */
function count(cloud: FreeCloud, kind: RegExp, from = 0): number {
  return cloud.calls.slice(from).filter((call) => kind.test(`${call.method} ${call.path}`)).length;
}

const withoutEndpoint = {
  show: (_: unknown, shown: Record<string, unknown>) => ({ ...shown, endpoint: null }),
};

Deno.test("rules 7 and 19: an adopted database whose endpoint was never shown is not replaced when it fails", () =>
  onFreeCloud(withoutEndpoint, async (world, cloud, start) => {
    const row = cloud.put({});
    start({ allowAdoption: true });
    world.cluster.create("default", "orders", { providerId: row.id, deletionPolicy: "Delete" });
    await world.until("adopted", () => world.get("orders")?.status?.providerId === row.id, MINUTE);
    row.state = "Failed";
    await world.until(
      "told",
      () => world.condition("orders", "Ready") === "False/DatabaseFailed",
      10 * MINUTE,
    );
    await world.run(20 * MINUTE);
    assert(cloud.rows.has(row.id));
    assertEquals(count(cloud, /^DELETE/), 0);
  }));

Deno.test("rules 7 and 19: an adopted database whose status was wiped before it failed without an endpoint is not replaced", () =>
  onFreeCloud(withoutEndpoint, async (world, cloud, start) => {
    const row = cloud.put({});
    const first = start({ allowAdoption: true });
    world.cluster.create("default", "orders", { providerId: row.id });
    await world.until("adopted", () => world.get("orders")?.status?.providerId === row.id, MINUTE);
    first.crash();
    world.cluster.setStatus("default", "orders", {});
    row.state = "Failed";
    start();
    await world.run(30 * MINUTE);
    assert(cloud.rows.has(row.id));
    assertEquals(count(cloud, /^DELETE/), 0);
  }));

for (const restarted of [false, true]) {
  Deno.test(`rule 7: a database that was seen to be available, though without an endpoint, is not replaced when it fails${restarted ? ", after a restart too" : ""}`, () =>
    onFreeCloud(withoutEndpoint, async (world, cloud, start) => {
      const first = start();
      world.cluster.create("default", "orders");
      await world.until(
        "available",
        () => world.get("orders")?.status?.providerState === "Available",
        MINUTE,
      );
      const [row] = [...cloud.rows.values()];
      row!.state = "Failed";
      await world.until(
        "told",
        () => world.condition("orders", "Ready") === "False/DatabaseFailed",
        10 * MINUTE,
      );
      if (restarted) {
        first.crash();
        start();
      }
      await world.run(20 * MINUTE);
      assertEquals([[...cloud.rows.keys()], count(cloud, /^DELETE/)], [[row!.id], 0]);
    }));
}

Deno.test("S5: a database that goes on saying Failed while its accepted delete runs is not deleted again and again", () =>
  onFreeCloud({
    provisionMs: 1e12,
    deleteMs: MINUTE,
    show: (_, shown) => ({ ...shown, state: "Failed", endpoint: null }),
  }, async (world, cloud, start) => {
    start();
    world.cluster.create("default", "orders");
    await world.until("made", () => cloud.rows.size > 0, MINUTE);
    for (const row of cloud.rows.values()) row.state = "Failed";
    await world.until("the delete", () => count(cloud, /^DELETE/) > 0, MINUTE);
    await world.run(MINUTE);
    assert(count(cloud, /^DELETE/) <= 6, `${count(cloud, /^DELETE/)} deletes in a minute`);
    assert(cloud.calls.length < 120, `${cloud.calls.length} calls`);
  }));

Deno.test("C8, L1: a create that a namesake was in the way of is sent again once that is gone, and at once for an edit", async () => {
  for (const edited of [true, false]) {
    await onFreeCloud({}, async (world, cloud, start) => {
      let taken = true;
      const refusal = { error: { code: "AlreadyExists", message: "name taken" } };
      cloud.knobs.intercept = ({ method }) =>
        method === "POST" && taken ? Response.json(refusal, { status: 409 }) : undefined;
      start();
      world.cluster.create("default", "orders");
      await world.until("told", () => world.condition("orders", "Synced") === "False/CreateFailed", MINUTE);
      await world.run(5 * MINUTE);
      taken = false;
      if (edited) world.cluster.edit("default", "orders", { sizeGb: 25 });
      await world.until("made", () => cloud.rows.size === 1, edited ? MINUTE : 30 * MINUTE);
      await world.available("orders");
      assert(count(cloud, /^POST/) <= 4, `${count(cloud, /^POST/)} creates`);
    });
  }
});

Deno.test("L2: a database in a state that nobody knows is deleted in the end, where the cloud takes it", () =>
  onFreeCloud({}, async (world, cloud, start) => {
    start();
    world.cluster.create("default", "orders");
    await world.available("orders");
    cloud.knobs.show = (row, shown) => row.state === "Available" ? { ...shown, state: "Stopped" } : shown;
    world.cluster.delete("default", "orders");
    await world.run(2 * MINUTE);
    assertEquals(count(cloud, /^DELETE/), 0, "a rename or a stop may be under way");
    await world.until("gone", () => world.get("orders") === undefined, 10 * MINUTE);
    assertEquals(cloud.rows.size, 0);
  }));

Deno.test("S5: a database that stays stopped is read by itself ever less often, and heals", () =>
  onFreeCloud({}, async (world, cloud, start) => {
    start();
    world.cluster.create("default", "orders");
    await world.available("orders");
    const { show } = cloud.knobs;
    cloud.knobs.show = (_, shown) => ({ ...shown, state: "Stopped" });
    await world.run(2 * 60 * MINUTE);
    const from = cloud.calls.length;
    await world.run(60 * MINUTE);
    const alone = count(cloud, /^GET \/v1\/databases\//, from);
    assert(alone <= 3, `${alone} reads in an hour`);
    cloud.knobs.show = show;
    await world.until("healed", () => world.condition("orders", "Ready") === "True/Available", 2 * PERIOD);
  }));

Deno.test("S5, rule 5: through a long settle window lookups come ever less often", () =>
  onFreeCloud({ clientTokens: false, effectBoundSeconds: 900 }, async (world, cloud, start) => {
    let lost = 0;
    cloud.knobs.intercept = ({ method }) =>
      method === "POST" && lost++ === 0 ? new Response("late", { status: 504 }) : undefined;
    start();
    world.cluster.create("default", "orders");
    await world.run(14 * MINUTE);
    const lookups = count(cloud, /^GET \/v1\/databases\?/);
    assert(lookups <= 80, `${lookups} lookups`);
    await world.run(5 * MINUTE);
    await world.available("orders");
    assertEquals(cloud.rows.size, 1);
  }));
