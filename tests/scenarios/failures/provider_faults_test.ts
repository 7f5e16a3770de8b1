/**
 * The provider is unreachable or returns bad lists. Nothing is changed, and resources recover afterward.
 *
 * @module
 */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { type DatabaseProvider, ProviderError } from "../../../src/providers/provider.ts";
import { API_ERRORS, type Fault } from "../../../src/providers/simulated/faults.ts";
import { MINUTE, SECOND } from "../../support/fleet.ts";
import { LONG } from "../../support/long.ts";
import { sample } from "../../support/sample.ts";
import { runScenario, runWithCrashes, type Setup, type Simulation } from "../../support/scripted.ts";

const NAMES = ["a", "b", "c"];

/** Each fault, with the expected reason of the Synced condition. */
const OUTAGES: Readonly<Record<string, { readonly fault: Fault; readonly reason: string }>> = {
  "401": { fault: { response: API_ERRORS.unauthenticated }, reason: "Unauthorized" },
  "403": { fault: { response: API_ERRORS.forbidden }, reason: "Unauthorized" },
  "404 for the account": {
    fault: { response: { status: 404, code: "AccountNotFound", message: "No such account" } },
    reason: "ObserveFailed",
  },
  "429": { fault: { response: { ...API_ERRORS.throttled, retryAfterSeconds: 5 } }, reason: "Throttled" },
  "429 without Retry-After": {
    fault: { response: { ...API_ERRORS.throttled, retryAfterSeconds: undefined } },
    reason: "Throttled",
  },
  "500": { fault: { response: API_ERRORS.internalError }, reason: "ObserveFailed" },
  "timeouts": { fault: { response: "stall" }, reason: "ObserveFailed" },
  "503": { fault: { response: API_ERRORS.unavailable }, reason: "ObserveFailed" },
  "broken connections": { fault: { response: "lost" }, reason: "ObserveFailed" },
};

async function outage(sim: Simulation, fault: Fault, reason: string): Promise<void> {
  sim.create(NAMES);
  await sim.available(NAMES);
  await sim.advance(90 * SECOND); // Wait for at least one poll.
  const endpoints = NAMES.map((n) => sim.get(n).status?.endpoint);
  const mark = sim.mark();
  const { rv } = sim.world.store;
  const from = sim.time;
  sim.cloud.faults.add({ forMs: 10 * MINUTE, fault });
  const kept = () => {
    assertEquals(NAMES.map((n) => sim.get(n).status?.endpoint), endpoints, "an endpoint changed");
    assertEquals(sim.mutations(mark), [], "something was changed");
    for (const name of NAMES) {
      // Ready must stay True for three poll intervals after the last successful poll.
      if (sim.time - from < 115 * SECOND) assertEquals(sim.condition(name, "Ready"), "True/Available");
    }
    return true;
  };
  await sim.until(
    "Synced is Unknown, with the reason",
    () => kept() && NAMES.every((n) => sim.condition(n, "Synced") === `Unknown/${reason}`),
    3 * MINUTE,
  );
  for (const name of NAMES) assertEquals(sim.condition(name, "Ready"), "True/Available");
  await sim.until(
    "Ready is Unknown after three periods",
    () => kept() && NAMES.every((n) => sim.condition(n, "Ready") === "Unknown/ProviderUnavailable"),
    3 * MINUTE,
  );
  const after = sim.time - from;
  assert(after >= 2 * MINUTE && after <= 4 * MINUTE, `Ready turned Unknown after ${after} ms`);
  await sim.always("nothing changes", kept, from + 10 * MINUTE - sim.time);
  for (const name of NAMES) assert(sim.writes(name, rv) <= 2, "one write for Synced, one for Ready");
  // Allow for a 30 s backoff, a call in flight, and the one-minute pause after a 429 without Retry-After.
  await sim.available(NAMES, (reason === "Throttled" ? 95 : 62) * SECOND);
  assertEquals(sim.mutations(mark), []);
}

