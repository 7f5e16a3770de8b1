/** The operator respects throttling and rate limits, and handles edits first under load. @module */
import { assert, assertEquals } from "@std/assert";
import { FINALIZER, TAG } from "../../../src/api/constants.ts";
import type { ExternalDatabaseStatus } from "../../../src/api/schema.ts";
import { API_ERRORS } from "../../../src/providers/simulated/faults.ts";
import { HOUR, MINUTE, SECOND } from "../../support/fleet.ts";
import { OPERATOR_TAGS } from "../../support/lifecycle.ts";
import { LONG } from "../../support/long.ts";
import { sample } from "../../support/sample.ts";
import { NAMESPACE, runScenario, runWithCrashes, type Simulation, SPEC } from "../../support/scripted.ts";

const NAMES = Array.from({ length: 30 }, (_, n) => `db-${n}`);

/** Retry-After values and the pause that each must cause. */
const HEADERS = {
  "30 s": { retryAfterSeconds: 30, pauseMs: 30 * SECOND },
  "ten minutes, clamped to five": { retryAfterSeconds: 600, pauseMs: 5 * MINUTE },
  "absent": { retryAfterSeconds: undefined, pauseMs: SECOND },
};

for (const [label, { retryAfterSeconds, pauseMs }] of sample(Object.entries(HEADERS))) {
  Deno.test(`A 429 pauses the whole account and no burst follows (Retry-After: ${label})`, () =>
    runScenario({ minutes: 15 }, async (sim) => {
      sim.create(NAMES);
      await sim.available(NAMES, 50 * SECOND);
      await sim.advance(60_500 - sim.time);
      const since = sim.mark();
      sim.cloud.faults.outage({ ...API_ERRORS.throttled, retryAfterSeconds }, 200);
      sim.edit("db-0", { sizeGb: 40 }); // Triggers the first 429.
      await sim.advance(100);
      for (const name of NAMES.slice(1, 10)) sim.edit(name, { sizeGb: 40 });
      sim.remove("db-29");
      sim.create("new");
      await sim.until(
        "all is done",
        () => sim.inSync(...NAMES.slice(0, 29), "new") && sim.find("db-29") === undefined,
        pauseMs + 2 * MINUTE,
      );
      const calls = sim.cloud.ledger.calls({ since });
      const from = calls.find(({ outcome }) => outcome === "Throttled")!.answeredAt!;
      const early = calls.filter(({ at }) => at > from + 1 && at < from + pauseMs - 1);
      assertEquals(early, [], `calls were sent during the ${pauseMs} ms pause`);
      const after = calls.filter(({ at }) => at >= from + pauseMs && at < from + pauseMs + 100);
      // Allow one call per existing resource, one for the new resource, one list of all databases, and one
      // call that verifies the cloud account.
      assert(after.length <= NAMES.length + 1 + 2, `a burst of ${after.length} calls after the pause`);
      for (const name of NAMES.slice(0, 10)) assertEquals(sim.database(name).sizeGb, 40);
      assertEquals(sim.effects("modify").length, 10);
      assertEquals(sim.effects("create").length, 31);
      assertEquals(sim.effects("delete").length, 1);
    }));
}

Deno.test("Creates, edits and deletes all finish under a limit of 5 calls per second", async () => {
  const names = Array.from({ length: 20 }, (_, n) => `db-${n}`);
  await runWithCrashes({
    minutes: 30,
    plan: { pollMs: 5 * MINUTE, cloud: { ratePerSecond: 5, burst: 5 } },
  }, async (sim) => {
    sim.create(names);
    await sim.available(names, 8 * MINUTE);
    for (const name of names.slice(0, 14)) sim.edit(name, { sizeGb: 40 });
    for (const name of names.slice(14)) sim.remove(name);
    await sim.gone(names.slice(14), 5 * MINUTE);
    await sim.available(names.slice(0, 14), 5 * MINUTE);
    assertEquals(sim.effects("create").length, 20);
    assertEquals(sim.effects("modify").length, 14);
    assertEquals(sim.effects("delete").length, 6);
    const refused = sim.cloud.ledger.calls().filter((c) => c.outcome === "Throttled").length;
    const all = sim.cloud.ledger.calls().length;
    assert(refused < all / 2, `${refused} of ${all} calls were refused`);
  }, 2);
});

/**
 * Expected calls per hour when idle: one list page per 100 databases per poll, and an account check per
 * minute.
 */
function steadyCalls(databases: number, pollMs: number): number {
  return Math.ceil(databases / 100) * (HOUR / pollMs) * 1.1 + 60 * 1.3;
}

Deno.test("An idle operator only lists databases and checks its account", () =>
  runScenario({ minutes: LONG ? 200 : 75, plan: { pollMs: 5 * MINUTE } }, async (sim) => {
    const names = Array.from({ length: 120 }, (_, n) => `db-${n}`);
    sim.create(names);
    await sim.available(names);
    await sim.advance(10 * MINUTE);
    for (let hour = 0; hour < (LONG ? 3 : 1); hour++) {
      const mark = sim.mark();
      await sim.advance(HOUR);
      const calls = sim.cloud.ledger.calls({ since: mark });
      assertEquals(calls.filter((c) => c.verb !== "list" && c.verb !== "info"), []);
      const polls = sim.calls("list", mark).length / 2;
      assert(polls >= 11 && polls <= 13, `${polls} polls of two pages in an hour`);
      const limit = steadyCalls(120, 5 * MINUTE);
      assert(calls.length <= limit, `${calls.length} calls in an hour, more than ${limit}`);
    }
  }));

