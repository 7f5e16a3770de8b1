/**
 * Other accounts and other clusters (behaviours A2, C7; rule 20), in virtual time.
 *
 * @module
 */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { ANNOTATION, FINALIZER } from "../../src/api/constants.ts";
import { inWorld } from "../support/world.ts";
import { databaseOf, fleet, inStep, message, PERIOD } from "../support/fleet.ts";

Deno.test("C7: a backup restored into a new cluster with ifExists Create makes databases of its own and touches none of the first's", () =>
  inWorld({}, async (world) => {
    const first = world.start();
    const names = await fleet(world, 10);
    const before = world.cloud.databases().map((d) => [d.id, JSON.stringify(d.tags)]);
    await first.stop();
    for (const name of names) {
      // A backup holds no status, and what it restores is new.
      const { spec } = world.get(name)!;
      world.cluster.meta("default", name, { finalizers: [] });
      world.cluster.delete("default", name);
      world.cluster.create("default", name, { ...spec, ifExists: "Create" });
    }
    world.start({ clusterId: "cluster-2" });
    await world.available(...names);
    for (const [id, tags] of before) assertEquals(JSON.stringify(world.cloud.get(id!)?.tags), tags);
    assertEquals(world.cloud.databases().length, 20);
  }));

Deno.test("C7: restored with spec.providerId into another cluster it does not steal what is in use", () =>
  inWorld({}, async (world) => {
    const first = world.start();
    await inStep(world);
    const { id, tags } = databaseOf(world, "orders");
    await first.stop();
    world.cluster.meta("default", "orders", { finalizers: [] });
    world.cluster.delete("default", "orders");
    world.cluster.create("default", "orders", { providerId: id });
    world.start({ clusterId: "cluster-2" });
    await world.until("refused", () => world.condition("orders", "Synced") === "False/Conflict");
    await world.run(1_800_000);
    assertEquals(world.cloud.get(id)?.tags, tags);
  }));

Deno.test("rule 20: a cluster cloned with its UIDs and ids makes everything a conflict under its own --cluster-id", () =>
  inWorld({}, async (world) => {
    const first = world.start();
    const names = await fleet(world, 5);
    await first.stop();
    const mark = world.cloud.ledger.mark();
    world.start({ clusterId: "cluster-2" });
    for (const name of names) world.cluster.edit("default", name, { sizeGb: 50 });
    await world.until(
      "conflicts",
      () => names.every((n) => world.condition(n, "Synced") === "False/Conflict"),
      2 * PERIOD,
    );
    world.cluster.delete("default", names[0]!);
    await world.run(2 * PERIOD);
    assertEquals(world.cloud.ledger.mutatingCalls(mark), []);
    assert(world.get(names[0]!) !== undefined, "its deletion waits for a person");
  }));

Deno.test("A2: credentials that point at another, empty account: a condition, no create, no delete", () =>
  inWorld({}, async (world) => {
    world.start();
    await inStep(world); // one alone is below any count of a mass absence
    const { id } = databaseOf(world, "orders");
    const mark = world.cloud.ledger.mark();
    world.cloud.configure({ account: "another" });
    await world.until("told", () => world.condition("orders", "Synced") === "False/Conflict", 2 * PERIOD);
    assertMatch(message(world, "orders"), /"another".*"simulated"/);
    await world.run(3_600_000);
    world.cluster.edit("default", "orders", { sizeGb: 50 });
    await world.run(PERIOD);
    assertEquals(world.cloud.ledger.mutatingCalls(mark), []);
    world.cloud.configure({ account: "simulated" });
    await world.until("50 GiB", () => world.cloud.get(id)?.sizeGb === 50, 2 * PERIOD);
    await world.available("orders");
    assertEquals(databaseOf(world, "orders").id, id);
    world.assertSafe();
  }));

Deno.test("A2: at whatever moment the credentials change, and whoever notices first, nothing is re-created", async () => {
  for (let at = 0; at < PERIOD + 60_000; at += 7_000) {
    await inWorld({}, async (world) => {
      world.start();
      await inStep(world, "slow");
      await inStep(world, "quick", { pollInterval: "10s" });
      await world.run(at);
      world.cloud.configure({ account: "another" });
      await world.run(PERIOD + 90_000);
      assertEquals(world.cloud.ledger.createEffects().length, 2, `changed after ${at} ms`);
      for (const name of ["slow", "quick"]) assertEquals(world.condition(name, "Synced"), "False/Conflict");
    });
  }
});

Deno.test("A2: a resource deleted under another account keeps its finalizer until the account is back", async () => {
  for (const wait of [0, 1_000, 20_000, 120_000]) {
    await inWorld({}, async (world) => {
      world.start();
      await inStep(world);
      world.cloud.configure({ account: "another" });
      await world.run(wait);
      world.cluster.delete("default", "orders");
      await world.run(2 * PERIOD);
      assertEquals(world.get("orders")?.metadata.finalizers, [FINALIZER], `deleted after ${wait} ms`);
      assertEquals(world.condition("orders", "Synced"), "False/Conflict");
      world.cloud.configure({ account: "simulated" });
      await world.until("orders is gone", () => world.get("orders") === undefined, PERIOD);
      assertEquals(world.cloud.databases(), []);
    });
  }
});

