/**
 * Conditions and Events report each failure, and users can request a reconcile.
 *
 * @module
 */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { parseQuantity } from "../../../src/api/quantity.ts";
import { readOperator } from "../../../src/cli/runtime/metrics.ts";
import { KubeError } from "../../../src/kube/port.ts";
import { API_ERRORS } from "../../../src/providers/simulated/faults.ts";
import {
  assertQuiet,
  databaseOf,
  MINUTE,
  POLL_INTERVAL,
  provision,
  withOrders,
} from "../../support/fleet.ts";
import { sample } from "../../support/sample.ts";
import { withOperator, type World } from "../../support/world.ts";

const statusWrites = (world: World, name: string) =>
  world.cluster.writes.filter((w) => w.verb === "patchStatus" && w.key.name === name).length;

const THROTTLED = { ...API_ERRORS.throttled, retryAfterSeconds: 20 };

const OUTAGES = [
  ["throttling", ["create"], THROTTLED, "False/Throttled", 2_000],
  ["a revoked credential", ["create"], API_ERRORS.forbidden, "False/Unauthorized", 2_000],
  ["an outage", undefined, API_ERRORS.unavailable, "Unknown/ProviderUnavailable", 10_000],
] as const;

for (const [label, verbs, response, expected, withinMs] of sample(OUTAGES)) {
  Deno.test(`${label} is reported on a new resource in a condition and an Event, and cleared when it ends`, () =>
    withOperator({}, async (world) => {
      await world.run(1_000);
      const fix = world.cloud.faults.add({ verbs, fault: { response } });
      world.cluster.create("default", "orders");
      await world.reaches("orders", "Ready", expected, withinMs);
      assertStringIncludes(world.message("orders", "Ready"), response.message);
      assertEquals(world.get("orders")?.status?.observedGeneration, 1);
      assertEquals(world.events.filter((e) => expected.endsWith(e.reason)).length, 1);
      // A persistent failure must not keep rewriting the status.
      await world.run(30 * MINUTE);
      const before = statusWrites(world, "orders");
      await world.run(2 * 60 * MINUTE);
      const more = statusWrites(world, "orders") - before;
      assert(more <= 9, `${more} status writes in two hours`);
      fix();
      await world.reaches("orders", "Synced", "True/Available", 11 * MINUTE);
      world.assertSafe();
    }));
}

Deno.test("failing status writes are retried and do not block updates", async () => {
  for (
    const kind of ["server", "conflict", "invalid", "network", "throttled", "forbidden", "tooLarge"] as const
  ) {
    await withOrders({}, async (world) => {
      world.refuse("patchStatus", new KubeError(kind, "write rejected"));
      world.cluster.edit("default", "orders", { sizeGb: 50 });
      await world.waitFor(() => databaseOf(world, "orders").sizeGb === 50);
      const calls = world.cloud.ledger.calls().length;
      await world.run(10 * MINUTE);
      assert(world.cloud.ledger.calls().length - calls < 60, "too many provider calls");
      world.cluster.fault = () => {};
      await world.waitFor(() => world.get("orders")?.status?.observedGeneration === 2, 40_000);
      await world.available("orders");
      assertEquals(world.get("orders")?.status?.observed?.sizeGb, 50);
    });
  }
});

Deno.test("status writes with lost responses converge without looping", () =>
  withOrders({}, async (world) => {
    let lost = 0;
    world.cluster.fault = ({ verb, phase }) => {
      if (verb !== "patchStatus" || phase !== "after" || lost >= 5) return;
      lost++;
      throw new KubeError("network", "the connection broke");
    };
    world.cluster.edit("default", "orders", { sizeGb: 50 });
    await world.waitFor(() => world.get("orders")?.status?.observed?.sizeGb === 50);
    await world.available("orders");
    const { resourceVersion } = world.get("orders")!.metadata;
    await world.run(POLL_INTERVAL);
    assertEquals(world.get("orders")?.metadata.resourceVersion, resourceVersion);
    assert(lost > 0);
  }));

