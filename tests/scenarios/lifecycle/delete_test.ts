/**
 * Deleting a resource deletes its database before the finalizer is removed.
 *
 * @module
 */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { FINALIZER, TAG } from "../../../src/api/constants.ts";
import { KubeError } from "../../../src/kube/port.ts";
import { assertWithin } from "../../support/call_budget.ts";
import { databaseOf, POLL_INTERVAL, provision, withOrders } from "../../support/fleet.ts";
import { assertNothingLeft, OPERATOR_TAGS } from "../../support/lifecycle.ts";
import { STRIDE } from "../../support/sample.ts";
import { inWorld, withOperator, type World } from "../../support/world.ts";

Deno.test("a deletion that the provider finishes at once waits for no timer", () =>
  withOrders({ deleteMs: 0, latencyMs: 5, readLagMs: 0 }, async (world) => {
    await world.delete("orders", 200, 10);
    assertEquals(world.cloud.databases(), []);
    assertStringIncludes(world.events.at(-1)!.note, "Deleted database");
  }));

for (const [latencyMs, before] of [[10, "kube.patchStatus"], [1_100, "kube.get"]] as const) {
  Deno.test(`if a write takes ${latencyMs} ms, a delete relies on the response to ${before}`, () =>
    withOrders({}, async (world, process) => {
      world.cluster.latencyMs = latencyMs;
      await world.delete("orders");
      const calls = process.calls.slice(0, process.calls.indexOf("cloud.delete"));
      assertEquals(calls.findLast((call) => ["kube.get", "kube.patchStatus"].includes(call)), before);
    }));
}

Deno.test("a resource stays in Deleting until a slow deletion finishes, and its name can then be reused", () =>
  withOrders({ deleteMs: 300_000 }, async (world) => {
    const first = world.get("orders")!;
    world.cluster.delete("default", "orders");
    await world.run(1_000);
    world.cluster.edit("default", "orders", first.spec); // Reapplying the spec has no effect.
    await world.run(290_000);
    assertEquals(world.get("orders")?.status?.state, "Deleting");
    assertEquals(world.condition("orders", "Ready"), "False/Deleting");
    await world.gone("orders", 60_000);
    assertEquals(world.cloud.databases(), []);
    await provision(world);
    assert(world.get("orders")?.status?.providerId !== first.status?.providerId);
    world.assertSafe();
    assertWithin(world, { writes: 14, calls: 130, mutations: 3 });
  }));

Deno.test("a resource deleted before the finalizer is added gets no database", () =>
  inWorld({}, async (world) => {
    world.cluster.create("default", "orders", {}, { finalizers: ["other/finalizer"] });
    world.cluster.delete("default", "orders");
    world.start();
    await world.run(60_000);
    assertEquals(world.cloud.ledger.mutatingCalls(), []);
    assertEquals(world.cluster.writes, []);
    world.cluster.meta("default", "orders", { finalizers: [] });
    assertEquals(world.get("orders"), undefined);
  }));

for (const when of ["before", "after"] as const) {
  Deno.test(`a resource paused ${when} its deletion keeps the database until it is resumed`, () =>
    withOrders({}, async (world) => {
      if (when === "before") world.cluster.edit("default", "orders", { paused: true });
      world.cluster.delete("default", "orders");
      if (when === "after") world.cluster.edit("default", "orders", { paused: true });
      const mark = world.cloud.ledger.mark();
      await world.run(3_600_000);
      assertEquals(world.condition("orders", "Synced"), "False/Paused");
      assertStringIncludes(world.message("orders"), "spec.paused");
      assert(world.events.some((e) => e.reason === "Paused"), "no Event");
      assertEquals(world.cloud.ledger.mutatingCalls(mark), []);
      assert(
        world.cloud.ledger.calls({ since: mark }).length <= 80,
        "a paused resource must not be polled individually",
      );
      world.cluster.edit("default", "orders", { paused: false });
      await world.gone("orders", 20_000);
      await assertNothingLeft(world);
    }));
}

