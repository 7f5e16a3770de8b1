/**
 * R6: a cloud that writes values its own way differs in nothing; one that accepts a change and never makes it is asked
 * three times, told of, and asked again after hours or on a stimulus.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import type { ExternalDatabaseSpec } from "../../../src/api/schema.ts";
import type { Database, DatabaseProvider } from "../../../src/providers/provider.ts";
import { each, HOUR, MINUTE, play, playAtEveryCrash, SECOND, type Stage } from "./support.ts";

/** The provider with every database shown another way. */
function showing(inner: DatabaseProvider, show: (d: Database) => Database): DatabaseProvider {
  return {
    ...inner,
    get: async (id, o) => show(await inner.get(id, o)),
    list: async (o) => {
      const page = await inner.list(o);
      return { ...page, items: page.items.map(show) };
    },
    create: async (r, o) => show(await inner.create(r, o)),
    modify: async (id, r, o) => show(await inner.modify(id, r, o)),
  };
}

const reversed = (tags: Readonly<Record<string, string>>) =>
  Object.fromEntries(Object.entries(tags).toReversed());

/** How the cloud writes what it was told, and what was asked for. */
const WAYS: Readonly<
  Record<string, { readonly show: (d: Database) => Database; readonly spec?: Partial<ExternalDatabaseSpec> }>
