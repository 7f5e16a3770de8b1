import { setImmediate } from "node:timers";
import { assert, assertEquals } from "@std/assert";
import { type Connection, Feed, type FeedSource } from "../../../../src/dashboard/ui/live/feed.ts";
import type { DatabaseDetail, FleetRow, FleetSummary } from "../../../../src/dashboard/server/api/types.ts";
import { sampleDetail } from "./sample_database.ts";
import { NOW, sampleRow, sampleSummary } from "./samples.ts";
import { PausableInterval } from "../../../../src/dashboard/ui/live/interval.ts";
import { ManualClock } from "../../../support/manual_clock.ts";

class Source implements FeedSource {
  readyState = 0;
  closed = false;
  readonly #listeners = new Map<string, ((event: MessageEvent) => void)[]>();

  constructor(readonly path: string) {}

  addEventListener(type: string, listener: (event: MessageEvent) => void): void {
    this.#listeners.set(type, [...this.#listeners.get(type) ?? [], listener]);
  }

  close(): void {
    this.closed = true;
  }

  emit(type: string, data: unknown = {}, id = ""): void {
    const event = { data: JSON.stringify(data), lastEventId: id } as MessageEvent;
    for (const listener of this.#listeners.get(type) ?? []) listener(event);
  }
}

/** A feed whose network, timers and animation frames the test controls. */
class FakeBrowser {
  readonly sources: Source[] = [];
  readonly frames: (() => void)[] = [];
  readonly timers: { work: () => void; ms: number }[] = [];
  snapshots: FleetRow[][] = [];
  fails = false;
  /** If set, snapshot responses wait for this promise. */
  hold: Promise<void> | undefined;
  rows: FleetRow[] = [];
  rowUpdates = 0;
  summary: FleetSummary | undefined;
  database: DatabaseDetail | null | undefined;
  readonly connections: Connection[] = [];
  now = NOW;

  readonly feed = new Feed({
    get: async (path, signal) => {
      assertEquals(path, "/api/fleet");
      if (this.hold !== undefined) {
        const aborted = new Promise<never>((_, reject) => {
          signal.addEventListener("abort", () => reject(signal.reason));
        });
        await Promise.race([this.hold, aborted]);
      }
      if (this.fails) throw new Error("request failed");
      const rows = this.snapshots.shift() ?? [];
      return { cursor: "run-7", at: "", rows, summary: sampleSummary(rows) };
    },
    open: (path) => {
      const source = new Source(path);
      this.sources.push(source);
      return source;
    },
    frame: (work) => this.frames.push(work),
    now: () => this.now,
    later: (work, ms) => {
      const timer = { work, ms };
      this.timers.push(timer);
      return () => {
        const index = this.timers.indexOf(timer);
        if (index >= 0) this.timers.splice(index, 1);
      };
    },
    random: () => 0.5,
  }, {
    rows: (rows) => {
      this.rows = [...rows.values()];
      this.rowUpdates++;
    },
    summary: (summary) => this.summary = summary,
    database: (detail) => this.database = detail,
    connection: (connection) => this.connections.push(connection),
  });

  get source(): Source {
    const last = this.sources.at(-1);
    assert(last);
    return last;
  }

