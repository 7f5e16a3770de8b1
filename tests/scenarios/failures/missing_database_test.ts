/**
 * A missing database is recreated only after its absence is confirmed. If many go missing together (a mass
 * absence), the circuit breaker blocks recreation and finalizer removal.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { ANNOTATION, FINALIZER, TAG } from "../../../src/api/constants.ts";
import { API_ERRORS } from "../../../src/providers/simulated/faults.ts";
import { sleep } from "../../../src/util/wait.ts";
import {
  assertQuiet,
  databaseOf,
  fleet,
  MINUTE,
  moveDatabasesAway,
  POLL_INTERVAL,
  withOrders,
} from "../../support/fleet.ts";
import { LONG } from "../../support/long.ts";
import { sample, STRIDE } from "../../support/sample.ts";
import { inWorld, withOperator, type World } from "../../support/world.ts";

/**
 * Hides all databases from lists and, if `byId` is set, from reads. Returns a function that restores them.
 */
function hideDatabases(world: World, byId: boolean): () => void {
  const tags = new Map(world.cloud.databases().map(({ id, tags }) => [id, { ...tags }]));
  for (const id of tags.keys()) world.cloud.edit(id, { tags: {} });
  const moveBack = byId ? moveDatabasesAway(world) : undefined;
  return () => {
    moveBack?.();
    for (const [id, original] of tags) world.cloud.edit(id, { tags: original });
  };
}

/** Faults that make an account look empty. Each returns a function that ends the fault. */
const EMPTY_ACCOUNT_FAULTS: Readonly<Record<string, (world: World) => () => void>> = {
  "404 for every database": (world) =>
    world.cloud.faults.add({ verbs: ["get", "modify", "delete"], fault: { response: API_ERRORS.notFound } }),
  "404 for every database while lists fail": (world) => {
    world.cloud.faults.add({ verbs: ["get"], fault: { response: API_ERRORS.notFound } });
    // Make each search by UID tag find nothing, and fail the list of all databases. The operator then
    // discovers the missing databases only one at a time.
    const unhide = hideDatabases(world, false);
    for (const { metadata: { uid } } of world.cluster.all()) {
      world.cloud.faults.add({ verbs: ["list"], uid, fault: {} });
    }
    world.cloud.faults.add({ verbs: ["list"], fault: { response: API_ERRORS.unavailable } });
    return () => {
      world.cloud.faults.clear();
      unhide();
    };
  },
  "an empty list": (world) => hideDatabases(world, false),
  "an empty account under the same name": (world) => hideDatabases(world, true),
};

for (const [label, inject] of Object.entries(EMPTY_ACCOUNT_FAULTS)) {
  // If only lists are empty, the operator still finds each database by ID and does not consider it missing.
  const absent = label !== "an empty list";
  Deno.test(`nothing is recreated and no finalizer is removed while the provider returns ${label}`, () =>
    inWorld({}, async (world) => {
      const size = LONG ? 30 : 8;
      world.start();
      const names = await fleet(world, size);
      const [mark, from] = [world.cloud.ledger.mark(), world.clock.monotonic()];
      const endFault = inject(world);
      // Make three resources read their own database now, before the next poll lists all databases.
      world.cluster.edit("default", names[0]!, { pollInterval: "10s" });
      world.cluster.edit("default", names[1]!, { sizeGb: 50 });
      world.cluster.annotate("default", names[2]!, { [ANNOTATION.reconcile]: "1" });
      await world.run(POLL_INTERVAL + 60_000);
      world.cluster.delete("default", names[3]!);
      await world.run(LONG ? 4 * POLL_INTERVAL : POLL_INTERVAL + MINUTE);
      assertEquals(world.cloud.ledger.effects({ by: "api", since: mark }), []);
      const calls = world.cloud.ledger.calls({ since: mark }).length;
      assert(calls < (world.clock.monotonic() - from) / 500, `${calls} calls are more than two per second`);
      assertEquals(world.cluster.all().length, size);
      for (const { metadata } of world.cluster.all()) assertEquals(metadata.finalizers, [FINALIZER]);
      if (absent) {
        const alerts = world.logged("CircuitBreakerOpened");
        assert(alerts.length <= 1, `${alerts.length} alerts`);
        if (!label.startsWith("404")) {
          for (const name of names) assertEquals(world.condition(name, "Synced"), "False/MassAbsence");
        }
      }
      endFault();
      await world.gone(names[3]!, 3 * POLL_INTERVAL);
      const rest = names.filter((n) => n !== names[3]);
      await world.reaches(rest, "Synced", "True/Available", 3 * POLL_INTERVAL);
      assertEquals(world.cloud.ledger.createEffects().length, size);
      assertEquals(world.cloud.get(world.get(names[1]!)!.status!.providerId!)?.sizeGb, 50);
      world.assertSafe();
    }));
}