Deno.test("the reconcile annotation triggers one immediate read and is acknowledged", () =>
  withOrders({}, async (world) => {
    await world.run(10 * MINUTE);
    for (const value of ["1", "2", "2026-01-01T00:00:00Z"]) {
      const mark = world.cloud.ledger.mark();
      const writes = world.cluster.writes.length;
      world.cluster.annotate("default", "orders", { [ANNOTATION.reconcile]: value });
      await world.run(500);
      assertEquals(world.cloud.ledger.calls({ since: mark }).map((c) => c.verb), ["get"], "at once");
      assertEquals(world.get("orders")?.status?.lastHandledReconcile, value);
      assertEquals(world.cluster.writes.length, writes + 1);
      await world.run(MINUTE);
      assertEquals(world.cloud.ledger.calls({ verb: "get", since: mark }).length, 1, "once");
    }
  }));

Deno.test("a reconcile request survives an outage and a restart", () =>
  withOrders({}, async (world, first) => {
    const endFault = world.cloud.faults.outage(API_ERRORS.unavailable);
    world.cluster.annotate("default", "orders", { [ANNOTATION.reconcile]: "1" });
    await world.run(MINUTE);
    assertEquals(world.get("orders")?.status?.lastHandledReconcile, undefined);
    first.restart();
    await world.run(MINUTE);
    endFault();
    await world.waitFor(() => world.get("orders")?.status?.lastHandledReconcile === "1", 40_000);
    await world.available("orders");
  }));

Deno.test("each reconcile request retries a rejected create and is acknowledged", () =>
  withOperator({}, async (world) => {
    world.cloud.faults.refuse("create", { status: 400, code: "InvalidParameter", message: "no" }, Infinity);
    world.cluster.create("default", "orders");
    await world.reaches("orders", "Ready", "False/CreateFailed");
    for (const value of ["1", "2"]) {
      const before = world.cloud.ledger.calls({ verb: "create" }).length;
      world.cluster.annotate("default", "orders", { [ANNOTATION.reconcile]: value });
      await world.waitFor(() => world.get("orders")?.status?.lastHandledReconcile === value, 5_000);
      assertEquals(world.cloud.ledger.calls({ verb: "create" }).length, before + 1);
    }
  }));

const quota = (world: World) => world.condition("orders", "WithinQuota");

const quotaEvents = (world: World) =>
  world.events.filter(({ reason }) => /Quota/.test(reason))
    .map(({ type, reason }) => `${type} ${reason}`);

const setUsage = (world: World, usedGb: number | undefined) =>
  void world.cloud.edit(databaseOf(world, "orders").id, { usedGb });

Deno.test("exceeding the storage quota and returning below it each set a condition and emit one Event", () =>
  withOrders({}, async (world) => {
    assertEquals(quota(world), "none", "there is no condition without usage data");

    setUsage(world, 20);
    await world.waitFor(() => quota(world) === "True/WithinQuota", 2 * POLL_INTERVAL);
    assertEquals(world.get("orders")?.status?.observed?.used, "20Gi");
    assertEquals(quotaEvents(world), []);

    setUsage(world, 21);
    await world.waitFor(() => quota(world) === "False/QuotaExceeded", 2 * POLL_INTERVAL);
    assertMatch(world.message("orders", "WithinQuota"), /21.*20|20.*21/);
    assertEquals(world.condition("orders", "Ready"), "True/Available", "the database is still usable");
    assertEquals(world.condition("orders", "Synced"), "True/Available", "exceeding the quota is not drift");
    setUsage(world, 35);
    await world.waitFor(() => world.get("orders")?.status?.observed?.used === "35Gi", 2 * POLL_INTERVAL);
    assertEquals(quotaEvents(world), ["Warning QuotaExceeded"]);
    await assertQuiet(world, 20 * POLL_INTERVAL);

    // A new process does not repeat the Event.
    await world.start().stop();
    assertEquals(quota(world), "False/QuotaExceeded");
    assertEquals(quotaEvents(world), ["Warning QuotaExceeded"]);

    setUsage(world, 3);
    await world.waitFor(() => quota(world) === "True/WithinQuota", 2 * POLL_INTERVAL);
    assertEquals(quotaEvents(world), ["Warning QuotaExceeded", "Normal WithinQuota"]);
    setUsage(world, undefined);
    await world.waitFor(() => quota(world) === "none", 2 * POLL_INTERVAL);
    assertEquals(world.get("orders")?.status?.observed?.used, undefined);
  }));