  paint(): void {
    for (const work of this.frames.splice(0)) work();
  }
}

/** Lets pending promise callbacks run. */
const flush = () => new Promise<void>((done) => setImmediate(done));

async function connected(rows: FleetRow[]): Promise<FakeBrowser> {
  const browser = new FakeBrowser();
  browser.snapshots.push(rows);
  browser.feed.follow(undefined);
  await flush();
  browser.source.readyState = 1;
  browser.source.emit("open");
  return browser;
}

Deno.test("streams from the snapshot's cursor and applies changes once per frame", async () => {
  const browser = await connected([sampleRow({ uid: "1" }), sampleRow({ uid: "2" })]);
  assertEquals(browser.source.path, "/api/stream?cursor=run-7");
  assertEquals(browser.connections, [{ state: "live" }]);
  const updates = browser.rowUpdates;
  for (let i = 0; i < 1_000; i++) {
    browser.source.emit(
      "rows",
      { changed: [sampleRow({ uid: "1", message: `step ${i}` })], gone: [] },
      `run-${8 + i}`,
    );
  }
  assertEquals([browser.rowUpdates, browser.frames.length], [updates, 1]);
  browser.paint();
  assertEquals(browser.rowUpdates, updates + 1);
  assertEquals(browser.rows.map((row) => [row.uid, row.message])[0], ["1", "step 999"]);
  browser.source.emit("rows", { changed: [], gone: ["1"] });
  browser.paint();
  assertEquals(browser.rows.map((row) => row.uid), ["2"]);
});

Deno.test("keeps a row that is removed and added again within one frame", async () => {
  const browser = await connected([sampleRow({ uid: "1" })]);
  browser.source.emit("rows", { changed: [], gone: ["1"] });
  browser.source.emit("rows", { changed: [sampleRow({ uid: "1", message: "again" })], gone: [] });
  browser.paint();
  assertEquals(browser.rows.map((row) => row.message), ["again"]);
});

Deno.test("reports a lost connection and resumes without a new snapshot", async () => {
  const browser = await connected([sampleRow()]);
  browser.now += 5_000;
  browser.source.emit("error");
  // Each failed reconnect raises another error. That must not postpone reporting the lost connection.
  browser.now += 2_000;
  browser.source.emit("error");
  assertEquals([browser.connections.length, browser.timers.length], [1, 1]);
  browser.timers.splice(0).at(-1)?.work();
  browser.now += 5_000;
  browser.source.emit("error");
  assertEquals(browser.connections.slice(1), [{ state: "lost", since: NOW + 5_000 }]);
  browser.source.emit("open");
  assertEquals(browser.connections.at(-1), { state: "live" });
  assertEquals(browser.sources.length, 1);
});

Deno.test("reloads with capped exponential backoff after the stream closes", async () => {
  const browser = await connected([sampleRow({ uid: "1" })]);
  browser.fails = true;
  browser.source.readyState = 2;
  browser.source.emit("error");
  const waits: number[] = [];
  for (let i = 0; i < 8; i++) {
    const timer = browser.timers.splice(0).at(-1);
    assert(timer);
    waits.push(timer.ms);
    timer.work();
    await flush();
  }
  assertEquals(waits, [1_000, 2_000, 4_000, 8_000, 16_000, 20_000, 20_000, 20_000]);
  browser.fails = false;
  browser.snapshots.push([sampleRow({ uid: "2" })]);
  browser.timers.splice(0).at(-1)?.work();
  await flush();
  assertEquals(browser.rows.map((row) => row.uid), ["2"]);
});

Deno.test("navigating during the first load does not report a lost connection", async () => {
  const browser = new FakeBrowser();
  const held = Promise.withResolvers<void>();
  browser.hold = held.promise;
  browser.feed.follow(undefined);
  await flush();
  browser.feed.follow("shop/orders"); // Aborts the first request.
  await flush();
  browser.snapshots.push([sampleRow({ uid: "1" })]);
  held.resolve();
  await flush();
  await flush();
  assertEquals([browser.connections, browser.timers.length], [[], 0]);
  assertEquals(browser.sources.map((source) => source.path), [
    "/api/stream?cursor=run-7&database=shop%2Forders",
  ]);
});

Deno.test("loads a new snapshot after a reset", async () => {
  const browser = await connected([sampleRow({ uid: "1" })]);
  browser.snapshots.push([sampleRow({ uid: "2" })]);
  browser.now += 60_000;
  browser.source.emit("reset");
  await flush();
  assertEquals(browser.rows.map((row) => row.uid), ["2"]);
  assertEquals(browser.sources.length, 2);
  assert(browser.sources[0]?.closed);
  // If the server resets the stream again right away, the client waits before it reconnects.
  browser.source.emit("reset");
  await flush();
  assertEquals([browser.sources.length, browser.timers.map((timer) => timer.ms)], [2, [1_000]]);
});

Deno.test("closes the stream on pause and resumes from the last event", async () => {
  const browser = await connected([sampleRow({ uid: "1" })]);
  browser.source.emit("rows", { changed: [], gone: [] }, "run-9");
  browser.feed.pause();
  assert(browser.source.closed);
  browser.feed.follow("shop/orders");
  assertEquals(browser.sources.length, 1);
  browser.feed.resume();
  browser.feed.resume();
  assertEquals(browser.sources.length, 2);
  assertEquals(browser.source.path, "/api/stream?cursor=run-9&database=shop%2Forders");
});

Deno.test("selecting a database reopens the stream and ignores the old one", async () => {
  const browser = await connected([sampleRow({ uid: "1" })]);
  browser.source.emit("rows", { changed: [], gone: [] }, "run-9");
  const [old] = browser.sources;
  browser.feed.follow("shop/orders");
  assertEquals(browser.source.path, "/api/stream?cursor=run-9&database=shop%2Forders");
  assert(old?.closed);
  const detail = sampleDetail();
  browser.source.emit("database", detail);
  old?.emit("database", null);
  browser.paint();
  assertEquals(browser.database, detail);
});

Deno.test("a pausable interval runs only while resumed, and immediately if it is overdue", async () => {
  const clock = new ManualClock({ monotonic: 0 });
  const runs: number[] = [];
  const now = () => clock.monotonic();
  const later = (work: () => void, ms: number) => {
    const timer = clock.setTimeout(work, ms);
    return () => clock.clearTimeout(timer);
  };
  const interval = new PausableInterval({ now, later }, () => runs.push(now()), 30);
  await clock.advance(100);
  interval.resume();
  interval.resume();
  await clock.advance(70);
  assertEquals(runs.splice(0), [100, 130, 160]);

  interval.pause();
  await clock.advance(330);
  interval.resume();
  interval.pause();
  await clock.advance(10);
  interval.resume();
  await clock.advance(30);
  assertEquals(runs, [500, 530]);
});
