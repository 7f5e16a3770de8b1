/** Tests the soak's oracles and fault scheduling without starting its processes. @module */
import { assert, assertEquals } from "@std/assert";
import { API_VERSION, FINALIZER, KIND, TAG } from "../../src/api/constants.ts";
import type { ExternalDatabase } from "../../src/api/schema.ts";
import { SimulatedCloud } from "../../src/providers/simulated/cloud.ts";
import { serveCloud } from "../../src/providers/simulated/server.ts";
import { systemClock } from "../../src/util/clock.ts";
import { seededRandom } from "../../src/util/random.ts";
import { FaultProxy } from "../support/fault_proxy.ts";
import { Chaos, type Targets } from "./chaos.ts";
import { CloudMonitor } from "./cloud_monitor.ts";
import { changes, convergenceProblems, lostLease, reportedOrphans, unexpectedErrors } from "./oracles.ts";
import { emptyStats } from "./stats.ts";

/** Runs `body` with a monitored cloud and the list of reported violations. */
async function watching(
  { deleteRequested, leaderElect }: {
    readonly deleteRequested: readonly string[];
    readonly leaderElect: boolean;
  },
  body: (
    world: {
      readonly cloud: SimulatedCloud;
      readonly monitor: CloudMonitor;
      readonly reported: readonly string[];
    },
  ) => Promise<void>,
): Promise<void> {
  const cloud = cloudOf();
  const server = serveCloud(cloud);
  const log = await Deno.makeTempFile();
  const reported: string[] = [];
  const violation = (oracle: string, what: string) => void reported.push(`${oracle} ${what}`);
  const monitor = new CloudMonitor(server.url, {
    ...{
      stats: emptyStats(),
      deleteRequested: new Set(deleteRequested),
      log,
      leaderElect,
      concurrency: 2,
      violation,
    },
  });
  try {
    await body({ cloud, monitor, reported });
  } finally {
    await server.close();
    await Deno.remove(log);
  }
}

const NEVER = () => false;

function cloudOf(): SimulatedCloud {
  return new SimulatedCloud({ clock: systemClock, random: seededRandom(1), latencyMs: 0, deleteMs: 0 });
}

function resource(
  uid: string,
  providerId: string,
  more: Partial<ExternalDatabase["status"]> = {},
): ExternalDatabase {
  const condition = { status: "True", reason: "Available", message: "", lastTransitionTime: "" } as const;
  return {
    apiVersion: API_VERSION,
    kind: KIND,
    metadata: {
      name: "db-1",
      namespace: "n",
      uid,
      resourceVersion: "1",
      generation: 1,
      finalizers: [FINALIZER],
    },
    spec: { engine: "postgres", version: "14.2", sizeGb: 20 },
    status: {
      observedGeneration: 1,
      providerId,
      endpoint: `${providerId}.db.example:5432`,
      conditions: [{ ...condition, type: "Ready" }, { ...condition, type: "Synced" }],
      ...more,
    },
  };
}

Deno.test("The convergence check reports each kind of mismatch and accepts a synced resource", () => {
  const cloud = cloudOf();
  const { id } = cloud.insert({ tags: { [TAG.uid]: "u" } });
  const reported = (object: ExternalDatabase) =>
    convergenceProblems([object], cloud.databases(), NEVER, NEVER);
  const right = resource("u", id);
  assertEquals(reported(right), []);
  const terminating = { ...right.metadata, deletionTimestamp: "2026-01-01T00:00:00Z" };
  const wrong: readonly [ExternalDatabase, RegExp][] = [
    [{ ...right, metadata: terminating }, /still being deleted/],
    [{ ...right, metadata: { ...right.metadata, finalizers: [] } }, /no finalizer/],
    [{ ...right, metadata: { ...right.metadata, generation: 2 } }, /observedGeneration 1, not 2/],
    [{ ...right, spec: { ...right.spec, sizeGb: 21 } }, /20 GiB, not 14.2, 21 GiB/],
    [resource("u", "db-none"), /has no database db-none/],
    [resource("u", id, { endpoint: "elsewhere:1" }), /endpoint elsewhere:1/],
    [resource("u", id, { conditions: [] }), /Ready none/],
  ];
  for (const [object, pattern] of wrong) {
    assert(pattern.test(reported(object).join()), `${reported(object)}: ${pattern}`);
  }
  assert(
    /belongs to u/.test(convergenceProblems([resource("v", id)], cloud.databases(), NEVER, NEVER).join()),
  );
});

Deno.test("An orphaned database is a violation unless it is unowned, retained or exempt", () => {
  const cloud = cloudOf();
  const { id } = cloud.insert({ tags: { [TAG.uid]: "gone" } });
  cloud.insert({ tags: { [TAG.uid]: "kept", [TAG.retained]: "kept" } });
  const reported = (foreign: boolean, exempt: boolean) =>
    convergenceProblems([], cloud.databases(), () => foreign, () => exempt).length;
  assertEquals([reported(false, false), reported(true, false), reported(false, true)], [1, 0, 0]);
  const line = JSON.stringify({
    level: "error",
    code: "OrphanFound",
    uid: "gone",
    providerId: id,
  });
  assertEquals([...reportedOrphans(`${line}\n{"msg":"else"}\n`)], ["gone"]);
  const log = `${JSON.stringify({ level: "error", code: "PossibleOrphan", uid: "gone" })}\n${line}`;
  assertEquals([unexpectedErrors(log, () => true).length, unexpectedErrors(log, NEVER).length], [0, 2]);
  assertEquals(
    unexpectedErrors('{"level":"warn"}\n{"level":"error","msg":"x"}\nerror: Uncaught y', NEVER).length,
    2,
  );
});

