/**
 * Adds reversible deletion to a plan: recovery windows, manifests that are applied again, sessions that
 * delay a purge, and a long downtime of the operator.
 *
 * @module
 */
import type { ExternalDatabaseSpec } from "../../../../src/api/schema.ts";
import { Rng } from "../random.ts";
import type { Action, Plan, TimedAction } from "./plan.ts";

/** Fraction of plans whose provider locks databases instead of deleting them. */
const SHARE = 1 / 3;
const MINUTE = 60_000;
const WINDOWS_S = [5, 30, 90, 240];
/** Long enough for any of the windows to be overdue by more than an hour and a poll interval. */
const DOWNTIME_MS = 80 * MINUTE;

export function drawUndeletes(plan: Plan): Plan {
  const rng = new Rng(plan.seed, "recovery");
  if (!rng.chance(SHARE)) return plan;
  // A resource without a window gets the default, which outlasts the run.
  const actions = plan.actions.map((action): TimedAction =>
    "spec" in action && rng.chance(0.8)
      ? { ...action, spec: { ...action.spec, recoveryWindow: `${rng.pick([0, ...WINDOWS_S])}s` } }
      : action
  );
  for (const name of [..."qrst"].slice(0, rng.int(1, 4))) actions.push(...drawLives(rng, name, plan));
  let chaosMs = Math.max(plan.chaosMs, ...actions.map(({ at }) => at + 20_000));
  for (let n = rng.pick([0, 0, 3]); n > 0; n--) {
    actions.push({ at: rng.int(0, chaosMs), do: "session", nth: rng.int(0, 9), ms: rng.int(1, 5) * MINUTE });
  }
  if (rng.chance(0.2)) {
    actions.push({ at: chaosMs, do: "downtime", ms: DOWNTIME_MS });
    chaosMs += DOWNTIME_MS + MINUTE;
  }
  return {
    ...plan,
    chaosMs,
    // Like a database server, the provider reports its capabilities and takes no snapshots.
    cloud: { ...plan.cloud, undelete: true, snapshots: false },
    actions: actions.sort((a, b) => a.at - b.at),
  };
}

/** Generates a resource that is deleted and applied again before, around or after the end of its window. */
function drawLives(rng: Rng, name: string, { chaosMs, actions: others }: Plan): TimedAction[] {
  const windowMs = rng.pick(WINDOWS_S) * 1_000;
  const spec: ExternalDatabaseSpec = {
    engine: "postgres",
    version: "14",
    sizeGb: 10,
    recoveryWindow: `${windowMs / 1_000}s`,
    ...(rng.chance(0.5) ? { connectionSecretRef: {} } : {}),
  };
  const changes: Partial<ExternalDatabaseSpec>[] = [
    { sizeGb: 20 },
    { engine: "mysql" },
    { version: "15" },
    { paused: true },
  ];
  const restores = others.some((a) => a.do === "restore");
  let at = rng.int(0, chaosMs / 4);
  const actions: TimedAction[] = [{ at, do: "create", name, spec }];
  for (let n = rng.int(1, 2); n > 0; n--) {
    at += rng.int(20_000, 2 * MINUTE);
    actions.push({ at, do: "delete", name });
    const interruptions: Action[] = [
      { do: "crash", nth: rng.int(0, 1) },
      { do: "freeze", nth: rng.int(0, 1), ms: rng.int(500, MINUTE) },
      { do: "cloudOutage", kind: "lost", of: "writes", ms: rng.int(500, 30_000) },
      { do: "edit", name, change: { deletionPolicy: "Retain" } },
      { do: "delete", name },
      { do: "silenceWatches" },
      ...restores ? [{ do: "restore", ms: rng.int(5_000, MINUTE), bump: rng.pick([0, 1_000]) } as const] : [],
    ];
    const interrupt = () => {
      if (rng.chance(0.5)) {
        actions.push({ at: at + rng.int(1, rng.pick([200, 10_000])), ...rng.pick(interruptions) });
      }
    };
    interrupt();
    if (rng.chance(0.2)) break;
    at += rng.pick([
      rng.int(0, 2_000),
      rng.int(0, windowMs),
      windowMs + rng.int(0, 5_000),
      windowMs + MINUTE,
    ]);
    const change = rng.chance(0.3) ? rng.pick(changes) : {};
    const skips = rng.chance(0.75) ? rng.pick(["stale", "stale", "all"] as const) : undefined;
    actions.push({ at, do: "reapply", name, spec: { ...spec, ...change }, skips });
    interrupt();
  }
  return actions;
}
