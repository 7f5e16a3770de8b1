import { assert, assertEquals, assertMatch } from "@std/assert";
import { abortable } from "@std/async";
import { seededRandom } from "../../../src/util/random.ts";
import {
  type EventMeta,
  EventQueue,
  type EventsPort,
  type StoredEvent,
  truncateNote,
} from "../../../src/kube/events.ts";
import { type EventRecord, KubeError } from "../../../src/kube/port.ts";
import { ManualClock } from "../../support/manual_clock.ts";
import { recordingLogger, resource } from "./support.ts";

function event(reason: string, note = "n", uid = "u-1", name = "a"): EventRecord {
  return { regarding: resource(name, 1, uid), type: "Normal", reason, action: "Test", note };
}

function setUp(options: { fail?: () => boolean; hang?: boolean; queue?: number; rate?: number } = {}) {
  const clock = new ManualClock(), log = recordingLogger();
  const created: { event: StoredEvent; meta: EventMeta; at: number }[] = [];
  const counted: { name: string; count: number }[] = [];
  const stored = new Set<string>();
  const dropped: string[] = [];
  let aborted = 0;
  const request = (signal: AbortSignal) => {
    if (options.fail?.()) {
      return Promise.reject(new KubeError("forbidden", "the namespace is being terminated"));
    }
    if (!options.hang) return Promise.resolve();
    return abortable(new Promise<void>(() => {}), signal).finally(() => aborted++);
  };
  const events: EventsPort = {
    create: async (event, meta, signal) => {
      created.push({ event, meta, at: clock.monotonic() });
      await request(signal);
      stored.add(meta.name);
    },
    series: async (_namespace, name, count, _at, signal) => {
      counted.push({ name, count });
      await request(signal);
      if (!stored.has(name)) throw new KubeError("notFound", `events "${name}" not found`);
    },
  };
  const recorder = new EventQueue({
    events,
    clock,
    random: seededRandom(1),
    log,
    metrics: { eventDropped: (type) => dropped.push(type) },
    reportingInstance: "pod-1",
    ...(options.queue === undefined ? {} : { queue: options.queue }),
    ...(options.rate === undefined ? {} : { rate: options.rate }),
  });
  return { clock, log, created, counted, dropped, recorder, stored, aborted: () => aborted };
}

Deno.test("an Event that repeats within six minutes becomes a series", async () => {
  const { clock, created, counted, recorder } = setUp();
  recorder.record(event("A"));
  await clock.advance(1_000);
  recorder.record(event("A"));
  await clock.advance(350_000);
  recorder.record(event("A"));
  recorder.record(event("A", "another note"));
  recorder.record(event("A", "n", "another uid"));
  await clock.advance(1_000);
  assertEquals(created.length, 3);
  assertEquals(counted.map((c) => c.count), [2, 3]);
  assert(counted.every((c) => c.name === created[0]?.meta.name));
  assertEquals(new Set(created.map((c) => c.meta.name)).size, 3, "names are unique");
  await clock.advance(360_000);
  recorder.record(event("A"));
  await clock.advance(1_000);
  assertEquals(created.length, 4);
  assertEquals(clock.pending, 0);
});

Deno.test("the oldest series are forgotten once there are too many", async () => {
  const { clock, created, recorder } = setUp({ queue: 3_000 });
  for (let n = 0; n < 3_000; n++) recorder.record(event("A", `${n}`));
  await clock.advance(180_000);
  for (const note of ["0", "2999"]) recorder.record(event("A", note));
  await clock.advance(1_000);
  assertEquals(created.slice(3_000).map(({ event }) => event.note), ["0"]);
});

Deno.test("repeats of a queued Event share one place in the queue and one request", async () => {
  const { clock, created, counted, recorder } = setUp({ queue: 2 });
  recorder.record(event("first"));
  for (let i = 0; i < 50; i++) recorder.record(event("A"));
  recorder.record(event("B"));
  await clock.advance(1_000);
  assertEquals(created.map((c) => c.event.reason), ["first", "A", "B"]);
  assertEquals(counted.map((c) => c.count), [50]);
});

