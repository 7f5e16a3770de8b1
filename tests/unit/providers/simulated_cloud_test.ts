import { assert, assertEquals, assertRejects } from "@std/assert";
import { TAG } from "../../../src/api/constants.ts";
import { ProviderError } from "../../../src/providers/provider.ts";
import { SimulatedCloud } from "../../../src/providers/simulated/cloud.ts";
import { API_ERRORS } from "../../../src/providers/simulated/faults.ts";
import { createSimulatedProvider } from "../../../src/providers/simulated/provider.ts";
import type { CloudSettings } from "../../../src/providers/simulated/settings.ts";
import type { Clock } from "../../../src/util/clock.ts";
import { seededRandom } from "../../../src/util/random.ts";
import { ManualClock } from "../../support/manual_clock.ts";
import { CALL } from "../../support/provider_calls.ts";
import { liveByUid } from "../../support/cloud_queries.ts";

function setUp(settings: Partial<CloudSettings> = {}, seed = 1) {
  const clock = new ManualClock();
  const cloud = new SimulatedCloud({ clock, random: seededRandom(seed), ...settings });
  const provider = createSimulatedProvider(cloud, { clock, timeoutMs: 5_000 });
  const create = (uid: string, change: Record<string, unknown> = {}) =>
    clock.resolve(provider.create({
      name: "orders",
      engine: "postgres",
      version: "14.2",
      sizeGb: 20,
      tags: { [TAG.uid]: uid },
      clientToken: `${uid}-1`,
      ...change,
    }, CALL));
  return { clock, cloud, provider, create };
}

async function classOf(promise: Promise<unknown>): Promise<string> {
  const error = await assertRejects(() => promise, ProviderError);
  return error.errorClass + (error.code === undefined ? "" : ` ${error.code}`);
}

Deno.test("provisioning, updating and deleting take the configured time", async () => {
  const { clock, cloud, provider, create } = setUp();
  const made = await create("u1");
  assertEquals([made.state, made.endpoint], ["Provisioning", undefined]);
  assertEquals(await classOf(clock.resolve(provider.delete(made.id, CALL))), "busy InvalidState");
  await clock.advance(6_000);
  const ready = await clock.resolve(provider.get(made.id, CALL));
  assertEquals(ready.state, "Available");
  assert(ready.endpoint?.includes(":5432"));
  const changing = await clock.resolve(provider.update(made.id, { sizeGb: 50 }, CALL));
  assertEquals([changing.state, changing.sizeGb], ["Modifying", 20]);
  assertEquals(
    await classOf(clock.resolve(provider.update(made.id, { sizeGb: 60 }, CALL))),
    "busy InvalidState",
  );
  await clock.advance(3_000);
  assertEquals((await clock.resolve(provider.get(made.id, CALL))).sizeGb, 50);
  await clock.resolve(provider.delete(made.id, CALL));
  await clock.resolve(provider.delete(made.id, CALL));
  assertEquals(cloud.get(made.id)?.state, "Deleting");
  await clock.advance(3_000);
  assertEquals(await classOf(clock.resolve(provider.get(made.id, CALL))), "absent NotFound");
  assertEquals(cloud.ledger.effects({ uid: "u1" }).map((e) => e.kind), [
    "create",
    "modify",
    "delete",
    "gone",
  ]);
  assertEquals(clock.pending, 0);
});

Deno.test("a repeated create returns the original database in any state", async () => {
  const { clock, cloud, provider, create } = setUp();
  const first = await create("u1");
  assertEquals((await create("u1")).id, first.id);
  assertEquals(await classOf(create("u1", { sizeGb: 30 })), "exists IdempotencyMismatch");
  await clock.advance(6_000);
  assertEquals((await create("u1")).state, "Available");
  await clock.resolve(provider.delete(first.id, CALL));
  assertEquals((await create("u1")).state, "Deleting");
  await clock.advance(3_000);
  assertEquals(await classOf(create("u1")), "exists TokenUsed");
  assertEquals(cloud.ledger.createEffects("u1").length, 1);
});

Deno.test("a token expires, but not before effectBoundMs", async () => {
  const { clock, cloud, create } = setUp({ tokenMemoryMs: 1_000, effectBoundMs: 10_000 });
  const first = await create("u1");
  await clock.advance(9_000);
  assertEquals((await create("u1")).id, first.id);
  await clock.advance(11_000);
  assert((await create("u1")).id !== first.id);
  assertEquals(liveByUid(cloud).get("u1")?.length, 2);
});

