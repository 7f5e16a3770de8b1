/**
 * Clouds that say in words of their own what the contract means, in virtual time.
 *
 * @module
 */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { message, MINUTE, PERIOD } from "../support/fleet.ts";
import { onFreeCloud } from "../support/free_world.ts";

const refusal = (status: number, code: string, message: string) =>
  Response.json({ error: { code, message } }, { status });

/** As many hex digits as a trace has, others for each number. */
const hex = (n: number) => (0x9e3779b1 * n >>> 0).toString(16).padStart(8, "0").repeat(4);

const VARYING: Record<string, (n: number) => string> = {
  "a W3C trace": (n) => `trace_id=${hex(n)}`,
  "a long number": (n) => `incident ${700_000 + n}`,
  "a ULID": (n) => `01JAZ8K2V7QWERTYGHJKMNPX${(n % 90) + 10}`,
  "a time": (n) => `at 2026-01-02 03:04:${String(n % 60).padStart(2, "0")}`,
  "an AWS request id": (n) => `Request ID: TX${n}/kq+=`,
};

for (const [words, id] of Object.entries(VARYING)) {
  Deno.test(`L4, S5: a refusal that holds ${words} of its own each time is written once, and stays as it was first told`, () =>
    onFreeCloud({}, async (world, cloud, start) => {
      start();
      const names = Array.from({ length: 5 }, (_, n) => `d${n}`);
      for (const name of names) world.cluster.create("default", name);
      await world.available(...names);
      let count = 0;
      cloud.knobs.intercept = ({ url }) =>
        new URL(url).pathname === "/v1/databases"
          ? refusal(500, "InternalError", `no luck, ${id(++count)}, sorry`)
          : undefined;
      await world.until(
        "told",
        () => world.condition("d0", "Synced") === "Unknown/ObserveFailed",
        5 * MINUTE,
      );
      await world.run(2 * PERIOD);
      const said = message(world, "d0");
      const before = world.cluster.writes.length;
      await world.run(30 * MINUTE);
      assert(world.cluster.writes.length - before <= names.length, `${world.cluster.writes.length - before}`);
      assertEquals(message(world, "d0"), said);
      // What means something else is told.
      cloud.knobs.intercept = ({ url }) =>
        new URL(url).pathname === "/v1/databases"
          ? refusal(500, "InternalError", `the disk is full, ${id(++count)}`)
          : undefined;
      await world.run(3 * PERIOD);
      assertStringIncludes(message(world, "d0"), "the disk is full");
    }));
}

for (const engine of ["postgresql", "PostgreSQL", "pgsql"]) {
  Deno.test(`R6: postgres that is shown as ${engine} is in step, is changed, and may be asked for by that name`, () =>
    onFreeCloud({ show: (_, shown) => ({ ...shown, engine }) }, async (world, cloud, start) => {
      start();
      world.cluster.create("default", "orders");
      await world.available("orders");
      assertEquals(world.condition("orders", "Synced"), "True/Available");
      world.cluster.edit("default", "orders", { sizeGb: 50, engine });
      await world.until("grown", () => world.get("orders")?.status?.observed?.sizeGb === 50);
      await world.available("orders");
      await world.run(2 * PERIOD);
      assertEquals(world.condition("orders", "Synced"), "True/Available");
      assertEquals(cloud.patches(), [{ sizeGb: 50 }]);
    }));
}

Deno.test("R6: a database that is shown by another name of its engine is adopted", () =>
  onFreeCloud({}, async (world, cloud, start) => {
    const { id } = cloud.put({ engine: "PostgreSQL" });
    start({ allowAdoption: true });
    world.cluster.create("default", "orders", { providerId: id });
    await world.until("adopted", () => world.condition("orders", "Synced") === "True/Available", PERIOD);
  }));

Deno.test("K4: type and URI of an edition's Secret are its engine's", () =>
  onFreeCloud({ passwords: "always" }, async (world, _, start) => {
    start();
    world.cluster.create("default", "orders", { engine: "aurora-postgresql" });
    await world.available("orders");
    const secret = world.secrets.store.find({ namespace: "default", name: "orders-connection" });
    assertEquals(secret?.type, "servicebinding.io/postgresql");
    const data = world.secrets.read("orders-connection");
    assertEquals([data?.type, data?.uri?.split("://")[0]], ["postgresql", "postgresql"]);
  }));

Deno.test("R5: size and version that a cloud does not take at once are sent one after the other", () => {
  return onFreeCloud({}, async (world, cloud, start) => {
    start();
    world.cluster.create("default", "orders");
    await world.available("orders");
    cloud.knobs.intercept = async (request) => {
      if (request.method !== "PATCH") return undefined;
      const { version, sizeGb } = JSON.parse(await request.clone().text());
      return version !== undefined && sizeGb !== undefined
        ? refusal(409, "OneAtATime", "version and size cannot be changed at once")
        : undefined;
    };
    world.cluster.edit("default", "orders", { sizeGb: 50, version: "15.1" });
    const upgraded = () => world.get("orders")?.status?.observed?.version === "15.1";
    await world.until("upgraded", upgraded, 5 * MINUTE);
    const [row] = cloud.rows.values();
    assertEquals([row?.sizeGb, row?.version], [50, "15.1"]);
    assertEquals(cloud.patches(), [{ sizeGb: 50, version: "15.1" }, { sizeGb: 50 }, { version: "15.1" }]);
  });
});

for (const code of ["NotFound", "Gone"]) {
  Deno.test(`L2, S4: a deletion ends where the cloud answers 410 ${code} for what is gone, and not by a proxy's 410`, () =>
    onFreeCloud({}, async (world, cloud, start) => {
      let page = true;
      cloud.knobs.intercept = ({ url }) => {
        const id = /databases\/([^?]+)/.exec(new URL(url).pathname)?.[1];
        const row = id === undefined ? undefined : cloud.rows.get(id);
        const over = row === undefined || row.state === "Deleting" && row.until <= world.clock.monotonic();
        if (id === undefined || !over) return undefined;
        return page ? new Response("<h1>Gone</h1>", { status: 410 }) : refusal(410, code, "it was deleted");
      };
      start();
      world.cluster.create("default", "orders");
      await world.available("orders");
      world.cluster.delete("default", "orders");
      await world.run(10 * MINUTE);
      assert(world.get("orders") !== undefined, "a page of a proxy is no word of the cloud");
      page = false;
      await world.until("gone", () => world.get("orders") === undefined, 2 * MINUTE);
    }));
}

Deno.test("S5, Q4: a change that is refused as busy for hours is tried every few minutes, and a busy minute costs no more than that", () =>
  onFreeCloud({}, async (world, cloud, start) => {
    start();
    world.cluster.create("default", "orders");
    await world.available("orders");
    cloud.knobs.intercept = ({ method }) =>
      method === "PATCH" ? refusal(409, "InvalidState", "storage optimisation") : undefined;
    world.cluster.edit("default", "orders", { sizeGb: 50 });
    await world.run(MINUTE);
    const soon = cloud.patches().length;
    assert(soon >= 6, `${soon} in the first minute`);
    await world.run(119 * MINUTE);
    assert(cloud.patches().length < 60, `${cloud.patches().length} in two hours`);
    cloud.knobs.intercept = () => undefined;
    await world.until("in step", () => world.get("orders")?.status?.observed?.sizeGb === 50, 5 * MINUTE);
  }));
