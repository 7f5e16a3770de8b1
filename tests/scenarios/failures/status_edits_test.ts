/**
 * The operator recovers from a wiped, edited, pruned or restored status.
 *
 * @module
 */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { ANNOTATION, FINALIZER, TAG } from "../../../src/api/constants.ts";
import type { ExternalDatabaseSpec, ExternalDatabaseStatus } from "../../../src/api/schema.ts";
import { KubeError } from "../../../src/kube/port.ts";
import { API_ERRORS } from "../../../src/providers/simulated/faults.ts";
import { assertWithin } from "../../support/call_budget.ts";
import { assertQuiet, databaseOf, POLL_INTERVAL, provision, withOrders } from "../../support/fleet.ts";
import { assertCleanLifecycle, assertNothingLeft } from "../../support/lifecycle.ts";
import { inWorld, withOperator, type World } from "../../support/world.ts";

for (const tokens of [true, false]) {
  for (const running of [true, false]) {
    for (const what of ["status", "finalizer", "finalizer and status"] as const) {
      // Skip this case: to a restarted operator, a resource without a finalizer or status looks new.
      if (what === "finalizer and status" && !running) continue;
      const label = `${what} wiped, operator ${running ? "running" : "down"}, tokens: ${tokens}`;
      Deno.test(`the ID and finalizer are restored without a create (${label})`, () =>
        withOrders({ clientTokens: tokens, readLagMs: 5_000 }, async (world, first) => {
          const { id } = databaseOf(world, "orders");
          await world.run(60_000);
          if (!running) first.crash();
          if (what !== "finalizer") world.cluster.setStatus("default", "orders", {});
          if (what !== "status") world.cluster.meta("default", "orders", { finalizers: [] });
          if (!running) world.start();
          await world.waitFor(() => world.get("orders")?.metadata.finalizers?.[0] === FINALIZER, 1_000);
          await world.waitFor(() => world.get("orders")?.status?.providerId === id);
          await world.available("orders");
          assertEquals(world.cloud.ledger.createEffects().length, 1);
          assertEquals(acquisitions(world), what === "finalizer" ? ["Created"] : ["Created", "Recorded"]);
          world.assertSafe();
          await assertQuiet(world, 2 * POLL_INTERVAL);
        }));
    }
  }
}

Deno.test("a recreated database is found again after a status wipe", () =>
  withOrders({}, async (world) => {
    world.cloud.remove(databaseOf(world, "orders").id);
    await world.waitFor(() => world.get("orders")?.status?.incarnation === 2, 2 * POLL_INTERVAL);
    await world.available("orders");
    assertEquals(acquisitions(world), ["Created", "Created"]);
    const { id } = databaseOf(world, "orders");
    world.cluster.setStatus("default", "orders", {});
    await world.waitFor(() => world.get("orders")?.status?.providerId === id);
    await world.available("orders");
    assertEquals(world.cloud.ledger.createEffects().length, 2);
    world.assertSafe();
  }));

/** Returns the database ID in each of the operator's writes to `orders`. */
const recordedIds = ({ cluster }: World) =>
  cluster.writes.filter(({ key }) => key.name === "orders").map(({ object }) => object.status?.providerId);

for (const hibernating of [false, true]) {
  Deno.test(
    `a status wipe does not reclaim a database that was retagged for another resource (hibernating: ${hibernating})`,
    () =>
      inWorld({}, async (world) => {
        world.start({
          allowAdoption: true,
          pollIntervalMs: 60 * POLL_INTERVAL,
          hibernateAfterMs: hibernating ? 10_000 : 3_600_000,
        });
        await provision(world);
        const { id, tags } = databaseOf(world, "orders");
        await world.run(60_000);
        // Transfer the database to `successor` by editing its owner tags, as an administrator would. The operator
        // refuses to adopt a database whose resource still exists.
        world.cluster.create("default", "successor", { providerId: id, driftPolicy: "Report" });
        const { uid } = world.get("successor")!.metadata;
        world.cloud.edit(id, { tags: { ...tags, [TAG.uid]: uid, [TAG.crName]: "successor" } });
        world.cluster.writes.length = 0;
        world.cluster.setStatus("default", "orders", {});
        await world.available("orders");
        assert(!recordedIds(world).includes(id), `recorded IDs: ${recordedIds(world)}`);
        await world.waitFor(() => world.get("successor")?.status?.providerId === id, 2 * POLL_INTERVAL);
        assertEquals(world.cloud.ledger.createEffects().length, 2);
      }),
  );
}

