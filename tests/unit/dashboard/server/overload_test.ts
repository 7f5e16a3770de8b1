/** Tests that the HTTP server survives floods of requests and connections. */
import { assertEquals, assertRejects } from "@std/assert";
import { throttled } from "../../../../src/dashboard/server/cpu_throttle.ts";
import { eventually } from "../../../support/eventually.ts";
import { ManualClock, settle } from "../../../support/manual_clock.ts";
import { readText } from "../../../support/subprocess.ts";

Deno.test("the CPU throttle pauses for as long as a run took, and waiting callers share the next run", async () => {
  const clock = new ManualClock({ monotonic: 0 });
  const begun: number[] = [];
  const run = throttled(clock, () => {
    begun.push(clock.monotonic());
    clock.freeze(40); // Simulate blocking work.
    return Promise.resolve(begun.length);
  });
  assertEquals(await run(), 1);
  const waiting = [run(), run(), run()];
  await settle();
  await clock.advance(39);
  assertEquals(begun, [0]);
  await clock.advance(1);
  assertEquals([begun, await Promise.all(waiting)], [[0, 80], [2, 2, 2]]);
});

Deno.test("the CPU throttle continues after a failure and does not delay fast tasks", async () => {
  const clock = new ManualClock();
  let runs = 0;
  const run = throttled(clock, () => ++runs === 1 ? Promise.reject(new Error("no")) : Promise.resolve(runs));
  await assertRejects(run, Error, "no");
  assertEquals([await run(), await run(), clock.pending], [2, 3, 0]);
});

const SOURCE = new URL("../../../../src/", import.meta.url);

/** Prints its port and then each error, and stops when its standard input ends. */
const SERVER = `
  import { openListener } from "${SOURCE}dashboard/server/listener.ts";
  import { systemClock } from "${SOURCE}util/clock.ts";
  // Deno sets up signals on first use, and panics if it then has no file descriptor. The operator also does this first.
  Deno.addSignalListener("SIGTERM", () => Deno.exit(1));
  const listener = openListener({
    listen: { hostname: "127.0.0.1", port: 0 },
    clock: systemClock,
    handle: () => new Response("hello"),
    onError: (error) => console.log(String(error)),
  });
  console.log(String(listener.address.port));
  await new Response(Deno.stdin.readable).text();
  await listener.close();
`;

Deno.test("listens again after connections have used up the file descriptors", async () => {
  await using child = new Deno.Command("sh", {
    args: ["-c", 'ulimit -n 100 && exec "$0" eval --no-config "$1"', Deno.execPath(), SERVER],
    stdin: "piped",
    stdout: "piped",
  }).spawn();
  let output = "";
  const reading = readText(child.stdout, (text) => output += text);
  await eventually("the server listens", () => output.includes("\n"), 30_000);
  const port = parseInt(output);

  const flood = await Promise.allSettled(
    Array.from({ length: 110 }, () => Deno.connect({ hostname: "127.0.0.1", port })),
  );
  await eventually("the server fails", () => output.includes("Too many open files"), 30_000);
  for (const each of flood) if (each.status === "fulfilled") each.value.close();
  await eventually(
    "the server answers",
    () => fetch(`http://127.0.0.1:${port}`).then(async (r) => await r.text() === "hello", () => false),
    30_000,
  );
  await child.stdin.close();
  await reading;
  assertEquals((await child.status).code, 0);
});
