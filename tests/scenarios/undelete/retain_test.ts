/**
 * The Retain policy, the abandon annotation and CRD deletion all keep the database.
 *
 * @module
 */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { ANNOTATION, TAG } from "../../../src/api/constants.ts";
import { KubeError } from "../../../src/kube/port.ts";
import { API_ERRORS } from "../../../src/providers/simulated/faults.ts";
import { noMetrics } from "../../../src/telemetry/metrics.ts";
import { assertWithin } from "../../support/call_budget.ts";
import { databaseOf, fleet, POLL_INTERVAL, provision, withOrders } from "../../support/fleet.ts";
import { assertNothingLeft } from "../../support/lifecycle.ts";
import { inWorld, withOperator } from "../../support/world.ts";

Deno.test("deleting the CRD retains all databases and reports each in the log and an Event", () =>
  inWorld({}, async (world) => {
    const released: string[] = [];
    world.start({ metrics: { ...noMetrics, released: (cause) => void released.push(cause) } });
    const names = await fleet(world, 20);
    const ids = names.map((n) => world.get(n)!.status!.providerId!);
    world.cluster.crd = "terminating";
    for (const name of names) world.cluster.delete("default", name);
    await world.waitFor(() => world.cluster.all().length === 0, 30_000);
    await world.run(60_000);
    assertEquals(world.cloud.databases().map((d) => [d.id, d.state]), ids.map((id) => [id, "Available"]));
    assertEquals(released, names.map(() => "crdDeleted"));
    for (const id of ids) {
      assert(
        world.lines.some((l) => l.level === "warn" && l.fields.providerId === id),
        `${id} is not logged`,
      );
      assert(world.events.some((e) => e.reason === "Retained" && e.note.includes(id)), `${id} has no Event`);
    }
    assertWithin(world, { writes: 110, calls: 500, mutations: 40 });
  }));

Deno.test("deleting the CRD retains databases that are being created or updated", () =>
  withOperator({ provisionMs: 20_000, modifyMs: 20_000, latencyMs: 100 }, async (world) => {
    await provision(world, "changed");
    world.cluster.create("default", "provisioning");
    await world.run(2_000);
    world.cluster.edit("default", "changed", { sizeGb: 60 });
    world.cloud.faults.loseResponse("create");
    world.cluster.create("default", "lost");
    await world.run(150);
    world.cluster.create("default", "creating");
    await world.run(60);
    world.cluster.crd = "terminating";
    for (const { metadata } of world.cluster.all()) world.cluster.delete("default", metadata.name);
    await world.waitFor(() => world.cluster.all().length === 0, 120_000);
    await world.run(60_000);
    assertEquals(world.cloud.ledger.calls({ verb: "delete" }), []);
    assertEquals(world.cloud.databases().length, 4);
    for (const d of world.cloud.databases()) assertEquals(d.tags[TAG.retained], d.tags[TAG.uid], d.name);
  }));

Deno.test("deletion waits while the CRD cannot be read", () =>
  withOrders({}, async (world) => {
    world.refuse("crdState", new KubeError("forbidden", "access denied by RBAC", { status: 403 }));
    world.cluster.delete("default", "orders");
    await world.run(600_000);
    assertEquals(world.cloud.ledger.calls({ verb: "delete" }), []);
    assertStringIncludes(world.message("orders"), "access denied by RBAC");
    world.cluster.fault = () => {};
    await world.gone("orders", 60_000);
    await assertNothingLeft(world);
    assertWithin(world, { writes: 24, calls: 120, mutations: 2 });
  }));

Deno.test("Retain tags the database, reports its ID and removes the finalizer", async () => {
  for (const policy of ["before", "after"] as const) {
    await withOrders({ spec: policy === "before" ? { deletionPolicy: "Retain" } : {} }, async (world) => {
      const { metadata, status } = world.get("orders")!;
      if (policy === "after") world.cluster.edit("default", "orders", { deletionPolicy: "Retain" });
      await world.delete("orders", 10_000);
      const [database] = world.cloud.databases();
      assertEquals(database?.state, "Available");
      assertEquals(database?.tags[TAG.retained], metadata.uid);
      assert(world.events.some((e) => e.reason === "Retained" && e.note.includes(status!.providerId!)));
      assert(world.lines.some((l) => l.level === "warn" && l.fields.providerId === status!.providerId));
      await world.run(1_200_000);
      assertEquals(world.cloud.ledger.calls({ verb: "delete" }), []);
      assertEquals(
        world.lines.filter((l) => l.level === "error"),
        [],
        "a retained database is not an orphan",
      );
    });
  }
});