for (const lost of [false, true]) {
  Deno.test(
    `ownership is checked again before a delayed write of the ID (create response lost: ${lost})`,
    () =>
      inWorld({}, async (world) => {
        if (lost) world.cloud.faults.loseResponse("create");
        world.start();
        await world.run(1_000);
        let refused = 0;
        world.cluster.fault = ({ verb, phase, key }) => {
          if (verb !== "patchStatus" || phase !== "before" || key?.name !== "orders") return;
          refused++;
          throw new KubeError("forbidden", "externaldatabases is forbidden");
        };
        world.cluster.create("default", "orders");
        await world.waitFor(() => refused > (lost ? 4 : 1), POLL_INTERVAL);
        const [made] = world.cloud.databases();
        assert(made !== undefined);
        await provision(world, "bills");
        const { uid } = world.get("bills")!.metadata;
        world.cloud.edit(made.id, { tags: { ...made.tags, [TAG.uid]: uid, [TAG.crName]: "bills" } });
        await world.run(120_000);
        world.cluster.fault = () => {};
        await world.reaches("orders", "Synced", "True/Available", POLL_INTERVAL);
        assert(!recordedIds(world).includes(made.id), "another resource's database was recorded");
      }),
  );
}

/**
 * Makes provisioning fail once and waits for the replacement database, which is too new to appear in lists.
 */
async function replacedJustNow(world: World): Promise<{ first: string; then: ExternalDatabaseStatus }> {
  world.cloud.settings.provisionFailures = 1;
  world.cluster.create("default", "orders");
  const status = () => world.get("orders")?.status;
  await world.waitFor(() => status()?.internal?.deletingProviderId !== undefined, 60_000, 10);
  world.cloud.settings.provisionFailures = 0;
  const first = status()!.providerId!;
  await world.waitFor(() => (status()?.providerId ?? first) !== first, 300_000, 10);
  await world.run(1_000);
  return { first, then: world.get("orders")!.status! };
}

const SLOW_LISTS = { readLagMs: 60_000, provisionMs: 500, deleteMs: 500 };

for (const clientTokens of [true, false]) {
  Deno.test(`resetting the ID to a deleted database does not cause a duplicate (tokens: ${clientTokens})`, () =>
    withOperator({ ...SLOW_LISTS, clientTokens }, async (world) => {
      const { first, then } = await replacedJustNow(world);
      world.cluster.setStatus("default", "orders", { ...then, providerId: first });
      await world.run(300_000);
      world.assertSafe();
      assertEquals(world.cloud.databases().length, 1, world.describe());
    }));
}

Deno.test("deletion leaves an unrecorded database alone, and reports it as an orphan", () =>
  withOperator(SLOW_LISTS, async (world, { operator }) => {
    const { first, then } = await replacedJustNow(world);
    world.cluster.setStatus("default", "orders", { ...then, providerId: first });
    world.cluster.delete("default", "orders");
    await world.run(1_200_000);
    assertEquals(world.get("orders"), undefined);
    assertEquals(world.cloud.databases().map((d) => d.state), ["Available"], world.describe());
    assertEquals(operator.orphans.orphans.map((o) => o.id), [then.providerId]);
  }));