Deno.test("pausing and resuming a deletion does not repeat the delete request", () =>
  withOrders({ latencyMs: 2_000, deleteMs: 60_000 }, async (world) => {
    world.cluster.delete("default", "orders");
    await world.run(3_000);
    world.cluster.edit("default", "orders", { paused: true });
    await world.run(120_000);
    assert(world.get("orders") !== undefined);
    world.cluster.edit("default", "orders", { paused: false });
    await world.gone("orders");
    await assertNothingLeft(world);
    assert(world.cloud.ledger.mutatingCalls().length <= 2);
  }));

Deno.test("only the operator's finalizer is removed, regardless of order and write conflicts", async () => {
  for (const finalizers of [["a/a", FINALIZER], [FINALIZER, "a/a"], ["a/a", FINALIZER, "b/b"]]) {
    for (const kind of ["conflict", "invalid", "server"] as const) {
      await withOrders({}, async (world) => {
        world.cluster.meta("default", "orders", { finalizers });
        world.cluster.delete("default", "orders");
        let left = 5;
        world.cluster.fault = ({ verb, phase }) => {
          if (verb !== "patch" || phase !== "before" || left === 0) return;
          left--;
          world.cluster.meta("default", "orders", { labels: { round: String(left) } });
          throw new KubeError(kind, "refused");
        };
        await world.waitFor(() => !world.get("orders")?.metadata.finalizers?.includes(FINALIZER), 60_000);
        assertEquals(left, 0);
        assertEquals(world.get("orders")?.metadata.finalizers, finalizers.filter((f) => f !== FINALIZER));
        const written = world.cluster.writes.length;
        await world.run(1_800_000);
        assertEquals(world.cluster.writes.length, written, "a finalized resource must not be written");
        assertWithin(world, { writes: 12, calls: 80, mutations: 2 });
      });
    }
  }
});

Deno.test("the correct finalizer is removed when the list changes concurrently", () =>
  withOperator({}, async (world) => {
    world.cluster.create("default", "orders", {}, { finalizers: ["a/a", "b/b"] });
    await world.available("orders");
    let once = true;
    world.cluster.fault = ({ verb, phase }) => {
      const { finalizers, deletionTimestamp } = world.get("orders")?.metadata ?? {};
      if (verb !== "patch" || phase !== "before" || deletionTimestamp === undefined || !once) return;
      once = false;
      world.cluster.meta("default", "orders", { finalizers: finalizers?.filter((f) => f !== "a/a") ?? [] });
    };
    world.cluster.delete("default", "orders");
    await world.waitFor(() => !world.get("orders")?.metadata.finalizers?.includes(FINALIZER), 60_000);
    assertEquals(world.get("orders")?.metadata.finalizers, ["b/b"]);
  }));

Deno.test("deletion waits for provisioning and proceeds within one poll", () =>
  withOperator({ provisionMs: 1_200_000 }, async (world) => {
    world.cluster.create("default", "orders");
    await world.run(60_000);
    world.cluster.delete("default", "orders");
    await world.run(600_000);
    assertEquals(world.condition("orders", "Ready"), "False/Deleting");
    assertEquals(world.get("orders")?.status?.providerState, "Provisioning");
    assertEquals(world.cloud.ledger.calls({ verb: "delete" }), []);
    await world.gone("orders", 540_000 + 45_000);
    await assertNothingLeft(world);
    assertWithin(world, { writes: 10, calls: 150, mutations: 2 });
  }));

Deno.test("deletion protection is reported once for a database that is found by its tags", () =>
  withOrders({ latencyMs: 200, spec: { deletionProtection: true } }, async (world) => {
    world.cluster.setStatus("default", "orders", {});
    world.cluster.delete("default", "orders");
    const reported = () => world.condition("orders", "Synced") === "False/DeletionProtected";
    await world.waitFor(reported, 2 * POLL_INTERVAL);
    await world.run(60_000);
    const writes = world.cluster.writes.length;
    await world.run(10 * POLL_INTERVAL);
    assert(reported());
    assert(
      world.cluster.writes.length - writes <= 1,
      `written ${world.cluster.writes.length - writes} times`,
    );
  }));

