import { assert, assertEquals, assertThrows } from "@std/assert";
import { silentLogger } from "../../../src/telemetry/log.ts";
import { seededRandom } from "../../../src/util/random.ts";
import { FencedError, LeaderElector } from "../../../src/kube/leader_election.ts";
import type { LeasePort, LeaseWrite } from "../../../src/kube/client/lease.ts";
import { KubeError } from "../../../src/kube/port.ts";
import { ManualClock, settle } from "../../support/manual_clock.ts";
import { SimulatedLease } from "../../support/kube/lease.ts";
import { sleep } from "../../../src/util/wait.ts";

/** An in-memory Lease with optimistic concurrency. */
class LeaseStore extends SimulatedLease {
  /** Returns a client. `before` can delay or fail a request, and `after` its response. */
  port(hooks: { before?: () => unknown; after?: (verb: string) => unknown } = {}): LeasePort {
    return this.client(async (verb, work) => {
      await hooks.before?.();
      const response = work();
      await hooks.after?.(verb);
      return response;
    });
  }

  /** Writes the Lease as another process would. */
  write(holderIdentity: string, change: Partial<LeaseWrite> = {}): void {
    this.record = undefined;
    const times = { leaseDurationSeconds: 15, acquireTime: 0, renewTime: 0 };
    this.create({ holderIdentity, ...times, leaseTransitions: 4, ...change });
  }
}

/** Starts an elector and records its callbacks. */
function start(identity: string, lease: LeasePort, clock: ManualClock, seed = 1, timings = {}) {
  const random = seededRandom(seed);
  const elector = new LeaderElector({ lease, clock, random, log: silentLogger, identity, ...timings });
  const log: string[] = [];
  const abort = new AbortController();
  const running = elector.run(abort.signal, {
    onStartedLeading: () => log.push("started"),
    onStoppedLeading: () => log.push("stopped"),
  });
  const stop = () => (abort.abort(new Error("stopping")), running);
  return { elector, log, running, stop };
}

function test(name: string, body: (store: LeaseStore, clock: ManualClock) => Promise<void>): void {
  Deno.test(name, () => body(new LeaseStore(), new ManualClock()));
}

/** Starts a leader whose later requests take one second each. */
async function leadingAndSlow() {
  const store = new LeaseStore(), clock = new ManualClock();
  let delay = 0;
  const slow = store.port({ before: () => delay && sleep(clock, delay) });
  const a = start("a", slow, clock);
  await clock.advance(1_000);
  delay = 1_000;
  return { store, clock, a };
}

Deno.test("the timestamps in a Lease do not affect its expiry", async () => {
  for (const renewTime of [0, Date.UTC(2999, 0)]) {
    const store = new LeaseStore(), clock = new ManualClock();
    store.write("other", { acquireTime: renewTime, renewTime });
    const a = start("a", store.port(), clock);
    await clock.advance(14_900);
    assertEquals(a.log, []);
    await clock.advance(3_000);
    assertEquals(a.log, ["started"]);
    assertEquals(store.record?.leaseTransitions, 5);
    await a.stop();
  }
});

for (const cut of [true, false]) {
  const leader = cut ? "is partitioned" : "recreates it";
  Deno.test(`deleting the Lease never causes two leaders when the leader ${leader}`, async () => {
    for (let seed = 1; seed <= 20; seed++) {
      const store = new LeaseStore(), clock = new ManualClock();
      let partitioned = false;
      const before = () => {
        if (partitioned) throw new KubeError("network", "partitioned");
      };
      const a = start("a", store.port({ before }), clock, seed);
      await clock.advance(1_000);
      const b = start("b", store.port(), clock, seed + 50);
      await clock.advance(20_000 + seed * 173);
      partitioned = cut;
      store.record = undefined;
      for (let ms = 0; ms < 30_000; ms += 100) {
        await clock.advance(100);
        const leading = [a.elector.leading, b.elector.leading];
        assert(!(leading[0] && leading[1]), `seed ${seed}: both lead ${ms} ms later`);
      }
      assertEquals([a.elector.leading, b.elector.leading], [!cut, cut], `seed ${seed}`);
      await Promise.all([a.stop(), b.stop()]);
    }
  });
}

