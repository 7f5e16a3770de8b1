import { assert, assertEquals } from "@std/assert";
import { detailOf } from "../../../../src/dashboard/server/operator/detail.ts";
import { fleetRows, type RunnerView } from "../../../../src/dashboard/server/operator/rows.ts";
import { TAG } from "../../../../src/api/constants.ts";
import type { ExternalDatabase } from "../../../../src/api/schema.ts";
import { buildDatabase, buildResource } from "../../../support/builders.ts";
import { ManualClock } from "../../../support/manual_clock.ts";
import type { Database } from "../../../../src/providers/provider.ts";

const history = { namespace: "default", name: "orders", uid: "u-1", dropped: 0, entries: [] };
const stores = { cache: {}, failures: [], context: () => ({ object, view: {} }) };
const object = buildResource({ spec: { version: "14", sizeGb: 20 } });

function detail(runner: object, resources: readonly ExternalDatabase[] = []) {
  const view = { object, stores, ...runner } as unknown as RunnerView;
  return detailOf(view, history, new ManualClock(), resources);
}

/** Returns the stores of a resource whose cache holds this database. It is the resource's own by default. */
function having(fields: Partial<Database>) {
  const tags = { [TAG.uid]: object.metadata.uid, ...fields.tags };
  const database = buildDatabase({ version: "14.2", sizeGb: 20, ...fields, tags });
  return { ...stores, cache: { observation: { kind: "present", database, sentAt: 0 } } };
}

function differences(runner: object): string[] {
  return detail(runner).fields.filter(({ result }) => result !== "same").map(({ field }) => field);
}

Deno.test("masks URL credentials in a failure message wherever it is truncated", () => {
  for (let before = 440; before < 520; before++) {
    const message = `${"x".repeat(before)} postgres://operator:hunter2-hunter2@db.example/x`;
    const observe = { operation: "observe", errorClass: "retryable", message, attempt: 1, until: 60_000 };
    const { failures } = detail({ stores: { ...stores, failures: [observe] } });
    assertEquals(failures.length, 1);
    assert(!failures[0]!.message.includes("hunter2"), failures[0]!.message);
  }
});

Deno.test("builds a row and a detail from a malformed stored resource", () => {
  const anything = [7, "text", [], {}, true, null];
  const validSpec = { engine: "postgres", version: "14", sizeGb: 20 };
  for (const value of anything) {
    const invalid = { engine: value, version: value, sizeGb: value, deletionProtection: value };
    for (const spec of [validSpec, { ...invalid, className: value }]) {
      const runner = {
        object: {
          metadata: { namespace: "default", name: "orders", uid: "u-1", generation: 1 },
          spec,
          status: {
            state: value,
            endpoint: value,
            providerId: value,
            className: value,
            observed: invalid,
            conditions: [{ type: "Ready", status: value, reason: value, message: value }, { type: "Synced" }],
          },
        },
        stores,
        snapshot: undefined, // The actor crashed.
        hibernating: false,
      } as unknown as RunnerView;
      const clock = new ManualClock();
      const items = fleetRows({ supervisor: { runners: [runner] } }, clock);
      for (const field of ["engine", "version", "state", "reason", "message"] as const) {
        assertEquals(typeof items[0]?.[field], "string", field);
      }
      const { row, conditions } = detailOf(runner, history, clock);
      assertEquals([row.ready, row.uid], ["Unknown", "u-1"]);
      for (const { message, reason } of conditions) {
        assertEquals([typeof message, typeof reason], ["string", "string"]);
      }
    }
  }
});

Deno.test("another database name or a missing extension is drift, but an additional extension is not", () => {
  const named = { ...object, spec: { ...object.spec, databaseName: "shop", extensions: ["citext"] } };
  const of = (databaseName: string, extensions: string[]) =>
    differences({ object: named, stores: having({ databaseName, configuration: { extensions } }) });
  assertEquals(of("shop", ["citext", "hstore"]), []);
  assertEquals(of("other", []), ["databaseName", "extensions"]);
});

Deno.test("a different engine or major version is drift, but a newer minor version or larger disk is not", () => {
  const of = (change: object) => {
    const observed = { engine: "postgres", version: "14.2", sizeGb: 20, ...change };
    return differences({ object: { ...object, status: { observed } }, hibernating: true });
  };
  for (const change of [{ version: "16.1" }, { version: "13.9" }, { engine: "mysql" }, { sizeGb: 10 }]) {
    assertEquals(of(change), Object.keys(change));
  }
  assertEquals(of({ version: "14.9", sizeGb: 50 }), []);
});

