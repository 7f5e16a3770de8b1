/** Tests what the page says about a running operator: the path that an actor took, and whether the data is live. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { renderToString } from "preact-render-to-string";
import { ActorHistory } from "../../../../src/actor/history/history.ts";
import type { HistoryEntry } from "../../../../src/actor/history/types.ts";
import type { Phase } from "../../../../src/controller/leader_runner.ts";
import { allDiagrams } from "../../../../src/dashboard/chart/layout.ts";
import { ARROW_WORDS } from "../../../../src/dashboard/chart/overview.ts";
import { apiRoutes } from "../../../../src/dashboard/server/api/routes.ts";
import { fleetView } from "../../../../src/dashboard/server/operator/view.ts";
import { App } from "../../../../src/dashboard/ui/app.tsx";
import { Statechart } from "../../../../src/dashboard/ui/chart/statechart.tsx";
import { stepFrame } from "../../../../src/dashboard/ui/database/steps.ts";
import * as model from "../../../../src/dashboard/ui/live/model.ts";
import { parseRoute } from "../../../../src/dashboard/ui/route.ts";
import { KubeError } from "../../../../src/kube/port.ts";
import { databaseOf, MINUTE, POLL_INTERVAL, provision } from "../../../support/fleet.ts";
import { inWorld, type World } from "../../../support/world.ts";

const diagrams = allDiagrams();

/** Starts an operator, and returns ways to look at its pages. */
function startDashboard(world: World, historyOptions: { maxTotalSteps?: number } = {}) {
  const history = new ActorHistory(world.clock, historyOptions);
  const { operator } = world.start({ history, hibernateAfterMs: 5_000 });
  const runner = () => operator.supervisor.runner(world.get("orders")!.metadata.uid)!;

  async function load(path: string, phase: Phase = "working"): Promise<void> {
    const api = apiRoutes(
      fleetView({ operator, history, clock: world.clock, phase: () => phase }),
      world.clock,
    );
    model.overview.value = await (await api.request("/api/fleet")).json();
    model.summary.value = model.overview.value!.summary;
    model.database.value = path === "/" ? undefined : await (await api.request(`/api${path}`)).json();
    model.connection.value = { state: "live" };
    model.route.value = parseRoute(path);
    model.search.value = "";
    model.now.value = world.clock.now();
    model.chart.value = diagrams;
  }

  return {
    operator,
    runner,
    load,
    async crash(): Promise<void> {
      world.waive("operator-bug", "The test crashes an actor");
      await world.waitFor(() => runner().crash(new Error("A planted bug")));
    },
    /** Returns the bold arrows on the page of `orders`. `keep` selects the steps that its history still has. */
    async arrows(keep: (entry: HistoryEntry) => boolean = () => true): Promise<string[]> {
      await load("/databases/default/orders");
      const detail = model.database.value!;
      const entries = detail.history.entries.filter(keep);
      model.database.value = { ...detail, history: { ...detail.history, entries } };
      return boldArrows(renderToString(<App />));
    },
    async claims(phase?: Phase): Promise<Claims> {
      await load("/", phase);
      return claimsOf(renderToString(<App />));
    },
  };
}

/** Returns the source and target of each bold arrow, such as `Drifted Available`. The initial arrow is `start`. */
function boldArrows(html: string): string[] {
  return [...html.matchAll(/<g class="bold">(.*?)<\/g>/g)].map(([, arrow]) => {
    const label = [...arrow!.matchAll(/>([^<]+)<\/text>/g)].map(([, line]) => line).join("\n");
    return Object.keys(ARROW_WORDS).find((key) => ARROW_WORDS[key] === label) ?? "start";
  });
}

type Claims = Record<"live" | "allClear" | "warning" | "data", boolean>;

function claimsOf(html: string): Claims {
  return {
    live: html.includes(">Live"),
    allClear: html.includes("attention healthy"),
    warning: html.includes("connection lost") && html.includes("panel outage"),
    data: html.includes("/databases/default/orders"),
  };
}

async function repairDrift(world: World): Promise<void> {
  world.cloud.edit(databaseOf(world, "orders").id, { sizeGb: 10 });
  await world.run(3 * POLL_INTERVAL);
  assertEquals(databaseOf(world, "orders").sizeGb, 20);
}

Deno.test("the chart marks the arrow that led to the active state, until the top-level state changes", () =>
  inWorld({}, async (world) => {
    const { arrows, crash } = startDashboard(world);
    await provision(world);
    assertEquals(await arrows(), ["Creating Available"]);
    await crash();
    await world.run(MINUTE);
    assertEquals(await arrows(), ["Pending Available"]);
    await repairDrift(world);
    assertEquals(await arrows(), ["Drifted Available"]);
    world.cluster.edit("default", "orders", { deletionProtection: true });
    await world.run(MINUTE);
    world.cluster.delete("default", "orders");
    await world.run(MINUTE);
    assertEquals(await arrows(), ["* Deleting"]);
  }));

Deno.test("neither waking from hibernation nor a change of the substate changes the marked arrow", () =>
  inWorld({}, async (world) => {
    const { arrows, runner } = startDashboard(world);
    await provision(world);
    await repairDrift(world);
    for (const paused of [false, true, false]) {
      if (paused) assert(runner().hibernating);
      world.cluster.edit("default", "orders", { paused });
      await world.run(POLL_INTERVAL);
      assertEquals(await arrows(), ["Drifted Available"]);
    }
  }));