test("a standby waits one lease duration after the Lease is deleted", async (store, clock) => {
  const a = start("a", store.port(), clock);
  await settle();
  assertEquals(a.log, ["started"], "the first start does not wait");
  const b = start("b", store.port(), clock, 2);
  await clock.advance(9_000);
  await a.stop(); // Does not release the Lease.
  store.record = undefined;
  const gone = clock.monotonic();
  await clock.until("the standby leads", () => b.elector.leading);
  const took = clock.monotonic() - gone;
  assert(took >= 15_000 && took <= 15_000 + 2 * 2_500, `${took} ms`);
  await b.stop();
});

Deno.test("a renewal in flight does not recreate a deleted Lease after a release", async () => {
  const { store, clock, a } = await leadingAndSlow();
  store.record = undefined;
  await clock.advance(2_500); // a renewal is in flight
  const released = a.elector.release(new AbortController().signal);
  await clock.advance(10_000);
  await released;
  await a.running;
  assertEquals(store.record, undefined);
  assertEquals(a.log, ["started"], "releasing does not count as losing the lease");
});

test("a Lease can be acquired when leaseTransitions is at its maximum", async (store, clock) => {
  const most = 2 ** 31 - 1;
  store.write("", { leaseTransitions: most });
  const a = start("a", store.port(), clock);
  await clock.advance(1_000);
  assertEquals([a.log, store.record?.leaseTransitions], [["started"], most]);
  await a.stop();
});

test("leadership is measured from when the renewal was sent", async (store, clock) => {
  let delay = 0;
  const slow = store.port({ after: () => delay && sleep(clock, delay) });
  const a = start("a", slow, clock);
  await settle();
  const sent = clock.monotonic();
  assertEquals(a.elector.heldUntil?.monotonic, sent + 10_000);
  delay = 4_000;
  const writes = store.version;
  await clock.until("a renewal is sent", () => store.version > writes, 5_000, 10);
  const renewal = clock.monotonic();
  assertEquals(a.elector.heldUntil?.monotonic, sent + 10_000, "no response yet");
  await clock.advance(4_000);
  const held = a.elector.heldUntil?.monotonic ?? 0;
  assert(held >= renewal + 9_980 && held <= renewal + 10_000, `${held - renewal}`);
  await a.stop();
});

test(
  "a forward wall clock jump suspends leadership, and a backward jump does not extend it",
  async (store, clock) => {
    const a = start("a", store.port(), clock);
    await clock.advance(5_000);
    a.elector.check();
    clock.jumpWall(11_000);
    assertThrows(() => a.elector.check(), FencedError);
    await clock.advance(2_500);
    a.elector.check();
    clock.jumpWall(-3_600_000);
    clock.freeze(10_001);
    assertThrows(() => a.elector.check(), FencedError);
    await a.stop();
  },
);

test("failed renewals are retried until the renew deadline", async (store, clock) => {
  let failing = false;
  const before = () => failing && Promise.reject(new KubeError("network", "down"));
  const a = start("a", store.port({ before }), clock);
  await clock.advance(6_000);
  failing = true;
  await clock.advance(7_000);
  failing = false;
  await clock.advance(2_500);
  assertEquals(a.log, ["started"], "seven seconds of failure are survived");
  a.elector.check();
  const held = a.elector.heldUntil?.monotonic ?? 0;
  failing = true;
  await clock.until("lost", () => a.log.includes("stopped"), 20_000, 10);
  assert(Math.abs(clock.monotonic() - held) <= 10, "stops at the renew deadline");
  assertEquals(a.log[1], "stopped");
});