for (const [label, { fault, reason }] of sample(Object.entries(OUTAGES))) {
  Deno.test(`A ten-minute outage (${label}) is reported, keeps the endpoints and changes nothing`, () =>
    runScenario({ minutes: 20 }, (sim) => outage(sim, fault, reason)));
}

type Page = Awaited<ReturnType<DatabaseProvider["list"]>>;
type Answer = (items: Page["items"], token: string | undefined) => Page;

/** Ways in which a list can be wrong while reads by ID stay correct. */
const BAD_LISTS: Readonly<Record<string, Answer>> = {
  "no items": () => ({ items: [] }),
  "only the first page": (items) => ({ items: items.slice(0, 1) }),
  "the first page, and then 500": (items, token) => {
    if (token !== undefined) throw new ProviderError("retryable", "Listing databases: InternalError");
    return { items: items.slice(0, 1), nextPageToken: "2" };
  },
  "endless pages": (items, token) => ({ items, nextPageToken: String(Number(token ?? 0) + 1) }),
  "the same page repeatedly": (items) => ({ items, nextPageToken: "again" }),
};

const withBadLists = (answer: Answer): Setup["wrap"] => (inner, sim) => ({
  ...inner,
  list: async ({ pageToken, ...options }) => {
    const page = await inner.list(options);
    const now = sim().time;
    return now > 3 * MINUTE && now < 13 * MINUTE ? answer(page.items, pageToken) : page;
  },
});

for (const [label, answer] of Object.entries(BAD_LISTS)) {
  const wrap = withBadLists(answer);
  for (const readLagMs of LONG ? [0, 20 * SECOND] : [0]) {
    if (label === "endless pages" && !LONG) continue; // Each such list reads 10,000 pages.
    Deno.test(
      `Lists that return ${label} change nothing (read lag: ${readLagMs} ms)`,
      () =>
        runScenario({ minutes: 20, wrap, plan: { cloud: { readLagMs } } }, async (sim) => {
          const names = ["a", "b", "c", "d", "e", "f"];
          sim.create(names);
          await sim.available(names, 2.9 * MINUTE);
          const ids = names.map((n) => sim.id(n));
          const mark = sim.mark();
          await sim.always(
            "IDs and endpoints are unchanged",
            () =>
              sim.mutations(mark).length === 0 &&
              names.every((n, i) => sim.id(n) === ids[i] && sim.get(n).status?.endpoint !== undefined),
            13 * MINUTE - sim.time,
          );
          await sim.available(names, 95 * SECOND);
          assertEquals(sim.mutations(mark), []);
        }),
    );
  }
}

Deno.test("An edit and a deletion during an outage complete within one backoff after it", async () => {
  for (const kind of ["401", "429", "timeouts"]) {
    await runWithCrashes({ minutes: 10 }, async (sim) => {
      sim.create(["a", "b"]);
      await sim.available(["a", "b"]);
      const mark = sim.mark();
      const id = sim.id("b");
      sim.cloud.faults.add({ forMs: 2 * MINUTE, fault: OUTAGES[kind]?.fault ?? {} });
      await sim.advance(10 * SECOND);
      sim.edit("a", { sizeGb: 40 });
      sim.remove("b");
      await sim.advance(80 * SECOND);
      assertEquals(sim.get("b").status?.state, "Deleting");
      assertMatch(
        sim.condition("b", "Synced"),
        /Unauthorized|Throttled|ObserveFailed|DeleteFailed|ProviderUnavailable/,
      );
      assert(sim.get("a").status?.endpoint !== undefined);
      assertEquals([sim.effects("modify", mark), sim.effects("delete", mark)], [[], []]);
      await sim.gone("b", 2 * MINUTE);
      await sim.available("a", 100 * SECOND);
      assertEquals(sim.database("a").sizeGb, 40);
      assertEquals(sim.effects("delete", mark).map((e) => e.id), [id]);
      assertEquals(sim.effects("modify", mark).length, 1);
    }, 2);
  }
});