Deno.test("a resource deleted just after a restart loses its finalizer within seconds of the database", async () => {
  for (const delayMs of [0, 100, 1_000]) {
    await withOrders({ deleteMs: 2_000 }, async (world, first) => {
      first.restart();
      await world.run(delayMs);
      world.cluster.delete("default", "orders");
      await world.waitFor(() => world.cloud.databases().length === 0);
      await world.gone("orders", 5_000);
    });
  }
});

Deno.test("an absence that the operator did not request keeps the finalizer for the grace period", () =>
  withOrders({ operator: { missingGraceMs: 300_000 } }, async (world) => {
    world.cloud.remove(databaseOf(world, "orders").id);
    world.cluster.delete("default", "orders");
    await world.run(295_000);
    assertEquals(world.get("orders")?.metadata.finalizers, [FINALIZER]);
    assertStringIncludes(world.message("orders", "Synced"), "5m", "the whole period, and no countdown");
    await world.gone("orders", 30_000);
    assertStringIncludes(world.events.at(-1)!.note, "already gone");
  }));

Deno.test("deletion waits for the mutation in flight and prevents further creates and updates", async () => {
  for (let at = 0; at <= 10_000; at += 400 * STRIDE) {
    await inWorld({ latencyMs: 1_200, provisionMs: 3_000, modifyMs: 3_000 }, async (world) => {
      world.cluster.latencyMs = 30;
      world.start();
      await world.run(2_000);
      const startedAt = world.clock.monotonic();
      world.cluster.create("default", "orders");
      const edit = (name: string) => world.get(name) && world.cluster.edit("default", name, { sizeGb: 50 });
      await world.run(Math.min(at, 7_000));
      if (at > 7_000) {
        edit("orders");
        await world.run(at - 7_000);
      }
      if (world.get("orders")) world.cluster.delete("default", "orders");
      const deletedAt = world.clock.monotonic();
      await world.gone("orders", 40_000);
      await assertNothingLeft(world, `deleted after ${at} ms`);
      const calls = world.cloud.ledger.mutatingCalls();
      for (const [i, call] of calls.entries()) {
        assert(call.outcome !== "aborted", `${call.verb} was aborted`);
        const next = calls[i + 1];
        assert(
          next === undefined || next.at >= (call.answeredAt ?? Infinity),
          `${call.verb} and ${next?.verb} overlap`,
        );
        const started = call.verb === "delete" || call.at <= deletedAt + 60;
        assert(
          started,
          `a ${call.verb} was started ${call.at - deletedAt} ms after the deletion (at ${at - startedAt})`,
        );
      }
    });
  }
});

Deno.test("deletion does not wait for the backoff of a failing update", () =>
  withOrders({}, async (world) => {
    world.cloud.faults.refuse("modify", { status: 400, code: "InvalidParameter", message: "no" }, 1e6);
    world.cluster.edit("default", "orders", { sizeGb: 500 });
    await world.run(1_800_000);
    assertEquals(world.condition("orders", "Synced"), "False/UpdateFailed");
    await world.delete("orders", 10_000);
    await assertNothingLeft(world);
  }));

Deno.test("deletion leaves copies and unrelated databases untouched", async () => {
  for (const state of ["Available", "Failed", "Modifying", "Deleting"] as const) {
    await withOrders({ readLagMs: 5_000 }, async (world) => {
      const { uid } = world.get("orders")!.metadata;
      const copy = world.cloud.insert({ tags: { ...OPERATOR_TAGS, [TAG.uid]: uid }, state });
      world.clones.set(copy.id, databaseOf(world, "orders").id);
      const foreign = world.cloud.insert({ name: "orders", tags: { [TAG.crName]: "orders" } });
      const cloned = world.cloud.insert({ tags: { [TAG.uid]: uid, [TAG.cluster]: "another" } });
      await world.delete("orders");
      const left = world.cloud.databases().map((d) => d.id);
      assertEquals(left.toSorted(), [copy.id, foreign.id, cloned.id].toSorted(), state);
      assertWithin(world, { writes: 14, calls: 120, mutations: 2 }, state);
    });
  }
});

