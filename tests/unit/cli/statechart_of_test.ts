/**
 * Tests `statechart --of`.
 *
 * @module
 */
import { assert, assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { parseCommandLine } from "../../../src/cli/flags/parse.ts";
import { fleetView } from "../../../src/dashboard/server/operator/view.ts";
import { showStatechart } from "../../../src/cli/commands/statechart_of.ts";
import { systemClock } from "../../../src/util/clock.ts";
import { History } from "../../../src/actor/history/history.ts";
import { provision } from "../../support/fleet.ts";
import { withOperatorServer } from "../../support/operator_server.ts";
import { inWorld } from "../../support/world.ts";

Deno.test("statechart --of prints the state, history and calls, even after deletion", () =>
  inWorld({}, async (world) => {
    const history = new History(world.clock);
    const { operator } = world.start({ history });
    await provision(world);
    const view = fleetView({ operator, history, clock: world.clock, phase: () => "working" });
    await withOperatorServer({ view }, async (url) => {
      const show = (name: string) =>
        showStatechart({ namespace: "default", name, url }, { clock: systemClock, fetch });
      const text = await show("orders");
      assertMatch(text, /^default\/orders {2}Available\.inSync\n {2}Ready is True \(Available\) for /);
      assertMatch(text, /\n {2}· Pending\n {2}· Creating\n {2}▶ Available\n[^▶]* {4}▶ inSync\n/);
      assertMatch(text, / {2}Creating\.\S+ → Creating\./);
      assertStringIncludes(text, "cloud create: ok after 20 ms");
      assertStringIncludes(text, "database.unrecorded [mayCreate]");
      world.cluster.delete("default", "orders");
      await world.until("gone", () => world.get("orders") === undefined);
      await world.run(1_000);
      assertMatch(await show("orders"), /^default\/orders was deleted at .*\n\nHistory /);
      await assertRejects(() => show("none"), Error, "default/none");
    });
  }));

Deno.test("statechart --of reports connection errors and escapes control characters", async () => {
  const showWith = (respond: () => Promise<Response>) =>
    showStatechart({ namespace: "a", name: "b", url: "http://127.0.0.1:1" }, {
      clock: systemClock,
      fetch: respond as typeof fetch,
    });
  await assertRejects(
    () => showWith(() => Promise.reject(new TypeError("refused"))),
    Error,
    "--url",
  );
  await assertRejects(() => showWith(() => Promise.resolve(new Response("hello"))), Error, "HTTP 200");
  for (const status of [429, 503]) {
    const respond = () => Promise.resolve(new Response("later", { status }));
    await assertRejects(() => showWith(respond), Error, `HTTP ${status}`);
  }
  const history = {
    dropped: 0,
    entries: [{ n: 1, event: "x\u001b[2J", cause: "a\nb\u202e", from: "", to: "A", guards: [], results: [] }],
  };
  let n = 0;
  const text = await showWith(() =>
    Promise.resolve(
      n++ === 0 ? new Response("", { status: 404 }) : Response.json({ ...history, goneAt: "\r" }),
    )
  );
  // deno-lint-ignore no-control-regex -- matches the forbidden characters
  assert(!/[\u0000-\u0009\u000b-\u001f\u202e]/.test(text), text);
  assertEquals(text.split("\n").length, 6);
});

Deno.test("statechart validates its flags", async () => {
  const parse = (line: string) => parseCommandLine(line.split(" "), { inPod: false, version: "1" });
  const { command, ...rest } = await parse("statechart --of shop/orders --url http://h:1/");
  assertEquals([command, JSON.stringify(rest)], [
    "statechart",
    '{"options":{"format":"mermaid","of":{"namespace":"shop","name":"orders","url":"http://h:1"}}}',
  ]);
  for (const wrong of ["orders", "a/b/c", "/b", "a/", "A/b"]) {
    assertEquals((await parse(`statechart --of ${wrong}`)).command, "usage", wrong);
  }
  const parsed = await parse("statechart --of a/b --url https://h --token-file t --ca-file c");
  assertEquals(parsed.command === "statechart" && parsed.options.of, {
    namespace: "a",
    name: "b",
    url: "https://h",
    tokenFile: "t",
    caFile: "c",
  });
  for (
    const [line, expected] of [
      ["statechart --token-file t", "--of"],
      ["statechart --ca-file c", "--of"],
      ["statechart --of a/b --ca-file c", "https://"],
    ] as const
  ) {
    const usage = await parse(line);
    assert(usage.command === "usage");
    assertStringIncludes(usage.text, expected);
  }
});