Deno.test("a cloud without tokens makes a new database for each create", async () => {
  const { cloud, create } = setUp({ clientTokens: false });
  await create("u1");
  await create("u1");
  assertEquals(cloud.ledger.createEffects("u1").length, 2);
});

Deno.test("a new database is missing from lists for the read lag, and never longer", async () => {
  const { clock, provider, create } = setUp({ readLagMs: 1_000, latencyMs: 0 });
  await create("u1");
  const list = () => clock.resolve(provider.list({ ...CALL, tags: { [TAG.uid]: "u1" } }));
  assertEquals((await list()).items.length, 0);
  await clock.advance(1_000);
  assertEquals((await list()).items.length, 1);
});

Deno.test("faults can fail a call before or after it is applied", async () => {
  const { cloud, create } = setUp();
  cloud.faults.loseResponse("create");
  assertEquals(await classOf(create("u1")), "unknown");
  assertEquals(cloud.ledger.createEffects("u1").length, 1);
  cloud.faults.refuse("create", API_ERRORS.unavailable);
  assertEquals(await classOf(create("u2")), "unknown Unavailable");
  assertEquals(cloud.ledger.createEffects("u2").length, 0);
  cloud.faults.refuse("create", API_ERRORS.internalError, 1, "done");
  assertEquals(await classOf(create("u3")), "unknown InternalError");
  assertEquals(cloud.ledger.createEffects("u3").length, 1);
  await create("u4");
});

Deno.test("a late call is applied after the caller fails and within effectBoundMs", async () => {
  for (let seed = 0; seed < 20; seed++) {
    const { clock, cloud, create } = setUp({ effectBoundMs: 60_000 }, seed);
    cloud.faults.lateEffect("create");
    const sent = clock.monotonic();
    assertEquals(await classOf(create("u1")), "unknown");
    assertEquals([cloud.ledger.createEffects("u1").length, cloud.pendingEffects()], [0, 1]);
    await clock.advance(60_000);
    const [effect] = cloud.ledger.createEffects("u1");
    assert(effect !== undefined && effect.at > sent && effect.at <= sent + 60_000);
  }
});

Deno.test("an aborted call is still applied once", async () => {
  const { clock, cloud, provider } = setUp({ latencyMs: 4_000, jitter: 0 });
  const abort = new AbortController();
  const body = {
    name: "x",
    engine: "mysql",
    version: "8",
    sizeGb: 1,
    tags: { [TAG.uid]: "u" },
    clientToken: "u-1",
  };
  const call = provider.create(body, { signal: abort.signal });
  call.catch(() => {}); // Avoids an unhandled rejection until the result is checked below.
  await clock.advance(1_000);
  abort.abort();
  assertEquals(await classOf(call), "unknown");
  assertEquals(cloud.ledger.createEffects().length, 0);
  await clock.advance(1_000);
  assertEquals(cloud.ledger.createEffects("u").length, 1);
  assertEquals(cloud.ledger.calls()[0]?.outcome, "aborted");
});

Deno.test("a response reflects the state at the time the call was applied", async () => {
  const { clock, cloud, provider, create } = setUp({ latencyMs: 1_000, jitter: 0 });
  const { id } = await create("u1");
  await clock.advance(6_000);
  const read = provider.get(id, CALL);
  await clock.advance(600);
  cloud.edit(id, { sizeGb: 99 });
  assertEquals((await clock.resolve(read)).sizeGb, 20);
});

Deno.test("calls over the rate limit get a sufficient Retry-After", async () => {
  const { clock, cloud, provider } = setUp({ ratePerSecond: 1, burst: 2, latencyMs: 0 });
  await clock.resolve(provider.info(CALL));
  await clock.resolve(provider.info(CALL));
  const error = await assertRejects(() => clock.resolve(provider.info(CALL)), ProviderError);
  assertEquals([error.errorClass, error.retryAfterMs], ["throttled", 1_000]);
  await clock.advance(error.retryAfterMs!);
  await clock.resolve(provider.info(CALL));
  assertEquals(cloud.ledger.calls().map((c) => c.outcome), ["ok", "ok", "Throttled", "ok"]);
});

Deno.test("accounts are isolated", async () => {
  const { clock, cloud, provider, create } = setUp();
  const { id } = await create("u1");
  await clock.advance(6_000);
  cloud.configure({ account: "other" });
  assertEquals((await clock.resolve(provider.info(CALL))).account, "other");
  assertEquals(await classOf(clock.resolve(provider.get(id, CALL))), "absent NotFound");
  assertEquals((await clock.resolve(provider.list({ ...CALL, tags: {} }))).items, []);
  cloud.configure({ account: "simulated" });
  assertEquals((await clock.resolve(provider.get(id, CALL))).id, id);
});

