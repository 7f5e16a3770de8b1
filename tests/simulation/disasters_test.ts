/**
 * Plans in which clusters are lost in a row, which the oracles alone judge. `tests/long/bugs.ts` has a bug for each.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { type Disaster, DISASTER_SPEC } from "./harness/plans/disasters.ts";
import { EMPTY_PLAN } from "./harness/plans/plan.ts";
import { runPlan } from "./harness/run.ts";

const LOSS: Disaster = {
  name: "orders",
  before: "backUp",
  losesServer: true,
  list: "complete",
  lacksBucket: false,
  looks: false,
  runs: 10,
  calmMs: 60_000,
};

const PLANS: Record<string, Disaster[]> = {
  "Git lacks the second cluster's ID": [LOSS, { ...LOSS, list: "stale" }],
  "someone looks at the backup of a resource that started empty": [{
    ...LOSS,
    lacksBucket: true,
    looks: true,
  }],
};

for (const [what, disasters] of Object.entries(PLANS)) {
  Deno.test(`recover gets the newest rows if ${what}`, async () => {
    const { violation } = await runPlan({
      ...EMPTY_PLAN,
      pollMs: 60_000,
      cloud: { undelete: true, provisionMs: 100 },
      transfers: { servers: ["a", "b", "c"], faultRate: 0, jobFaultRate: 0, jobMs: 500 },
      backups: { interval: "1h", keep: "1h", verifyInterval: "0s", latencyMs: 0 },
      actions: [{ at: 0, do: "create", name: LOSS.name, spec: DISASTER_SPEC }],
      disasters,
    });
    assertEquals(violation, undefined);
  });
}