const TIMINGS = [[0, 0], [2 * POLL_INTERVAL, 0], [0, 2]] as const;

for (const deletionPolicy of ["Delete", "Retain"] as const) {
  Deno.test(`resources with policy ${deletionPolicy} keep their finalizers while the account looks empty`, async () => {
    for (const [before, restarts] of sample(TIMINGS, deletionPolicy)) {
      await inWorld({}, async (world) => {
        let process = world.start();
        const names = await fleet(world, 20, { deletionPolicy });
        const endFault = hideDatabases(world, true);
        await world.run(before);
        for (const name of names) world.cluster.delete("default", name);
        for (let n = 0; n < restarts; n++) {
          process = process.restart();
          await world.run(2 * POLL_INTERVAL);
        }
        await world.run(3 * POLL_INTERVAL);
        assertEquals(world.cluster.all().length, 20, `deleted ${before} ms after the account went empty`);
        for (const name of names) assertEquals(world.condition(name, "Synced"), "False/MassAbsence");
        endFault();
        await world.waitFor(() => world.cluster.all().length === 0, 3 * POLL_INTERVAL);
        const left = world.cloud.databases();
        assertEquals(left.length, deletionPolicy === "Retain" ? 20 : 0);
        assert(left.every((d) => d.tags[TAG.retained] !== undefined), "retained databases must be tagged");
      });
    }
  });
}

Deno.test("deletions that the operator requested before a crash do not count as a mass absence", async () => {
  for (let at = 0; at < 4_000; at += LONG ? 100 : 400 * STRIDE) {
    await inWorld({ latencyMs: 100 }, async (world) => {
      world.cluster.latencyMs = 20;
      const first = world.start();
      const names = await fleet(world, LONG ? 12 : 6);
      for (const name of names) world.cluster.delete("default", name);
      await world.run(at);
      first.crash();
      await world.run(10_000); // The provider finishes the deletions.
      world.start();
      await world.waitFor(() => world.cluster.all().length === 0, POLL_INTERVAL);
      assertEquals(world.cloud.databases(), []);
    });
  }
});

Deno.test("the confirmation annotation releases one resource at a time from a mass absence", () =>
  withOperator({ operator: { missingGraceMs: 0 } }, async (world) => {
    const names = await fleet(world, 10);
    for (const record of world.cloud.databases()) world.cloud.remove(record.id);
    await world.reaches(names, "Synced", "False/MassAbsence", 2 * POLL_INTERVAL);
    world.cluster.annotate("default", names[0]!, { [ANNOTATION.confirmAbsence]: "yes" });
    await world.available(names[0]!);
    world.cluster.annotate("default", names[1]!, { [ANNOTATION.confirmAbsence]: "yes" });
    await world.delete(names[1]!);
    assertEquals(world.cloud.ledger.createEffects().length, 11, "only the confirmed database is recreated");
    for (const name of names.slice(2)) assertEquals(world.condition(name, "Synced"), "False/MassAbsence");
    assertEquals(world.get(names[0]!)?.status?.internal?.lastHandledConfirmation, "yes");
    for (const name of names.slice(2)) {
      world.cluster.annotate("default", name, { [ANNOTATION.confirmAbsence]: "yes" });
    }
    await world.available(names[0]!, ...names.slice(2));
    world.assertSafe();
    await assertQuiet(world, 3 * POLL_INTERVAL);
  }));