Deno.test("a 404 for a list or create is retryable, not absent", async () => {
  const { clock, cloud, provider, create } = setUp();
  const end = cloud.faults.outage(API_ERRORS.notFound);
  assertEquals(await classOf(clock.resolve(provider.info(CALL))), "retryable NotFound");
  assertEquals(await classOf(clock.resolve(provider.list({ ...CALL, tags: {} }))), "retryable NotFound");
  assertEquals(await classOf(create("u1")), "retryable NotFound");
  assertEquals(await classOf(clock.resolve(provider.get("db-1", CALL))), "absent NotFound");
  end();
  await create("u1");
});

Deno.test("storage and minor version can increase automatically and cannot be reduced", async () => {
  const { clock, provider, create } = setUp({ autogrowAfterMs: 10_000, minorUpgradeAfterMs: 20_000 });
  const { id } = await create("u1");
  await clock.advance(60_000);
  const now = await clock.resolve(provider.get(id, CALL));
  assertEquals([now.sizeGb, now.version], [35, "14.3"]);
  assertEquals(
    await classOf(clock.resolve(provider.update(id, { sizeGb: 20 }, CALL))),
    "rejected InvalidParameter",
  );
  const lower = provider.update(id, { version: "14.2" }, CALL);
  assertEquals(await classOf(clock.resolve(lower)), "rejected InvalidParameter");
  await clock.resolve(provider.update(id, { version: "15", sizeGb: 50 }, CALL));
  await clock.advance(3_000);
  const then = await clock.resolve(provider.get(id, CALL));
  assertEquals([then.sizeGb, then.version], [50, "15"]);
});

Deno.test("the cloud can normalize values and ignore changes", async () => {
  const { clock, provider, create } = setUp({ engineCase: "upper", minorVersion: 2, stubborn: ["version"] });
  const made = await create("u1", { version: "14" });
  assertEquals([made.engine, made.version], ["POSTGRES", "14.2"]);
  await clock.advance(6_000);
  await clock.resolve(provider.update(made.id, { version: "15" }, CALL));
  await clock.advance(3_000);
  const now = await clock.resolve(provider.get(made.id, CALL));
  assertEquals([now.version, now.state], ["14.2", "Available"]);
});

Deno.test("a tag change requires Available and does not change the state", async () => {
  const { clock, provider, create } = setUp();
  const { id } = await create("u1");
  const early = provider.tag(id, { a: "1" }, CALL);
  assertEquals(await classOf(clock.resolve(early)), "busy InvalidState");
  await clock.advance(6_000);
  const tagged = await clock.resolve(provider.tag(id, { a: "1", [TAG.uid]: null }, CALL));
  assertEquals([tagged.state, tagged.tags], ["Available", { a: "1" }]);
});

Deno.test("deletion protection and snapshot failures block a delete", async () => {
  const { clock, cloud, provider, create } = setUp({ deletionProtection: true });
  const first = await create("u1");
  const second = await create("u2");
  await clock.advance(6_000);
  const remove = (id: string, finalSnapshot?: string) =>
    clock.resolve(provider.delete(id, { ...CALL, finalSnapshot }));
  assertEquals(await classOf(remove(first.id)), "rejected DeletionProtected");
  cloud.edit(first.id, { protected: false });
  cloud.edit(second.id, { protected: false });
  cloud.faults.refuse("delete", API_ERRORS.snapshotFailed);
  assertEquals(await classOf(remove(first.id, "snap")), "rejected SnapshotFailed");
  assertEquals(cloud.get(first.id)?.state, "Available");
  await remove(first.id, "snap");
  await remove(first.id, "snap");
  assertEquals(await classOf(remove(second.id, "snap")), "rejected SnapshotExists");
  assertEquals(cloud.snapshots().length, 1);
});

Deno.test("pagination returns each database once", async () => {
  const { clock, cloud, provider } = setUp({ latencyMs: 0 });
  const ids = Array.from({ length: 250 }, () => cloud.insert({ tags: { k: "=v&ü" } }).id);
  cloud.insert({ tags: { k: "other" } });
  const seen: string[] = [];
  let pageToken: string | undefined;
  let pages = 0;
  do {
    const page = await clock.resolve(provider.list({ ...CALL, tags: { k: "=v&ü" }, pageToken }));
    seen.push(...page.items.map((d) => d.id));
    pageToken = page.nextPageToken;
    pages++;
  } while (pageToken !== undefined);
  assertEquals([pages, seen], [3, ids]);
});