/** Starts an operator and creates `orders`. Returns once its ID is recorded, which is before lists show it. */
async function recordedJustNow(world: World, spec: Partial<ExternalDatabaseSpec> = {}): Promise<void> {
  world.start();
  await world.run(1_000);
  world.cluster.create("default", "orders", spec);
  await world.waitFor(() => world.get("orders")?.status?.providerId !== undefined, 5_000, 10);
}

function clearId(world: World): void {
  const { providerId: _, ...rest } = world.get("orders")!.status!;
  world.cluster.setStatus("default", "orders", { ...rest, incarnation: 2 });
}

/** Returns 404 for databases that exist, as a stale replica or the wrong account would. */
const staleReads = (world: World) =>
  world.cloud.faults.add({ verbs: ["get"], fault: { response: API_ERRORS.notFound } });

const LOST_IDS: Record<string, (world: World) => unknown> = {
  "clearing the ID and raising the incarnation": clearId,
  "setting an unknown ID and then clearing it": async (world) => {
    world.editStatus("orders", { providerId: "db-gone" });
    await world.reaches("orders", "Synced", "False/ExternalMissing", 10_000, 10);
    clearId(world);
  },
  "a status wipe after a stale 404": async (world) => {
    const endFault = staleReads(world);
    await world.reaches("orders", "Ready", "False/ExternalMissing", 20_000, 10);
    endFault();
    world.cluster.setStatus("default", "orders", {});
  },
};

for (const [what, lose] of Object.entries(LOST_IDS)) {
  for (const clientTokens of [true, false]) {
    Deno.test(`${what} does not cause a duplicate (tokens: ${clientTokens})`, () =>
      inWorld({ ...SLOW_LISTS, clientTokens }, async (world) => {
        await recordedJustNow(world);
        await lose(world);
        await world.run(300_000);
        assertEquals([world.cloud.databases().length, world.cloud.ledger.createEffects().length], [1, 1]);
      }));
  }
}

Deno.test("Retain does not tag a database other than the recorded one", () =>
  inWorld(SLOW_LISTS, async (world) => {
    await recordedJustNow(world, { deletionPolicy: "Retain" });
    await world.run(1_000);
    world.editStatus("orders", { providerId: "db-gone" });
    world.cluster.delete("default", "orders");
    await world.run(600_000);
    assertEquals(world.get("orders"), undefined);
    assertEquals(world.cloud.databases().map((d) => d.tags[TAG.retained]), [undefined], world.describe());
  }));

/**
 * Makes the API server prune `status.internal.deletingProviderId`, as an older CRD would. Counts requests other than
 * watches.
 */
function pruneDeletingProviderId(world: World): { requests: number } {
  const { cluster } = world;
  const patch = cluster.patchStatus.bind(cluster);
  cluster.patchStatus = (key, operations, options) =>
    patch(key, operations.filter(({ path }) => path !== "/status/internal/deletingProviderId"), options);
  const seen = { requests: 0 };
  cluster.fault = ({ verb, phase }) => void (phase === "before" && verb !== "watch" && seen.requests++);
  return seen;
}

Deno.test("deletion finishes if the API server prunes status.internal.deletingProviderId", () =>
  inWorld({}, async (world) => {
    const seen = pruneDeletingProviderId(world);
    world.start();
    await provision(world);
    seen.requests = 0;
    await world.delete("orders", 60_000);
    assertEquals(world.cloud.databases(), []);
    assert(seen.requests < 40, `${seen.requests} requests`);
  }));

Deno.test("failed provisioning does not loop if the API server prunes status.internal.deletingProviderId", () =>
  inWorld({}, async (world) => {
    const seen = pruneDeletingProviderId(world);
    world.cloud.configure({ provisionFailures: 1 });
    world.start();
    world.cluster.create("default", "orders");
    await world.run(60_000);
    assert(seen.requests < 120, `${seen.requests} requests`);
  }));

const FOREIGN = { "no tags": {}, "another UID": { [TAG.uid]: "00000000-0000-4000-8000-00000000beef" } };