Deno.test("a few missing databases are recreated, but many are not, even after a restart", () =>
  withOperator({}, async (world, first) => {
    const names = await fleet(world, 20);
    for (const name of names.slice(0, 3)) world.cloud.remove(databaseOf(world, name).id);
    await world.waitFor(() => world.cloud.ledger.createEffects().length === 23, 2 * POLL_INTERVAL + 30_000);
    await world.available(...names);
    await world.run(2 * POLL_INTERVAL);
    for (const name of names.slice(0, 8)) world.cloud.remove(databaseOf(world, name).id);
    await world.reaches(names[0]!, "Synced", "False/MassAbsence", 2 * POLL_INTERVAL);
    first.restart();
    await world.run(3 * POLL_INTERVAL);
    assertEquals(world.cloud.ledger.createEffects().length, 23);
    assertEquals(world.condition(names[7]!, "Synced"), "False/MassAbsence");
    assertEquals(world.condition(names[8]!, "Synced"), "True/Available");
  }));

Deno.test("in a large fleet, all missing databases are counted before any is recreated", () =>
  inWorld({ latencyMs: 5 }, async (world) => {
    // The operator processes poll results in batches of 500. Use enough databases to need more than one
    // batch.
    const size = LONG ? 1_200 : 520;
    world.start({ concurrency: 256 });
    const names = await fleet(world, size);
    const gone = names.filter((_, i) => i % 10 === 9);
    for (const name of gone) world.cloud.remove(databaseOf(world, name).id);
    await world.run(2.5 * POLL_INTERVAL);
    assertEquals(world.cloud.ledger.createEffects().length, size);
    for (const name of gone) assertEquals(world.condition(name, "Synced"), "False/MassAbsence");
    assertEquals(world.condition(names[0]!, "Synced"), "True/Available");
  }));

Deno.test("a confirmation given after a mass absence ended does not apply to the next one", () =>
  withOperator({}, async (world) => {
    const names = await fleet(world, 30);
    const [name = ""] = names;
    world.cluster.edit("default", name, { driftPolicy: "Report", sizeGb: 50 });
    await world.reaches(name, "Synced", "False/DriftReported");
    const held = () => names.every((n) => world.condition(n, "Synced") === "False/MassAbsence");
    const back = hideDatabases(world, true);
    await world.waitFor(held, 5 * POLL_INTERVAL, 1_000);
    back();
    await world.reaches(name, "Synced", "False/DriftReported", 5 * POLL_INTERVAL, 1_000);
    world.cluster.annotate("default", name, { [ANNOTATION.confirmAbsence]: "yes" });
    await world.run(2 * POLL_INTERVAL);
    hideDatabases(world, true);
    await world.run(5 * POLL_INTERVAL);
    assertEquals(world.cloud.ledger.createEffects().length, names.length);
    assert(held());
  }));

Deno.test("a database that recovered from failed provisioning is not replaced during a mass absence", () =>
  withOperator({ provisionMs: 500 }, async (world) => {
    const names = await fleet(world, 10);
    world.cloud.settings.provisionFailures = 1;
    // The delete request has no effect and its response is lost.
    world.cloud.faults.add({ verbs: ["delete"], times: 1, fault: { response: "lost", effect: "none" } });
    world.cluster.create("default", "orders");
    await world.waitFor(() => world.cloud.ledger.calls({ verb: "delete" }).length > 0, 60_000, 10);
    world.cloud.settings.provisionFailures = 0;
    const id = world.get("orders")!.status!.providerId!;
    world.cloud.edit(id, { state: "Available", endpoint: `${id}.db.example:5432` });
    await world.available("orders");
    await world.run(120_000); // Long enough that the lost delete can no longer take effect.
    assertEquals(world.condition("orders", "Synced"), "True/Available");
    // Temporarily hide every database in the account.
    const blind = world.cloud.faults.add({ verbs: ["get"], fault: { response: API_ERRORS.notFound } });
    const moveBack = moveDatabasesAway(world);
    await world.run(900_000);
    assertEquals(world.condition(names[0]!, "Synced"), "False/MassAbsence");
    blind();
    moveBack();
    await world.run(900_000);
    const others = names.map((name) => world.condition(name, "Synced"));
    assertEquals(new Set(others), new Set(["True/Available"]));
    assertEquals(world.get("orders")?.status?.providerId, id, world.describe());
    assertEquals(world.cloud.databases().length, 11);
  }));