test("the leader keeps the lease if a renewal's response is dropped", async (store, clock) => {
  let lose = 0;
  const after = (verb: string) => {
    if (verb === "update" && lose-- > 0) throw new KubeError("network", "reset");
  };
  const a = start("a", store.port({ after }), clock);
  await clock.advance(1_000);
  lose = 1;
  await clock.advance(20_000);
  assertEquals(a.log, ["started"]);
  a.elector.check();
  assertEquals(store.record?.leaseTransitions, 0);
  await a.stop();
});

test("a late response does not restore leadership", async (store, clock) => {
  let delay = 0;
  const a = start("a", store.port({ after: () => delay && sleep(clock, delay) }), clock);
  await clock.advance(1_000);
  delay = 5_100; // just above the request timeout
  await clock.until("lost", () => a.log.includes("stopped"), 60_000, 10);
  for (let i = 0; i < 100; i++) {
    assertThrows(() => a.elector.check(), FencedError);
    await clock.advance(100);
  }
});

test("a stalled request leaves time for another renewal", async (store, clock) => {
  let stuck = 0;
  const a = start("a", store.port({ before: () => stuck-- > 0 && new Promise(() => {}) }), clock);
  await clock.advance(1_000);
  stuck = 1;
  await clock.advance(30_000);
  assertEquals(a.log, ["started"]);
  a.elector.check();
  await a.stop();
});

Deno.test("a timer that fires slightly early does not cause a loop of renewals", async () => {
  class Early extends ManualClock {
    override setTimeout(fn: () => void, ms: number) {
      return super.setTimeout(fn, ms < 1e-6 ? 0 : ms - 1e-7);
    }
  }
  const store = new LeaseStore(), clock = new Early();
  let cut = false, requests = 0;
  const before = () => {
    if (!cut) return;
    if (++requests === 50) void a.stop(); // Ends the test if the elector retries in a hot loop.
    return new Promise<never>(() => {});
  };
  const a = start("a", store.port({ before }), clock);
  await clock.advance(5_000);
  cut = true;
  await clock.advance(15_000);
  assertEquals(a.log, ["started", "stopped"]);
  assert(requests < 5, `${requests} requests for one renewal`);
});

test("a leader stops when it finds another holder in the Lease", async (store, clock) => {
  const a = start("a", store.port(), clock);
  await clock.advance(5_000);
  store.write("thief");
  await clock.advance(2_500);
  assertEquals(a.log, ["started", "stopped"]);
  assertThrows(() => a.elector.check(), FencedError);
});

Deno.test("a release waits for the renewal in flight", async () => {
  const { store, clock, a } = await leadingAndSlow();
  const writes = store.version;
  await clock.advance(1_500); // a renewal is in flight
  assertEquals(store.version, writes);
  const released = a.elector.release(new AbortController().signal);
  for (let i = 0; i < 50; i++) {
    await clock.advance(100);
    assertThrows(() => a.elector.check(), FencedError);
  }
  await released;
  assertEquals(store.record?.holderIdentity, "");
  await clock.advance(10_000);
  assertEquals(store.record?.holderIdentity, "");
  assertThrows(() => a.elector.check(), FencedError);
  await a.running;
});

