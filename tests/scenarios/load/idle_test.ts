/**
 * Resources that are in sync cause no writes, and their actors hibernate (stop until something changes).
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import type { ActorRunner } from "../../../src/actor/runner.ts";
import { ANNOTATION, FINALIZER, TAG } from "../../../src/api/constants.ts";
import type { ExternalDatabaseSpec } from "../../../src/api/schema.ts";
import type { Operator } from "../../../src/controller/manager.ts";
import { KubeError } from "../../../src/kube/port.ts";
import { API_ERRORS } from "../../../src/providers/simulated/faults.ts";
import {
  assertQuiet,
  databaseOf,
  MINUTE,
  POLL_INTERVAL,
  provision,
  updates,
  withOrders,
} from "../../support/fleet.ts";
import { sample } from "../../support/sample.ts";
import { inWorld, type World } from "../../support/world.ts";

const TWENTY_POLLS = 20 * POLL_INTERVAL;

/** Edits of optional spec fields. None of these edits changes more of the database than its tags. */
const OPTIONAL: Readonly<Record<string, (id: string) => Partial<ExternalDatabaseSpec>>> = {
  deletionPolicy: () => ({ deletionPolicy: "Retain" }),
  driftPolicy: () => ({ driftPolicy: "Report" }),
  onMissing: () => ({ onMissing: "Report" }),
  "a short pollInterval": () => ({ pollInterval: "10s" }),
  "a long pollInterval": () => ({ pollInterval: "24h" }),
  providerId: (id) => ({ providerId: id }),
  "paused: false": () => ({ paused: false }),
};

for (const [field, value] of sample(Object.entries(OPTIONAL))) {
  Deno.test(`setting or unsetting ${field} causes exactly one write`, () =>
    withOrders({}, async (world) => {
      const change = value(databaseOf(world, "orders").id);
      const unset = Object.fromEntries(Object.keys(change).map((key) => [key, undefined]));
      for (const [label, spec] of [["set", change], ["unset", unset]] as const) {
        const writes = world.cluster.writes.length;
        const generation = world.cluster.edit("default", "orders", spec).metadata.generation;
        await world.waitFor(() => world.get("orders")?.status?.observedGeneration === generation, 5_000);
        await world.run(1_000);
        assertEquals(world.cluster.writes.length, writes + 1, `${label}: one write for the generation`);
        await assertQuiet(world, TWENTY_POLLS, label);
        assertEquals(world.condition("orders", "Synced"), "True/Available");
      }
      const tagged = ["deletionPolicy", "driftPolicy", "onMissing"].includes(field)
        ? [Object.entries(change).flat().join("="), null]
        : [];
      assertEquals(
        updates(world),
        tagged.map((value) => JSON.stringify({ tags: { [TAG.policies]: value } })),
      );
    }));
}

Deno.test("a resource is idle while paused and after it is resumed", () =>
  withOrders({}, async (world) => {
    world.cluster.edit("default", "orders", { paused: true });
    await world.reaches("orders", "Synced", "False/Paused");
    assertEquals(world.condition("orders", "Ready"), "True/Available");
    assertEquals(world.get("orders")?.status?.conditions?.map(({ type }) => type), ["Ready", "Synced"]);
    await assertQuiet(world, TWENTY_POLLS, "paused");
    world.cluster.edit("default", "orders", { paused: undefined });
    await world.available("orders");
    await assertQuiet(world, TWENTY_POLLS, "released");
  }));

function runnerOf(operator: Operator, name: string): ActorRunner {
  for (const runner of operator.supervisor.runners) {
    if (runner.object.metadata.name === name) return runner;
  }
  throw new Error(`${name} has no runner`);
}

/** Provisions `orders` and waits until its actor hibernates. */
async function hibernated(world: World, spec: Partial<ExternalDatabaseSpec> = {}) {
  const { operator } = world.start({ missingGraceMs: 0 });
  await provision(world, "orders", spec);
  const runner = runnerOf(operator, "orders");
  await world.waitFor(() => runner.hibernating, 15_000, 1_000);
  return { operator, runner };
}

Deno.test("an idle actor hibernates and is not woken by polls", () =>
  inWorld({}, async (world) => {
    const { runner } = await hibernated(world);
    const { resourceVersion } = world.get("orders")!.metadata;
    const mark = world.cloud.ledger.mark();
    for (let n = 0; n < 20; n++) {
      await world.run(POLL_INTERVAL);
      assert(runner.hibernating, `period ${n}`);
    }
    assertEquals(
      world.cloud.ledger.calls({ since: mark }).filter((c) => c.verb !== "list" && c.verb !== "info"),
      [],
    );
    assertEquals(world.get("orders")?.metadata.resourceVersion, resourceVersion);
    assertEquals(runner.state, "Available");
    assertEquals(runner.snapshot, undefined);
  }));

