/** Runs the operator on a sample of seeds and crash points, and checks that runs are reproducible. @module */
import { assert, assertEquals } from "@std/assert";
import type { DatabaseProvider, ProviderInfo } from "../../src/providers/provider.ts";
import { TOP_STATES } from "../../src/resource/vocabulary.ts";
import { LONG, longTest } from "../support/long.ts";
import { sample, STRIDE } from "../support/sample.ts";
import { runSeeds } from "./harness/batch.ts";
import { groups, runGroup } from "./harness/exhaustive.ts";
import { drawPlan, drawPlanWithoutUndeletes } from "./harness/plans/generate.ts";
import { pinned } from "./harness/plans/pins.ts";
import { type Plan } from "./harness/plans/plan.ts";
import { runAndCompare, type RunOptions, runPlan } from "./harness/run.ts";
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

Deno.test("A status write with a lost response is not repeated after a Secret update has read the resource", async () => {
  for (const seed of [2_926, 3_567]) {
    assertEquals((await runPlan(drawPlanWithoutUndeletes(seed))).violation, undefined);
  }
});

/** Seeds for which an invariant check once reported correct behavior as a violation. */
const FALSE_POSITIVES: Readonly<Record<number, string>> = {
  4_161: "a restore undoes a write that the watch had not delivered",
  16_920: "a restore undoes a deletion between the final read and the delete",
  5_520_092: "the account switches back between a lookup and its create",
  49_896: "an adopting actor reads the owner before the owner's actor receives a change",
  56_564: "a relist finds a restored resource whose account is unreachable",
  67_958: "a Secret is deleted while the watch is ahead of a restored cluster",
  76_566: "a protected database disappears before its ID is recorded",
  78_290: "a write from before a restore refers to a reused generation",
  116_405: "the orphan detector reads a resource that has a write in flight",
  116_949: "a protected resource has a database only in another account",
  117_445: "a user removes a Secret's label",
  2_041: "an adoption waits for a terminating owner after an account switch",
  1_719_039: "a frozen process receives SIGTERM before a pending response",
  80_451: "a write response reveals an unpause before the watch does",
  27_986: "a restore undoes only a write to a connection Secret",
  200_335: "a restored cluster reuses the resourceVersion of a deletion",
  303_578: "a create sent to another account takes effect after an earlier database is recorded",
  43_997: "an observe-only resource takes over a retained database",
  92_090: "a restore removes resources that have just made calls",
  109: "a failed database cannot be tagged for adoption",
  5_678: "a user edits the ID back to a database that lost its tags",
  83_844: "a stalled watch delivers an edit before the switch to ObserveOnly",
};

/**
 * More seeds that once caused a false positive. They need a cloud that has no client tokens (idempotency
 * keys) and lists a new database only after 20 s.
 */
const WITHOUT_TOKENS: Readonly<Record<number, string>> = {
  3_644: "a delayed modify rereads its resource",
  11_232: "Ready is reported for a spec that did not yet request a Secret",
  32_310: "a brief account switch falls between two account checks",
  62_179: "two databases are created during brief account switches",
};

const NO_TOKENS = { clientTokens: false, readLagMs: 20_000 };

for (const [seeds, pins] of [[FALSE_POSITIVES, {}], [WITHOUT_TOKENS, NO_TOKENS]] as const) {
  for (const [seed, what] of sample(Object.entries(seeds))) {
    Deno.test(`No false positive when ${what} (seed ${seed})`, async () => {
      assertEquals(
        (await runAndCompare(pinned(drawPlanWithoutUndeletes(Number(seed)), pins))).violation,
        undefined,
      );
    });
  }
}

/** Seeds that exposed operator bugs. */
const FIXED_BUGS: readonly [seed: number, clientTokens: boolean, name: string][] = [
  [5_241, true, "spec.providerId still repoints after a restore erases the recorded ID"],
  [6_465, true, "A stale Secret list does not pass a password to the next tenant of a namespace"],
  [14_777, true, "Repointing stops if the credentials change to another account"],
  [15_559, false, "The actor of a removed resource stops if its database is ambiguous"],
  [19_944, false, "The finalizer stays if the recorded ID changed while the watch was stalled"],
];

for (const [seed, clientTokens, name] of FIXED_BUGS) {
  Deno.test(`${name} (seed ${seed})`, async () => {
    const plan = pinned(drawPlanWithoutUndeletes(seed), { clientTokens });
    assertEquals((await runAndCompare(plan)).violation, undefined);
  });
}