Deno.test("usage is rewritten only when it changes by a tenth or crosses the quota", () =>
  withOrders({}, async (world, { operator }) => {
    const steps: [usedGb: number, shown: string, writes: number, reason: string][] = [
      [11e6 / 2 ** 30, "11Mi", 1, "Available"],
      [12e6 / 2 ** 30, "11Mi", 0, "Available"],
      [13e6 / 2 ** 30, "13Mi", 1, "Available"],
      [19, "19Gi", 1, "Available"],
      [20, "19Gi", 0, "Available"],
      [20.001, "21Gi", 1, "QuotaExceeded"],
      [22.5, "21Gi", 0, "QuotaExceeded"],
      [19.9, "20Gi", 1, "Available"],
    ];
    for (const [usedGb, ...expected] of steps) {
      const before = statusWrites(world, "orders");
      setUsage(world, usedGb);
      await world.run(2 * POLL_INTERVAL);
      const [sample] = readOperator(operator, "working", world.clock).actors;
      const shown = world.get("orders")?.status?.observed?.used;
      assertEquals([shown, statusWrites(world, "orders") - before, sample?.reason], expected);
      assertEquals(sample?.usage?.bytes, parseQuantity(shown));
    }
  }));

Deno.test("a provider's error comes first in a message, and who can fix it comes last", () =>
  withOperator({}, async (world) => {
    await provision(world, "old");
    const response = { status: 403, code: "Forbidden", message: "The key is revoked" };
    world.cloud.faults.add({ fault: { response, effect: "none" }, forMs: 30 * MINUTE });
    world.cluster.create("default", "new");
    await world.run(3 * POLL_INTERVAL);
    for (const name of ["old", "new"]) {
      assertMatch(world.message(name), /^The key is revoked[^:]*\. [^.]*administrator[^.]*\.$/);
    }
  }));

Deno.test("the quota condition survives an outage, follows a raised quota, and is removed with a lost database", () =>
  withOrders({}, async (world) => {
    setUsage(world, 30);
    await world.waitFor(() => quota(world) === "False/QuotaExceeded", 2 * POLL_INTERVAL);
    const since = () =>
      world.get("orders")?.status?.conditions?.find(({ type }) => type === "WithinQuota")?.lastTransitionTime;
    const first = since();
    world.cloud.faults.add({ fault: { response: { status: 500, code: "InternalError", message: "" } } });
    await world.waitFor(() => world.condition("orders", "Ready").startsWith("Unknown/"), 6 * POLL_INTERVAL);
    assertEquals([quota(world), since()], ["False/QuotaExceeded", first]);
    world.cloud.faults.clear();
    await world.available("orders");
    assertEquals([quota(world), since()], ["False/QuotaExceeded", first]);

    world.cluster.edit("default", "orders", { sizeGb: 30 });
    await world.reaches("orders", "WithinQuota", "True/WithinQuota", 60_000);

    const lost = databaseOf(world, "orders").id;
    world.cloud.remove(lost);
    await world.waitFor(
      () => ![undefined, lost].includes(world.get("orders")?.status?.providerId),
      20 * POLL_INTERVAL,
    );
    await world.available("orders");
    assertEquals(quota(world), "none");
  }));
