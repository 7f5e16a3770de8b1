/** The connection Secret ends up with a working password, wherever the operator crashes. @module */
import { assert, assertEquals } from "@std/assert";
import { ANNOTATION } from "../../../src/api/constants.ts";
import { MINUTE } from "../../support/fleet.ts";
import { sample } from "../../support/sample.ts";
import { secretProblem } from "../../simulation/harness/oracles/secrets.ts";
import { CLOUDS, EXTREMES, runScenario, runWithCrashes, type Simulation } from "../../support/scripted.ts";

const KEY = { namespace: "default", name: "a-connection" };

function create(sim: Simulation): Promise<number> {
  sim.create("a", { connectionSecretRef: {} });
  return sim.available("a", 5 * MINUTE);
}

function password(sim: Simulation): string | undefined {
  return sim.world.kube.secrets.find(KEY)?.data?.["password"];
}

function assertLogsIn(sim: Simulation): void {
  assertEquals(secretProblem(sim.world, sim.get("a")), undefined);
}

for (const [label, cloud] of sample(Object.entries(CLOUDS))) {
  Deno.test(`The Secret works when a new resource becomes Ready (${label})`, () =>
    runWithCrashes({ plan: { cloud } }, async (sim) => {
      await create(sim);
      assertLogsIn(sim);
    }, 30));
}

for (const [label, cloud] of Object.entries(EXTREMES)) {
  Deno.test(`A deleted Secret is recreated with a working password (${label})`, () =>
    runWithCrashes({ plan: { cloud } }, async (sim) => {
      await create(sim);
      sim.do({ do: "secret", name: "a", change: "delete" });
      await sim.until("rebuilt", () => password(sim) !== undefined, 5 * MINUTE);
      await sim.until(
        "the password works",
        () => secretProblem(sim.world, sim.get("a")) === undefined,
        5 * MINUTE,
      );
      await sim.available("a", 5 * MINUTE);
    }, 30));
}

Deno.test("A delayed password change never overwrites a newer password", () =>
  runScenario({ plan: { cloud: { effectBoundMs: 20_000 } }, minutes: 15 }, async (sim) => {
    await create(sim);
    sim.cloud.faults.add({ verbs: ["modify"], times: 1, fault: { response: "lost", delayMs: 18_000 } });
    sim.do({ do: "annotate", name: "a", key: ANNOTATION.rotatePassword, value: "1" });
    await sim.until("sent", () => sim.calls("modify").length > 0);
    sim.do({ do: "crash", nth: 0 }); // The restarted operator is unaware of the modify in flight.
    sim.do({ do: "annotate", name: "a", key: ANNOTATION.rotatePassword, value: "2" });
    await sim.until("acknowledged", () => sim.get("a").status?.binding?.rotation === "2", 5 * MINUTE);
    await sim.available("a", 5 * MINUTE);
    await sim.always(
      "the password works",
      () => secretProblem(sim.world, sim.get("a")) === undefined,
      MINUTE,
    );
    // The three calls are the two requested rotations, plus one that the operator repeated after the crash.
    assertEquals(sim.effects("modify").length, 3);
  }));

for (const [label, cloud] of Object.entries(EXTREMES)) {
  Deno.test(`Switching to ObserveOnly and back keeps the Secret (${label})`, () =>
    runWithCrashes({ plan: { cloud }, minutes: 30 }, async (sim) => {
      await create(sim);
      const first = password(sim);
      const before = JSON.stringify(sim.world.kube.secrets.find(KEY));
      sim.edit("a", { managementPolicy: "ObserveOnly", providerId: sim.id("a") });
      await sim.advance(10 * MINUTE);
      assertEquals(JSON.stringify(sim.world.kube.secrets.find(KEY)), before);
      assertEquals(sim.get("a").status?.binding?.name, KEY.name);
      assertLogsIn(sim);
      sim.edit("a", { managementPolicy: "Full" });
      await sim.available("a", 10 * MINUTE);
      assertEquals(password(sim), first, "the password changed");
      assertLogsIn(sim);
      // A password rotation requested under ObserveOnly must wait until the policy is Full again.
      sim.edit("a", { managementPolicy: "ObserveOnly" });
      sim.do({ do: "annotate", name: "a", key: ANNOTATION.rotatePassword, value: "2" });
      await sim.advance(5 * MINUTE);
      assertEquals(password(sim), first, "the password was rotated under ObserveOnly");
      assertLogsIn(sim);
      sim.edit("a", { managementPolicy: "Full" });
      await sim.until("rotated", () => sim.get("a").status?.binding?.rotation === "2", 10 * MINUTE);
      await sim.available("a", 5 * MINUTE);
      assert(password(sim) !== first, "the password is the same");
      assertLogsIn(sim);
    }, 20));
}
