/**
 * Provider credentials arrive late, are revoked or are rotated. These tests use the HTTP provider.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { createHttpProvider } from "../../../src/providers/http/provider.ts";
import { createCloudHandler } from "../../../src/providers/simulated/server.ts";
import { HOUR, MINUTE, SECOND } from "../../support/fleet.ts";
import { sample } from "../../support/sample.ts";
import {
  EXTREMES,
  runScenario,
  runWithCrashes,
  type Setup,
  type Simulation,
} from "../../support/scripted.ts";

/** The content of the token file, and the tokens that the cloud accepts. */
interface Keys {
  file: string | undefined;
  accepted: string[];
}

const KEYS = new WeakMap<Simulation, Keys>();

function keysOf(sim: Simulation): Keys {
  let keys = KEYS.get(sim);
  if (keys === undefined) KEYS.set(sim, keys = { file: undefined, accepted: ["first"] });
  return keys;
}

/** Connects the HTTP provider directly to the simulated cloud's request handler. */
const wrap: Setup["wrap"] = (_inner, sim) => {
  const { cloud, world } = sim();
  const keys = keysOf(sim());
  const handle = createCloudHandler(cloud, { tokens: () => keys.accepted, admin: false });
  return createHttpProvider({
    url: "http://cloud.example",
    clock: world.clock,
    tokenFile: "/var/run/token",
    // deno-lint-ignore require-await -- what it throws is a rejection
    readFile: async () => {
      if (keys.file === undefined) throw new Deno.errors.NotFound("No such file or directory (os error 2)");
      return keys.file;
    },
    fetch: (url, init) => handle(new Request(url, init), init.signal ?? undefined),
  });
};

/** Time allowed for one retry: a 30 s backoff, plus jitter and the duration of the calls. */
const ONE_BACKOFF = 40 * SECOND;

const LATE: Readonly<Record<string, number>> = { "1 s": SECOND, "1 min": MINUTE, "1 h": HOUR };

for (const [label, ms] of sample(Object.entries(LATE))) {
  for (const [name, cloud] of Object.entries(EXTREMES)) {
    Deno.test(`A token file that appears after ${label} is used within one backoff (${name})`, () =>
      runWithCrashes({ minutes: 75, wrap, plan: { cloud, pollMs: 5 * MINUTE } }, async (sim) => {
        sim.create(["a", "b"]);
        await sim.advance(ms / 2);
        sim.create("c");
        await sim.advance(ms / 2);
        if (ms >= MINUTE) {
          for (const name of ["a", "b", "c"]) {
            const reported = sim.condition(name, "Synced");
            assert(reported.startsWith("Unknown/") && reported !== "Unknown/Pending", reported);
            assert(sim.message(name).includes("/var/run/token"), sim.message(name));
            assertEquals(sim.get(name).status?.observedGeneration, 1);
          }
        }
        assertEquals(sim.calls("create"), []);
        keysOf(sim).file = "first\n";
        // Allow extra time, because a restarted operator first waits for any earlier create to appear in
        // lists.
        const lag = (cloud?.readLagMs ?? 0) + 5 * SECOND;
        await sim.available(["a", "b", "c"], ONE_BACKOFF + lag);
        assertEquals(sim.effects("create").length, 3);
      }, 2));
  }
}

Deno.test("An edit and a deletion wait for a revoked token to be replaced", () =>
  runWithCrashes({ minutes: 90, wrap, plan: { pollMs: 5 * MINUTE } }, async (sim) => {
    const keys = keysOf(sim);
    keys.file = "first";
    sim.create(["a", "b", "c"]);
    await sim.available(["a", "b", "c"]);
    const mark = sim.mark();
    keys.accepted = ["second"];
    await sim.reports("a", "Unknown/Unauthorized", 15 * MINUTE);
    sim.edit("b", { sizeGb: 40 });
    sim.remove("c");
    await sim.until(
      "the state is Deleting",
      () => sim.get("c").status?.state === "Deleting",
      10 * SECOND,
    );
    await sim.advance(45 * MINUTE);
    assert(sim.find("c") !== undefined, "the finalizer was removed without reaching the cloud");
    for (const name of ["b", "c"]) {
      assert(
        /Unauthenticated/.test(sim.message(name)) && !/first/.test(sim.message(name)),
        sim.message(name),
      );
    }
    assertEquals(sim.mutations(mark), []);
    keys.file = "second\n";
    await sim.gone("c", ONE_BACKOFF);
    // The token file is reread every minute, and after a rejection.
    await sim.available(["a", "b"], MINUTE + ONE_BACKOFF);
    assertEquals(sim.database("b").sizeGb, 40);
    assertEquals(sim.effects("delete", mark).length, 1);
  }, 2));

Deno.test("Frequent token rotation causes no status change", () =>
  runScenario({ minutes: 60, wrap, plan: { pollMs: MINUTE } }, async (sim) => {
    const keys = keysOf(sim);
    keys.file = "first";
    await sim.provision("a");
    await sim.advance(3 * MINUTE);
    const { rv } = sim.world.store;
    for (let n = 0; n < 12; n++) {
      keys.file = ` token-${n}\n`;
      keys.accepted = [`token-${n}`];
      await sim.always("in sync", () => sim.inSync("a"), 3 * MINUTE);
    }
    assertEquals(sim.writes("a", rv), 0);
    sim.edit("a", { sizeGb: 40 });
    await sim.available("a", 10 * SECOND);
  }));

Deno.test("An invalid token file is reported by path, without its content", () =>
  runScenario({ minutes: 30, wrap }, async (sim) => {
    const keys = keysOf(sim);
    sim.create("a");
    for (const invalid of ["", "  \n", "hunter2\nx", "hunter2\u0000x", "x".repeat(20_000)]) {
      keys.file = invalid;
      await sim.advance(2 * MINUTE);
      assert(sim.condition("a", "Synced").startsWith("Unknown/"));
      assert(sim.message("a").includes("/var/run/token"), sim.message("a"));
      assert(!sim.message("a").includes("hunter2"), sim.message("a"));
    }
    keys.file = "first";
    await sim.available("a", ONE_BACKOFF);
  }));
