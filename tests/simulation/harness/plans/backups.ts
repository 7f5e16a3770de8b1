/** Adds backups to a plan with servers: a short schedule, requests, purges, and a bucket that fails. @module */
import { BUCKET_FAULTS } from "../../../support/transfers/bucket.ts";
import { Rng } from "../random.ts";
import type { Action, Plan, TimedAction } from "./plan.ts";

const MINUTE = 60_000;

export function drawBackups(plan: Plan): Plan {
  const rng = new Rng(plan.seed, "backups");
  // Only the shorthand class can grant everything, and that has no backups.
  if (!plan.transfers?.servers.length || plan.adoption === "all" || rng.chance(1 / 3)) return plan;
  const spec = { engine: "postgres", version: "14", sizeGb: 10, recoveryWindow: rng.pick(["0s", "1m"]) };
  const actions: TimedAction[] = [{ at: 0, do: "create", name: "saved", spec }];
  const fault = (): Action => ({
    do: "bucketFault",
    fault: rng.pick(BUCKET_FAULTS),
    ms: rng.pick([2_000, 30_000, 3 * MINUTE]),
  });
  for (let n = rng.int(3, 7); n > 0; n--) {
    const [at, name] = [rng.int(MINUTE, plan.chaosMs - MINUTE), rng.pick(["saved", "saved", "spare"])];
    const restore = { do: "restoreBackup", name, nth: rng.int(0, 2) } as const;
    const loss = rng.pick<Action>([
      { do: "delete", name },
      { do: "delete", name },
      { do: "dropData", name, recreates: false },
      { do: "edit", name, change: { backupPolicy: "None" } },
    ]);
    const trouble: Action[] = [fault(), fault(), fault(), { do: "crash", nth: 0 }, { do: "cancel", name }, {
      do: "stripStatus",
      name,
    }];
    actions.push({
      at,
      ...rng.pick<Action>([{ do: "backUp", name }, restore, { ...restore, copy: `opened${n}` }, loss]),
    });
    if (rng.chance(0.6)) actions.push({ at: at + rng.int(-5_000, 20_000), ...rng.pick(trouble) });
  }
  if (rng.chance(0.25)) {
    // More requests than are kept, and more often than the interval.
    for (let n = 1; n <= 14; n++) {
      actions.push({ at: Math.floor(n * plan.chaosMs / 16), do: "backUp", name: "saved" });
    }
  }
  // To keep a run cheap, most other resources want no backups, and a longer run gets no more rounds.
  const others = plan.actions.map((action): TimedAction =>
    "spec" in action && action.name !== "spare" && rng.chance(0.8)
      ? { ...action, spec: { ...action.spec, backupPolicy: "None" } }
      : action
  );
  const part = (...divisors: number[]) => `${Math.ceil(plan.chaosMs / MINUTE / rng.pick(divisors))}m`;
  return {
    ...plan,
    backups: {
      interval: part(3, 5),
      keep: part(2, 3),
      verifyInterval: part(1, 3),
      verifyMaxSizeGb: rng.pick([0, 1]),
      ...(rng.chance(0.5) && { startTime: "02:00" }),
      emptyMs: rng.pick([20_000, 2 * MINUTE]),
      latencyMs: rng.pick([0, 50, 2_000]),
    },
    hasNeighbor: rng.chance(0.25),
    actions: [...others, ...actions].sort((a, b) => a.at - b.at),
  };
}
