/**
 * Plans with transfers end with the data in service, and with what it replaced purged.
 *
 * @module
 */
import { assert, assertEquals } from "@std/assert";
import type { ExternalDatabase } from "../../src/api/schema.ts";
import { isObserveOnly } from "../../src/resource/model/spec.ts";
import { EMPTY_PLAN, type Plan, type TimedAction } from "./harness/plans/plan.ts";
import { runPlan } from "./harness/run.ts";

const spec = {
  engine: "postgres",
  version: "14",
  sizeGb: 10,
  connectionSecretRef: {},
  onMissing: "Report",
} as const;
const WEEK = 7 * 86_400_000;
const PLAN: Plan = {
  ...EMPTY_PLAN,
  adoption: "all",
  cloud: { undelete: true, provisionMs: 100, modifyMs: 100 },
  transfers: { servers: ["one", "two"], faultRate: 0, jobFaultRate: 0, jobMs: 500 },
};

/** Runs the actions on the resources `a` and `b`, and returns what happened in their transfers. */
async function run(...actions: TimedAction[]): Promise<string[]> {
  const { violation, coverage } = await runPlan({
    ...PLAN,
    chaosMs: Math.max(...actions.map(({ at }) => at), 110_000) + 10_000,
    actions: [{ at: 0, do: "create", name: "a", spec }, { at: 0, do: "create", name: "b", spec }, ...actions],
  }, {
    onWorld: (world) => world.transfers!.jobs.fate = () => ["succeeds", 10_000],
  });
  assertEquals(violation, undefined);
  return Object.keys(coverage.transfers);
}

Deno.test("a plan awaits the purges after a restore and a move", async () => {
  const steps = await run(
    { at: 30_000, do: "restoreData", name: "a", copy: "b" },
    { at: 60_000, do: "move", name: "b" },
    { at: 110_000, do: "ageData", ms: WEEK - 300_000 },
  );
  assert(steps.includes("replaced data purged") && steps.includes("old database purged"), `${steps}`);
});

Deno.test("a plan whose move is paused for good ends with one database open", async () => {
  const steps = await run(
    { at: 30_000, do: "move", name: "a" },
    { at: 36_000, do: "edit", name: "a", change: { paused: true } },
  );
  assert(steps.includes("Move Filling"), `${steps}`);
});

Deno.test("an import whose status is erased while it moves back ends with its database in service", async () => {
  const name = "legacy";
  const steps = await run(
    { at: 0, do: "import", name, spec: { ...spec, providerId: "one/legacy" } },
    { at: 30_000, do: "move", name },
    { at: 150_000, do: "dropOldImport", name },
    { at: 160_000, do: "move", name },
    { at: 166_000, do: "crash", nth: 0 },
    { at: 166_000, do: "stripStatus", name },
    { at: 400_000, do: "move", name },
  );
  assert(steps.includes("import moved back"), `${steps}`);
});

Deno.test("an observer of an import's old database reports that database as failed", async () => {
  let observer = (): ExternalDatabase | undefined => undefined;
  const { violation } = await runPlan({
    ...PLAN,
    chaosMs: 120_000,
    actions: [
      { at: 0, do: "import", name: "legacy", spec: { ...spec, providerId: "one/legacy" } },
      { at: 20_000, do: "observe", name: "observer", nth: 0, spec },
      { at: 30_000, do: "move", name: "legacy" },
    ],
  }, { onWorld: ({ store }) => observer = () => store.all().find(isObserveOnly) });
  assertEquals(violation, undefined);
  const { providerId, providerState } = observer()!.status!;
  assertEquals([providerId, providerState], ["one/legacy", "Moved"]);
});

/** The oracles alone judge these plans, in which `a` has replaced data on its first server and `b` on its only one. */
const LOSSES: Record<string, (name: string) => TimedAction[]> = {
  "is dropped": (name) => [{ at: 80_000, do: "dropData", name, recreates: false }],
  "is recreated": (name) => [{ at: 80_000, do: "dropData", name, recreates: true }],
  "is deleted": (
    name,
  ) => [{ at: 80_000, do: "edit", name, change: { recoveryWindow: "30d" } }, {
    at: 85_000,
    do: "delete",
    name,
  }],
  "is dropped, deleted and applied again": (name) => [
    { at: 70_000, do: "dropData", name, recreates: false },
    { at: 75_000, do: "delete", name },
    { at: 400_000, do: "create", name, spec },
  ],
  "goes back in time with its old server": () => [{ at: 49_000, do: "rollBack", nth: 0, ms: 30_000 }],
};
for (const [what, loss] of Object.entries(LOSSES)) {
  Deno.test(`a plan keeps the last good data if a database ${what}`, async () => {
    const steps = await run(
      { at: 20_000, do: "restoreData", name: "a", copy: "b" },
      { at: 35_000, do: "restoreData", name: "b", copy: "a" },
      { at: 50_000, do: "move", name: "a" },
      ...loss("a"),
      ...loss("b"),
      { at: 410_000, do: "ageData", ms: WEEK - 600_000 },
    );
    assert(steps.includes("Move committed"), `${steps}`);
  });
}