Deno.test("a row shows the actor's state, condition and next retry, or the status if the actor hibernates", () => {
  const clock = new ManualClock({ monotonic: 1_000, now: Date.UTC(2026, 0, 1) });
  const status = { state: "Available", providerId: "db-1", conditions: [{ type: "Ready", status: "True" }] };
  const object = { metadata: { name: "a", namespace: "n", uid: "u", generation: 1 }, status };
  const report = { state: "Creating", ready: { status: "False", reason: "CreateFailed", message: "m" } };
  const running = {
    object,
    stores,
    report,
    snapshot: { children: {}, value: { Creating: { requesting: "backoff" } } },
  };
  const runners = [
    { ...running, wakeAt: 31_000 },
    { ...running, wakeAt: Infinity },
    { object, hibernating: true },
    { object: { metadata: object.metadata } },
  ] as unknown as RunnerView[];
  const rows = fleetRows({ supervisor: { runners } }, clock);
  assertEquals(rows.map((row) => [row.state, row.ready, row.nextTryAt]), [
    ["Creating", "False", "2026-01-01T00:00:30.000Z"],
    ["Creating", "False", undefined],
    ["Available", "True", undefined],
    ["Pending", "Unknown", undefined],
  ]);
  const { detail, reason, message, providerId } = rows[0]!;
  assertEquals([detail, reason, message, providerId], ["Creating.requesting", "CreateFailed", "m", "db-1"]);
});

Deno.test("compares the instance class, the tags and the class parameters", () => {
  const object = {
    ...buildResource({ spec: { parameters: { instanceClass: "db.b" }, tags: { a: "1" } } }),
    class: { name: "rds", parameters: [{ name: "instanceClass" }], tags: { b: "2" } },
  };
  const stores = having({
    tags: { a: "1", b: "2" },
    configuration: {
      settings: { instanceClass: { actual: "db.a" } },
      userTags: { a: "1", b: "2" },
      parameterDrift: { multiAz: { desired: "true", actual: "false", action: "report" } },
    },
  });
  assertEquals(detail({ object, stores }).fields.slice(-3), [
    { field: "tags", desired: '{"a":"1","b":"2"}', observed: '{"a":"1","b":"2"}', result: "same" },
    { field: "parameters.instanceClass", desired: "db.b", observed: "db.a", result: "differs" },
    { field: "parameters.multiAz", desired: "true", observed: "false", result: "differs" },
  ]);
});

Deno.test("reveals no settings of a database that belongs to another resource", () => {
  const stores = having({ databaseName: "theirs", tags: { [TAG.uid]: "another" } });
  const { fields } = detail({
    stores,
    snapshot: { children: {}, value: "Pending", context: { object, cache: stores.cache } },
  });
  assertEquals(fields.map(({ observed }) => observed), [undefined, undefined, undefined]);
});

Deno.test("lists a moved and renamed database's copies, with a command for those that can be restored", () => {
  const database = `db_default_shop_${"a".repeat(20)}`;
  const copy = (name: string, day: number, isReady: boolean, namespace = "default") =>
    buildResource({
      meta: { name, namespace, uid: name },
      spec: { restoreFrom: { database: { name: "shop", namespace: "default" } } },
      status: {
        internal: {
          copySource: {
            name: "default/shop",
            uid: "u-0",
            className: "postgres",
            providerId: `1/${database}`,
          },
        },
        copiedFrom: { time: `2026-01-0${day}T00:00:00Z` },
        conditions: [{
          type: "Ready",
          status: isReady ? "True" : "False",
          reason: isReady ? "Available" : "Copying",
          message: "",
          lastTransitionTime: "2026-01-01T00:00:00Z",
        }],
      },
    });
  const copies = [copy("saved", 1, true), copy("unfinished", 2, false), copy("preview", 3, true, "pr-1")];
  const moved = { ...object, status: { providerId: `2/${database}` } };
  const pointsWith = (hasTransfers: boolean) => {
    const context = () => ({ object: moved, view: { provider: { hasTransfers } } });
    const { restorePoints } = detail({ object: moved, stores: { ...stores, context } }, copies);
    return restorePoints?.items.map(({ name, command }) => [name, command]);
  };
  assertEquals(pointsWith(true), [
    ["unfinished", undefined],
    ["saved", "kubectl edb restore orders --from=saved -n default"],
  ]);
  // RDS has copies, but no restore in place.
  assertEquals(pointsWith(false), [["unfinished", undefined], ["saved", undefined]]);
});

Deno.test("advises neither a returned database nor data on a lost server", () => {
  const day = (n: number) => `2026-01-0${n}T00:00:00Z`;
  const advice = (reason: string) => {
    const status = {
      conditions: [{ type: "Ready", status: "False", reason, message: "", lastTransitionTime: day(4) }],
      recoveryPoint: reason === "AwaitingRecovery" ? "moved" : undefined,
      restorePoints: [
        { name: "moved", kind: "Moved", providerId: "1/db", dataTime: day(1) },
        { name: "replaced", kind: "Replaced", dataTime: day(2) },
        { name: "returned", kind: "Returned", providerId: "2/db", dataTime: day(3) },
      ],
    };
    const view = { provider: { hasTransfers: true } };
    const context = () => ({ object, view });
    const { restorePoints } = detail({ object: { ...object, status }, stores: { ...stores, context } });
    return restorePoints?.items.filter(({ command }) => command).map((
      { name, isAdvised },
    ) => [name, isAdvised]);
  };
  assertEquals(advice("ExternalMissing"), [["returned", false], ["replaced", true], ["moved", false]]);
  assertEquals(advice("AwaitingRecovery"), [["returned", false], ["moved", true]]);
});