> = {
  "engine in upper case": { show: (d) => ({ ...d, engine: d.engine.toUpperCase() }) },
  "engine in title case, asked for in capitals": {
    show: (d) => ({ ...d, engine: "Postgres" }),
    spec: { engine: "POSTGRES" },
  },
  "engine with white space": { show: (d) => ({ ...d, engine: ` ${d.engine} ` }) },
  "the minor version that a major one stands for": {
    show: (d) => ({ ...d, version: "14.7" }),
    spec: { version: "14" },
  },
  "a patch version more": { show: (d) => ({ ...d, version: `${d.version}.0` }) },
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
  "tags in another order, and tags of its own": {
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

each(
  WAYS,
  (words) => `R6: a cloud that shows ${words}: no difference, no call, no write`,
  async ({ show, spec = {} }) => {
    // The judges look at the cloud's own books, so at the end it shows what they say.
    const wrap = (inner: DatabaseProvider, stage: () => Stage) =>
      showing(inner, (d) => stage().time < 38 * MINUTE ? show(d) : d);
    await play({ minutes: 40, wrap, plan: { pollMs: MINUTE } }, async (stage) => {
      stage.create("a", spec);
      await stage.until("in step", () => stage.inStep("a"));
      await stage.pause(3 * MINUTE);
      const mark = stage.mark();
      const { rv } = stage.world.store;
      await stage.pause(20 * MINUTE);
      assert(stage.inStep("a"), stage.message("a"));
      assertEquals(stage.mutations(mark), []);
      assertEquals(stage.writes("a", rv), 0);
      // A restart sees no difference either.
      stage.do({ do: "crash", nth: 0 });
      await stage.pause(5 * MINUTE);
      assertEquals(stage.mutations(mark), []);
      assertEquals(stage.writes("a", rv), 0);
      stage.edit("a", { sizeGb: 60 });
      await stage.until("a change still works", () => stage.inStep("a") && stage.database("a").sizeGb === 60);
      assertEquals(stage.effects("modify", mark).length, 1);
    });
  },
);

async function givenUp(stage: Stage, since: number): Promise<void> {
  await stage.until(
    "given up",
    () => stage.condition("a", "Synced") === "False/DriftNotRepairable",
    10 * MINUTE,
  );
  assertEquals(stage.condition("a", "Ready"), "True/Available"); // it can be used as it is
  assert(stage.message("a").includes("sizeGb 20 → 40"), stage.message("a"));
  assertEquals(stage.calls("modify", since).length, 3);
  assertEquals(stage.get("a").status?.updateAttempts?.[0]?.attempts, 3);
}

Deno.test("R6: a change that never sticks is sent three times, then once in hours, however often the operator restarts", () =>
  play({ minutes: 16 * 60, plan: { pollMs: 5 * MINUTE } }, async (stage) => {
    stage.create("a");
    await stage.available("a");
    stage.cloud.configure({ stubborn: ["sizeGb"] });
    const mark = stage.mark();
    stage.edit("a", { sizeGb: 40 });
    await givenUp(stage, mark);
    for (let hours = 0; hours < 12; hours++) {
      await stage.pause(HOUR);
      stage.do({ do: "crash", nth: 0 });
      await stage.pause(MINUTE);
      const sent = stage.calls("modify", mark).length;
      assert(sent <= 3 + Math.ceil((hours + 1) / 4) + 1, `${sent} modifies in ${hours + 1} hours`);
      assertEquals(stage.condition("a", "Synced"), "False/DriftNotRepairable");
    }
    assert(stage.calls("modify", mark).length >= 5, "it never tried again");
    stage.cloud.configure({ stubborn: [] });
    await stage.available("a", 4 * HOUR + 20 * MINUTE);
    assertEquals(stage.get("a").status?.updateAttempts, undefined);
  }));

Deno.test("R6: killed at any call of three repairs that do not stick, it sends few, gives up, and an asking brings one more", () =>
  playAtEveryCrash({ minutes: 30 }, async (stage) => {
    stage.create("a");
    await stage.available("a");
    stage.cloud.configure({ stubborn: ["sizeGb"] });
    const mark = stage.mark();
    stage.edit("a", { sizeGb: 40 });
    await stage.until(
      "given up",
      () => stage.condition("a", "Synced") === "False/DriftNotRepairable",
      10 * MINUTE,
    );
    const sent = stage.calls("modify", mark).length;
    assert(sent >= 3 && sent <= 4, `${sent} modifies`); // one whose count died with the process
    stage.do({ do: "label", name: "a", value: "x" });
    await stage.pause(3 * MINUTE);
    assertEquals(stage.calls("modify", mark).length, sent, "a label brought another try");
    stage.do({ do: "annotate", name: "a", key: ANNOTATION.reconcile, value: "1" });
    await stage.until("one more", () => stage.calls("modify", mark).length > sent, 10 * SECOND);
    await stage.until("given up again", () => stage.condition("a", "Synced") === "False/DriftNotRepairable");
    await stage.pause(3 * MINUTE);
    // One more where the acknowledgement died with the process.
    const more = stage.calls("modify", mark).length - sent;
    assert(more <= (stage.world.processes[0]?.name === "p1" ? 1 : 2), `${more} modifies for one asking`);
    stage.cloud.configure({ stubborn: [] });
    stage.edit("a", { sizeGb: 50 });
    await stage.available("a");
  }, 10));

Deno.test("R6: a size that falls back each time after it was reached is repaired each time, and not without end", () =>
  play({ minutes: 400, plan: { pollMs: 5 * MINUTE } }, async (stage) => {
    stage.create("a", { sizeGb: 40, pollInterval: "30s" });
    await stage.available("a");
    const mark = stage.mark();
    // Another controller that wants less: it takes back what we repaired, a minute later.
    for (let n = 0; n < 40; n++) {
      stage.cloud.edit(stage.id("a"), { sizeGb: 20, state: "Available" });
      await stage.pause(2 * MINUTE);
    }
    const sent = stage.calls("modify", mark).length;
    assert(sent <= 40, `${sent} modifies for 40 changes by hand`);
    await stage.available("a", 5 * HOUR);
  }));

Deno.test("R6: one field that does not stick holds the other back no longer than its own call", () =>
  playAtEveryCrash({ minutes: 30 }, async (stage) => {
    stage.create("a");
    await stage.available("a");
    stage.cloud.configure({ stubborn: ["sizeGb"] });
    stage.edit("a", { sizeGb: 40 });
    await stage.until(
      "given up",
      () => stage.condition("a", "Synced") === "False/DriftNotRepairable",
      10 * MINUTE,
    );
    stage.edit("a", { version: "15.1" });
    await stage.until("the version is there", () => stage.database("a").version === "15.1", MINUTE);
    await stage.until(
      "the rest is told",
      () => stage.condition("a", "Synced") === "False/DriftNotRepairable",
      3 * MINUTE,
    );
    stage.cloud.configure({ stubborn: [] });
    stage.edit("a", { sizeGb: 41 });
    await stage.available("a");
  }, 6));
