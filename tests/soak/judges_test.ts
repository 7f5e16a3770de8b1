/** The judges of a soak, each shown somebody guilty. @module */
import { assert, assertEquals } from "@std/assert";
import { API_VERSION, FINALIZER, KIND, TAG } from "../../src/api/constants.ts";
import type { ExternalDatabase } from "../../src/api/schema.ts";
import { systemClock } from "../../src/util/clock.ts";
import { seededRandom } from "../../src/util/random.ts";
import { SimulatedCloud } from "../../src/providers/simulated/cloud.ts";
import { serveCloud } from "../../src/providers/simulated/server.ts";
import { noFigures } from "./figures.ts";
import { alarming, changes, lostLease, reportedOrphans, unsettled } from "./oracles.ts";
import { TcpProxy } from "./proxy.ts";
import { Witness } from "./witness.ts";

/** Runs `body` with a witness of a cloud, and what it has told so far. */
async function watching(
  { asked, leaderElect }: { readonly asked: readonly string[]; readonly leaderElect: boolean },
  body: (
    world: { readonly cloud: SimulatedCloud; readonly witness: Witness; readonly told: readonly string[] },
  ) => Promise<void>,
): Promise<void> {
  const cloud = cloudOf();
  const server = serveCloud(cloud);
  const log = await Deno.makeTempFile();
  const told: string[] = [];
  const violation = (oracle: string, what: string) => void told.push(`${oracle} ${what}`);
  const witness = new Witness(server.url, {
    ...{ figures: noFigures(), asked: new Set(asked), log, leaderElect, concurrency: 2, violation },
  });
  try {
    await body({ cloud, witness, told });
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

Deno.test("A world that is not as the specs ask is told by its first fault, and one that is is not", () => {
  const cloud = cloudOf();
  const { id } = cloud.insert({ tags: { [TAG.uid]: "u" } });
  const told = (object: ExternalDatabase) => unsettled([object], cloud.databases(), NEVER, NEVER);
  const right = resource("u", id);
  assertEquals(told(right), []);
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
  for (const [object, words] of wrong) assert(words.test(told(object).join()), `${told(object)}: ${words}`);
  assert(/is of u/.test(unsettled([resource("v", id)], cloud.databases(), NEVER, NEVER).join()));
});

Deno.test("A database that outlives its resource is told unless it is foreign, retained, or reported with an excuse", () => {
  const cloud = cloudOf();
  const { id } = cloud.insert({ tags: { [TAG.uid]: "gone" } });
  cloud.insert({ tags: { [TAG.uid]: "kept", [TAG.retained]: "kept" } });
  const told = (foreign: boolean, excused: boolean) =>
    unsettled([], cloud.databases(), () => foreign, () => excused).length;
  assertEquals([told(false, false), told(true, false), told(false, true)], [1, 0, 0]);
  const line = JSON.stringify({
    level: "error",
    msg: "A database has no resource any more; it is reported and not deleted",
    uid: "gone",
    providerId: id,
  });
  assertEquals([...reportedOrphans(`${line}\n{"msg":"else"}\n`)], ["gone"]);
  const msg = "A resource is gone while its database may live; see the orphans";
  const log = `${JSON.stringify({ level: "error", msg, uid: "gone" })}\n${line}`;
  assertEquals([alarming(log, () => true).length, alarming(log, NEVER).length], [0, 2]);
  assertEquals(alarming('{"level":"warn"}\n{"level":"error","msg":"x"}\nerror: Uncaught y', NEVER).length, 2);
});

Deno.test("S5: what changes, comes or goes in the silence is told", () => {
  const before = [resource("a", "1"), resource("b", "2")];
  const changed = { ...before[0]!, metadata: { ...before[0]!.metadata, resourceVersion: "2" } };
  assertEquals(changes(before, before), []);
  assertEquals(changes(before, [changed, resource("c", "3")]).length, 3);
});

Deno.test("S1, S3: a second database of a UID, a deletion that nobody asked for, and a touched foreign one are seen", () =>
  watching({ asked: ["asked"], leaderElect: false }, async ({ cloud, witness, told }) => {
    await witness.addForeign(2);
    const create = (uid: string) =>
      cloud.call({
        verb: "create",
        body: { name: "n", engine: "postgres", version: "14", sizeGb: 1, tags: { [TAG.uid]: uid } },
      });
    await create("a");
    await witness.look();
    assertEquals(told, []);
    await create("a");
    await witness.look();
    assert(told.length === 2 && told.every((t) => t.startsWith("S1")), told.join("\n"));
    for (const uid of ["asked", "other"]) {
      const { id } = cloud.insert({ tags: { [TAG.uid]: uid } });
      await cloud.call({ verb: "delete", id });
    }
    cloud.edit(cloud.databases()[0]!.id, { sizeGb: 99 });
    await witness.look();
    await witness.look();
    assertEquals(told.slice(2).map((t) => t.split(" ")[0]), ["S3", "S3"], told.join("\n"));
    assert(told[2]!.includes("of other") && told[3]!.includes("foreign"), told.join("\n"));
  }));

Deno.test("H1: who was replaced, and sends more than can have been on its way, is named", () =>
  watching({ asked: [], leaderElect: true }, async ({ cloud, witness, told }) => {
    const change = async (caller: string, id: string) => {
      await cloud.call({ verb: "modify", id, body: { sizeGb: 21 } }, { caller });
      await witness.look();
    };
    const made = (uid: string) => cloud.insert({ tags: { [TAG.uid]: uid } }).id;
    const [u, v, w] = [made("u"), made("v"), made("w")];
    await change("never frozen", u);
    for (const caller of ["a", "a", "b", "c"]) {
      await change(caller, u);
      witness.frozen();
    }
    // Frozen between the check of their lease and the socket:
    await change("a", u);
    await change("a", v);
    await change("b", u);
    await change("c", u);
    assertEquals([told, witness.leaders], [[], 4]);
    await change("a", w); // more than it makes at once
    await change("b", u); // a second for one database
    await change("never frozen", u);
    assertEquals(told, [
      `H1 a, replaced by c, sent modify of ${w}`,
      `H1 b, replaced by c, sent modify of ${u}`,
      `H1 never frozen, replaced by c, sent modify of ${u}`,
    ]);
    const lost = [
      '{"level":"error","msg":"Lost the lease"}',
      "{}\nerror: The lease was lost: another holds it",
    ];
    assertEquals([...lost, '{"level":"error","msg":"x"}'].map(lostLease), [true, true, false]);
  }));

Deno.test("The proxy carries bytes, holds them back, lets them go, and breaks connections", async () => {
  using echo = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const serving = (async () => {
    for await (const conn of echo) void conn.readable.pipeTo(conn.writable).catch(() => {});
  })();
  const proxy = new TcpProxy((echo.addr as Deno.NetAddr).port);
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
  assertEquals([await other.read(new Uint8Array(8)), came], [1, false]); // what is new passes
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
