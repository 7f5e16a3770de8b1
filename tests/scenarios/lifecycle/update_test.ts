/**
 * Spec edits reach the database, without repeated or outdated updates.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { KubeError } from "../../../src/kube/port.ts";
import { API_ERRORS } from "../../../src/providers/simulated/faults.ts";
import {
  assertQuiet,
  databaseOf,
  POLL_INTERVAL,
  provision,
  updates,
  withOrders,
} from "../../support/fleet.ts";
import { STRIDE } from "../../support/sample.ts";
import { inWorld } from "../../support/world.ts";

for (const showPending of [true, false]) {
  Deno.test(`a slow update is sent once if the provider ${showPending ? "reports" : "hides"} pending changes`, () =>
    withOrders({ modifyMs: 120_000, showPending, spec: { pollInterval: "10s" } }, async (world) => {
      world.cluster.edit("default", "orders", { sizeGb: 50, version: "15.1" });
      await world.reaches("orders", "Synced", "False/Updating", 3_000);
      assertEquals(world.condition("orders", "Ready"), "True/Available");
      await world.run(60_000);
      assertEquals(databaseOf(world, "orders").sizeGb, 20, "reads still give the old value");
      await world.available("orders");
      await assertQuiet(world, POLL_INTERVAL);
      assertEquals(updates(world), ['{"sizeGb":50,"version":"15.1"}']);
      assertEquals(world.cloud.ledger.calls({ verb: "modify" }).length, 1);
    }));
}

Deno.test("an update is applied once after a crash at any point", async () => {
  for (let at = 0; at < 5_000; at += 250 * STRIDE) {
    await inWorld({ modifyMs: 3_000, latencyMs: 400 }, async (world) => {
      world.cluster.latencyMs = 20;
      const first = world.start();
      await provision(world);
      world.cluster.edit("default", "orders", { sizeGb: 50 });
      await world.run(at);
      first.restart();
      await world.waitFor(() => databaseOf(world, "orders").sizeGb === 50);
      await world.available("orders");
      assertEquals(updates(world).length, 1, `killed after ${at} ms`);
    });
  }
});

Deno.test("an ineffective update stops after three attempts and is retried every four hours", () =>
  withOrders({ stubborn: ["sizeGb"] }, async (world) => {
    world.cluster.edit("default", "orders", { sizeGb: 50 });
    const stopped = () => world.condition("orders", "Synced") === "False/DriftNotRepairable";
    await world.waitFor(stopped);
    assertEquals(updates(world).length, 3);
    assertEquals(world.get("orders")?.status?.internal?.updateAttempts?.[0]?.attempts, 3);
    assertEquals(world.condition("orders", "Ready"), "True/Available");
    await assertQuiet(world, 3 * 3_600_000);
    await world.run(2 * 3_600_000);
    assertEquals(updates(world).length, 4, "one more after four hours");
    await world.waitFor(stopped);
    await world.run(24 * 3_600_000);
    const tries = updates(world).length;
    assert(tries >= 9 && tries <= 11, `${tries} tries in some thirty hours`);
  }));

Deno.test("the update attempt count survives restarts between and after the attempts", () =>
  inWorld({ stubborn: ["sizeGb"], modifyMs: 4_000 }, async (world) => {
    let process = world.start();
    await provision(world);
    world.cluster.edit("default", "orders", { sizeGb: 50 });
    await world.waitFor(() => world.get("orders")?.status?.internal?.updateAttempts?.[0]?.attempts === 2);
    process = process.restart();
    await world.reaches("orders", "Synced", "False/DriftNotRepairable");
    for (let n = 0; n < 10; n++) {
      process = process.restart();
      await world.run(60_000);
      assertEquals(world.condition("orders", "Synced"), "False/DriftNotRepairable");
    }
    assertEquals(updates(world).length, 3);
  }));

const TWENTY_POLLS = 20 * POLL_INTERVAL;

Deno.test("a spec edit or the reconcile annotation allows another update attempt, but a label does not", () =>
  withOrders({ stubborn: ["sizeGb"] }, async (world) => {
    world.cluster.edit("default", "orders", { sizeGb: 50 });
    const stopped = () => world.condition("orders", "Synced") === "False/DriftNotRepairable";
    await world.waitFor(stopped);
    world.cluster.meta("default", "orders", { labels: { team: "a" } });
    await world.run(60_000);
    assertEquals(updates(world).length, 3);
    world.cluster.annotate("default", "orders", { [ANNOTATION.reconcile]: "1" });
    await world.run(60_000);
    assertEquals([updates(world).length, world.get("orders")?.status?.lastHandledReconcile], [4, "1"]);
    assert(stopped());
    world.cluster.edit("default", "orders", { paused: false });
    await world.run(60_000);
    assertEquals(updates(world).length, 5);
    // Changing the size resets the limit of three update attempts.
    world.cluster.edit("default", "orders", { sizeGb: 60 });
    await world.run(60_000);
    assertEquals(updates(world).filter((d) => d === '{"sizeGb":60}').length, 3);
    world.cloud.configure({ stubborn: [] });
    world.cluster.annotate("default", "orders", { [ANNOTATION.reconcile]: "2" });
    await world.available("orders");
    assertEquals(databaseOf(world, "orders").sizeGb, 60);
    assertEquals(world.get("orders")?.status?.internal?.updateAttempts, undefined);
    await assertQuiet(world, TWENTY_POLLS);
  }));

Deno.test("a field that cannot be updated does not block other fields", () =>
  withOrders({ stubborn: ["sizeGb"] }, async (world) => {
    world.cluster.edit("default", "orders", { sizeGb: 50 });
    await world.reaches("orders", "Synced", "False/DriftNotRepairable");
    world.cluster.edit("default", "orders", { version: "15.0" });
    await world.waitFor(() => databaseOf(world, "orders").version === "15.0");
    await world.reaches("orders", "Synced", "False/DriftNotRepairable");
    assert(updates(world).length <= 6, updates(world).join());
    await assertQuiet(world, 3_600_000);
  }));

Deno.test("an update waits for a busy database without a warning", () =>
  withOrders({ modifyMs: 20_000 }, async (world) => {
    world.cloud.edit(databaseOf(world, "orders").id, { state: "Modifying" }); // Provider maintenance.
    world.cluster.edit("default", "orders", { sizeGb: 50 });
    await world.run(10_000);
    assertEquals(world.condition("orders", "Synced"), "False/Updating");
    assertEquals(world.condition("orders", "Ready"), "True/Available");
    world.cloud.edit(databaseOf(world, "orders").id, { state: "Available" });
    await world.waitFor(() => databaseOf(world, "orders").sizeGb === 50);
    await world.available("orders");
    assertEquals(world.events.filter((e) => e.type === "Warning"), []);
    assertEquals(updates(world).length, 1);
  }));

Deno.test("edits during an update are coalesced into one further update", () =>
  withOrders({ modifyMs: 30_000 }, async (world) => {
    world.cluster.edit("default", "orders", { sizeGb: 30 });
    await world.run(5_000);
    for (const sizeGb of [35, 40, 50]) {
      world.cluster.edit("default", "orders", { sizeGb });
      await world.run(2_000);
    }
    await world.waitFor(() => databaseOf(world, "orders").sizeGb === 50);
    await world.available("orders");
    assertEquals(updates(world), ['{"sizeGb":30}', '{"sizeGb":50}']);
    const refused = world.cloud.ledger.calls({ verb: "modify" }).filter((c) => c.effect === "refused");
    assertEquals(refused, [], "no update is sent while another is running");
  }));

Deno.test("an edit is applied no matter when it arrives during the previous update", async () => {
  for (let at = 0; at <= 1_000; at += 50 * STRIDE) {
    await withOrders({ latencyMs: 400 }, async (world) => {
      world.cluster.edit("default", "orders", { sizeGb: 30 });
      await world.run(at);
      world.cluster.edit("default", "orders", { sizeGb: 50 });
      await world.waitFor(() => databaseOf(world, "orders").sizeGb === 50);
      await world.available("orders");
      assertEquals(world.get("orders")?.status?.observedGeneration, 3);
      assert(updates(world).length <= 2);
    });
  }
});

Deno.test("a queued update is replaced when the spec changes again", () =>
  withOrders({ latencyMs: 400 }, async (world, { operator }) => {
    world.cluster.edit("default", "orders", { sizeGb: 30 });
    await world.run(300); // The read before the update is in flight.
    operator.shorthand!.limiter.pause(20_000);
    await world.run(1_000);
    assertEquals(operator.shorthand!.limiter.depth, 1, "the change waits for the pause to end");
    world.cluster.edit("default", "orders", { sizeGb: 50 });
    await world.waitFor(() => databaseOf(world, "orders").sizeGb === 50);
    await world.available("orders");
    assertEquals(updates(world), ['{"sizeGb":50}']);
  }));

for (
  const [label, fault] of [
    ["whose response is lost", { response: "lost", effect: "done" }],
    ["that fails with 500 after its effect", { response: API_ERRORS.internalError, effect: "done" }],
    ["that takes effect late", { response: "lost", effect: "late" }],
    ["with a slow response", { delayMs: 9_000 }],
    ["that times out", { response: "stall", effect: "done" }],
  ] as const
) {
  Deno.test(`an update ${label} is not repeated after it takes effect`, () =>
    withOrders({}, async (world) => {
      world.cloud.faults.add({ verbs: ["modify"], times: 1, fault });
      world.cluster.edit("default", "orders", { sizeGb: 50 });
      await world.waitFor(() => databaseOf(world, "orders").sizeGb === 50);
      await world.waitFor(() => world.get("orders")?.status?.observedGeneration === 2);
      await world.available("orders");
      await assertQuiet(world, POLL_INTERVAL);
      assertEquals(updates(world), ['{"sizeGb":50}']);
      assertEquals(world.cloud.ledger.calls({ verb: "modify" }).length, 1);
    }));
}

Deno.test("update attempts are limited even if the status cannot be written", () =>
  withOrders({ stubborn: ["sizeGb"] }, async (world) => {
    world.cluster.edit("default", "orders", { sizeGb: 50 });
    world.refuse("patchStatus", new KubeError("forbidden", "denied by a webhook"));
    await world.run(600_000);
    assert(updates(world).length <= 4, `${updates(world).length} changes in ten minutes`);
  }));