Deno.test("a database that went missing earlier does not keep the circuit breaker open", () =>
  withOperator({ provisionMs: 500 }, async (world) => {
    world.cluster.create("default", "lost", { onMissing: "Report" });
    await fleet(world, Array.from({ length: 10 }, (_, n) => `db-${n}`));
    await world.available("lost");
    world.cloud.remove(world.get("lost")!.status!.providerId!);
    await world.run(2 * 3_600_000);
    assertEquals(world.condition("lost", "Synced"), "False/ExternalMissing");
    const moveBack = moveDatabasesAway(world);
    await world.run(900_000);
    assertEquals(world.condition("db-0", "Synced"), "False/MassAbsence");
    moveBack();
    await world.run(900_000);
    assertEquals(world.condition("db-0", "Synced"), "True/Available");
    world.cloud.remove(world.get("db-1")!.status!.providerId!);
    world.cluster.delete("default", "db-1");
    world.cloud.remove(world.get("db-2")!.status!.providerId!);
    await world.run(3_600_000);
    assertEquals([world.get("db-1"), world.condition("db-2", "Synced")], [undefined, "True/Available"]);
  }));

Deno.test("the circuit breaker closes when a relist shows that the affected resources are gone", () =>
  withOperator({}, async (world, { operator }) => {
    const { supervisor, reflector } = operator;
    const names = await fleet(world, 5);
    await world.run(120_000);
    for (const n of names) world.cloud.remove(world.get(n)!.status!.providerId!);
    operator.shorthand!.poller.requestPoll();
    await world.waitFor(() => operator.shorthand!.breaker.isOpen, 600_000);
    // Drop the deletion events, so that only the relist reveals the deletions.
    Object.assign(supervisor, { onGone: () => {} });
    for (const n of names) {
      world.abandon(n);
      world.cluster.delete("default", n);
    }
    await world.waitFor(() => names.every((n) => world.get(n) === undefined));
    await world.run(10_000);
    reflector.relist();
    await world.run(10_000);
    assertEquals([supervisor.size, operator.shorthand!.breaker.isOpen], [0, false]);
  }));

Deno.test("a resource that is force-removed during a read does not keep the circuit breaker open", () =>
  withOrders({ latencyMs: 1_000 }, async (world, { operator }) => {
    const { breaker: absences } = operator.shorthand!;
    const { metadata: { uid }, status } = world.get("orders")!;
    world.cloud.remove(status!.providerId!);
    const gets = () => world.cloud.ledger.calls({ verb: "get" }).length;
    const before = gets();
    world.cluster.delete("default", "orders");
    await world.waitFor(() => gets() > before, 10_000, 1);
    world.cluster.vanish("default", "orders");
    await world.run(60_000);
    assertEquals(operator.supervisor.runner(uid), undefined);
    // Open and then close the circuit breaker, by reporting four other databases as missing and then as
    // found.
    for (const other of ["a", "b", "c", "d"]) absences.recordMissing(other);
    assertEquals(absences.isOpen, true);
    for (const other of ["a", "b", "c", "d"]) absences.recordPresent(other);
    assertEquals([absences.isOpen, absences.blocked], [false, 0]);
  }));

Deno.test("after a restart, recreation waits for the consistency window", () =>
  withOrders({ readLagMs: 20_000, effectBoundMs: 30_000 }, async (world, first) => {
    await world.run(60_000);
    first.crash();
    world.cloud.remove(databaseOf(world, "orders").id);
    const from = world.clock.monotonic();
    world.start();
    await world.waitFor(() => world.cloud.ledger.createEffects().length === 2, 2 * POLL_INTERVAL);
    assert(world.clock.monotonic() - from >= 50_000, `after ${world.clock.monotonic() - from} ms`);
    await world.available("orders");
    world.assertSafe();
  }));

Deno.test("a database that the provider is deleting is reported, then replaced once it is gone", () =>
  withOrders({ operator: { missingGraceMs: 0 } }, async (world) => {
    const { id } = databaseOf(world, "orders");
    world.cloud.edit(id, { state: "Deleting" });
    await world.reaches("orders", "Ready", "False/ExternalMissing", 2 * POLL_INTERVAL);
    await world.run(POLL_INTERVAL);
    assertEquals(world.cloud.ledger.createEffects().length, 1, "the old database still exists");
    world.cloud.remove(id);
    await world.available("orders");
    assertEquals(world.cloud.ledger.createEffects().length, 2);
    world.assertSafe();
  }));

