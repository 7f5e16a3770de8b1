/**
 * Plans with backups, which the oracles alone judge. `tests/long/bugs.ts` has a bug for each of those.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import { EMPTY_PLAN, type TimedAction } from "./harness/plans/plan.ts";
import { runPlan } from "./harness/run.ts";

const name = "a";
const spec = {
  engine: "postgres",
  version: "14",
  sizeGb: 10,
  onMissing: "Report",
  recoveryWindow: "0s",
} as const;

/** The actions of each plan, and a step that must occur in it. */
const PLANS: Record<string, readonly [string, ...TimedAction[]]> = {
  "expires backups": ["backup expired"],
  "stops taking backups": ["backup expired", { at: 150_000, do: "edit", name, change: { paused: true } }],
  "requests more backups than are kept": [
    "backup expired",
    ...Array.from({ length: 14 }, (_, n) => ({ at: 25_000 * (n + 1), do: "backUp", name } as const)),
  ],
  "pauses after a request": [
    "backup expired",
    { at: 140_000, do: "backUp", name },
    { at: 150_000, do: "edit", name, change: { paused: true } },
  ],
  "restores a backup that becomes due": ["backup restored", {
    at: 160_000,
    do: "restoreBackup",
    name,
    nth: 1,
  }],
  "loses a database": ["Trial committed", { at: 30_000, do: "dropData", name, recreates: false }],
  "deletes a database": ["end marker written", { at: 30_000, do: "delete", name }],
  "purges a database while the bucket is down": [
    "end marker written",
    { at: 29_000, do: "bucketFault", fault: "down", ms: 60_000 },
    { at: 30_000, do: "delete", name },
  ],
};

for (const [what, [step, ...actions]] of Object.entries(PLANS)) {
  Deno.test(`a plan that ${what} violates no oracle`, async () => {
    const { violation, coverage } = await runPlan({
      ...EMPTY_PLAN,
      chaosMs: 400_000,
      cloud: { undelete: true, provisionMs: 100 },
      transfers: { servers: ["one"], faultRate: 0, jobFaultRate: 0, jobMs: 500 },
      backups: { interval: "1m", keep: "3m", verifyInterval: "1h", latencyMs: 50 },
      actions: [{ at: 0, do: "create", name, spec }, ...actions],
    }, {
      onWorld: (world) =>
        world.transfers!.jobs.fate = (kind) => ["succeeds", kind === "Restore" ? 150_000 : 500],
    });
    assertEquals(violation, undefined);
    assert(step in coverage.transfers, `${Object.keys(coverage.transfers)}`);
  });
}
