/**
 * Malformed resources and actor crashes affect only one resource.
 *
 * @module
 */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import type { ExternalDatabaseStatus } from "../../../src/api/schema.ts";
import { databaseOf, fleet, MINUTE, provision } from "../../support/fleet.ts";
import { assertCleanLifecycle } from "../../support/lifecycle.ts";
import { inWorld, withOperator, type World } from "../../support/world.ts";
import { backupTest } from "../backups/backup_rig.ts";

/** Specs that the current schema rejects but an older CRD could have stored. */
const INVALID_SPECS: Readonly<Record<string, unknown>> = {
  "a missing spec": undefined,
  "a null spec": null,
  "a spec that is a string": "postgres",
  "a version that is a number": { engine: "postgres", version: 14, sizeGb: 20 },
  "an engine that is a list": { engine: ["postgres"], version: "14.2", sizeGb: 20 },
  "a poll interval of ninety days": { engine: "postgres", version: "14.2", sizeGb: 20, pollInterval: "90d" },
  "a poll interval that is a number": { engine: "postgres", version: "14.2", sizeGb: 20, pollInterval: 5 },
  "a poll interval of zero": { engine: "postgres", version: "14.2", sizeGb: 20, pollInterval: "0s" },
};

for (const [label, spec] of Object.entries(INVALID_SPECS)) {
  Deno.test(`${label} is reported as invalid and does not block deletion`, () =>
    withOperator({}, async (world) => {
      await provision(world, "good");
      const id = await provision(world, "old");
      world.cluster.create("default", "new");
      for (const name of ["old", "new"]) world.cluster.replaceSpec("default", name, spec);
      const mark = world.cloud.ledger.mark();
      await world.run(10 * MINUTE);
      for (const name of ["old", "new"]) {
        assertEquals(world.condition(name, "Synced"), "False/InvalidSpec", name);
      }
      assertEquals(world.condition("old", "Ready"), "True/Available", "the database is still usable");
      assert(world.cloud.ledger.calls({ since: mark }).length < 30, "too many provider calls");
      assertEquals(world.logged("ActorCrashed"), []);
      assertEquals(world.condition("good", "Synced"), "True/Available");
      for (const name of ["old", "new"]) world.cluster.delete("default", name);
      await world.waitFor(() => world.get("old") === undefined && world.get("new") === undefined);
      assertEquals(world.cloud.get(id), undefined);
      world.assertSafe();
    }));
}

const statusWrites = (world: World, name: string) =>
  world.cluster.writes.filter((w) => w.verb === "patchStatus" && w.key.name === name).length;

/** Starts an operator with three resources, and makes the actor of the first crash until `fix` is called. */
async function withDefect(world: World) {
  world.waive("operator-bug", "The test crashes an actor");
  const { operator } = world.start();
  const [bad, other] = await fleet(world, 3);
  const { uid } = world.get(bad!)!.metadata;
  const { breaker } = operator.shorthand!;
  const real = breaker.isBlocked.bind(breaker);
  breaker.isBlocked = (of) => {
    if (of === uid) throw new Error("injected defect");
    return real(of);
  };
  world.cluster.annotate("default", bad!, { [ANNOTATION.reconcile]: "1" });
  return { operator, bad, other, fix: () => breaker.isBlocked = real };
}

Deno.test("a crashing actor is reported once, restarts with backoff and does not affect other resources", () =>
  inWorld({}, async (world) => {
    const { bad, other, fix } = await withDefect(world);
    await world.reaches(bad!, "Synced", "Unknown/ActorFailed", 5_000);
    assertMatch(world.message(bad!), /injected defect/);
    world.cluster.edit("default", other!, { sizeGb: 30 });
    await world.waitFor(() => databaseOf(world, other!).sizeGb === 30);
    await world.run(5 * MINUTE);
    const writes = statusWrites(world, bad!);
    await world.run(10 * MINUTE);
    assertEquals(statusWrites(world, bad!), writes, "the same crash is not written again");
    const crashes = world.logged("ActorCrashed").length;
    assert(crashes >= 5 && crashes <= 35, `${crashes} crashes in 15 minutes`);
    fix();
    await world.reaches(bad!, "Synced", "True/Available", 70_000);
    assertEquals(world.condition(bad!, "Ready"), "True/Available");
    assertEquals(world.get(bad!)?.status?.lastHandledReconcile, "1");
  }));

