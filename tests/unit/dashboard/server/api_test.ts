/**
 * Tests the HTTP API against an operator that runs in virtual time.
 *
 * @module
 */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { fleetView } from "../../../../src/dashboard/server/operator/view.ts";
import { ActorHistory } from "../../../../src/actor/history/history.ts";
import { databaseOf, fleet, POLL_INTERVAL, withOrders } from "../../../support/fleet.ts";
import { serveView } from "../../../support/operator_server.ts";
import { inWorld, type World } from "../../../support/world.ts";
import { databaseRow, fleetRows } from "../../../../src/dashboard/server/operator/rows.ts";
import { viewOf } from "../../../support/fleet_view.ts";
import { readOperator } from "../../../../src/cli/runtime/metrics.ts";
import { createMetrics } from "../../../../src/telemetry/prometheus.ts";
import { buildDatabase, RESOURCE_UID } from "../../../support/builders.ts";
import { sampleKept } from "../ui/samples.ts";

interface ApiFixture {
  readonly world: World;
  readonly url: string;
  // deno-lint-ignore no-explicit-any -- tests check individual fields
  get(path: string): Promise<any>;
}

function withApi(work: (s: ApiFixture) => Promise<void>): Promise<void> {
  return inWorld({}, async (world) => {
    const history = new ActorHistory(world.clock);
    const { operator } = world.start({ history, hibernateAfterMs: 24 * 3_600_000 });
    // The view uses virtual time, while the server's timeouts use real time.
    const view = fleetView({ operator, history, clock: world.clock, phase: () => "working" });
    await using server = serveView({ view });
    const { url } = server;
    await work({ world, url, get: async (path) => await (await fetch(url + path)).json() });
  });
}

Deno.test("returns a resource's state, fields, conditions, policies, cache and history", () =>
  withApi(async ({ world, get, url }) => {
    await fleet(world, 2);
    const detail = await get("/api/databases/default/db-000");
    assertEquals(detail.activeState, "Available.inSync");
    assertEquals(detail.fields.map((f: { field: string; result: string }) => `${f.field} ${f.result}`), [
      "engine same",
      "version same",
      "sizeGb same",
    ]);
    assertEquals(detail.conditions.map((c: { unwritten: boolean }) => c.unwritten), [false, false]);
    assertEquals([detail.policies.driftPolicy, detail.cache.kind], ["Repair", "present"]);
    assert(detail.history.entries.length > 5);
    assertEquals(
      await get("/api/databases/default/db-000/history"),
      JSON.parse(JSON.stringify(detail.history)),
    );
    for (const path of ["default/none", "default/none/history", "default", "a/b/c/d", "%ff/x"]) {
      const response = await fetch(`${url}/api/databases/${path}`);
      assertEquals([response.status, await response.text()], [404, "Not found\n"], path);
    }
  }));

Deno.test("the data for the view of classes costs no provider call", () =>
  withApi(async ({ world, get }) => {
    await fleet(world, 2);
    const before = world.cloud.ledger.calls().length;
    const { summary } = await get("/api/classes");
    for (const path of ["/api/recoverable", "/api/retained"]) await get(path);
    await world.run(1);
    assertEquals([summary.accounts.length, world.cloud.ledger.calls().length], [1, before]);
  }));

Deno.test("reports drift in the detail, the row and the summary", () =>
  withApi(async ({ world, get }) => {
    await fleet(world, 3, { driftPolicy: "Report" });
    world.cloud.edit(databaseOf(world, "db-001").id, { sizeGb: 10, version: "14.9" });
    await world.run(POLL_INTERVAL * 1.2);
    const { fields, row, conditions } = await get("/api/databases/default/db-001");
    assertEquals(fields.filter(({ result }: { result: string }) => result !== "same"), [
      { field: "sizeGb", desired: "20", observed: "10", result: "differs" },
    ], "a newer minor version is not drift");
    assertEquals([row.attention, row.ready, row.synced.reason], [true, "True", "DriftReported"]);
    assertEquals(row.synced.message, conditions[1].message);
    const { summary, list } = await get("/api/fleet");
    assertEquals(list.items.length, 3);
    assertEquals([summary.attention, summary.reasons], [{ DriftReported: 1 }, {
      Available: 2,
      DriftReported: 1,
    }]);
    assertEquals(summary.states, { Available: 2, Drifted: 1 });
    assertEquals(Object.values(summary.configurations as Record<string, number>).reduce((a, b) => a + b), 3);
    const [account] = summary.accounts;
    assertEquals([account.class, account.provider, account.concurrency], ["simulated", "simulated", 64]);
    assert(summary.flow.some((f: { from: string; to: string }) => f.to.startsWith("Drifted")));
  }));

Deno.test("escapes control and bidirectional characters in responses", () =>
  withApi(async ({ world, url }) => {
    await fleet(world, 1);
    const evil = "\u202e\u001b[2J\u2028</script>";
    world.cluster.edit("default", "db-000", { connectionSecretRef: { name: `a${evil}` } } as never);
    await world.run(60_000);
    for (const path of ["/api/databases", "/api/fleet", "/api/databases/default/db-000"]) {
      const text = await (await fetch(url + path)).text();
      // deno-lint-ignore no-control-regex -- matches the forbidden characters
      assert(!/[\u0000-\u0009\u000b-\u001f\u202e\u2028]/.test(text), path);
      assertMatch(text, /^\{.*\}\n$/);
    }
    const { entries } = await (await fetch(`${url}/api/databases/default/db-000/history`)).json();
    assertStringIncludes(JSON.stringify(entries), "connectionSecretRef");
  }));

Deno.test("lists orphans, locked and retained databases with the identity of their former resource", async () => {
  const row = databaseRow(buildDatabase());
  assertEquals([row.providerId, row.namespace, row.name, row.uid], [
    "db-1",
    "default",
    "orders",
    RESOURCE_UID,
  ]);
  await using server = serveView({ view: { ...viewOf(() => [], () => [row]), kept: sampleKept } });
  const names = async (path: string) =>
    (await (await fetch(`${server.url}/api/${path}`)).json()).items.map(({ name }: typeof row) => name)
      .sort();
  assertEquals([await names("orphans"), await names("retained")], [["orders"], ["archive"]]);
  assertEquals(await names("recoverable"), ["carts", "invoices"]);
});

Deno.test("a replacement stays visible in the metrics and the fleet until it is acknowledged", async () => {
  await withOrders({}, async (world, first) => {
    const providerId = world.get("orders")!.status!.providerId!;
    world.cloud.remove(providerId);
    await world.run(3 * 3_600_000);
    await first.crash();
    const { operator } = world.start();
    await world.run(600_000);

    const at = world.get("orders")!.status!.internal?.lastRecreateTime!;
    assertEquals(fleetRows(operator, world.clock)[0]?.replaced, { providerId, at });
    const metrics = createMetrics({});
    metrics.attach(() => readOperator(operator, "working", world.clock));
    const scrape = await metrics.render();
    assertStringIncludes(scrape, "\nexternaldatabase_replaced 1\n");
    assertStringIncludes(scrape, `_last_replacement_timestamp_seconds ${Date.parse(at) / 1_000}\n`);

    const { lostProviderId: _, ...acknowledged } = world.get("orders")!.status!;
    world.cluster.setStatus("default", "orders", acknowledged);
    await world.run(600_000);
    assertStringIncludes(await metrics.render(), "\nexternaldatabase_replaced 0\n");
  });
});