Deno.test("failed provisioning, full storage and manual deletion can be simulated", async () => {
  const { clock, cloud, provider, create } = setUp({ provisionFailures: 1 });
  const { id } = await create("u1");
  await clock.advance(6_000);
  assertEquals((await clock.resolve(provider.get(id, CALL))).state, "Failed");
  cloud.edit(id, { state: "Available", word: "storage-full" });
  const full = await clock.resolve(provider.get(id, CALL));
  assertEquals([full.state, full.providerState], ["Available", "storage-full"]);
  await clock.resolve(provider.update(id, { sizeGb: 40 }, CALL));
  await clock.advance(3_000);
  assertEquals((await clock.resolve(provider.get(id, CALL))).providerState, "Available");
  cloud.remove(id);
  assertEquals(await classOf(clock.resolve(provider.get(id, CALL))), "absent NotFound");
  assertEquals(cloud.ledger.effects({ by: "console" }).map((e) => e.kind), ["change", "gone"]);
});

Deno.test("a canceled operation does not complete the next operation early", async () => {
  const { clock, cloud, provider, create } = setUp({ modifyMs: 10_000, jitter: 0 });
  const { id } = await create("u1");
  await clock.advance(6_000);
  await clock.resolve(provider.update(id, { sizeGb: 30 }, CALL));
  await clock.advance(5_000);
  cloud.edit(id, { state: "Available" });
  await clock.resolve(provider.update(id, { sizeGb: 40 }, CALL));
  await clock.advance(6_000);
  assertEquals(cloud.get(id)?.state, "Modifying");
  await clock.advance(6_000);
  assertEquals([cloud.get(id)?.state, cloud.get(id)?.sizeGb], ["Available", 40]);
});

Deno.test("an injected delay is capped by effectBoundMs", async () => {
  const { clock, cloud, create } = setUp({ effectBoundMs: 8_000 });
  cloud.faults.add({ fault: { delayMs: 60_000 } });
  assertEquals(await classOf(create("u1")), "unknown");
  await clock.advance(3_000);
  assertEquals(cloud.ledger.createEffects("u1").length, 1);
});

Deno.test("loading accounts for downtime and a different monotonic clock", async () => {
  const { clock, cloud, create } = setUp({ provisionMs: 5_000, jitter: 0 });
  const { id } = await create("u1");
  const text = cloud.dump();
  await clock.advance(3_000);
  const later: Clock = {
    now: () => clock.now(),
    monotonic: () => clock.monotonic() - 900,
    setTimeout: (fn, ms) => clock.setTimeout(fn, ms),
    clearTimeout: (timer) => clock.clearTimeout(timer),
  };
  const next = new SimulatedCloud({ clock: later, random: seededRandom(9) });
  next.load(text);
  await clock.advance(1_900);
  assertEquals(next.get(id)?.state, "Provisioning");
  await clock.advance(200);
  assertEquals(next.get(id)?.state, "Available");
});

Deno.test("databases, tokens and pending calls survive a restart", async () => {
  const { clock, cloud, create } = setUp();
  const first = await create("u1");
  cloud.faults.lateEffect("create", 1, 5_000);
  await assertRejects(() => create("u2"), ProviderError);
  const text = cloud.dump();
  await clock.advance(3_000);
  const next = new SimulatedCloud({ clock, random: seededRandom(9) });
  next.load(text);
  const provider = createSimulatedProvider(next, { clock });
  await clock.advance(7_000);
  assertEquals(next.get(first.id)?.state, "Available");
  assertEquals(liveByUid(next).get("u2")?.length, 1);
  const body = { name: "orders", engine: "postgres", version: "14.2", sizeGb: 20 };
  const again = provider.create({ ...body, tags: { [TAG.uid]: "u1" }, clientToken: "u1-1" }, CALL);
  assertEquals((await clock.resolve(again)).id, first.id);
});

Deno.test("the same seed gives the same results", async () => {
  const run = async () => {
    const { clock, cloud, create } = setUp({ loseAnswers: 0.3, failBefore: 0.2, lateEffects: 0.2 }, 42);
    for (let i = 0; i < 30; i++) await create(`u${i}`).catch(() => {});
    await clock.advance(60_000);
    return JSON.stringify([cloud.ledger.calls(), cloud.ledger.effects()]);
  };
  assertEquals(await run(), await run());
});
