/**
 * Stories with several clusters, which the oracles alone judge. `tests/long/bugs.ts` has a bug for each.
 *
 * @module
 */
import { assertEquals } from "@std/assert";
import { EMPTY_PLAN } from "./harness/plans/plan.ts";
import type { Step } from "./harness/plans/stories.ts";
import { runPlan } from "./harness/run.ts";

const STORIES: Record<string, Step[]> = {
  "a lost region returns": [{ do: "loseRegion" }, { do: "returnRegion" }, { do: "loseServer" }],
  "the database has migrated": [{ do: "migrate" }, { do: "loseServer" }],
  "a class that lists no cluster gets its bucket late": [{
    do: "loseRegion",
    list: "empty",
    hasLateBucket: true,
  }],
  "they fail back, and the other cluster's database is purged": [{ do: "loseRegion" }, { do: "failBack" }, {
    do: "cleanUp",
  }, { do: "loseRegion" }],
  "a region returns between a restore into an empty start and its backup": [
    { do: "loseRegion", hasLateBucket: true, staysWithoutBackup: true },
    { do: "returnRegion" },
    { do: "loseServer" },
  ],
};

for (const [what, story] of Object.entries(STORIES)) {
  Deno.test(`recover gets the applications' rows if ${what}`, async () => {
    assertEquals((await runPlan({ ...EMPTY_PLAN, story })).violation, undefined);
  });
}
