import { assert, assertEquals, assertRejects, fail } from "@std/assert";
import { sleep } from "../../../src/util/wait.ts";
import {
  PRIORITIES,
  type Priority,
  QueueFullError,
  RateLimiter,
  type RateLimiterOptions,
} from "../../../src/account/calls/rate_limiter.ts";
import { ManualClock, settle } from "../../support/manual_clock.ts";

const never = { signal: new AbortController().signal };

/** Creates a limiter whose calls take `ms` and are recorded in `started`. */
function busy(ms: number, options: Partial<RateLimiterOptions> = {}) {
  const clock = new ManualClock();
  const limiter = new RateLimiter({ clock, concurrency: 1, ...options });
  const started: { priority: Priority; at: number }[] = [];
  const origin = clock.monotonic();
  const add = (priority: Priority, context = never) =>
    limiter.run(priority, context, async () => {
      started.push({ priority, at: clock.monotonic() - origin });
      if (ms > 0) await sleep(clock, ms);
    });
  return { clock, limiter, started, add };
}

Deno.test("every priority gets at least one start in ten", async () => {
  const { clock, started, add } = busy(10);
  for (let i = 0; i < 400; i++) for (const priority of PRIORITIES) add(priority);
  await clock.advance(1_995);
  const order = started.map((s) => s.priority);
  assert(order.length >= 199, `${order.length} calls started`);
  for (let at = 0; at + 10 <= order.length; at++) {
    const ten = order.slice(at, at + 10);
    for (const priority of PRIORITIES) {
      assert(ten.includes(priority), `no ${priority} in starts ${at}–${at + 9}: ${ten}`);
    }
  }
  const urgent = order.filter((l) => l === "urgent").length;
  assert(urgent >= order.length / 2, `only ${urgent} of ${order.length} starts were urgent`);
});

for (const lower of ["create", "followUp", "poll"] as const) {
  Deno.test(`an urgent call overtakes 1,000 queued ${lower} calls`, async () => {
    const { clock, started, add } = busy(10);
    for (let i = 0; i < 1_000; i++) add(lower);
    await clock.advance(100);
    const before = started.length;
    add("urgent");
    await clock.advance(20);
    assertEquals(started[before]?.priority, "urgent");
  });

  Deno.test(`${lower} calls run at full speed when nothing else is queued`, async () => {
    const { clock, started, add } = busy(10);
    for (let i = 0; i < 50; i++) add(lower);
    await clock.advance(495);
    assertEquals(started.length, 50);
  });
}

Deno.test("an idle queue does not count as starved", async () => {
  const { clock, started, add } = busy(10);
  for (let i = 0; i < 40; i++) add("urgent");
  await clock.advance(200);
  const at = started.length;
  add("poll");
  await clock.advance(30);
  assertEquals(started.slice(at, at + 2).map((s) => s.priority), ["urgent", "urgent"]);
});

Deno.test("concurrency drops after a pause and recovers with each success", async () => {
  const clock = new ManualClock();
  const limiter = new RateLimiter({ clock, concurrency: 64 });
  let running = 0, most = 0;
  const call = () =>
    limiter.run("poll", never, async () => {
      most = Math.max(most, ++running);
      // Use slow calls, so that the concurrency limit restricts them and the request rate does not.
      await sleep(clock, 2_000);
      running--;
    });
  const calls = Array.from({ length: 64 }, call);
  limiter.pause(3_000);
  // Overlapping pauses must reduce the concurrency only once.
  for (let i = 0; i < 20; i++) limiter.pause(3_000);
  await clock.advance(2_999);
  assertEquals([most, running], [64, 0]);
  most = 0;
  calls.push(...Array.from({ length: 2_500 }, call));
  await clock.advance(2_200);
  assert(most >= 16 && most <= 20, `${most} at once after the pause`);
  await clock.advance(20_000);
  assert(most > 16 && most < 32, `${most} at once after ten more rounds`);
  await clock.advance(200_000);
  await Promise.all(calls);
  assertEquals(most, 64);
  for (let i = 0; i < 9; i++) {
    limiter.pause(1_000);
    await clock.advance(1_000);
  }
  most = 0;
  call();
  call();
  await clock.advance(5);
  assertEquals(most, 1, "concurrency never drops to zero");
  await clock.advance(5_000);
});

Deno.test("the rate drops after throttling and recovers gradually", async () => {
  const { clock, limiter, started, add } = busy(10);
  for (let i = 0; i < 2_600; i++) add("create");
  const rateAfter = async (ms: number) => {
    await clock.advance(ms);
    const before = started.length;
    await clock.advance(1_000);
    return started.length - before;
  };
  assertEquals(await rateAfter(5_000), 100);
  limiter.pause(1_000);
  const rates = [await rateAfter(4_000), await rateAfter(6_000), await rateAfter(10_000)] as const;
  assert(rates[0] > 40 && rates[0] < 65 && rates[1] > 70 && rates[1] < 90 && rates[2] === 100, String(rates));
});

