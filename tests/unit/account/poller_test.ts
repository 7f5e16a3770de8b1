import { assert, assertEquals } from "@std/assert";
import { OPERATOR_NAME, TAG } from "../../../src/api/constants.ts";
import { sleep } from "../../../src/util/wait.ts";
import { type DatabasePage, ProviderError } from "../../../src/providers/provider.ts";
import { AccountFixture, database, PERIOD, withFixture } from "./support.ts";
import { PollTrigger } from "../../../src/account/polling/poll_trigger.ts";
import { ManualClock } from "../../support/manual_clock.ts";

Deno.test("the poller lists managed databases at startup, then at jittered intervals", () =>
  withFixture("poller", async (fixture) => {
    fixture.run();
    await fixture.clock.advance(0);
    assertEquals(fixture.results.length, 1);
    assertEquals(fixture.lists[0]?.options.tags, { [TAG.managedBy]: OPERATOR_NAME });
    await fixture.clock.advance(20 * PERIOD);
    assert(fixture.results.length >= 20 && fixture.results.length <= 22, `${fixture.results.length} polls`);
    const gaps = fixture.lists.slice(1).map((l, i) => l.at - fixture.lists[i]!.at);
    assert(new Set(gaps).size > 5, "the gaps differ");
    assert(gaps.every((g) => g >= 0.95 * PERIOD && g <= 1.05 * PERIOD), gaps.join());
  }));

Deno.test("the poller reads all pages, records the time of each, and groups this cluster's databases by UID", () =>
  withFixture("poller", async (fixture) => {
    const tagged = (id: string, uid?: string, cluster = "cluster-1") => {
      const base = database(id, uid);
      return { ...base, tags: { ...base.tags, [TAG.cluster]: cluster } };
    };
    const pages: Record<string, DatabasePage> = {
      "": { items: [tagged("a", "u1"), tagged("b", "u2")], nextPageToken: "2" },
      "2": { items: [tagged("c", "u1"), tagged("b", "u2")], nextPageToken: "3" },
      "3": { items: [tagged("d"), tagged("e", "u1", "cluster-2")] },
    };
    fixture.page = async ({ pageToken }) => {
      await sleep(fixture.clock, 100);
      return pages[pageToken ?? ""]!;
    };
    const began = fixture.clock.monotonic();
    fixture.run();
    await fixture.clock.advance(1_000);
    const [result] = fixture.results;
    assertEquals([...(result?.byId.keys() ?? [])], ["a", "b", "c", "d"]);
    assertEquals(result?.byUid.get("u1")?.map((l) => l.database.id), ["a", "c"]);
    assertEquals(result?.byUid.size, 2);
    assertEquals([result?.sentAt, result?.byId.get("a")?.sentAt, result?.byId.get("d")?.sentAt], [
      began,
      began,
      began + 200,
    ]);
    assertEquals(
      result?.byId.get("b")?.sentAt,
      began + 100,
      "the later page wins if a database is listed twice",
    );
    assertEquals(fixture.poller.listedAt, began);
  }));

Deno.test("list failures are reported from the second onward, with backoff up to 30 seconds", () =>
  withFixture("poller", async (fixture) => {
    fixture.page = () => Promise.reject(new ProviderError("unauthorized", "Forbidden"));
    fixture.run();
    await fixture.clock.advance(0);
    assertEquals(fixture.unreadable.length, 0);
    await fixture.clock.advance(1_000);
    assertEquals(fixture.unreadable.map((e) => e.errorClass), ["unauthorized"]);
    await fixture.clock.advance(20 * 60_000);
    const gaps = fixture.lists.slice(1).map((l, i) => l.at - fixture.lists[i]!.at);
    assert(gaps.slice(6).every((g) => g >= 15_000 && g <= 30_000), gaps.join());
    fixture.page = () => ({ items: [] });
    await fixture.clock.advance(30_000);
    assertEquals(fixture.results.length, 1, "recovers within one backoff");
    const reported = fixture.unreadable.length;
    fixture.page = () => Promise.reject(new ProviderError("retryable", "503"));
    await fixture.clock.advance(1.1 * PERIOD);
    fixture.page = () => ({ items: [] });
    await fixture.clock.advance(2 * PERIOD);
    assert(fixture.unreadable.length > reported, "a later outage is reported too");
  }));