Deno.test("a repeat of a deleted Event starts a new series", async () => {
  const { clock, created, counted, recorder, stored } = setUp();
  const repeat = async () => {
    recorder.record(event("A"));
    await clock.advance(60_000);
  };
  await repeat();
  await repeat();
  stored.clear(); // As if a user deleted all Events.
  for (let i = 0; i < 3; i++) await repeat();
  assertEquals(created.length, 2);
  assertEquals(counted.map((c) => c.count), [2, 3, 2, 3]);
  stored.clear();
  recorder.record(event("A"));
  recorder.record(event("A"));
  await clock.advance(1_000);
  assertEquals(
    [created.length, counted.at(-1)?.count],
    [3, 2],
    "the second repeat arrived during the first request",
  );
  await repeat();
  assertEquals([created.length, counted.at(-1)?.count], [3, 3]);
});

Deno.test("a truncated Event name is a valid DNS name", async () => {
  const { clock, created, recorder } = setUp();
  const cut = "a".repeat(238);
  for (const end of ["-b", "--b", ".b", "bb"]) {
    recorder.record(event("A", "n", end, `${cut}b${end}${"c".repeat(9)}`));
  }
  for (const end of ["-", "--", "."]) recorder.record(event("B", "n", end, `${cut}${end}${"c".repeat(12)}`));
  await clock.advance(1_000);
  assertEquals(created.length, 7);
  for (const { meta } of created) {
    assertMatch(meta.name, /^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/);
    assert(meta.name.length <= 253);
  }
});

Deno.test("an Event in a terminating namespace is dropped with a debug log", async () => {
  let failing = true;
  const { clock, created, log, recorder } = setUp({ fail: () => failing });
  recorder.record(event("A"));
  await clock.advance(1_000);
  failing = false;
  recorder.record(event("B"));
  await clock.advance(1_000);
  assertEquals(created.map((c) => c.event.reason), ["A", "B"]);
  assertEquals(log.lines.map((line) => line.level), ["debug"]);
  recorder.record(event("A"));
  await clock.advance(1_000);
  assertEquals(created.length, 3, "a dropped Event is created when it next occurs");
});

Deno.test("Events are rate limited, Warnings overtake a full queue, and dropped Events are counted", async () => {
  const { clock, created, dropped, log, recorder } = setUp({ queue: 10, rate: 5 });
  for (let i = 0; i < 100; i++) recorder.record(event(`N${i}`));
  for (let i = 0; i < 30; i++) recorder.record({ ...event(`W${i}`), type: "Warning" });
  await clock.advance(10_000);
  assertEquals(created.slice(1, 31).map((c) => c.event.type), Array(30).fill("Warning"));
  assert(created.slice(1).every((c, i) => c.at - created[i]!.at >= 200));
  assertEquals([created.length, dropped], [41, Array(89).fill("Normal")]);
  assert(log.lines.some((line) => line.fields["count"] === 89));
});

Deno.test("flush writes queued Events, respects its deadline and closes the recorder", async () => {
  const quick = setUp();
  for (let i = 0; i < 5; i++) quick.recorder.record(event(`R${i}`));
  const flushed = quick.recorder.flush(10_000);
  await quick.clock.advance(1_000);
  await flushed;
  assertEquals(quick.created.length, 5);
  quick.recorder.record(event("late"));
  await quick.clock.advance(1_000);
  assertEquals([quick.created.length, quick.clock.pending], [5, 0]);

  const hanging = setUp({ hang: true });
  for (let i = 0; i < 5; i++) hanging.recorder.record(event(`R${i}`));
  const ended = hanging.recorder.flush(2_000);
  await hanging.clock.advance(2_000);
  await ended;
  assertEquals([hanging.created.length, hanging.aborted(), hanging.clock.pending], [1, 1, 0]);
});

Deno.test("a note is truncated to 1,024 bytes at a character boundary", () => {
  assertEquals(truncateNote("x".repeat(1_024)).length, 1_024);
  for (const character of ["x", "é", "€", "😀"]) {
    const cut = truncateNote(character.repeat(1_025));
    const bytes = new TextEncoder().encode(cut).length;
    assert(bytes <= 1_024 && bytes > 1_016, `${bytes}`);
    assert(cut.endsWith("…") && !cut.includes("�"));
  }
});