Deno.test("the concurrency limit holds when calls reject or throw", async () => {
  const clock = new ManualClock();
  const limiter = new RateLimiter({ clock, concurrency: 4 });
  let running = 0, most = 0;
  const results = Array.from({ length: 40 }, (_, i) =>
    limiter.run("poll", never, async () => {
      most = Math.max(most, ++running);
      await sleep(clock, 10);
      running--;
      if (i % 3 === 0) throw new Error(`call ${i}`);
      return i;
    }));
  const settled = Promise.allSettled(results);
  await clock.advance(1_000);
  const outcomes = await settled;
  assertEquals(most, 4);
  assertEquals(outcomes.filter((o) => o.status === "rejected").length, 14);
  await assertRejects(() => limiter.run("poll", never, () => fail("no promise")), Error, "no promise");
  assertEquals([limiter.depth, limiter.running, clock.pending], [0, 0, 0]);
});

Deno.test("a rate below one call per second works without busy waiting", async () => {
  const { clock, started, add } = busy(0, { ratePerSecond: 0.5 });
  for (let i = 0; i < 4; i++) add("poll");
  let fired = 0;
  const end = clock.monotonic() + 60_000;
  do await settle(); while (clock.fireNext(end) && ++fired < 20);
  assert(fired < 20, "timers spin");
  assertEquals(started.map((s) => Math.round(s.at / 1_000)), [0, 2, 4, 6]);
});

Deno.test("an aborted call leaves the queue and never starts", async () => {
  const { clock, limiter, started, add } = busy(100);
  add("poll");
  const abort = new AbortController();
  const waiting = add("urgent", abort);
  const after = add("poll");
  assertEquals(limiter.depth, 2);
  abort.abort(new Error("no longer wanted"));
  await assertRejects(() => waiting, Error, "no longer wanted");
  assertEquals(limiter.depth, 1);
  await assertRejects(() => add("urgent", abort), Error, "no longer wanted");
  await clock.advance(300);
  await after;
  assertEquals(started.map((s) => s.priority), ["poll", "poll"]);
});

Deno.test("a running call keeps its permit after its signal aborts", async () => {
  const { clock, limiter, add } = busy(100);
  const abort = new AbortController();
  const running = add("poll", abort);
  abort.abort(new Error("too late"));
  assertEquals([limiter.running, limiter.depth], [1, 0]);
  await clock.advance(100);
  await running;
  assertEquals([limiter.running, limiter.depth], [0, 0]);
});

Deno.test("a full queue rejects calls, and canceled calls free their place", async () => {
  const { clock, limiter, add } = busy(10, { limit: 3 });
  const abort = new AbortController();
  const calls = [add("poll"), add("poll"), add("poll"), add("poll", abort)];
  await assertRejects(() => add("urgent"), QueueFullError, "3");
  assertEquals([limiter.depth, limiter.queue.poll], [3, 3]);
  calls.pop()?.catch(() => {});
  abort.abort(new Error("gone"));
  calls.push(add("urgent"));
  await clock.advance(100);
  await Promise.all(calls);
  assertEquals(limiter.depth, 0);
});

Deno.test("canceling the last queued call during a pause clears the timer", async () => {
  const { clock, limiter, add } = busy(0);
  limiter.pause(60_000);
  const abort = new AbortController();
  const waiting = add("poll", abort);
  await settle();
  assertEquals(clock.pending, 1);
  abort.abort(new Error("canceled"));
  await assertRejects(() => waiting, Error, "canceled");
  assertEquals(clock.pending, 0);
});

Deno.test("pausedMs counts elapsed time, and overlapping pauses only once", async () => {
  const { clock, limiter } = busy(0);
  limiter.pause(10_000);
  limiter.pause(4_000);
  assertEquals(limiter.pausedMs, 0);
  await clock.advance(6_000);
  assertEquals(limiter.pausedMs, 6_000);
  limiter.pause(10_000);
  await clock.advance(60_000);
  assertEquals(limiter.pausedMs, 16_000);
});

Deno.test("withPermit keeps its permit across calls and releases it after a failure", async () => {
  const { clock, limiter, started, add } = busy(10);
  const context = { ...never };
  const failed = assertRejects(() =>
    limiter.withPermit("create", context, async () => {
      await add("create", context);
      await add("create", context);
      throw new RangeError();
    }), RangeError);
  await clock.advance(1);
  add("urgent");
  await clock.advance(24);
  await failed;
  add("poll", context);
  await clock.advance(20);
  assertEquals(started.map((s) => `${s.priority} ${s.at}`), [
    "create 0",
    "create 10",
    "urgent 20",
    "poll 30",
  ]);
});

Deno.test("calls inside withPermit obey the rate limit, and the permit costs no extra token", async () => {
  const { clock, limiter, started, add } = busy(0, { ratePerSecond: 1 });
  const context = { ...never };
  limiter.withPermit("create", context, async () => {
    for (let i = 0; i < 3; i++) await add("create", context);
  });
  await clock.advance(5_000);
  assertEquals(started.map((s) => s.at), [0, 1_000, 2_000]);
});
