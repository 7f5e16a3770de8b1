/**
 * Tests batching, replay and limits of the event stream.
 *
 * @module
 */
import { assert, assertEquals, assertThrows } from "@std/assert";
import { MAX_QUEUED_BYTES } from "../../../../src/dashboard/server/api/clients.ts";
import {
  FleetStream,
  HEARTBEAT_MS,
  LINGER_MS,
  MAX_CLIENTS,
} from "../../../../src/dashboard/server/api/stream.ts";
import { STREAM_INTERVAL_MS } from "../../../../src/dashboard/server/api/types.ts";
import type { FleetView } from "../../../../src/dashboard/server/api/view.ts";
import type { FleetRow } from "../../../../src/dashboard/server/fleet.ts";
import { viewOf } from "../../../support/fleet_view.ts";
import { ManualClock } from "../../../support/manual_clock.ts";
import { sampleRow } from "../ui/samples.ts";

interface ReceivedEvent {
  readonly id: string;
  readonly event: string;
  // deno-lint-ignore no-explicit-any -- tests check individual fields
  readonly data: any;
}

/** Editable rows and their event stream, in virtual time. */
class Fleet {
  readonly clock = new ManualClock();
  readonly rows = new Map<string, FleetRow>();
  /** Number of rows that the stream requested from the view. */
  rowsBuilt = 0;
  /** Building the row of the resource with this UID throws an error. */
  poisoned: string | undefined;
  readonly errors: unknown[] = [];
  listeners = new Set<Parameters<FleetView["listen"]>[0]>();
  readonly stream: FleetStream;

  constructor(size = 3) {
    for (let i = 0; i < size; i++) this.rows.set(`u-${i}`, row(i));
    const view: FleetView = {
      ...viewOf(() => [...this.rows.values()]),
      row: (uid) => {
        this.rowsBuilt++;
        if (uid === this.poisoned) throw new TypeError("malformed resource");
        return this.rows.get(uid);
      },
      find: (_, name) => [...this.rows.values()].find((r) => r.name === name)?.uid,
      detail: (uid) => {
        if (uid === this.poisoned) throw new TypeError("malformed resource");
        return { row: this.rows.get(uid) } as never;
      },
      listen: (listener) => {
        this.listeners.add(listener);
        return () => this.listeners.delete(listener);
      },
    };
    this.stream = new FleetStream({
      view,
      clock: this.clock,
      onError: (error) => void this.errors.push(error),
    });
  }

  change(i: number, change: Partial<FleetRow>): void {
    const uid = `u-${i}`;
    this.rows.set(uid, { ...this.rows.get(uid) ?? row(i), ...change });
    for (const l of this.listeners) l.changed(uid);
  }

  remove(i: number): void {
    this.rows.delete(`u-${i}`);
    for (const l of this.listeners) l.gone(`u-${i}`);
  }

  connect(since?: string, name?: string): Reader {
    const events = this.stream.connect(since, name === undefined ? undefined : { namespace: "shop", name });
    assert(events !== undefined, "the client is accepted");
    return new Reader(events);
  }
}

class Reader {
  readonly received: ReceivedEvent[] = [];
  raw = "";
  state: "open" | "ended" | "failed" = "open";
  readonly #reader: ReadableStreamDefaultReader<Uint8Array>;
  constructor(events: ReadableStream<Uint8Array>) {
    this.#reader = events.getReader();
    void this.#read();
  }
  async #read(): Promise<void> {
    const decoder = new TextDecoder();
    let rest = "";
    try {
      while (true) {
        const { done, value } = await this.#reader.read();
        if (done) break;
        const text = decoder.decode(value, { stream: true });
        this.raw += text;
        rest += text;
        const parts = rest.split("\n\n");
        rest = parts.pop() ?? "";
        for (const part of parts) {
          const field = (name: string) =>
            part.split("\n").find((l) => l.startsWith(`${name}: `))?.slice(name.length + 2);
          const event = field("event");
          if (event !== undefined) {
            this.received.push({ id: field("id") ?? "", event, data: JSON.parse(field("data") ?? "null") });
          }
        }
      }
      this.state = "ended";
    } catch {
      this.state = "failed";
    }
  }
  of(event: string): ReceivedEvent[] {
    return this.received.filter((t) => t.event === event);
  }
  leave(): Promise<void> {
    return this.#reader.cancel();
  }
}

function row(i: number): FleetRow {
  return sampleRow({ name: `db-${i}`, uid: `u-${i}`, state: "Creating", ready: "False", reason: "Creating" });
}

const changedSizes = (r: ReceivedEvent) => r.data.changed.map((c: FleetRow) => `${c.name} ${c.sizeGb}`);

