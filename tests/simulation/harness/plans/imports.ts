/** Adds an import to a plan with servers. It moves amid crashes, back again, and through a purge. @module */
import { Rng } from "../random.ts";
import type { Action, Plan, TimedAction } from "./plan.ts";
import { SPEC } from "./transfers.ts";

const MINUTE = 60_000;

export function drawImports(plan: Plan): Plan {
  const [server] = plan.transfers?.servers ?? [];
  if (server === undefined || plan.adoption === "none") return plan;
  const rng = new Rng(plan.seed, "imports");
  const name = "legacy";
  const spec = {
    ...SPEC,
    providerId: `${server}/${name}`,
    deletionPolicy: rng.pick(["Delete", "Retain"] as const),
  };
  const interruptions: Action[][] = [
    [{ do: "crash", nth: 0 }],
    [{ do: "crash", nth: 0 }, { do: "stripStatus", name }],
    [{ do: "serverOutage", nth: rng.int(0, 2), ms: 20_000 }],
    [{ do: "cancel", name }],
    [{ do: "delete", name }, { do: "reapply", name, spec }],
  ];
  const actions: TimedAction[] = [{ at: 0, do: "import", name, spec }];
  for (const at of [MINUTE, 4 * MINUTE, 7 * MINUTE]) {
    const interruptedAt = at + rng.int(1, 40_000);
    actions.push(
      { at: at - 20_000, do: "dropOldImport", name },
      { at, do: "move", name },
      ...rng.pick(interruptions).map((action) => ({ ...action, at: interruptedAt })),
    );
  }
  return { ...plan, actions: [...plan.actions, ...actions].sort((a, b) => a.at - b.at) };
}