/** Provisions `orders`, then edits its status to point at a database that it does not own. */
async function provisionWithWrongId(
  world: World,
  tags: Record<string, string>,
  spec: Partial<ExternalDatabaseSpec> = {},
) {
  const own = await provision(world, "orders", spec);
  const foreign = world.cloud.insert({ tags }).id;
  world.editStatus("orders", { providerId: foreign });
  return { own, foreign };
}

/** Returns the reasons of the Events that report how a resource got its database. */
function acquisitions(world: World): string[] {
  return world.events.map((e) => e.reason)
    .filter((reason) => ["Created", "Recorded", "Adopted"].includes(reason));
}

/** Asserts that the resource reports a conflict and changes nothing, then restores the recorded ID. */
async function resolveConflict(world: World, own: string, foreign: string) {
  await world.reaches("orders", "Synced", "False/Conflict", 2 * POLL_INTERVAL);
  await world.run(2 * POLL_INTERVAL);
  assertEquals(world.get("orders")?.status?.providerId, foreign);
  assertEquals(world.cloud.ledger.mutatingCalls().map((c) => c.verb), ["create"]);
  world.editStatus("orders", { providerId: own });
}

function assertUntouched(world: World, id: string, tags: Record<string, string>) {
  assertEquals(world.cloud.get(id)?.tags, tags);
  assertEquals(world.effects().filter((e) => e.endsWith(id)), []);
}

for (const [tagging, tags] of Object.entries(FOREIGN)) {
  for (const restart of [false, true]) {
    const when = restart ? ", after a restart" : "";
    Deno.test(`a status that names a database with ${tagging} is a conflict until it is corrected${when}`, () =>
      withOperator({}, async (world, first) => {
        const { own, foreign } = await provisionWithWrongId(world, tags);
        if (restart) first.restart();
        const reported = acquisitions(world).length;
        await resolveConflict(world, own, foreign);
        await world.available("orders");
        assertEquals(acquisitions(world).slice(reported), [], "nothing was created");
        assertUntouched(world, foreign, tags);
        await assertQuiet(world, 2 * POLL_INTERVAL);
      }));

    Deno.test(`a status that names a database with ${tagging} blocks deletion until it is corrected${when}`, () =>
      withOrders({}, async (world, first) => {
        const own = databaseOf(world, "orders").id;
        const foreign = world.cloud.insert({ tags }).id;
        if (restart) first.crash();
        world.editStatus("orders", { providerId: foreign });
        world.cluster.delete("default", "orders");
        if (restart) world.start();
        await resolveConflict(world, own, foreign);
        await world.gone("orders", 2 * POLL_INTERVAL);
        assertEquals(world.cloud.get(own), undefined);
        assertUntouched(world, foreign, tags);
      }));
  }

  Deno.test(`Retain changes nothing if the status names a database with ${tagging}`, () =>
    withOperator({}, async (world) => {
      const { own, foreign } = await provisionWithWrongId(world, tags, { deletionPolicy: "Retain" });
      await world.delete("orders", 2 * POLL_INTERVAL);
      assertEquals(world.effects(), [`create ${own}`]);
      assertUntouched(world, foreign, tags);
    }));
}

Deno.test("the finalizer stays if the recorded ID is corrected just before its removal", () =>
  withOperator({}, async (world) => {
    const { own } = await provisionWithWrongId(world, {}, { deletionPolicy: "Retain" });
    const { uid } = world.get("orders")!.metadata;
    world.cluster.fault = ({ verb }) => {
      if (verb !== "patch") return;
      world.cluster.fault = () => {};
      world.cluster.silenceWatches();
      world.editStatus("orders", { providerId: own });
    };
    await world.delete("orders", 2 * POLL_INTERVAL);
    assertEquals(world.cloud.get(own)?.tags[TAG.retained], uid);
  }));