Deno.test("the delay before a restart grows for each actor, and resets after five healthy minutes", () =>
  withOperator({}, async (world, { operator: { supervisor } }) => {
    world.waive("operator-bug", "The test crashes an actor");
    await fleet(world, ["orders", "billing"]);
    /** Crashes an actor, and returns how long its resource takes to recover, in virtual milliseconds. */
    const crash = async (name: string) => {
      const crashedAt = world.clock.monotonic();
      supervisor.runner(world.get(name)!.metadata.uid)!.crash(new Error("injected defect"));
      await world.reaches(name, "Synced", "Unknown/ActorFailed");
      await world.reaches(name, "Synced", "True/Available", 2 * MINUTE);
      return world.clock.monotonic() - crashedAt;
    };
    for (let i = 0; i < 5; i++) await crash("orders");
    assert(await crash("billing") < 2_000, "another actor's crashes do not count");
    await world.run(4 * MINUTE);
    assert(await crash("orders") >= 16_000, "four minutes are not enough");
    await world.run(6 * MINUTE);
    assert(await crash("orders") < 2_000, "the delay has reset");
  }));

Deno.test("the delay before a restart resets even if the actor hibernates and wakes between its crashes", () =>
  withOperator({ operator: { hibernateAfterMs: 5_000 } }, async (world, { operator: { supervisor } }) => {
    world.waive("operator-bug", "The test crashes an actor");
    await provision(world);
    const runner = supervisor.runner(world.get("orders")!.metadata.uid)!;
    for (let crash = 1; crash <= 4; crash++) {
      await world.run(6 * MINUTE);
      assert(runner.hibernating);
      runner.resync();
      runner.crash(new Error("injected defect"));
      const delayMs = runner.wakeAt - world.clock.monotonic();
      assert(delayMs <= 1_000, `crash ${crash} is followed by a delay of ${delayMs} ms`);
    }
  }));

Deno.test("force-removing a resource stops its crashing actor", () =>
  inWorld({}, async (world) => {
    const { operator, bad } = await withDefect(world);
    await world.run(MINUTE);
    world.cluster.meta("default", bad!, { finalizers: [] });
    world.cluster.delete("default", bad!);
    await world.run(MINUTE);
    assertEquals(operator.supervisor.size, 2);
    const crashes = world.logged("ActorCrashed").length;
    await world.run(10 * MINUTE);
    assertEquals(world.logged("ActorCrashed").length, crashes);
  }));

Deno.test("an actor that crashes during a create waits out the consistency window", () =>
  inWorld({ clientTokens: false, readLagMs: 5_000, effectBoundMs: 60_000 }, async (world) => {
    world.waive("operator-bug", "The test crashes an actor");
    world.start();
    // Let the consistency window pass: after startup, the operator waits for earlier creates to become
    // visible.
    await world.run(600_000);
    world.cloud.faults.lateEffect("create", 1, 55_000);
    world.cluster.create("default", "orders");
    const creates = () => world.cloud.ledger.calls({ verb: "create" }).length;
    await world.waitFor(() => creates() === 1, 5_000);
    world.cluster.setStatus("default", "orders", { conditions: 7 } as unknown as ExternalDatabaseStatus);
    const crashed = () => world.logged("ActorCrashed").length > 0;
    await world.waitFor(crashed, 40_000);
    world.cluster.setStatus("default", "orders", {} as ExternalDatabaseStatus);
    await world.run(300_000);
    assertEquals(world.cloud.ledger.createEffects().length, 1, "a duplicate database was created");
    await world.available("orders");
    world.assertSafe();
  }));

Deno.test("an actor that crashes before recording the ID finds its database despite read lag", async () => {
  for (const clientTokens of [true, false]) {
    await inWorld({ clientTokens, readLagMs: 20_000, latencyMs: 2_000 }, async (world) => {
      world.waive("operator-bug", "The test crashes an actor");
      world.start();
      // Let the consistency window pass: after startup, the operator waits for earlier creates to become
      // visible.
      await world.run(120_000);
      world.cluster.create("default", "orders");
      await world.run(1_500);
      world.editStatus("orders", { conditions: 1 as never }); // Crashes the actor.
      await world.waitFor(() => world.logged("ActorCrashed").length > 0);
      world.cluster.setStatus("default", "orders", {});
      await assertCleanLifecycle(world, clientTokens ? "tokens" : "no tokens");
    });
  }
});

backupTest("a crash keeps the BackedUp condition", {}, async ({ world, process, createWithBackup }) => {
  world.waive("operator-bug", "The test crashes an actor");
  await createWithBackup();
  const [runner] = process.operator.supervisor.runners;
  Object.assign(runner!.stores.backoff, {
    retryAt() {
      throw new Error("injected defect");
    },
  });
  world.cluster.annotate("default", "orders", { [ANNOTATION.reconcile]: "1" });
  await world.reaches("orders", "Synced", "Unknown/ActorFailed");
  assertEquals(world.condition("orders", "BackedUp"), "True/BackedUp");
});