Deno.test("a missing database is recreated only after the grace period", () =>
  withOrders({ operator: { missingGraceMs: 20 * MINUTE } }, async (world) => {
    world.cloud.remove(databaseOf(world, "orders").id);
    await world.run(19 * MINUTE);
    assertEquals(world.cloud.databases().length, 0);
    await world.run(15 * MINUTE);
    assertEquals(world.cloud.databases().length, 1);
  }));

Deno.test("new databases that a lagging list omits do not count as a mass absence", () =>
  inWorld({ readLagMs: 20_000, provisionMs: 500, deleteMs: 500, latencyMs: 100 }, async (world) => {
    const first = world.start();
    await fleet(world, ["lost", "deleted"]);
    await world.run(60_000);
    await fleet(world, 8);
    const { providerId } = world.get("lost")!.status!;
    world.cloud.remove(providerId!);
    world.cluster.delete("default", "deleted");
    await world.waitFor(() => world.cloud.databases().length === 8, 5_000);
    first.crash(); // The restarted operator is unaware that the delete was sent.
    assert(world.get("deleted") !== undefined);
    world.start();
    await world.gone("deleted", 90_000);
    await world.waitFor(() =>
      world.condition("lost", "Synced") === "True/Available" &&
      world.get("lost")?.status?.providerId !== providerId, 400_000);
    world.assertSafe();
    assertEquals(world.cloud.ledger.createEffects().length, 11);
  }));

Deno.test("an account that briefly looks empty never causes a duplicate database", async () => {
  const more = LONG ? [500, 3_500, 5_000, 15_000, 30_000, 120_000] : [];
  for (const ms of sample([2_000, 8_000, 59_000, 61_000, ...more])) {
    for (const quick of [true, false]) {
      await inWorld({}, async (world) => {
        const size = LONG ? 12 : 6;
        world.start({ pollIntervalMs: 60_000 });
        const names = await fleet(world, size, quick ? { pollInterval: "10s" } : {});
        await world.run(59_000);
        const moveBack = moveDatabasesAway(world);
        for (const name of names.slice(0, 3)) {
          world.cluster.annotate("default", name, { [ANNOTATION.reconcile]: "1" });
        }
        world.cluster.delete("default", names[4]!);
        await world.run(ms);
        moveBack();
        await world.waitFor(
          () => names.every((n) => n === names[4] || world.condition(n, "Synced") === "True/Available"),
          3 * POLL_INTERVAL,
        );
        await world.gone(names[4]!, 3 * POLL_INTERVAL);
        await world.run(3 * MINUTE);
        assertEquals(world.cloud.ledger.createEffects().length, size, `empty for ${ms} ms`);
        assertEquals(world.cloud.databases().length, size - 1);
        world.assertSafe();
      });
    }
  }
});

Deno.test("pausing just as a lost database's ID is cleared prevents its replacement", () =>
  withOrders({}, async (world) => {
    world.cloud.remove(databaseOf(world, "orders").id);
    world.cluster.fault = async ({ verb, phase }) => {
      if (verb !== "patchStatus" || phase !== "after" || world.get("orders")?.status?.providerId) return;
      world.cluster.fault = () => {};
      world.cluster.edit("default", "orders", { paused: true });
      await sleep(world.clock, 100);
    };
    await world.run(6 * POLL_INTERVAL);
    assertEquals([world.condition("orders", "Synced"), world.cloud.databases()], ["False/Paused", []]);
  }));

Deno.test("replacing a missing database logs one warning, which names the lost database", () =>
  withOrders({}, async (world) => {
    const { id } = databaseOf(world, "orders");
    world.cloud.remove(id);
    await world.run(4 * POLL_INTERVAL);
    assert(databaseOf(world, "orders").id !== id);
    const warnings = world.lines.filter(({ level }) => level === "warn");
    assertEquals(warnings.length, 1);
    assertEquals(world.logged("DatabaseReplaced").map((line) => line["providerId"]), [id]);
  }));
