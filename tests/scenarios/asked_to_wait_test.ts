/**
 * A cloud that is unavailable and says for how long (L3, Q2), in virtual time.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { message, MINUTE } from "../support/fleet.ts";
import { onFreeCloud } from "../support/free_world.ts";

const wait = (status: number) => new Response(null, { status, headers: { "retry-after": "120" } });

Deno.test("L3, Q2: a 503 that names a time pauses the whole account, as a 429 does", () =>
  onFreeCloud({}, async (world, cloud, start) => {
    start();
    await world.run(1_000);
    const names = Array.from({ length: 50 }, (_, n) => `d${n}`);
    const during = async (status: number) => {
      cloud.knobs.intercept = () => wait(status);
      const from = cloud.calls.length;
      await world.run(10 * MINUTE);
      return cloud.calls.length - from;
    };
    for (const name of names) world.cluster.create("default", name);
    const unavailable = await during(503);
    assert(unavailable < 150, `${unavailable} calls in ten minutes`);
    const throttled = await during(429);
    assert(throttled < 150, `${throttled} calls in ten minutes`);
    cloud.knobs.intercept = () => undefined;
    await world.run(5 * MINUTE);
    await world.available(...names);
    assertEquals(cloud.rows.size, names.length, "S1");
  }));

Deno.test("L3, L4: no call is sent before the time that a 503 to a change names, nor is an earlier try promised", () =>
  onFreeCloud({}, async (world, cloud, start) => {
    start();
    world.cluster.create("default", "orders");
    await world.available("orders");
    cloud.knobs.intercept = ({ method }) => method === "PATCH" ? wait(503) : undefined;
    world.cluster.edit("default", "orders", { sizeGb: 50 });
    await world.until("sent", () => cloud.patches().length === 1);
    const { at } = cloud.calls.at(-1)!;
    const sent = cloud.calls.length;
    await world.run(119_000);
    assertEquals(cloud.calls.slice(sent), []);
    assert(!/the next within/.test(message(world, "orders")), message(world, "orders"));
    cloud.knobs.intercept = () => undefined;
    await world.until("grown", () => world.get("orders")?.status?.observed?.sizeGb === 50, 5 * MINUTE);
    assert((cloud.calls.filter((c) => c.method === "PATCH")[1]?.at ?? 0) >= at + 120_000);
  }));

Deno.test("L3: a 503 of a day is waited for five minutes, and one that names no time not at all", async () => {
  for (const [header, first, last] of [["86400", 300_000, 331_000], [undefined, 0, 61_000]] as const) {
    await onFreeCloud({}, async (world, cloud, start) => {
      start();
      world.cluster.create("default", "orders");
      await world.available("orders");
      let refusals = 0;
      cloud.knobs.intercept = ({ method }) =>
        method === "PATCH" && refusals++ === 0
          ? new Response(null, { status: 503, headers: header ? { "retry-after": header } : {} })
          : undefined;
      world.cluster.edit("default", "orders", { sizeGb: 50 });
      await world.until("again", () => cloud.patches().length === 2, 10 * MINUTE);
      const [one, two] = cloud.calls.filter((c) => c.method === "PATCH").map((c) => c.at);
      const waited = two! - one!;
      assert(waited >= first && waited <= last, `${header}: ${waited} ms`);
    });
  }
});
