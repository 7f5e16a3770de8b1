import { assert, assertEquals } from "@std/assert";
import { type Connection, POLL_MS, Poller, RETRY } from "../../../../src/dashboard/ui/live/poller.ts";
import { ManualClock } from "../../../support/manual_clock.ts";

function setup() {
  const clock = new ManualClock();
  const operator = { polls: 0, answer: () => Promise.resolve() };
  const connections: Connection[] = [];
  const poller = new Poller({
    clock,
    random: { next: () => 1 },
    poll() {
      operator.polls++;
      return operator.answer();
    },
    onConnection: (connection) => connections.push(connection),
  });
  return { clock, operator, connections, poller };
}

Deno.test("polls every second, but not while paused", async () => {
  const { clock, operator, poller } = setup();
  poller.refresh();
  assertEquals(operator.polls, 0);
  poller.setPaused(false);
  await clock.advance(3 * POLL_MS);
  assertEquals(operator.polls, 4);
  poller.refresh();
  poller.setPaused(true); // While that poll runs.
  await clock.advance(60_000);
  assertEquals([operator.polls, clock.pending], [5, 0]);
  poller.setPaused(false);
  assertEquals(operator.polls, 6);
});

Deno.test("changes of the view during a slow poll cause one more poll right after it", async () => {
  const { clock, operator, poller } = setup();
  const slow = Promise.withResolvers<void>();
  operator.answer = () => slow.promise;
  poller.setPaused(false);
  for (let i = 0; i < 10; i++) poller.refresh();
  await clock.advance(5 * POLL_MS);
  assertEquals(operator.polls, 1);
  slow.resolve();
  await clock.advance(1);
  assertEquals(operator.polls, 2);
});

Deno.test("reports since when polls fail, backs off, and recovers", async () => {
  const { clock, operator, connections, poller } = setup();
  const since = clock.now();
  operator.answer = () => Promise.reject(new Error("refused"));
  poller.setPaused(false);
  await clock.advance(60_000);
  assertEquals(connections.at(-1), { state: "lost", since, error: "refused" });
  assert(operator.polls < 12, `${operator.polls} polls`);
  operator.answer = () => Promise.resolve();
  await clock.advance(RETRY.capMs);
  assertEquals(connections.at(-1), { state: "live" });
});

Deno.test("after a pause, the connection is not live until an answer, and lost since the last one", async () => {
  const { clock, operator, connections, poller } = setup();
  poller.setPaused(false);
  await clock.advance(3 * POLL_MS);
  const since = clock.now();
  poller.setPaused(true);
  await clock.advance(85_000);
  const hanging = Promise.withResolvers<void>();
  operator.answer = () => hanging.promise;
  poller.setPaused(false);
  const beforeAnswer = connections.at(-1);
  hanging.reject(new Error("timed out"));
  await clock.advance(1);
  assertEquals([beforeAnswer, connections.at(-1)], [
    { state: "connecting" },
    { state: "lost", since, error: "timed out" },
  ]);
});
