/**
 * Changes made outside the operator are detected, then repaired or reported.
 *
 * @module
 */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import { API_ERRORS } from "../../../src/providers/simulated/faults.ts";
import {
  assertQuiet,
  databaseOf,
  POLL_INTERVAL,
  provision,
  updates,
  withOrders,
} from "../../support/fleet.ts";
import { withOperator } from "../../support/world.ts";

const TWENTY_POLLS = 20 * POLL_INTERVAL;

Deno.test("an engine mismatch is reported and blocks resizing", () =>
  withOrders({}, async (world) => {
    const { id } = databaseOf(world, "orders");
    world.cloud.edit(id, { engine: "mysql" });
    await world.reaches("orders", "Synced", "False/ImmutableFieldChanged", 2 * POLL_INTERVAL);
    assertEquals(world.condition("orders", "Ready"), "True/Available");
    await assertQuiet(world, TWENTY_POLLS);
    assertEquals(updates(world), []);
    world.cluster.edit("default", "orders", { sizeGb: 50 });
    await world.run(2 * POLL_INTERVAL);
    assertEquals(updates(world), []);
    await world.reaches("orders", "Synced", "False/ImmutableFieldChanged");
    world.cloud.edit(id, { engine: "postgres" });
    await world.reaches("orders", "Synced", "True/Available", 2 * POLL_INTERVAL);
    assertEquals(databaseOf(world, "orders").id, id);
    assertEquals(databaseOf(world, "orders").sizeGb, 50);
  }));

Deno.test("a database without its UID tag is neither changed nor replaced by a copy until the tag is restored", () =>
  withOrders({}, async (world) => {
    const { id, tags } = databaseOf(world, "orders");
    const copy = world.cloud.insert({ tags });
    const { [TAG.uid]: _, ...stripped } = tags;
    world.cloud.edit(id, { tags: stripped });
    await world.reaches("orders", "Synced", "False/Conflict", 2 * POLL_INTERVAL);
    world.cluster.edit("default", "orders", { sizeGb: 50 });
    await world.run(60_000);
    await assertQuiet(world, TWENTY_POLLS);
    assertEquals([databaseOf(world, "orders").id, world.cloud.ledger.mutatingCalls().length], [id, 1]);
    world.cloud.remove(copy.id);
    world.cloud.edit(id, { tags });
    await world.waitFor(() => databaseOf(world, "orders").sizeGb === 50, 2 * POLL_INTERVAL);
    await world.available("orders");
    world.assertSafe();
  }));

Deno.test("a failed database that was in use is reported and never replaced", () =>
  withOrders({}, async (world) => {
    const { id } = databaseOf(world, "orders");
    world.cloud.edit(id, { state: "Failed" });
    await world.reaches("orders", "Ready", "False/DatabaseFailed", 2 * POLL_INTERVAL);
    await assertQuiet(world, TWENTY_POLLS);
    world.cloud.edit(id, { state: "Available" });
    await world.reaches("orders", "Ready", "True/Available", 2 * POLL_INTERVAL);
    assertEquals(databaseOf(world, "orders").id, id);
  }));

Deno.test("a database stays Ready during a known maintenance state", () =>
  withOrders({}, async (world) => {
    const { id } = databaseOf(world, "orders");
    world.cloud.edit(id, { word: "backing-up" });
    const mark = world.cloud.ledger.mark();
    await world.run(2 * POLL_INTERVAL);
    assertEquals(world.cloud.ledger.mutatingCalls(mark), []);
    assertEquals(world.condition("orders", "Ready"), "True/Available");
    world.cloud.edit(id, { word: undefined });
    await world.run(2 * POLL_INTERVAL);
    assertEquals(world.condition("orders", "Synced"), "True/Available");
    assertEquals(world.get("orders")?.status?.providerState, "Available");
  }));