Deno.test("slowly growing usage does not wake an idle actor", () =>
  inWorld({}, async (world) => {
    const { runner } = await hibernated(world);
    const id = world.get("orders")!.status!.providerId!;
    world.cloud.edit(id, { usedGb: 10 });
    await world.run(2 * POLL_INTERVAL);
    world.cloud.edit(id, { usedGb: 10.5 });
    for (let second = 0; second < 1.1 * POLL_INTERVAL / 1_000; second += 2) {
      await world.run(2_000);
      assert(runner.hibernating);
    }
  }));

/** Changes that must wake an idle actor, each with its expected result and a time limit in milliseconds. */
const WAKE_TRIGGERS: Readonly<
  Record<string, readonly [(world: World) => void, (world: World) => boolean, number]>
> = {
  "an edit that needs no update": [
    (w) => w.cluster.edit("default", "orders", { driftPolicy: "Repair" }),
    (w) => w.get("orders")?.status?.observedGeneration === 2,
    2_000,
  ],
  "a reconcile request": [
    (w) => w.cluster.annotate("default", "orders", { [ANNOTATION.reconcile]: "1" }),
    (w) => w.get("orders")?.status?.lastHandledReconcile === "1",
    2_000,
  ],
  "a stripped finalizer": [
    (w) => w.cluster.meta("default", "orders", { finalizers: [] }),
    (w) => w.get("orders")?.metadata.finalizers?.[0] === FINALIZER,
    2_000,
  ],
  "a wiped status": [
    (w) => w.cluster.setStatus("default", "orders", {}),
    (w) => w.condition("orders", "Synced") === "True/Available",
    20_000,
  ],
  "drift": [
    (w) => void w.cloud.edit(databaseOf(w, "orders").id, { sizeGb: 10 }),
    (w) => databaseOf(w, "orders").sizeGb === 20,
    1.2 * POLL_INTERVAL,
  ],
  "a changed endpoint": [
    (w) => void w.cloud.edit(databaseOf(w, "orders").id, { endpoint: "other:5432" }),
    (w) => w.get("orders")?.status?.endpoint === "other:5432",
    1.2 * POLL_INTERVAL,
  ],
  "a missing database": [
    (w) => w.cloud.remove(databaseOf(w, "orders").id),
    (w) => w.get("orders")?.status?.incarnation === 2 && w.condition("orders", "Ready") === "True/Available",
    1.5 * POLL_INTERVAL,
  ],
  "an outage": [
    (w) => void w.cloud.faults.outage(API_ERRORS.forbidden),
    (w) => w.condition("orders", "Synced") === "Unknown/Unauthorized",
    1.5 * POLL_INTERVAL,
  ],
  "a long outage": [
    (w) => void w.cloud.faults.outage(API_ERRORS.forbidden),
    (w) => w.condition("orders", "Ready") === "Unknown/ProviderUnavailable",
    3.5 * POLL_INTERVAL,
  ],
  "an account change": [
    (w) => w.cloud.configure({ account: "another" }),
    (w) => w.condition("orders", "Synced") === "False/Conflict",
    2 * MINUTE,
  ],
  "a copy of its database": [
    (w) => void w.clone(databaseOf(w, "orders").id),
    (w) =>
      w.get("orders")?.status?.observed?.related?.length === 1 &&
      w.condition("orders", "Synced") === "True/Available",
    1.2 * POLL_INTERVAL,
  ],
};

for (const [what, [wake, acted, withinMs]] of sample(Object.entries(WAKE_TRIGGERS))) {
  Deno.test(`a hibernating actor reacts to ${what}`, () =>
    inWorld({}, async (world) => {
      await hibernated(world);
      wake(world);
      await world.waitFor(() => acted(world), withinMs);
      assertEquals(world.logged("ActorCrashed"), []);
    }));
}

Deno.test("labels and unrelated annotations do not wake an actor, but an edit does", () =>
  inWorld({}, async (world) => {
    const { runner } = await hibernated(world);
    world.cluster.meta("default", "orders", { labels: { team: "a" } });
    world.cluster.annotate("default", "orders", { "example.com/note": "x" });
    await world.run(MINUTE);
    assert(runner.hibernating);
    world.cluster.edit("default", "orders", { sizeGb: 50 });
    await world.waitFor(() => databaseOf(world, "orders").sizeGb === 50, 5_000);
    assertEquals(world.get("orders")?.metadata.labels, { team: "a" });
  }));