const CRASHES: Record<string, { arrow: string; spec: object; prepare?: (world: World) => Promise<void> }> = {
  Pending: { arrow: "start", spec: { paused: true } },
  Creating: { arrow: "Pending Creating", spec: {} },
  Drifted: {
    arrow: "Pending Drifted",
    spec: { driftPolicy: "Report" },
    async prepare(world) {
      await world.run(15 * MINUTE);
      world.cloud.edit(databaseOf(world, "orders").id, { sizeGb: 10 });
      await world.run(2 * POLL_INTERVAL);
    },
  },
};

for (const [state, { arrow, spec, prepare }] of Object.entries(CRASHES)) {
  Deno.test(`after a crash in ${state}, the chart marks the restart`, () =>
    inWorld({ provisionMs: 10 * MINUTE }, async (world) => {
      const { arrows, crash, runner } = startDashboard(world);
      world.cluster.create("default", "orders", spec);
      await world.run(3 * MINUTE);
      await prepare?.(world);
      await crash();
      await world.run(MINUTE);
      assertEquals([runner().state, await arrows()], [state, [arrow]]);
      if (arrow !== "start") assertStringIncludes(ARROW_WORDS[arrow]!, `restarted while ${state}`);
    }));
}

Deno.test("without the step that led to the active state, the chart marks no earlier arrow", () =>
  inWorld({}, async (world) => {
    const { arrows, crash } = startDashboard(world);
    await provision(world);
    await repairDrift(world);
    assertEquals(await arrows(({ drift }) => drift !== "repaired"), []);
    await crash();
    await world.run(MINUTE);
    assertEquals(await arrows(({ from }) => from !== ""), []);
    assertEquals(await arrows(() => false), []);
  }));

Deno.test("a full history keeps the step that led to the active state", () =>
  inWorld({}, async (world) => {
    const { arrows, crash } = startDashboard(world, { maxTotalSteps: 8 });
    await provision(world);
    await repairDrift(world);
    await crash();
    for (let edit = 0; edit < 12; edit++) {
      await world.run(MINUTE);
      world.cluster.edit("default", "orders", { paused: edit % 2 === 0 });
    }
    assertEquals(await arrows(), ["Pending Available"]);
  }));

Deno.test("a step of the history marks only its own arrow", () =>
  inWorld({}, async (world) => {
    const { load } = startDashboard(world);
    await provision(world);
    await repairDrift(world);
    await load("/databases/default/orders");
    const { entries } = model.database.value!.history;
    const marked = entries.flatMap((entry) =>
      boldArrows(renderToString(<Statechart frame={stepFrame(entry)} />))
    );
    assertEquals(marked, [
      "start",
      "Pending Creating",
      "Creating Available",
      "Available Drifted",
      "Drifted Available",
    ]);
  }));

const LIVE: Claims = { live: true, allClear: true, warning: false, data: true };
const OUTDATED: Claims = { live: false, allClear: false, warning: true, data: true };

for (const kind of ["network", "forbidden", "notFound"] as const) {
  Deno.test(`while the watch fails (${kind}), the page warns, and shows the last data with its age`, () =>
    inWorld({}, async (world) => {
      const { claims } = startDashboard(world);
      await provision(world);
      world.cluster.fault = () => {
        throw new KubeError(kind, "The API server is cut off");
      };
      world.cluster.breakWatches();
      await world.run(90_000);
      assertEquals(await claims(), OUTDATED);
      assert(/data from 9\d s ago/.test(renderToString(<App />)));
      world.cluster.fault = () => {};
      await world.run(MINUTE);
      assertEquals(await claims(), LIVE);
    }));
}

Deno.test("the page warns of a watch that is silent without an error, but not on a standby", () =>
  inWorld({}, async (world) => {
    const { claims, operator } = startDashboard(world);
    // A watch that has had no bookmark yet waits for its whole timeout.
    await provision(world);
    world.cluster.silenceWatches();
    await world.run(2 * MINUTE);
    assertEquals(await claims(), LIVE);
    await world.run(1.5 * MINUTE);
    assertEquals([operator.reflector.failure, await claims()], [undefined, OUTDATED]);
    assertEquals(await claims("standby"), { live: false, allClear: false, warning: false, data: false });
  }));

Deno.test("a routine reconnection causes no warning", () =>
  inWorld({}, async (world) => {
    const { claims } = startDashboard(world);
    await provision(world);
    for (const interrupt of [world.cluster.breakWatches, world.cluster.compact]) {
      await world.run(10 * MINUTE);
      interrupt();
      for (let check = 0; check < 25; check++) {
        await world.run(200);
        assertEquals(await claims(), LIVE);
      }
    }
  }));

Deno.test("a page that cannot reach the operator gives no all-clear", () =>
  inWorld({}, async (world) => {
    const { load } = startDashboard(world);
    await provision(world);
    await load("/");
    model.connection.value = { state: "lost", since: world.clock.now(), error: "refused" };
    const html = renderToString(<App />);
    model.connection.value = { state: "live" };
    assertEquals(claimsOf(html), OUTDATED);
  }));
