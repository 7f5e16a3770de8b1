import { assert, assertEquals } from "@std/assert";
import { CircuitBreaker } from "../../../src/account/circuit_breaker.ts";
import { ManualClock } from "../../support/manual_clock.ts";

const PERIOD = 300_000;

function setUp(known: number) {
  const clock = new ManualClock();
  const changes: string[] = [];
  const breaker = new CircuitBreaker({
    clock,
    periodMs: () => PERIOD,
    expectedCount: () => known,
    onChange: (active, held) => void changes.push(`${active ? "begins" : "ends"} ${held}`),
  });
  return { clock, changes, breaker };
}

const uids = (n: number, from = 0) => Array.from({ length: n }, (_, i) => `uid-${from + i}`);

for (const [known, most] of [[1, 3], [4, 3], [60, 3], [80, 4], [100, 5], [1_000, 50]] as const) {
  Deno.test(`with ${known} databases, the breaker opens when more than ${most} go missing`, () => {
    const { breaker, changes } = setUp(known);
    breaker.recordUnlisted(uids(most));
    assertEquals([breaker.isOpen, changes.length], [false, 0]);
    breaker.recordMissing("one-more");
    assert(breaker.isOpen);
    for (const uid of [...uids(most), "one-more"]) assert(breaker.isBlocked(uid), uid);
    assert(!breaker.isBlocked("another"));
    assertEquals(changes, [`begins ${most + 1}`]);
  });
}

Deno.test("databases that go missing in different periods do not open the breaker", () => {
  const { breaker, clock } = setUp(10);
  for (let n = 0; n < 20; n++) {
    breaker.recordUnlisted(uids(3, n * 3));
    clock.freeze(PERIOD + 1);
  }
  assert(!breaker.isOpen);
});

Deno.test("a late list counts together with the databases that reads missed since the previous list", () => {
  const { breaker, clock } = setUp(10);
  breaker.recordUnlisted([]);
  clock.freeze(1);
  for (const uid of uids(2)) breaker.recordMissing(uid);
  clock.freeze(2 * PERIOD);
  breaker.recordUnlisted(uids(5));
  assertEquals(breaker.blocked, 5);
});

Deno.test("the breaker counts each missing database once", () => {
  const { breaker } = setUp(10);
  for (let n = 0; n < 100; n++) {
    breaker.recordUnlisted(uids(3));
    breaker.recordMissing("uid-0");
  }
  assert(!breaker.isOpen);
});

Deno.test("an open breaker blocks newly missing databases and closes when all have returned", () => {
  const { breaker, changes, clock } = setUp(10);
  breaker.recordUnlisted(uids(5));
  for (const uid of uids(5)) breaker.recordMissing(uid); // Reads by ID confirm that they are missing.
  clock.freeze(10 * PERIOD);
  breaker.recordMissing("late");
  assert(breaker.isBlocked("late"));
  for (const uid of uids(5)) {
    breaker.recordPresent(uid);
    assert(breaker.isOpen, "all must come back");
  }
  assertEquals(breaker.closedAt, Number.NEGATIVE_INFINITY);
  breaker.forget("late");
  assertEquals([breaker.isOpen, breaker.closedAt], [false, clock.monotonic()]);
  assertEquals(changes, ["begins 5", "ends 0"]);
});

Deno.test("the breaker closes when reads show that a list was stale", () => {
  const { breaker, changes } = setUp(10);
  breaker.recordUnlisted(uids(6));
  assert(breaker.isOpen);
  breaker.recordPresent("uid-0");
  breaker.recordPresent("uid-1");
  assert(breaker.isOpen, "four missing databases still exceed the threshold");
  breaker.recordPresent("uid-2");
  assertEquals([breaker.isOpen, breaker.isBlocked("uid-3")], [false, false]);
  assertEquals(changes, ["begins 6", "ends 0"]);
});
