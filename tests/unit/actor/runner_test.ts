import { assert, assertEquals } from "@std/assert";
import { databaseOf, MINUTE, provision, withOrders } from "../../support/fleet.ts";
import { inWorld } from "../../support/world.ts";

Deno.test("an actor hibernates after the idle timeout, unless it has something to poll or report", () =>
  inWorld({}, async (world) => {
    const { supervisor } = world.start({ pollIntervalMs: MINUTE, hibernateAfterMs: Infinity }).operator;
    await provision(world, "idle");
    await provision(world, "polling", { pollInterval: "30s" });
    await provision(world, "drifted", { driftPolicy: "Report" });
    world.cloud.edit(databaseOf(world, "drifted").id, { sizeGb: 10 });
    await world.run(3 * MINUTE);
    const hibernate = (ms: number) =>
      [...supervisor.runners].filter((r) => r.hibernate(ms)).map((r) => r.object.metadata.name);
    assertEquals(hibernate(4 * MINUTE), []);
    assertEquals(hibernate(MINUTE), ["idle"]);
  }));

Deno.test("each top-level transition is reported with its event and duration", () =>
  withOrders({}, async (world) => {
    await world.run(MINUTE);
    await world.delete("orders");
    const transitions = world.transitions.slice(1, 4);
    assertEquals(transitions.map(({ from, to, event, reason }) => [from, to, event, reason]), [
      ["Pending", "Creating", "database.unrecorded", "Creating"],
      ["Creating", "Available", "database.inSync", "Available"],
      ["Available", "Deleting", "resource.deleting", "Deleting"],
    ]);
    assert(Math.abs(transitions[2]!.durationMs - MINUTE) < 1_000);
  }));