/** Returns the status that the operator writes for an available resource. */
async function availableStatus(): Promise<ExternalDatabaseStatus> {
  let status: ExternalDatabaseStatus = {};
  await runScenario({}, async (sim) => {
    await sim.provision("a");
    status = sim.get("a").status!;
  });
  return status;
}

const template = await availableStatus();

/** Inserts resources and databases as an earlier operator process would have left them. */
function seedFleet(sim: Simulation, count: number, state: "Available" | "Drifted" = "Available"): string[] {
  const { store } = sim.world;
  return Array.from({ length: count }, (_, n) => {
    const name = `db-${n}`;
    const key = { namespace: NAMESPACE, name };
    const { uid } = store.create(key, SPEC, { finalizers: [FINALIZER] }).metadata;
    const tags = {
      [TAG.crName]: name,
      [TAG.uid]: uid,
      [TAG.namespace]: NAMESPACE,
      [TAG.incarnation]: "1",
      ...OPERATOR_TAGS,
    };
    const { id, endpoint = "" } = sim.cloud.insert({ name, ...SPEC, tags, clientToken: `${uid}-1` });
    const conditions = template.conditions!.map((c) => ({
      ...c,
      message: c.message.replace(template.endpoint!, endpoint),
    }));
    store.setStatus(key, {
      ...template,
      internal: { ...template.internal, resourceUid: uid },
      state,
      endpoint,
      providerId: id,
      conditions,
    });
    return name;
  });
}

/** Returns the sorted delays from each edit to its modify call, in milliseconds. */
function latencies(sim: Simulation, edits: ReadonlyMap<string, number>): number[] {
  const { origin } = sim.world;
  return [...edits].map(([name, at]) => {
    const sent = sim.calls("modify").find((c) => c.id === sim.id(name));
    assert(sent !== undefined, `the edit of ${name} never reached the cloud`);
    return sent.at - origin - at;
  }).toSorted((a, b) => a - b);
}

const FLEET_SIZE = LONG ? 1_000 : 100;

Deno.test("Edits reach the cloud within 2 s despite a backlog of polls and creates", () =>
  runScenario({
    minutes: 3,
    plan: { pollMs: 5 * MINUTE, concurrency: 16 },
    deps: { ratePerSecond: 50 },
  }, async (sim) => {
    const names = seedFleet(sim, FLEET_SIZE);
    await sim.until("the list was read", () => sim.calls("list").length >= FLEET_SIZE / 100);
    await sim.advance(20 * SECOND);
    // With its own poll interval, each of these resources reads its database by ID, which adds background
    // load.
    for (const name of names.slice(0, FLEET_SIZE * 0.3)) sim.edit(name, { pollInterval: "30s" });
    await sim.advance(35 * SECOND);
    const before = sim.mark();
    for (let n = 0; n < 100; n++) sim.create(`new-${n}`);
    const edits = new Map<string, number>();
    for (let n = 0; n < 10; n++) {
      edits.set(`db-${n * FLEET_SIZE / 10}`, sim.time);
      sim.edit(`db-${n * FLEET_SIZE / 10}`, { sizeGb: 40 });
      await sim.advance(37);
    }
    await sim.advance(10 * SECOND);
    const times = latencies(sim, edits);
    assert((times.at(-1) ?? 0) <= 2 * SECOND, `an edit took ${times.at(-1)} ms`);
    assertEquals(sim.calls("modify", before).length, 10);
    await sim.until(
      "the new databases are created",
      () => sim.effects("create").length === 100,
      MINUTE,
    );
    assertEquals(sim.effects("delete"), []);
  }));

for (const state of ["Available", "Drifted"] as const) {
  const count = LONG && state === "Available" ? 5_000 : FLEET_SIZE;
  Deno.test(`A restart with ${count} ${state} resources respects rate limits and handles edits first`, () =>
    runScenario({
      minutes: 5,
      plan: { pollMs: 5 * MINUTE, kube: { ratePerSecond: 50 }, cloud: { ratePerSecond: 60, burst: 60 } },
      deps: { ratePerSecond: 50 },
    }, async (sim) => {
      seedFleet(sim, count, state);
      const edits = new Map<string, number>();
      await sim.advance(300);
      for (let n = 0; n < 10; n++) {
        edits.set(`db-${n * FLEET_SIZE / 10}`, sim.time);
        sim.edit(`db-${n * FLEET_SIZE / 10}`, { sizeGb: 40 });
        await sim.advance(200);
      }
      await sim.until("the edits are applied", () => sim.effects("modify").length === 10, MINUTE);
      const times = latencies(sim, edits);
      assert((times.at(-1) ?? 0) <= 4 * SECOND, `an edit waited ${times.at(-1)} ms behind the restart`);
      await sim.advance(2 * MINUTE);
      const calls = sim.cloud.ledger.calls();
      assertEquals(
        calls.filter((c) => c.outcome === "Throttled"),
        [],
        "the rate limit was exceeded",
      );
      // Available resources are checked through list calls, 100 per page. Drifted resources also need their
      // own reads.
      const limit = count / 100 * 2 + 200 + (state === "Drifted" ? 2 * count : 0);
      assert(calls.length <= limit, `${calls.length} calls, more than ${limit}`);
      for (let second = 0; second < 120; second++) {
        const from = sim.world.origin + second * SECOND;
        const n = calls.filter((c) => c.at >= from && c.at < from + SECOND).length;
        assert(n <= 101, `${n} calls in second ${second}`);
      }
      assertEquals([sim.effects("create"), sim.effects("delete")], [[], []]);
      assertEquals(sim.effects("modify").length, 10);
      const writes = sim.world.store.since(0).filter((c) => c.by !== "user").length;
      assert(writes <= (state === "Drifted" ? count : 0) + 60, `${writes} writes to the cluster`);
    }));
}
