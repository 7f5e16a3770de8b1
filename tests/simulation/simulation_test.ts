/** Runs the operator on a sample of seeds and crash points, and checks that runs are reproducible. @module */
import { assert, assertEquals } from "@std/assert";
import type { DatabaseProvider, ProviderInfo } from "../../src/providers/provider.ts";
import { TOP_STATES } from "../../src/resource/vocabulary.ts";
import { LONG, longTest } from "../support/long.ts";
import { STRIDE } from "../support/sample.ts";
import { runSeeds } from "./harness/batch.ts";
import { groups, runGroup } from "./harness/exhaustive.ts";
import { drawPlan } from "./harness/plans/generate.ts";
import { keyOf, type Plan } from "./harness/plans/plan.ts";
import { type RunOptions, runPlan } from "./harness/run.ts";
import { shrink } from "./harness/shrink.ts";

Deno.test("Seeded runs violate no invariant and reach every top-level state", async () => {
  const { failures, coverage } = await runSeeds(1, LONG ? 400 : 6);
  assertEquals(failures, []);
  assertEquals(Object.keys(coverage.states).toSorted(), TOP_STATES.toSorted());
  assert(Object.keys(coverage.transitions).length >= 10, "too few distinct transitions");
});

Deno.test("A sample of the exhaustive schedules violates no invariant", async () => {
  // Step by a prime number, so that the sample covers different scripts and different faults.
  for (let group = 0; group < groups().length; group += LONG ? 13 : 499 * STRIDE) {
    assertEquals((await runGroup(group, 1_000)).failures, []);
  }
});

Deno.test("The same seed gives the same trace, twice and with either way of draining microtasks", async () => {
  for (const seed of LONG ? [3, 77, 2_490] : [3]) {
    const first = await runPlan(drawPlan(seed), { trace: true });
    const second = await runPlan(drawPlan(seed), { trace: true });
    assertEquals(second.trace, first.trace);
    const slow = await runPlan(drawPlan(seed), { fast: false });
    assertEquals(slow.digest, first.digest, "the fallback gives a different trace");
  }
});

Deno.test("No plan lets two tenants choose the same password", () => {
  let laterChoices = 0;
  for (let seed = 1; seed <= 500; seed++) {
    // A namespace that is created again belongs to another tenant.
    const recreatedAt = new Map<string, number>();
    const tenants = new Map<string, string>();
    let clusters = 1;
    for (const action of drawPlan(seed).actions) {
      if (action.do === "loseCluster") clusters++;
      if (action.do === "recreateNamespace") recreatedAt.set(action.namespace, action.at);
      if (action.do !== "passwordSource" || action.value === undefined) continue;
      const { namespace } = keyOf(action.name);
      const tenant = [clusters, namespace, recreatedAt.get(namespace)].join();
      assertEquals(tenants.get(action.value) ?? tenant, tenant, `seed ${seed}: ${action.value}`);
      tenants.set(action.value, tenant);
      if (recreatedAt.has(namespace)) laterChoices++;
    }
  }
  assert(laterChoices >= 5, `only ${laterChoices} passwords were chosen in a recreated namespace`);
});

/** Wraps a provider so that it reports guarantees that the cloud does not meet. */
function overpromising(guarantees: Partial<ProviderInfo>): RunOptions["wrapProvider"] {
  return (provider): DatabaseProvider => ({
    ...provider,
    info: async (options) => ({ ...await provider.info(options), ...guarantees }),
  });
}

/** Finds the first seed up to `limit` whose run violates one of the invariants named in `oracles`. */
async function firstFailure(
  limit: number,
  options: RunOptions,
  oracles: readonly string[],
): Promise<{ readonly plan: Plan; readonly oracle: string } | undefined> {
  for (let seed = 1; seed <= limit; seed++) {
    const plan = drawPlan(seed);
    const { violation } = await runPlan(plan, options);
    if (violation !== undefined && oracles.includes(violation.oracle)) {
      return { plan, oracle: violation.oracle };
    }
  }
  return undefined;
}

longTest(
  "A provider that understates its delays causes a violation, and the failing plan can be shrunk",
  async () => {
    const options = { wrapProvider: overpromising({ readLagSeconds: 0, effectBoundSeconds: 0 }) };
    const found = await firstFailure(150, options, ["S1", "S2", "S4"]);
    assert(found !== undefined, "150 seeds did not find a duplicate or an orphan");
    const small = await shrink(found.plan, found.oracle, options);
    assert(small.actions.length < found.plan.actions.length, "the plan did not shrink");
    assertEquals((await runPlan(small, options)).violation?.oracle, found.oracle);
  },
);