Deno.test("batches changed rows and sends the same bytes to every client", async () => {
  const fleet = new Fleet();
  const readers = [fleet.connect(), fleet.connect()];
  await fleet.clock.advance(10);
  for (let size = 21; size <= 30; size++) fleet.change(1, { sizeGb: size });
  fleet.change(2, {}); // A notification without a change.
  fleet.rowsBuilt = 0;
  await fleet.clock.advance(STREAM_INTERVAL_MS);
  for (const reader of readers) assertEquals(reader.of("rows").map(changedSizes), [["db-1 30"]]);
  assertEquals(fleet.rowsBuilt, 2, "each row is built once for all clients");
  assertEquals(readers[0]?.raw, readers[1]?.raw);
  fleet.remove(0);
  fleet.change(7, {});
  await fleet.clock.advance(STREAM_INTERVAL_MS);
  assertEquals(readers[0]?.of("rows").at(-1)?.data.gone, ["u-0"]);
  assertEquals(changedSizes(readers[0]!.of("rows").at(-1)!), ["db-7 20"]);
  fleet.stream.close();
});

Deno.test("resumes from a cursor, or sends reset if the missed events are not buffered", async () => {
  const fleet = new Fleet();
  const snapshot = JSON.parse(fleet.stream.snapshot().join(""));
  assertEquals([snapshot.rows.length, snapshot.summary.total], [3, 3]);
  fleet.change(0, { sizeGb: 99 }); // Happens after the client's snapshot, before it connects.
  const first = fleet.connect(snapshot.cursor);
  await fleet.clock.advance(STREAM_INTERVAL_MS);
  assertEquals([first.of("reset").length, first.of("rows").map(changedSizes)], [0, [["db-0 99"]]]);
  const last = first.received.at(-1)!.id;
  await first.leave();
  const stays = fleet.connect(last);
  fleet.change(1, { sizeGb: 50 });
  await fleet.clock.advance(STREAM_INTERVAL_MS);
  fleet.change(1, { sizeGb: 51 });
  await fleet.clock.advance(STREAM_INTERVAL_MS);
  const reconnected = fleet.connect(last);
  await fleet.clock.advance(1);
  assertEquals(reconnected.of("rows").map(changedSizes), [["db-1 50"], ["db-1 51"]]);
  for (const since of [undefined, "", "another-1", `${last.split("-")[0]}-999`, `${last.split("-")[0]}-x`]) {
    const reader = fleet.connect(since);
    await fleet.clock.advance(1);
    assertEquals(reader.of("reset").length, 1, String(since));
    await reader.leave();
  }
  for (let i = 0; i < 600; i++) {
    fleet.change(2, { sizeGb: 100 + i });
    await fleet.clock.advance(STREAM_INTERVAL_MS);
  }
  const late = fleet.connect(last);
  await fleet.clock.advance(1);
  assertEquals([late.of("reset").length, late.of("rows").length], [1, 0], "old events are discarded");
  assertEquals(stays.of("rows").length, 602);
  fleet.stream.close();
});

Deno.test("sends the summary only when its counts change", async () => {
  const fleet = new Fleet();
  const reader = fleet.connect();
  fleet.change(0, { state: "Available", ready: "True", reason: "Available" });
  fleet.change(1, { reason: "Conflict", attention: true, className: "gold" });
  await fleet.clock.advance(1_000);
  const { states, reasons, classes, attention, total } = reader.of("summary").at(-1)!.data;
  assertEquals({ states, reasons, classes, attention, total }, {
    states: { Available: 1, Creating: 2 },
    reasons: { Available: 1, Conflict: 1, Creating: 1 },
    classes: { "": 2, gold: 1 },
    attention: { Conflict: 1 },
    total: 3,
  });
  const received = reader.of("summary").length;
  await fleet.clock.advance(10_000);
  assertEquals(reader.of("summary").length, received);
  fleet.stream.close();
});

Deno.test("snapshots stay current without any stream client", async () => {
  const fleet = new Fleet();
  const snapshot = () => JSON.parse(fleet.stream.snapshot().join(""));
  const { cursor } = snapshot();
  for (let i = 3; i < 2_000; i++) {
    fleet.change(i, { state: "Available" });
    fleet.remove(i - 1);
    if (i % 500 !== 0) continue;
    await fleet.clock.advance(LINGER_MS / 2);
    snapshot();
  }
  const { rows, summary } = snapshot();
  const names = (of: FleetRow[]) => of.map((r) => r.name).sort();
  assertEquals(names(rows), ["db-0", "db-1", "db-1999"]);
  assertEquals([summary.total, summary.states], [3, { Available: 1, Creating: 2 }]);
  fleet.rowsBuilt = 0;
  snapshot();
  assertEquals(fleet.rowsBuilt, 0, "unchanged rows are not rebuilt");
  const reconnected = fleet.connect(cursor);
  await fleet.clock.advance(STREAM_INTERVAL_MS);
  assertEquals([
    reconnected.of("reset").length,
    reconnected.of("rows").some((r) => r.data.gone.includes("u-2")),
  ], [
    0,
    true,
  ]);
  fleet.stream.close();
  assertEquals(snapshot().rows.length, 3, "a snapshot still works during shutdown");
  assertEquals([fleet.listeners.size, fleet.clock.pending], [0, 0]);
});