/** Changes to a database's tags that end its resource's ownership. Without any tags, polls omit it. */
const DISOWNED: Record<string, (tags: Record<string, string>) => Record<string, string>> = {
  "no tags": () => ({}),
  "no UID": ({ [TAG.uid]: _, ...tags }) => tags,
  "another UID": (tags) => ({ ...tags, ...FOREIGN["another UID"] }),
};

for (const [tagging, disown] of Object.entries(DISOWNED)) {
  for (const end of ["is gone", "has its tags again", "is abandoned"] as const) {
    Deno.test(`a deletion blocked by a database with ${tagging} continues once the database ${end}`, () =>
      withOrders({}, async (world) => {
        const { id, tags } = databaseOf(world, "orders");
        world.cloud.edit(id, { tags: disown(tags) });
        world.cluster.delete("default", "orders");
        await world.reaches("orders", "Synced", "False/Conflict");
        await assertQuiet(world, 4 * POLL_INTERVAL);
        const since = world.cloud.ledger.mark();
        await world.run(4 * POLL_INTERVAL);
        const reads = world.cloud.ledger.calls({ verb: "get", since }).length;
        assert(reads <= 8, `${reads} reads in 20 minutes`);
        assertWithin(world, { writes: 8, calls: 100, mutations: 1 });
        if (end === "is gone") world.cloud.remove(id);
        else if (end === "has its tags again") world.cloud.edit(id, { tags });
        else world.cluster.annotate("default", "orders", { [ANNOTATION.abandon]: tags[TAG.uid]! });
        // An absence takes the next read, the grace period and the read that confirms it.
        await world.gone("orders", end === "is abandoned" ? 5_000 : 3 * POLL_INTERVAL);
        assertEquals(world.cloud.get(id)?.state, end === "is abandoned" ? "Available" : undefined);
      }));
  }
}

for (const retained of [false, true]) {
  const what = retained ? "all but the retained tag" : "all its tags";
  Deno.test(`setting spec.providerId retags a recorded database that lost ${what}`, () =>
    withOrders({ operator: { allowAdoption: true } }, async (world) => {
      const { id, tags } = databaseOf(world, "orders");
      world.cloud.edit(id, { tags: retained ? { [TAG.retained]: tags[TAG.uid]! } : {} });
      await world.reaches("orders", "Synced", "False/Conflict", 2 * POLL_INTERVAL);
      assertMatch(world.message("orders"), new RegExp(`spec.providerId.*${id}`));
      world.cluster.edit("default", "orders", { providerId: id });
      await world.available("orders");
      assertEquals(databaseOf(world, "orders").tags, { ...tags, [TAG.original]: id });
      assertEquals(world.get("orders")?.status?.adopted, undefined);
      await assertQuiet(world, 2 * POLL_INTERVAL);
      await world.delete("orders", 2 * POLL_INTERVAL);
      assertEquals(world.cloud.get(id), undefined, "a retagged database still defaults to Delete");
    }));
}

Deno.test("spec.providerId does not reclaim a recorded database that is tagged for another resource", () =>
  withOrders({ operator: { allowAdoption: true } }, async (world) => {
    const { id, tags } = databaseOf(world, "orders");
    world.cloud.edit(id, { tags: { ...tags, ...FOREIGN["another UID"] } });
    world.cluster.edit("default", "orders", { providerId: id });
    await world.reaches("orders", "Synced", "False/Conflict", 2 * POLL_INTERVAL);
    await assertQuiet(world, 2 * POLL_INTERVAL);
    assertEquals(world.cloud.get(id)?.tags[TAG.uid], FOREIGN["another UID"][TAG.uid]);
  }));