Deno.test("Retain waits for a create with a lost response and tags the resulting database", async () => {
  for (const clientTokens of [true, false]) {
    for (const effect of ["none", "done", "late"] as const) {
      await withOperator({ clientTokens, readLagMs: 5_000 }, async (world) => {
        await world.run(60_000);
        world.cloud.faults.add({ verbs: ["create"], times: 1, fault: { response: "lost", effect } });
        world.cluster.create("default", "orders", { deletionPolicy: "Retain" });
        await world.run(100);
        const { uid } = world.get("orders")!.metadata;
        await world.delete("orders", 60_000);
        await world.run(60_000);
        assertEquals(
          world.cloud.databases().map((d) => [d.state, d.tags[TAG.retained]]),
          effect === "none" ? [] : [["Available", uid]],
        );
        assertWithin(world, { writes: 10, calls: 70, mutations: 8 });
      });
    }
  }
});

Deno.test("the abandon annotation removes the finalizer immediately in any state", async () => {
  for (const state of ["creating", "available", "deleting", "cloud down", "paused", "never read"] as const) {
    await withOperator({ deleteMs: 600_000 }, async (world, first) => {
      world.cluster.create("default", "orders");
      if (state === "creating") await world.run(1_000);
      else await world.available("orders");
      if (state === "paused") world.cluster.edit("default", "orders", { paused: true });
      if (state === "deleting") {
        world.cluster.delete("default", "orders");
        await world.run(10_000);
      }
      if (state === "cloud down" || state === "never read") world.cloud.faults.outage(API_ERRORS.unavailable);
      if (state === "never read") {
        first.restart();
        await world.run(5_000);
      }
      const mark = world.cloud.ledger.mark();
      world.abandon("orders");
      await world.delete("orders", 1_000);
      assertEquals(world.cloud.ledger.mutatingCalls(mark), [], state);
      assertEquals(world.cloud.databases().length, 1, state);
      assert(world.events.some((e) => e.reason === "Abandoned" && e.type === "Warning"));
    });
  }
});

Deno.test("an abandon annotation with the wrong UID is ignored", () =>
  withOperator({}, async (world) => {
    world.cluster.create("default", "orders", {}, {
      annotations: { [ANNOTATION.abandon]: "of-the-last-orders" },
    });
    await world.available("orders");
    await world.delete("orders");
    await assertNothingLeft(world);
  }));

Deno.test("a finalizer removal with a lost response is not reported as a forced removal", async () => {
  for (const blindMs of [0, 5_000]) {
    await withOrders({ spec: { deletionPolicy: "Retain" } }, async (world) => {
      const id = world.get("orders")!.status!.providerId!;
      let lost = 0;
      world.cluster.fault = ({ verb, phase }) => {
        if (verb === "patch" && phase === "after") lost ||= world.clock.monotonic();
        const blind = lost > 0 && verb !== "watch" && world.clock.monotonic() <= lost + blindMs;
        if (blind && (verb === "patch" || blindMs > 0)) throw new KubeError("network", "connection reset");
      };
      world.cluster.delete("default", "orders");
      await world.run(60_000);
      assertEquals(world.get("orders"), undefined);
      assert(lost > 0);
      assertEquals(world.lines.filter((l) => l.level === "error"), []);
      assert(world.lines.some((l) => l.level === "warn" && l.fields.providerId === id));
      if (blindMs === 0) assert(world.events.some((e) => e.reason === "Retained" && e.note.includes(id)));
    });
  }
});

Deno.test("the Retained Event distinguishes a database that the provider is already deleting", () =>
  withOrders({ deleteMs: 600_000, spec: { deletionPolicy: "Retain" } }, async (world) => {
    await provision(world, "healthy", { deletionPolicy: "Retain" });
    world.cloud.edit(databaseOf(world, "orders").id, { state: "Deleting" });
    const notes = new Set<string>();
    for (const name of ["orders", "healthy"]) {
      const { id } = databaseOf(world, name);
      await world.delete(name);
      notes.add(world.events.findLast((e) => e.reason === "Retained")!.note.replaceAll(id, ""));
    }
    assertEquals(world.events.filter((e) => e.reason === "Retained").length, 2);
    assertEquals(notes.size, 2);
  }));

Deno.test("a resource with the Retain policy is finalized if its database is missing", () =>
  withOperator({ operator: { missingGraceMs: 0 } }, async (world) => {
    const names = await fleet(world, 5, { deletionPolicy: "Retain" });
    world.cloud.remove(databaseOf(world, names[0]!).id);
    await world.delete(names[0]!, POLL_INTERVAL);
  }));

Deno.test("a recreated namespace is told of the setting that it needs, and cannot adopt without it", () =>
  withOrders({ spec: { deletionPolicy: "Retain" } }, async (world) => {
    await world.delete("orders");
    world.kube.recreateNamespace("default");
    world.cluster.create("default", "orders");
    await world.reaches("orders", "Synced", "False/DatabaseExists");
    assertStringIncludes(world.message("orders"), "namespaceMatch");
    world.cluster.edit("default", "orders", { providerId: world.cloud.databases()[0]!.id });
    await world.reaches("orders", "Synced", "False/Conflict");
  }));
