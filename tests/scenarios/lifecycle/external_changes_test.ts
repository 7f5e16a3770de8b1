/**
 * The provider normalizes values, or a database is repeatedly changed or deleted outside the operator.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import type { ExternalDatabaseSpec } from "../../../src/api/schema.ts";
import type { Database, DatabaseProvider } from "../../../src/providers/provider.ts";
import { MINUTE, SECOND } from "../../support/fleet.ts";
import { showing } from "../../support/overlay.ts";
import { sample } from "../../support/sample.ts";
import {
  assertOneEach,
  EXTREMES,
  runScenario,
  runWithCrashes,
  type Simulation,
} from "../../support/scripted.ts";

const reversed = (tags: Readonly<Record<string, string>>) =>
  Object.fromEntries(Object.entries(tags).toReversed());

const NORMALIZATIONS: Readonly<
  Record<string, { readonly show: (d: Database) => Database; readonly spec?: Partial<ExternalDatabaseSpec> }>
> = {
  "engine in upper case": { show: (d) => ({ ...d, engine: d.engine.toUpperCase() }) },
  "the engine in title case when the spec has upper case": {
    show: (d) => ({ ...d, engine: "Postgres" }),
    spec: { engine: "POSTGRES" },
  },
  "engine with white space": { show: (d) => ({ ...d, engine: ` ${d.engine} ` }) },
  "a minor version when the spec has only a major version": {
    show: (d) => ({ ...d, version: "14.7" }),
    spec: { version: "14" },
  },
  "an extra patch version": { show: (d) => ({ ...d, version: `${d.version}.0` }) },
  "the version with a v": { show: (d) => ({ ...d, version: `v${d.version}` }) },
  "the version without its zero": { show: (d) => ({ ...d, version: "14" }), spec: { version: "14.0" } },
  "the version in capitals": {
    show: (d) => ({ ...d, version: d.version.toUpperCase() }),
    spec: { version: "8.0.mysql-aurora.3.04" },
  },
  "a size rounded up to the next ten": {
    show: (d) => ({ ...d, sizeGb: Math.ceil(d.sizeGb / 10) * 10 }),
    spec: { sizeGb: 15 },
  },
  "reordered and additional tags": {
    show: (d) => ({ ...d, tags: { "cloud:stack": "x", ...reversed(d.tags) } }),
  },
  "tags in an order that changes with each read": {
    show: (() => {
      let n = 0;
      return (d: Database) => (n++ % 2 === 0 ? d : { ...d, tags: reversed(d.tags) });
    })(),
  },
  "an endpoint in another case": { show: (d) => ({ ...d, endpoint: d.endpoint?.toUpperCase() }) },
};

for (const [label, { show, spec = {} }] of sample(Object.entries(NORMALIZATIONS))) {
  Deno.test(`There is no drift when the provider returns ${label}`, async () => {
    // Alter the provider's responses for only 38 of the 40 minutes. The final checks expect the status to
    // match the cloud's unaltered values.
    const wrap = (inner: DatabaseProvider, sim: () => Simulation) =>
      showing(inner, (d) => sim().time < 38 * MINUTE ? show(d) : d);
    await runScenario({ minutes: 40, wrap, plan: { pollMs: MINUTE } }, async (sim) => {
      sim.create("a", spec);
      await sim.until("in sync", () => sim.inSync("a"));
      await sim.advance(3 * MINUTE);
      const mark = sim.mark();
      const { rv } = sim.world.store;
      await sim.advance(20 * MINUTE);
      assert(sim.inSync("a"), sim.message("a"));
      assertEquals(sim.mutations(mark), []);
      assertEquals(sim.writes("a", rv), 0);
      // A restarted operator finds no drift either.
      sim.do({ do: "crash", nth: 0 });
      await sim.advance(5 * MINUTE);
      assertEquals(sim.mutations(mark), []);
      assertEquals(sim.writes("a", rv), 0);
      sim.edit("a", { sizeGb: 60 });
      await sim.until("a change still works", () => sim.inSync("a") && sim.database("a").sizeGb === 60);
      assertEquals(sim.effects("modify", mark).length, 1);
    });
  });
}

for (const [label, cloud] of Object.entries(EXTREMES)) {
  Deno.test(`A database deleted in the console is reported and recreated once (${label})`, () =>
    runWithCrashes({ plan: { cloud } }, async (sim) => {
      const id = await sim.provision("a");
      sim.cloud.remove(id);
      await sim.reports("a", "False/ExternalMissing", 2 * MINUTE);
      await sim.until("recreated", () => sim.id("a") !== id && sim.inSync("a"), 4 * MINUTE);
      assertEquals(sim.effects("create").length, 2);
      assertOneEach(sim, "a");
      assertEquals([sim.get("a").status?.incarnation, sim.database("a").tags[TAG.incarnation]], [2, "2"]);
      assertEquals(new Set(sim.calls("create").map((c) => c.clientToken)).size, 2);
      assert(sim.calls("get").some((c) => c.id === id && c.outcome === "NotFound"), "not confirmed by ID");
      assert(sim.calls("list").some((c) => c.tags?.[TAG.uid] !== undefined), "not confirmed by tag");
      if (!sim.crashes) assert(sim.eventReasons("a").includes("ExternalMissing"), "no Event");
    }, 8));
}

Deno.test("A database that keeps disappearing is recreated with growing delays, across restarts", () =>
  runScenario({ minutes: 120, plan: { pollMs: 10 * SECOND } }, async (sim) => {
    await sim.provision("a");
    const waits: number[] = [];
    for (let n = 0; n < 5; n++) {
      const id = sim.id("a");
      sim.cloud.remove(id);
      const from = sim.time;
      if (n % 2 === 1) sim.do({ do: "crash", nth: 0 });
      await sim.replaced("a", id, 20 * MINUTE);
      waits.push(sim.time - from);
      await sim.available("a");
      assertEquals(sim.get("a").status?.internal?.recreateCount, n + 1);
    }
    assert((waits[0] ?? 0) < 40 * SECOND, String(waits));
    assert((waits[2] ?? 0) > 1.5 * MINUTE && (waits[4] ?? 0) > 6 * MINUTE, String(waits));
  }));