const HIBERNATION_BLOCKERS: Readonly<Record<string, (world: World) => void>> = {
  "a custom poll interval": (w) => w.cluster.edit("default", "orders", { pollInterval: "1m" }),
  "a pause": (w) => w.cluster.edit("default", "orders", { paused: true }),
  "reported drift": (w) => w.cluster.edit("default", "orders", { driftPolicy: "Report", sizeGb: 50 }),
  "an outage": (w) => void w.cloud.faults.outage(API_ERRORS.forbidden),
};

for (const [what, inject] of sample(Object.entries(HIBERNATION_BLOCKERS))) {
  Deno.test(`an actor does not hibernate with ${what}`, () =>
    withOrders({}, async (world, { operator }) => {
      inject(world);
      await world.run(1.2 * POLL_INTERVAL); // Only a poll reveals an outage.
      for (let n = 0; n < 60; n++) {
        await world.run(MINUTE);
        assert(!runnerOf(operator, "orders").hibernating, `asleep after ${n} minutes`);
      }
    }));
}

Deno.test("an actor does not hibernate while a status write is failing", () =>
  withOrders({}, async (world, { operator }) => {
    let rejected = false;
    world.cluster.fault = ({ verb, phase }) => {
      if (verb !== "patchStatus" || phase !== "before") return;
      rejected = true;
      throw new KubeError("unavailable", "service unavailable", { status: 503 });
    };
    world.cloud.edit(databaseOf(world, "orders").id, { endpoint: "other:5432" });
    await world.waitFor(() => rejected, 2 * POLL_INTERVAL);
    for (let n = 0; n < 1_200; n++) {
      await world.run(100);
      assert(!runnerOf(operator, "orders").hibernate(0), `asleep after ${n * 100} ms`);
    }
    world.cluster.fault = () => {};
    await world.waitFor(() => world.get("orders")?.status?.endpoint === "other:5432", MINUTE);
  }));

Deno.test("deleting a hibernating resource finishes promptly despite read lag", () =>
  inWorld({ readLagMs: 60_000, effectBoundMs: 60_000 }, async (world) => {
    await hibernated(world);
    await world.delete("orders", 20_000);
    assertEquals(world.cloud.databases(), []);
  }));

Deno.test("a hibernating actor reports that polls have stalled", () =>
  withOrders({ operator: { pollIntervalMs: MINUTE / 2 } }, async (world, { operator }) => {
    await world.run(5 * MINUTE);
    assert(runnerOf(operator, "orders").hibernating);
    // This 429 makes the operator pause all provider calls for five minutes. It must report the outage
    // although it receives no further errors.
    world.cloud.faults.refuse("list", { ...API_ERRORS.throttled, retryAfterSeconds: 600 });
    const writes = world.cluster.writes.length;
    await world.reaches("orders", "Ready", "Unknown/ProviderUnavailable", 2 * MINUTE);
    assertEquals(world.condition("orders", "Synced"), "Unknown/ProviderUnavailable");
    assertEquals(world.cluster.writes.length, writes + 1);
    await world.reaches("orders", "Ready", "True/Available", 6 * MINUTE);
    assertEquals(world.condition("orders", "Synced"), "True/Available");
  }));

Deno.test("hibernation does not prevent recovery from ProviderUnavailable", () =>
  withOrders({ operator: { pollIntervalMs: MINUTE / 2, hibernateAfterMs: 100_000 } }, async (world) => {
    await provision(world, "payments", { pollInterval: "10s" });
    world.cluster.edit("default", "orders", { sizeGb: 30 }); // Restarts the actor's idle timer.
    await world.waitFor(() => databaseOf(world, "orders").sizeGb === 30);
    await world.available("orders");
    // This 429 makes the operator pause all provider calls for five minutes. It must report the outage
    // although it receives no further errors.
    world.cloud.faults.refuse("get", { ...API_ERRORS.throttled, retryAfterSeconds: 600 });
    await world.reaches("orders", "Ready", "Unknown/ProviderUnavailable", 20 * MINUTE);
    await world.reaches("orders", "Ready", "True/Available", 10 * MINUTE);
  }));

Deno.test("a restart lists the cloud once, even if the API server is slower", () =>
  withOrders({}, async (world, first) => {
    first.crash();
    const since = world.cloud.ledger.mark();
    world.cluster.latencyMs = 3_000;
    world.start();
    await world.run(30_000);
    assertEquals(world.cloud.ledger.calls({ verb: "list", since }).length, 1);
  }));