Deno.test("A2: a restart under another account changes nothing either", () =>
  inWorld({}, async (world) => {
    const first = world.start();
    const names = await fleet(world, 3);
    await first.stop();
    const mark = world.cloud.ledger.mark();
    world.cloud.configure({ account: "another" });
    world.start();
    await world.run(3 * PERIOD);
    for (const name of names) assertEquals(world.condition(name, "Synced"), "False/Conflict");
    assertEquals(world.cloud.ledger.mutatingCalls(mark), []);
  }));

Deno.test("A2: while the provider does not tell its account, no absence is acted on", () =>
  inWorld({}, async (world) => {
    world.start();
    await fleet(world, 2, { pollInterval: "10s" });
    const mark = world.cloud.ledger.mark();
    const heal = world.cloud.faults.add({ verbs: ["info"], fault: { answer: "lost", effect: "none" } });
    world.cloud.configure({ account: "another" });
    await world.run(60_000);
    world.cluster.delete("default", "db-001");
    await world.run(2 * PERIOD);
    assertEquals(world.cloud.ledger.mutatingCalls(mark), []);
    assertEquals(world.cluster.all().length, 2);
    heal();
    await world.until("told", () => world.condition("db-000", "Synced") === "False/Conflict", 60_000);
    await world.run(PERIOD);
    assertEquals(world.cloud.ledger.mutatingCalls(mark), []);
    assertEquals(world.cluster.all().length, 2);
  }));

Deno.test("S6, A2: of two accounts whose copies carry one UID the recorded database stays, though the other answered for a moment between two words of its own (found by simulation, seed 21025)", () =>
  inWorld({ latencyMs: 40 }, async (world) => {
    const { operator } = world.start();
    await inStep(world);
    const { id, tags } = databaseOf(world, "orders");
    const copy = world.cloud.insert({ tags: { ...tags }, account: "another" });
    const { account } = world.cloud.settings;
    const { ledger } = world.cloud;
    const words = operator.account.words.length;
    await world.until("a word of the account", () => operator.account.words.length > words, 2 * PERIOD, 10);
    // The look at the account that an absence asks for does not come through: its next one is under the old account.
    world.cloud.faults.refuse("info", { status: 500, code: "InternalError", message: "no" }, 1);
    world.cloud.configure({ account: "another" });
    const mark = ledger.mark();
    world.cluster.annotate("default", "orders", { [ANNOTATION.reconcile]: "1" });
    const looked = () => ledger.calls({ since: mark }).some((c) => c.verb === "list" && c.uid !== undefined);
    await world.until("its lookup", looked, 4_000, 5);
    await world.run(30);
    world.cloud.configure({ account });
    const down = { status: 503, code: "Unavailable", message: "down" };
    world.cloud.faults.add({ verbs: ["list"], forMs: 5_000, fault: { answer: down, effect: "none" } });
    await world.run(PERIOD);
    assert(ledger.calls({ since: mark }).filter((c) => c.verb === "get").length > 1, "it was read");
    const named = new Set(world.cluster.writes.map((w) => w.object.status?.providerId));
    assert(!named.has(copy.id), "the copy stood in for it");
    assertEquals(world.get("orders")?.status?.providerId, id);
    assertEquals(world.condition("orders", "Ready"), "True/Available");
  }));

Deno.test("a deletion finishes and leaves a copy alone whenever the credentials change", async () => {
  for (let at = 0; at < 12_000; at += 500) {
    await inWorld({ latencyMs: 1_000, jitter: 0.5 }, async (world) => {
      world.start({ missingGraceMs: 0 });
      await inStep(world);
      const { id, tags } = databaseOf(world, "orders");
      const copy = world.cloud.insert({ tags: { ...tags } });
      world.cloud.remove(id);
      world.cluster.delete("default", "orders");
      await world.run(at);
      world.cloud.configure({ account: "another" });
      await world.run(PERIOD);
      world.cloud.configure({ account: "simulated" });
      await world.until("orders is gone", () => world.get("orders") === undefined, 2 * PERIOD);
      assertEquals(world.cloud.databases().map((d) => d.id), [copy.id], `changed after ${at} ms`);
    });
  }
});

Deno.test("S6, A2: a status that names a database of another account stands, though a stale copy hid it when its namesake was found (found by simulation, seed 84501)", async () => {
  let late = 0;
  for (let ms = 0; ms < 3_000; ms += 50) {
    await inWorld({ latencyMs: 400 }, async (world) => {
      const first = world.start();
      await inStep(world);
      const { id, tags } = databaseOf(world, "orders");
      const copy = world.cloud.insert({ tags: { ...tags }, account: "another" });
      const { status = {} } = world.get("orders") ?? {};
      first.crash();
      world.cloud.configure({ account: "another" });
      world.cluster.setStatus("default", "orders", {}); // as a list shows it that is of before its record
      world.start();
      const mark = world.cloud.ledger.mark();
      const looked = () => world.cloud.ledger.calls({ since: mark }).some((c) => c.uid !== undefined);
      await world.until("its lookup", looked, 60_000, 5);
      await world.run(ms);
      if (world.get("orders")?.status?.providerId !== undefined) return; // recorded before it could know
      late++;
      world.cluster.setStatus("default", "orders", status);
      await world.run(PERIOD);
      assertEquals(world.get("orders")?.status?.providerId, id, `${ms} ms after the lookup`);
      assert(world.cloud.get(copy.id) !== undefined);
    });
  }
  assert(late > 5, `only ${late} came before the record`);
});