Deno.test("sends a subscribed resource's detail on change, and null on deletion", async () => {
  const fleet = new Fleet();
  const reader = fleet.connect(undefined, "db-1");
  const other = fleet.connect(undefined, "db-2");
  await fleet.clock.advance(1);
  assertEquals(reader.of("database").map((d) => d.data.row.sizeGb), [20]);
  fleet.change(1, { sizeGb: 40 });
  await fleet.clock.advance(STREAM_INTERVAL_MS);
  fleet.remove(1);
  await fleet.clock.advance(STREAM_INTERVAL_MS);
  assertEquals(reader.of("database").map((d) => d.data?.row.sizeGb ?? null), [20, 40, null]);
  assertEquals(other.of("database").length, 1);
  fleet.stream.close();
});

Deno.test("disconnects a stalled client without affecting others", async () => {
  const fleet = new Fleet();
  const reader = fleet.connect();
  const silent = fleet.stream.connect(undefined); // This client never reads its stream.
  assert(silent !== undefined);
  const message = "x".repeat(10_000);
  const most = MAX_QUEUED_BYTES / 10_000 + 2;
  for (let i = 0; i < most; i++) {
    fleet.change(0, { message: `${i} ${message}` });
    await fleet.clock.advance(2 * STREAM_INTERVAL_MS);
    if (fleet.stream.clients === 1) break;
  }
  assertEquals([fleet.stream.clients, reader.state], [1, "open"]);
  await silent.getReader().read().then(() => assert(false, "the stream should have failed"), () => {});
  const idle = fleet.stream.connect(undefined);
  assert(idle !== undefined);
  await fleet.clock.advance(2 * HEARTBEAT_MS + 1_000);
  assertEquals(
    [fleet.stream.clients, reader.state],
    [1, "open"],
    "a client that reads no heartbeat is disconnected",
  );
  assert(reader.raw.includes("\n\n: "));
  fleet.stream.close();
});

Deno.test("keeps a slow client that is making progress", async () => {
  const fleet = new Fleet();
  const events = fleet.stream.connect(undefined);
  const reader = events!.getReader();
  for (let i = 0; i < 6 * HEARTBEAT_MS / 1_000; i++) {
    fleet.change(0, { sizeGb: i });
    await fleet.clock.advance(1_000);
    if (i % 10 === 0) await reader.read();
  }
  assertEquals(fleet.stream.clients, 1);
  fleet.stream.close();
});

Deno.test("a malformed resource resets clients without crashing the operator", async () => {
  const fleet = new Fleet();
  const reader = fleet.connect();
  await fleet.clock.advance(1);
  fleet.poisoned = "u-1";
  fleet.change(1, { sizeGb: 99 });
  await fleet.clock.advance(STREAM_INTERVAL_MS); // An uncaught timer error would fail here.
  assertEquals([fleet.errors.length, reader.state, fleet.stream.clients], [1, "ended", 0]);
  assertThrows(() => fleet.connect(undefined, "db-1"), TypeError);
  assertEquals(fleet.stream.clients, 0, "the failed client is removed");
  fleet.poisoned = undefined;
  const again = fleet.connect(reader.received.at(-1)!.id);
  fleet.change(1, { sizeGb: 100 });
  await fleet.clock.advance(STREAM_INTERVAL_MS);
  assertEquals([again.of("reset").length, again.of("rows").map(changedSizes)], [1, [["db-1 100"]]]);
  fleet.stream.close();
  assertEquals([fleet.listeners.size, fleet.clock.pending], [0, 0]);
});

Deno.test("limits the number of clients", async () => {
  const fleet = new Fleet();
  const readers = Array.from({ length: MAX_CLIENTS }, () => fleet.connect());
  assertEquals(fleet.stream.connect(undefined), undefined);
  await readers[0]?.leave();
  assert(fleet.stream.connect(undefined) !== undefined);
  fleet.stream.close();
  await fleet.clock.advance(1);
  assert(readers.slice(1).every((r) => r.state === "ended"), "closing ends all streams");
  assertEquals(fleet.stream.connect(undefined), undefined, "a closed stream rejects new clients");
});

Deno.test("builds no rows without clients, and eventually unsubscribes", async () => {
  const fleet = new Fleet();
  assertEquals(fleet.listeners.size, 0);
  const reader = fleet.connect();
  await reader.leave();
  assertEquals(fleet.listeners.size, 1, "changes are still tracked for a reconnect");
  fleet.rowsBuilt = 0;
  for (let i = 0; i < 100; i++) {
    fleet.change(i % 3, { sizeGb: i });
    await fleet.clock.advance(100);
  }
  assertEquals(fleet.rowsBuilt, 0);
  await fleet.clock.advance(LINGER_MS);
  assertEquals(fleet.listeners.size, 0);
  assertEquals(fleet.clock.pending, 0, "no timer is left");
});

Deno.test("splits a large batch into events of limited size", async () => {
  const fleet = new Fleet(5_000);
  const reader = fleet.connect();
  for (let i = 0; i < 5_000; i++) fleet.change(i, { sizeGb: 21 });
  await fleet.clock.advance(5_000);
  const sizes = reader.of("rows").map((r) => r.data.changed.length);
  assertEquals([Math.max(...sizes), sizes.reduce((a, b) => a + b, 0)], [1_000, 5_000]);
  fleet.stream.close();
});
