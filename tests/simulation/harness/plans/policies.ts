/** Adds final snapshots, deletion protection and observe-only resources to a plan. @module */
import type { ExternalDatabaseSpec } from "../../../../src/api/schema.ts";
import { Rng } from "../random.ts";
import type { Action, Plan, TimedAction } from "./plan.ts";

/** Fraction of plans that use these policies. */
const SHARE = 0.3;

export function drawPolicies(plan: Plan, names: readonly string[]): Plan {
  const rng = new Rng(plan.seed, "policies");
  if (!rng.chance(SHARE)) return plan;
  const own = [..."uvwxyz"].slice(0, rng.int(1, 6));
  const actions: TimedAction[] = [];
  const at = () => rng.int(0, plan.chaosMs);
  for (const name of own) {
    const observes = rng.chance(0.4);
    const action: Action = observes
      ? { do: "observe", name, nth: rng.int(0, 9), spec: drawSpec(rng) }
      : { do: "create", name, spec: { ...drawSpec(rng), ...drawPolicy(rng) } };
    actions.push({ at: rng.int(0, Math.floor(plan.chaosMs / 2)), ...action });
    if (rng.chance(0.6)) actions.push({ at: at(), do: "delete", name });
    if (rng.chance(0.3)) actions.push({ at: at(), ...action });
  }
  for (let n = rng.int(0, 3 * own.length); n > 0; n--) {
    const name = rng.pick(rng.chance(0.8) ? own : names);
    actions.push({ at: at(), ...drawAction(rng, name) });
  }
  return {
    ...plan,
    cloud: {
      ...plan.cloud,
      protectable: rng.chance(0.5),
      snapshots: rng.chance(0.85),
      snapshotFailures: rng.chance(0.4) ? rng.between(0.05, 0.6) : 0,
    },
    actions: [...plan.actions, ...actions].sort((a, b) => a.at - b.at),
  };
}

function drawSpec(rng: Rng): ExternalDatabaseSpec {
  return { engine: "postgres", version: rng.pick(["14", "14.2", "15"]), sizeGb: rng.pick([10, 20]) };
}

function drawPolicy(rng: Rng): Partial<ExternalDatabaseSpec> {
  return {
    ...(rng.chance(0.7) ? { deletionPolicy: "Snapshot" } : {}),
    ...(rng.chance(0.3) ? { deletionProtection: rng.chance(0.7) } : {}),
  };
}

function drawAction(rng: Rng, name: string): Action {
  switch (rng.weighted({ observe: 3, full: 3, policy: 3, protection: 3, size: 2, delete: 2 })) {
    case "observe":
      return { do: "manage", name, policy: "ObserveOnly" };
    case "full":
      return { do: "manage", name, policy: "Full" };
    case "policy":
      return {
        do: "edit",
        name,
        change: { deletionPolicy: rng.pick(["Snapshot", "Snapshot", "Delete", "Retain"]) },
      };
    case "protection":
      return { do: "edit", name, change: { deletionProtection: rng.pick([true, false, false]) } };
    case "size":
      return { do: "edit", name, change: { sizeGb: rng.pick([20, 40]) } };
    case "delete":
      return { do: "delete", name };
  }
}