Deno.test("five electors with random faults usually have a leader and never have two", async () => {
  const store = new LeaseStore(), clock = new ManualClock(), random = seededRandom(42);
  const electors: LeaderElector[] = [];
  const stop = new AbortController();
  let running = 0;
  const port = store.port({
    before: async () => {
      if (random.next() < 0.1) throw new KubeError("network", "reset");
      await new Promise<void>((resolve) => clock.setTimeout(resolve, random.next() ** 8 * 20_000));
    },
    after: () => {
      if (random.next() < 0.1) throw new KubeError("network", "response dropped");
    },
  });
  const spawn = (slot: number, life: number) => {
    const elector = electors[slot] = new LeaderElector({
      lease: port,
      clock,
      random,
      log: silentLogger,
      identity: `${slot}-${life}`,
    });
    running++;
    elector.run(stop.signal, { onStartedLeading: () => {}, onStoppedLeading: () => {} }).then(() => {
      running--;
      if (!stop.signal.aborted) spawn(slot, life + 1); // the process restarts
    });
  };
  for (let slot = 0; slot < 5; slot++) spawn(slot, 0);
  let led = 0, samples = 0;
  for (let i = 0; i < 14_400; i++) {
    await clock.advance(250);
    const leaders = electors.filter((e) => e.leading).length;
    assert(leaders <= 1, `${leaders} leaders at ${clock.monotonic()}`);
    samples++;
    led += leaders;
    if (random.next() < 0.002) {
      await Promise.all(
        electors.filter((e) => e.leading).map((e) => {
          const released = e.release(stop.signal);
          return clock.advance(20_000).then(() => released);
        }),
      );
    }
  }
  assert(led / samples > 0.5, `a leader in ${led} of ${samples}`);
  stop.abort(new Error("stopping"));
  await clock.advance(30_000);
  assertEquals(running, 0);
});

Deno.test("inconsistent lease timings are rejected", () => {
  for (const timings of [{ leaseDurationMs: 10_000 }, { retryPeriodMs: 9_000 }]) {
    assertThrows(() => start("a", new LeaseStore().port(), new ManualClock(), 1, timings), RangeError);
  }
});

/** Returns a Lease that its holder has just released. */
async function released(clean = true) {
  const store = new LeaseStore(), clock = new ManualClock();
  const old = start("old", store.port(), clock);
  await settle();
  await old.elector.release(new AbortController().signal, clean);
  return { store, clock };
}

for (const [clean, ageMs, expected] of [[true, 0, true], [false, 0, false], [true, 61_000, false]] as const) {
  Deno.test(`a release with clean=${clean} that is ${ageMs} ms old gives cleanLeaderChange=${expected}`, async () => {
    const { store, clock } = await released(clean);
    await clock.advance(ageMs);
    const next = start("next", store.port(), clock);
    await settle();
    assertEquals([next.elector.leading, next.elector.cleanLeaderChange], [true, expected]);
    await next.stop();
  });
}

Deno.test("a second reader of a clean release cannot use it when it takes over later", async () => {
  const { store, clock } = await released();
  const first = start("first", store.port(), clock), second = start("second", store.port(), clock);
  await settle();
  assertEquals([first.elector.cleanLeaderChange, second.elector.leading], [true, false]);
  await first.stop();
  await clock.advance(25_000);
  assertEquals([second.elector.leading, second.elector.cleanLeaderChange], [true, false]);
  await second.stop();
});

Deno.test("a clean release does not count if the response to the takeover is lost", async () => {
  const { store, clock } = await released();
  let updates = 0;
  const after = (verb: string) => {
    if (verb === "update" && updates++ === 0) throw new KubeError("unavailable", "the response was lost");
  };
  const next = start("next", store.port({ after }), clock);
  await clock.advance(5_000);
  assertEquals([next.elector.leading, next.elector.cleanLeaderChange], [true, false]);
  await next.stop();
});

Deno.test("a standby that saw a later leader ignores a clean release that a restore brought back", async () => {
  const { store, clock } = await released();
  const backup = store.record;
  const first = start("first", store.port(), clock), second = start("second", store.port(), clock);
  await clock.advance(5_000);
  await first.stop();
  store.record = backup;
  await clock.advance(5_000);
  assertEquals([second.elector.leading, second.elector.cleanLeaderChange], [true, false]);
  await second.stop();
});

Deno.test("a leader that exits replaces a clean release that a restore brought back", async () => {
  const { store, clock } = await released();
  const backup = store.record;
  const leader = start("leader", store.port(), clock);
  await settle();
  store.record = backup;
  await leader.elector.release(new AbortController().signal);
  const next = start("next", store.port(), clock);
  await settle();
  assertEquals([next.elector.leading, next.elector.cleanLeaderChange], [true, false]);
  await next.stop();
});