Deno.test("a delete that is accepted but has no effect is reported and retried with backoff", () =>
  withOrders({}, async (world) => {
    const id = world.get("orders")?.status?.providerId ?? "";
    const mark = world.cloud.ledger.mark();
    world.cluster.delete("default", "orders");
    // Imitate a provider that accepts deletes but never performs them.
    for (let passed = 0; passed < 600_000; passed += 250) {
      await world.run(250);
      if (world.cloud.get(id)?.state === "Deleting") world.cloud.edit(id, { state: "Available" });
    }
    const deletes = world.cloud.ledger.calls({ verb: "delete", since: mark }).length;
    assert(deletes >= 3 && deletes <= 10, `${deletes} deletes in ten minutes`);
    const reads = world.cloud.ledger.calls({ verb: "get", since: mark }).length;
    assert(reads < 120, `${reads} reads in ten minutes`);
    assertEquals(world.condition("orders", "Synced"), "False/DeleteFailed");
    await world.gone("orders", 1_300_000, 1_000);
    world.assertSafe();
  }));

const OTHER_FINALIZER = { finalizers: ["other/one"] };

/** Returns the state, followed by the distinct `status/reason` values of the conditions. */
function statusSummary(world: World): readonly (string | undefined)[] {
  const { state, conditions = [] } = world.get("orders")?.status ?? {};
  return [state, ...new Set(conditions.map((c) => `${c.status}/${c.reason}`))];
}

for (const [what, spec] of [["deleted", {}], ["retained", { deletionPolicy: "Retain" }]] as const) {
  Deno.test(`a resource held by another finalizer reports once that its database was ${what}`, () =>
    withOperator({}, async (world, process) => {
      world.cluster.create("default", "orders", spec, OTHER_FINALIZER);
      await world.available("orders");
      const id = databaseOf(world, "orders").id;
      world.cluster.delete("default", "orders");
      await world.waitFor(() => world.get("orders")?.status?.state === "Finalized", 120_000);
      assertEquals(statusSummary(world), ["Finalized", "False/Deleting"]);
      for (const name of [id, "other/one"]) assertStringIncludes(world.message("orders"), name);
      const { resourceVersion } = world.get("orders")!.metadata;
      const calls = world.cloud.ledger.mutatingCalls().length;
      await world.run(600_000);
      process.restart();
      await world.run(120_000);
      assertEquals(world.get("orders")?.metadata.resourceVersion, resourceVersion);
      assertEquals(world.cloud.ledger.mutatingCalls().length, calls);
      world.cluster.meta("default", "orders", { finalizers: [] });
      assertEquals(world.get("orders"), undefined);
    }));
}

Deno.test("the finalizer is removed even if the final status cannot be written", () =>
  withOperator({}, async (world) => {
    world.cluster.create("default", "orders", {}, OTHER_FINALIZER);
    await world.available("orders");
    world.abandon("orders");
    await world.run(1_000);
    world.refuse("patchStatus", new Error("not now"));
    world.cluster.delete("default", "orders");
    await world.run(60_000);
    assertEquals(world.get("orders")?.metadata.finalizers, ["other/one"]);
    assertEquals(world.cloud.databases().length, 1);
  }));

Deno.test("protection that was enabled at the provider blocks a delete until the spec turns it off", () =>
  withOrders({ protectable: true }, async (world) => {
    const { id } = world.cloud.edit(world.get("orders")!.status!.providerId!, { protected: true });
    world.cluster.delete("default", "orders");
    await world.run(120_000);
    assertEquals(world.cloud.get(id)?.protected, true);
    world.cluster.edit("default", "orders", { deletionProtection: false });
    await world.gone("orders");
  }));