for (const how of ["lost", "console"] as const) {
  Deno.test(`a status wipe after ${how === "lost" ? "a lost delete response" : "a manual delete"} keeps the finalizer while lists lag`, () =>
    withOperator({ readLagMs: 60_000, provisionMs: 500, deleteMs: 40_000, latencyMs: 20 }, async (world) => {
      await world.run(1_000);
      const id = await provision(world);
      if (how === "lost") world.cloud.faults.loseResponse("delete");
      else world.cloud.edit(id, { state: "Deleting" });
      world.cluster.delete("default", "orders");
      await world.waitFor(() => world.cloud.get(id)?.state === "Deleting", 20_000);
      await world.waitFor(() => world.get("orders")?.status?.providerState === "Deleting", 20_000, 10);
      assert(world.get("orders") !== undefined);
      world.cluster.setStatus("default", "orders", {});
      await world.run(15_000);
      assertEquals(world.cloud.get(id)?.state, "Deleting");
      assert(world.get("orders") !== undefined, world.describe());
    }));
}

Deno.test("a status wipe after a stale 404 during deletion leaves no database", () =>
  inWorld({ readLagMs: 60_000, provisionMs: 500 }, async (world) => {
    await recordedJustNow(world);
    const endFault = staleReads(world);
    world.cluster.delete("default", "orders");
    await world.run(1_500);
    endFault();
    world.cluster.setStatus("default", "orders", {});
    await world.run(180_000);
    assertEquals(world.get("orders"), undefined);
    assertEquals(world.cloud.databases().map((d) => d.state), []);
  }));

for (const action of ["lives", "is deleted"] as const) {
  Deno.test(`a status wipe after a brief account change causes no duplicate or leak if the resource ${action}`, () =>
    inWorld({ readLagMs: 60_000, provisionMs: 500, clientTokens: false }, async (world) => {
      await recordedJustNow(world);
      const gets = () => world.cloud.ledger.calls({ verb: "get" }).length;
      const before = gets();
      if (action === "is deleted") world.cluster.delete("default", "orders");
      const own = world.cloud.settings.account;
      world.cloud.settings.account = "another";
      await world.waitFor(() => gets() > before, 10_000, 1);
      await world.run(21);
      world.cloud.settings.account = own;
      await world.run(15);
      world.cluster.setStatus("default", "orders", {});
      await world.run(180_000);
      assertEquals(world.cloud.ledger.createEffects().length, 1, world.describe());
      const left = action === "lives" ? 1 : 0;
      assertEquals(world.cloud.databases().length, left, world.describe());
    }));
}

Deno.test("wiping the status right after a create does not cause a duplicate", async () => {
  for (const wipeMs of [100, 1_000, 8_000]) {
    await withOperator({ clientTokens: false, readLagMs: 20_000, provisionMs: 500 }, async (world) => {
      await world.run(60_000);
      world.cluster.create("default", "orders");
      await world.run(wipeMs);
      world.cluster.setStatus("default", "orders", {});
      await assertCleanLifecycle(world, `wiped after ${wipeMs} ms`);
    });
  }
});

Deno.test("wiping the status during deletion does not remove the finalizer early", async () => {
  for (const wipeMs of [0, 100, 1_000, 4_900]) {
    await withOrders({ deleteMs: 5_000 }, async (world) => {
      world.cluster.delete("default", "orders");
      await world.run(wipeMs);
      world.cluster.setStatus("default", "orders", {});
      await world.gone("orders");
      await assertNothingLeft(world, `wiped after ${wipeMs} ms`);
    });
  }
});

Deno.test("a restore that undoes a deletion keeps the database, even if no older version is ever seen", () =>
  withOrders({ spec: { deletionProtection: true } }, async (world, first) => {
    const { id } = databaseOf(world, "orders");
    const backupAt = world.clock.monotonic();
    await world.run(1_000);
    world.cluster.delete("default", "orders");
    await world.reaches("orders", "Synced", "False/DeletionProtected");

    // The edit gives the restored resource a higher resourceVersion than the terminating one had.
    world.cluster.restore(backupAt, 1_000_000);
    world.cluster.edit("default", "orders", { deletionProtection: false });
    world.cluster.breakWatches();
    await world.until("the exit", () => first.dead);
    world.start();
    await world.run(POLL_INTERVAL);
    assertEquals(world.cloud.databases().map((d) => d.id), [id]);
    await world.available("orders");
  }));
