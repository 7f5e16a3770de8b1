/**
 * Takes the steps of examples/pipelines/refresh/refresh.sh for a month, with the example's policies.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import INCOMING from "../../../examples/pipelines/refresh/incoming.yaml" with { type: "text" };
import STAGING from "../../../examples/pipelines/staging.yaml" with { type: "text" };
import { TAG } from "../../../src/api/constants.ts";
import { reconcile } from "../../../src/plugin/commands/requests.ts";
import { restore } from "../../../src/plugin/commands/restore.ts";
import { HOUR, MINUTE, provision } from "../../support/fleet.ts";
import { runPlugin } from "../../support/plugin.ts";
import { replacedIn } from "../../support/points.ts";
import { inWorld } from "../../support/world.ts";
import { setUp } from "./copy_rig.ts";

/** The part of each day for which the operator runs. Backdating the replaced data stands in for the rest, which is slow. */
const SIMULATED_MS = 15 * MINUTE;

/** Returns the fields that decide how long data stays. The YAML library needs a permission that scenarios lack. */
function policiesIn(manifest: string) {
  const fields = manifest.matchAll(/^ {2}(\w+Policy|recoveryWindow): (\w+)$/gm);
  return Object.fromEntries(fields.map(([, name, value]) => [name, value]));
}

Deno.test("one copy stays after three nights of scrubbing in production's namespace", () =>
  inWorld({ undelete: true }, async (world) => {
    const { copy } = await setUp(world);
    for (let night = 1; night <= 3; night++) {
      if (night > 1) await world.delete("clean");
      copy("work", policiesIn(INCOMING));
      await runPlugin(world, reconcile, "work --timeout=2h");
      copy("clean", { ...policiesIn(INCOMING), restoreFrom: { database: { name: "work" } } });
      await runPlugin(world, reconcile, "clean --timeout=2h");
      await world.delete("work");
    }
    assertEquals(world.cloud.databases().map(({ tags }) => tags[TAG.crName]), ["source", "clean"]);
  }));

Deno.test("nothing piles up in thirty nightly refreshes of staging", () =>
  inWorld({ undelete: true }, async (world) => {
    const { copy, jobs, transfers } = await setUp(world);
    await provision(world, "staging", { connectionSecretRef: {}, ...policiesIn(STAGING) });
    const secret = world.secrets.read("staging-connection");
    assert(secret);

    for (let night = 1; night <= 30; night++) {
      const end = world.clock.now() + SIMULATED_MS;
      // A fast night after a slow one restores before the previous data has expired.
      jobs.fate = () => ["succeeds", night % 2 === 0 ? 1_000 : MINUTE];
      copy("incoming", policiesIn(INCOMING));
      await runPlugin(world, reconcile, "incoming --timeout=2h");
      await runPlugin(world, restore, "staging --from=incoming --yes");
      await world.delete("incoming");

      // PostgreSQL's provider refuses a restore once there are three.
      const replaced = replacedIn(world.get("staging")!.status)!;
      assert(replaced.length <= 2, `Night ${night} left ${replaced.length} replaced databases`);
      assertEquals([world.cloud.databases().length, transfers.leftovers()], [2, []]);
      transfers.age(24 * HOUR - SIMULATED_MS);
      await world.run(end - world.clock.now());
    }

    assertEquals(jobs.started, 60);
    assertEquals(world.secrets.read("staging-connection"), secret);
    assertEquals(world.secrets.read("incoming-connection"), undefined);
    await world.available("source", "staging");
  }));
