/**
 * The promises of the article "Idempotent K8s Operator Reconcilers with Finalizers and Caching".
 *
 * Each test runs the whole operator in a `world`, which has a mock cluster, a mock cloud and a virtual clock. So
 * `world.run(MINUTE)` returns almost at once. `withOperator` starts the operator, and `withOrders` also provisions the
 * resource `orders`. To write your first test, copy one of these to the folder of your feature.
 *
 * @module
 */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { FINALIZER } from "../../src/api/constants.ts";
import { KubeError } from "../../src/kube/port.ts";
import { API_ERRORS } from "../../src/providers/simulated/faults.ts";
import { assertWithin } from "../support/call_budget.ts";
import { databaseOf, fleet, MINUTE, POLL_INTERVAL, SECOND, withOrders } from "../support/fleet.ts";
import { assertNothingLeft } from "../support/lifecycle.ts";
import { withOperator } from "../support/world.ts";

Deno.test("article: idempotency: a failed status update after the create leads to no second database", () =>
  // Without client tokens, this cloud answers a repeated request with a second database.
  withOperator({ clientTokens: false }, async (world, operator) => {
    world.refuse("patchStatus", new KubeError("server", "etcd is unavailable"));
    world.cluster.create("default", "orders", { engine: "postgres", version: "14.2", sizeGb: 20 });
    await world.waitFor(() => world.cloud.databases().length === 1);
    assertEquals(world.get("orders")?.status?.providerId, undefined);

    // The new process has never seen the database's ID, so it must find the database by its tags.
    operator.restart();
    world.cluster.fault = () => {}; // The API server works again.
    await world.available("orders");

    assertEquals(world.cloud.databases(), [databaseOf(world, "orders")]);
  }));

Deno.test("article: idempotency: an actor that crashes after the create is restarted, and creates no second database", () =>
  withOperator({ clientTokens: false }, async (world, { operator: { supervisor } }) => {
    world.waive("operator-bug", "The test crashes an actor");
    world.refuse("patchStatus", new KubeError("server", "etcd is unavailable"));
    const { uid } = world.cluster.create("default", "orders").metadata;
    await world.waitFor(() => world.cloud.databases().length === 1);

    assert(supervisor.runner(uid)!.crash(new Error("A planted bug")));
    assertEquals(world.get("orders")?.status?.providerId, undefined);
    world.cluster.fault = () => {};
    await world.available("orders");

    assertEquals(world.cloud.databases(), [databaseOf(world, "orders")]);
  }));

Deno.test("article: idempotency: a new size and version converge with one update, which is not repeated", () =>
  withOrders({ spec: { version: "14.2", sizeGb: 20 } }, async (world, operator) => {
    const start = world.cloud.ledger.mark();

    world.cluster.edit("default", "orders", { version: "14.3", sizeGb: 50 });
    await world.run(POLL_INTERVAL);
    operator.restart();
    await world.run(POLL_INTERVAL);

    const { version, sizeGb } = databaseOf(world, "orders");
    assertEquals({ version, sizeGb }, { version: "14.3", sizeGb: 50 });
    assertEquals(world.cloud.ledger.mutatingCalls(start).length, 1);
  }));

Deno.test("article: finalizers: a resource that is deleted while the operator is down leaves no orphan", () =>
  withOrders({}, async (world, operator) => {
    operator.crash();
    world.cluster.delete("default", "orders");
    assertEquals(world.get("orders")?.metadata.finalizers, [FINALIZER]);

    world.start();
    await world.gone("orders");

    assertEquals(world.cloud.databases(), []);
  }));

Deno.test("article: finalizers: a failed cleanup keeps the finalizer, and is retried", () =>
  withOrders({ deleteMs: 5 * SECOND }, async (world) => {
    const failures = 5;
    world.cloud.faults.refuse("delete", API_ERRORS.internalError, failures);

    world.cluster.delete("default", "orders");
    await world.run(3 * SECOND);
    assertEquals(world.get("orders")?.metadata.finalizers, [FINALIZER]);
    assertEquals(world.condition("orders", "Synced"), "False/DeleteFailed");
    assertStringIncludes(world.message("orders"), "InternalError");

    await world.gone("orders", 200 * SECOND);
    assertEquals(world.cloud.ledger.calls({ verb: "delete" }).length, failures + 1);
    await assertNothingLeft(world);
    assertWithin(world, { writes: 16, calls: 80, mutations: 7 });
  }));

Deno.test("article: caching: stable resources make no API calls of their own", () =>
  withOperator({}, async (world) => {
    await fleet(world, ["orders", "billing", "catalog"]);
    await world.run(MINUTE);
    const since = world.cloud.ledger.mark();

    // Even this harmless edit starts a reconcile, which compares the spec with the cached database.
    world.cluster.edit("default", "orders", { paused: false });
    await world.run(POLL_INTERVAL);

    assertEquals(world.get("orders")?.status?.observedGeneration, 2);
    // One list has refreshed all three caches. `info` checks the cloud account, however many resources there are.
    const verbs = world.cloud.ledger.calls({ since }).map(({ verb }) => verb);
    assertEquals(verbs.filter((verb) => verb !== "info"), ["list"]);
  }));

Deno.test("article: caching: drift from the cloud console is repaired once the cache is refreshed", () =>
  withOrders({ spec: { sizeGb: 20 } }, async (world) => {
    world.cloud.edit(databaseOf(world, "orders").id, { sizeGb: 10 });
    await world.run(MINUTE);
    assertEquals(databaseOf(world, "orders").sizeGb, 10);

    await world.run(POLL_INTERVAL);
    assertEquals(databaseOf(world, "orders").sizeGb, 20);
  }));