Deno.test("poll requests are combined, rate limited and ignored during backoff", () =>
  withFixture("poller", async (fixture) => {
    fixture.run();
    await fixture.clock.advance(10_000);
    for (let i = 0; i < 100; i++) fixture.poller.requestPoll();
    await fixture.clock.advance(10_000);
    assertEquals(fixture.results.length, 2);
    for (let i = 0; i < 1_000; i++) {
      fixture.poller.requestPoll();
      await fixture.clock.advance(10);
    }
    assert(fixture.results.length <= 8, `${fixture.results.length} polls in ten seconds`);
    fixture.page = () => Promise.reject(new ProviderError("retryable", "503"));
    fixture.poller.requestPoll();
    await fixture.clock.advance(5 * 60_000);
    const before = fixture.lists.length;
    for (let i = 0; i < 300; i++) {
      fixture.poller.requestPoll();
      await fixture.clock.advance(1_000);
    }
    assert(
      fixture.lists.length - before <= 21,
      `${fixture.lists.length - before} failing lists in five minutes`,
    );
  }));

Deno.test("a request during a poll triggers another poll", () =>
  withFixture("poller", async (fixture) => {
    fixture.page = async () => {
      await sleep(fixture.clock, 500);
      return { items: [] };
    };
    fixture.run();
    await fixture.clock.advance(100);
    const at = fixture.clock.monotonic();
    fixture.poller.requestPoll();
    await fixture.clock.advance(5_000);
    assertEquals(fixture.results.length, 2);
    assert((fixture.results[1]?.sentAt ?? 0) >= at);
  }));

Deno.test("the poller uses the minimum interval while many resources are searching", () =>
  withFixture("poller", async (fixture) => {
    const waiters = Array.from({ length: 10 }, () => ({}));
    for (const waiter of waiters) fixture.poller.demand.set(waiter, { kind: "search", intervalMs: 2_000 });
    fixture.run();
    await fixture.clock.advance(20_000);
    assert(fixture.results.length >= 9 && fixture.results.length <= 11, `${fixture.results.length}`);
    for (const waiter of waiters) fixture.poller.demand.set(waiter, undefined);
    await fixture.clock.advance(2_000);
    const n = fixture.results.length;
    await fixture.clock.advance(60_000);
    assertEquals(fixture.results.length, n);
  }));

Deno.test("an error in the sink is logged and polling continues", () =>
  withFixture("poller", async (fixture) => {
    fixture.onList = () => {
      throw new Error("boom");
    };
    fixture.run();
    await fixture.clock.advance(60_000);
    assert(fixture.results.length >= 3);
    fixture.onList = () => {};
    await fixture.clock.advance(60_000);
    assert(fixture.log.lines.length >= 2);
  }));

Deno.test("stopping the poller cancels the list in flight", async () => {
  const fixture = new AccountFixture("poller");
  fixture.page = async ({ signal }) => {
    await sleep(fixture.clock, 10_000, signal);
    return { items: [] };
  };
  fixture.run();
  await fixture.clock.advance(100);
  await fixture.end();
  await fixture.clock.advance(60_000);
  assertEquals([fixture.lists.length, fixture.results.length, fixture.unreadable.length], [1, 0, 0]);
});

Deno.test("a wait ends if its signal aborts exactly at the minimum interval", async () => {
  const clock = new ManualClock();
  const abort = new AbortController();
  const setTimeout = clock.setTimeout.bind(clock);
  clock.setTimeout = (fn, ms) =>
    setTimeout(() => {
      fn();
      abort.abort();
    }, ms);
  const trigger = new PollTrigger(clock, 100);
  let over = false;
  void trigger.wait(300_000, abort.signal).then(() => over = true);
  await clock.advance(101);
  assertEquals([over, clock.pending], [true, 0]);
});
