import { assertEquals, assertStringIncludes } from "@std/assert";
import { fleetRows } from "../../../../src/cli/fleet_rows.ts";
import { readOperator } from "../../../../src/cli/readings.ts";
import { createMetrics } from "../../../../src/telemetry/prometheus.ts";
import { inWorld } from "../../../support/world.ts";

Deno.test("a replacement stays visible in the metrics and the fleet until it is acknowledged", async () => {
  await inWorld({}, async (world) => {
    const first = world.start();
    world.cluster.create("default", "orders");
    await world.available("orders");
    const providerId = world.get("orders")!.status!.providerId!;
    world.cloud.remove(providerId);
    await world.run(3 * 3_600_000);
    await first.crash();
    const { operator } = world.start();
    await world.run(600_000);

    const at = world.get("orders")!.status!.lastRecreateTime!;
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