for (
  const [word, expected] of [["Stopped", "False/DatabaseStopped"], [
    "rebooting",
    "Unknown/ObserveFailed",
  ]] as const
) {
  Deno.test(`a database in the state "${word}" is not Ready and is not changed`, () =>
    withOrders({}, async (world) => {
      const { id, endpoint } = databaseOf(world, "orders");
      world.cloud.edit(id, { word });
      const mark = world.cloud.ledger.mark();
      await world.reaches("orders", "Ready", expected, 2 * POLL_INTERVAL);
      world.cluster.edit("default", "orders", { sizeGb: 50 });
      await world.run(2 * POLL_INTERVAL);
      assertEquals(world.cloud.ledger.mutatingCalls(mark), []);
      assertEquals(world.condition("orders", "Ready"), expected);
      assertEquals(world.condition("orders", "Synced"), expected);
      assertStringIncludes(world.message("orders", "Ready"), word.toLowerCase());
      const { status } = world.get("orders")!;
      assertEquals([status?.providerState, status?.endpoint], [word, endpoint]);
      world.cloud.edit(id, { word: undefined });
      await world.available("orders");
      assertEquals(databaseOf(world, "orders").sizeGb, 50);
    }));
}

Deno.test("an engine mismatch is not reported as synced while the database is being modified", () =>
  withOrders({ operator: { pollIntervalMs: 10_000 } }, async (world) => {
    world.cloud.edit(world.get("orders")!.status!.providerId!, { state: "Modifying" });
    await world.run(15_000);
    world.cluster.edit("default", "orders", { engine: "mysql" });
    await world.run(5_000);
    assertEquals(world.condition("orders", "Synced"), "False/Updating");
  }));

Deno.test("a short pollInterval reads the database individually and detects drift sooner", () =>
  withOrders({ spec: { pollInterval: "10s" } }, async (world) => {
    await provision(world, "other");
    const mark = world.cloud.ledger.mark();
    await world.run(2 * POLL_INTERVAL);
    const reads = world.cloud.ledger.calls({ verb: "get", since: mark });
    assert(reads.every((c) => c.id === databaseOf(world, "orders").id), "other databases must not be read");
    assert(reads.length >= 50 && reads.length <= 66, `${reads.length} reads in ten minutes`);
    world.cloud.edit(databaseOf(world, "orders").id, { sizeGb: 10 });
    await world.waitFor(() => databaseOf(world, "orders").sizeGb === 20, 20_000);
  }));

Deno.test("a long pollInterval does not delay repairs, and the status says so", () =>
  withOperator({}, async (world) => {
    for (
      const [pollInterval, noted] of [["24h", true], ["6m", true], ["5m", false], ["1m", false]] as const
    ) {
      const name = `every-${pollInterval}`;
      await provision(world, name, { pollInterval });
      assertEquals(world.message(name).includes("spec.pollInterval"), noted, pollInterval);
      world.cloud.edit(databaseOf(world, name).id, { sizeGb: 10 });
      await world.waitFor(() => databaseOf(world, name).sizeGb === 20, 1.1 * POLL_INTERVAL);
    }
  }));

Deno.test("a short pollInterval works after a restart even if lists fail", () =>
  withOrders({ spec: { pollInterval: "10s" } }, async (world, first) => {
    await first.stop();
    world.cloud.faults.add({ verbs: ["list"], fault: { response: API_ERRORS.forbidden } });
    world.start();
    await world.run(60_000);
    world.cloud.edit(databaseOf(world, "orders").id, { sizeGb: 35 });
    await world.waitFor(() => world.get("orders")?.status?.observed?.sizeGb === 35, 30_000);
    assertEquals(world.condition("orders", "Synced"), "True/Available");
    await assertQuiet(world, POLL_INTERVAL);
  }));

for (
  const [engine, version, actual, expected] of [
    ["mysql", "8.0", "8.4.3", "False/DriftNotRepairable"],
    ["MariaDB", "10.6.18", "10.11.8", "False/DriftNotRepairable"],
    ["mysql", "8.0.39", "8.0.40", "True/Available"],
    ["mysql", "8", "8.4.3", "True/Available"],
  ] as const
) {
  Deno.test(`${engine} ${version} that was upgraded to ${actual} has Synced=${expected}`, () =>
    withOrders({ spec: { engine, version } }, async (world) => {
      world.cloud.edit(databaseOf(world, "orders").id, { version: actual });
      await world.run(2 * POLL_INTERVAL);
      assertEquals(world.condition("orders", "Synced"), expected);
    }));
}
