/**
 * Adds two kinds of tampering to a plan: manual edits of a resource's status, and resources that try to adopt
 * the database of another resource in the same namespace.
 *
 * @module
 */
import { Rng } from "../random.ts";
import type { Plan, TimedAction } from "./plan.ts";

/** Fraction of plans that include these actions. */
const SHARE = 0.25;

export function drawTampering(plan: Plan, names: readonly string[]): Plan {
  const rng = new Rng(plan.seed, "doors");
  if (!rng.chance(SHARE)) return plan;
  const actions: TimedAction[] = [];
  const at = () => rng.int(0, plan.chaosMs);
  if (rng.chance(0.6)) {
    for (let n = rng.int(1, 2 * names.length); n > 0; n--) {
      const to = rng.pick(["former", "former", "nowhere", "next"] as const);
      actions.push({ at: at(), do: "editStatus", name: rng.pick(names), to });
    }
  }
  if (rng.chance(0.6)) {
    for (const name of [..."qrst"].slice(0, rng.int(1, 4))) {
      const spec = {
        engine: "postgres",
        version: rng.pick(["14", "14.2", "15"]),
        sizeGb: rng.pick([10, 20]),
        ...(rng.chance(0.3) ? { deletionPolicy: "Delete" as const } : {}),
      };
      actions.push({ at: at(), do: "takeOver", name, nth: rng.int(0, 9), spec });
      if (rng.chance(0.5)) actions.push({ at: at(), do: "delete", name });
    }
  }
  return { ...plan, actions: [...plan.actions, ...actions].sort((a, b) => a.at - b.at) };
}