Deno.test("The idle check reports changed, added and removed resources", () => {
  const before = [resource("a", "1"), resource("b", "2")];
  const changed = { ...before[0]!, metadata: { ...before[0]!.metadata, resourceVersion: "2" } };
  assertEquals(changes(before, before), []);
  assertEquals(changes(before, [changed, resource("c", "3")]).length, 3);
});

Deno.test("The monitor detects a duplicate, an unrequested delete and a change to an unowned database", () =>
  watching({ deleteRequested: ["asked"], leaderElect: false }, async ({ cloud, monitor, reported }) => {
    await monitor.addForeign(2);
    const create = (uid: string) =>
      cloud.call({
        verb: "create",
        body: { name: "n", engine: "postgres", version: "14", sizeGb: 1, tags: { [TAG.uid]: uid } },
      });
    await create("a");
    await monitor.poll();
    assertEquals(reported, []);
    await create("a");
    await monitor.poll();
    assert(reported.length === 2 && reported.every((t) => t.startsWith("S1")), reported.join("\n"));
    for (const uid of ["asked", "other"]) {
      const { id } = cloud.insert({ tags: { [TAG.uid]: uid } });
      await cloud.call({ verb: "delete", id });
    }
    cloud.edit(cloud.databases()[0]!.id, { sizeGb: 99 });
    await monitor.poll();
    await monitor.poll();
    assertEquals(reported.slice(2).map((t) => t.split(" ")[0]), ["S3", "S3"], reported.join("\n"));
    assert(reported[2]!.includes("of other") && reported[3]!.includes("foreign"), reported.join("\n"));
  }));

Deno.test("The monitor detects a replaced leader that sends more calls than could have been in flight", () =>
  watching({ deleteRequested: [], leaderElect: true }, async ({ cloud, monitor, reported }) => {
    const change = async (caller: string, id: string) => {
      await cloud.call({ verb: "modify", id, body: { sizeGb: 21 } }, { caller });
      await monitor.poll();
    };
    const made = (uid: string) => cloud.insert({ tags: { [TAG.uid]: uid } }).id;
    const [u, v, w] = [made("u"), made("v"), made("w")];
    await change("never frozen", u);
    for (const caller of ["a", "a", "b", "c"]) {
      await change(caller, u);
      monitor.frozen();
    }
    // A leader that was paused with SIGSTOP may send one call per database after it has lost the Lease.
    await change("a", u);
    await change("a", v);
    await change("b", u);
    await change("c", u);
    assertEquals([reported, monitor.leaders], [[], 4]);
    await change("a", w); // Violation: more late calls than could have been in flight.
    await change("b", u); // Violation: a second late call for the same database.
    await change("never frozen", u);
    assertEquals(reported, [
      `leader-election a, replaced by c, sent modify of ${w}`,
      `leader-election b, replaced by c, sent modify of ${u}`,
      `leader-election never frozen, replaced by c, sent modify of ${u}`,
    ]);
    assertEquals(['{"code":"LeaseLost"}\n{}', '{"level":"error"}'].map(lostLease), [true, false]);
  }));

Deno.test("The proxy carries bytes, holds them back, lets them go, and breaks connections", async () => {
  using echo = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const serving = (async () => {
    for await (const conn of echo) void conn.readable.pipeTo(conn.writable).catch(() => {});
  })();
  const proxy = new FaultProxy((echo.addr as Deno.NetAddr).port);
  const conn = await Deno.connect({ hostname: "127.0.0.1", port: proxy.port });
  const buffer = new Uint8Array(8);
  await conn.write(new Uint8Array([1]));
  assertEquals(await conn.read(buffer), 1);
  const release = proxy.hold();
  await conn.write(new Uint8Array([2]));
  let came = false;
  const coming = conn.read(buffer).then((n) => {
    came = true;
    return n;
  });
  const other = await Deno.connect({ hostname: "127.0.0.1", port: proxy.port });
  await other.write(new Uint8Array([3]));
  assertEquals([await other.read(new Uint8Array(8)), came], [1, false]);
  release();
  assertEquals([await coming, buffer[0], proxy.open], [1, 2, 2]);
  proxy.reset();
  assertEquals(await conn.read(buffer).catch(() => null), null);
  conn.close();
  other.close();
  await proxy.close();
  echo.close();
  await serving;
});

Deno.test("No fault hits a component while it restarts, and a failed restart is reported", async () => {
  const happened: string[] = [];
  const record = (what: string) => Promise.resolve(void happened.push(what));
  const chaos = new Chaos({} as Targets, seededRandom(1), emptyStats(), record, record);
  const start = Promise.withResolvers<void>();
  chaos.occupy("operator", "restart", () => start.promise);
  chaos.occupy("operator", "kill", () => record("killed as it started"));
  chaos.occupy("cloud", "kill", () => record("another part is killed"));
  start.reject(new Error("no port"));
  await chaos.idle();
  chaos.occupy("operator", "kill", () => record("killed afterwards"));
  await chaos.idle();
  assertEquals(happened, ["another part is killed", "restart: no port", "killed afterwards"]);
});
