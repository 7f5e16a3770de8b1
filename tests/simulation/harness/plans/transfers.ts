/** Adds transfers to a plan: copies of a source, its restores and moves, and what can happen midway. @module */
import { ANNOTATION } from "../../../../src/api/constants.ts";
import type { ExternalDatabaseSpec } from "../../../../src/api/schema.ts";
import { HEALTHY_CLUSTER } from "../../../support/kube/faults.ts";
import { Rng } from "../random.ts";
import type { Action, Plan, TimedAction } from "./plan.ts";

/** Fraction of plans that have copies. */
const SHARE = 1 / 4;

const MINUTE = 60_000;
export const SPEC: ExternalDatabaseSpec = {
  engine: "postgres",
  version: "14",
  sizeGb: 10,
  connectionSecretRef: {},
};
const WEEK = 7 * 24 * 60 * MINUTE;

/** Faults that database servers do not have: they have no accounts, and nothing clones a database with its record. */
const CLOUD_ONLY: ReadonlySet<Action["do"]> = new Set(["switchAccount", "duplicate"]);

export const CALM_CLOUD = {
  provisionMs: 100,
  modifyMs: 100,
  latencyMs: 50,
  failBefore: 0,
  failAfter: 0,
  provisionFailures: 0,
  ratePerSecond: 0,
};

export function drawTransfers(plan: Plan): Plan {
  // As on real servers, a provider that restores in place or moves can also lock.
  if (plan.cloud.undelete && new Rng(plan.seed, "servers").chance(1 / 2)) return drawOnServers(plan);
  const rng = new Rng(plan.seed, "copies");
  return rng.chance(SHARE) ? drawCopies(plan, rng) : plan;
}

/** Puts the databases on servers that fail. Then restores and moves the source, and lets what they replace expire. */
function drawOnServers(original: Plan): Plan {
  const rng = new Rng(original.seed, "moves");
  const chaosMs = Math.max(original.chaosMs, 10 * MINUTE);
  const plan = drawCopies({ ...original, chaosMs }, rng);
  // A transfer needs a healthy database for minutes, which the other faults would rarely leave it.
  const isCalm = rng.chance(0.7);
  const actions = plan.actions.filter((action) =>
    !CLOUD_ONLY.has(action.do) && !(isCalm && rng.chance(0.7) && action.do !== "create")
  );
  actions.push({ at: 0, do: "create", name: "spare", spec: SPEC });
  const lastAt = Math.min(chaosMs, 15 * MINUTE) - MINUTE;
  const outage = (): Action => ({
    do: "serverOutage",
    nth: rng.int(0, 2),
    ms: rng.pick([100, 20_000, 3 * MINUTE]),
  });
  for (let n = rng.int(1, 4); n > 0; n--) {
    const [at, name] = [rng.int(MINUTE, lastAt), rng.pick(["source", "spare"])];
    actions.push({ at, do: "move", name, onlyCheck: rng.chance(0.15) });
    const followers: Action[] = [
      outage(),
      outage(),
      { do: "cancel", name },
      { do: "crash", nth: 0 },
      { do: "delete", name },
      { do: "edit", name, change: { paused: true } },
      { do: "edit", name, change: { sizeGb: 20 } },
      { do: "move", name },
      { do: "stripStatus", name },
      { do: "annotate", name, key: ANNOTATION.rotatePassword, value: String(n) },
    ];
    if (rng.chance(0.6)) actions.push({ at: at + rng.int(1, 30_000), ...rng.pick(followers) });
    if (n === 1) {
      actions.push(
        ...drawLoss(new Rng(original.seed, "losses"), name, at).filter((each) => each.at < chaosMs),
      );
    }
  }
  actions.push(...drawRestores({ ...plan, chaosMs: lastAt }));
  // The default window then ends within the minutes for which a run awaits purges.
  actions.push({ at: chaosMs - 1, do: "ageData", ms: WEEK - 3 * MINUTE });
  return {
    ...plan,
    ...(isCalm && { kube: HEALTHY_CLUSTER }),
    transfers: {
      ...plan.transfers!,
      ...(isCalm && { faultRate: 0.03, jobFaultRate: 0.2 }),
      servers: ["a", "b", "c"].slice(0, rng.int(2, 3)),
      jobMs: 20_000,
    },
    // A database server changes nothing by itself.
    cloud: { ...plan.cloud, autogrowAfterMs: 0, minorUpgradeAfterMs: 0, ...(isCalm && CALM_CLOUD) },
    actions: actions.sort((a, b) => a.at - b.at),
  };
}

/** Lets a server lose the database that moves at `movedAt`, or go back in time. The user then tries a way back. */
function drawLoss(rng: Rng, name: string, movedAt: number): TimedAction[] {
  const at = movedAt + rng.int(30_000, 2 * MINUTE);
  const backupAt = Math.max(0, movedAt + rng.int(-MINUTE, 20_000));
  const drop: TimedAction = { at, do: "dropData", name, recreates: rng.chance(0.3) };
  const rollBack = (nth: number): TimedAction => ({ at: backupAt, do: "rollBack", nth, ms: at - backupAt });
  const loss = rng.pick([[], [drop], [drop], [rollBack(0)], [rollBack(rng.int(0, 2))]]);
  const later = at + rng.int(1, 3 * MINUTE);
  const reaction = rng.pick<TimedAction[]>([
    [],
    [{ at: later, do: "restoreMoved", name }],
    [{ at: later, do: "edit", name, change: { onMissing: "Recreate" } }],
    [{ at: later, do: "edit", name, change: { recoveryWindow: "1m" } }, {
      at: later + 5_000,
      do: "delete",
      name,
    }],
    [{ at: later, do: "delete", name }, { at: later + 1, do: "reapply", name, spec: SPEC, skips: "stale" }],
  ]);
  return [...loss, ...reaction];
}

function drawCopies(plan: Plan, rng: Rng): Plan {
  const actions: TimedAction[] = [{ at: rng.int(0, 5_000), do: "create", name: "source", spec: SPEC }];
  for (let n = rng.int(1, 4); n > 0; n--) {
    // No class grants copies to another namespace.
    const name = `${rng.chance(0.1) ? "stranger/" : ""}copy${n}`;
    const at = rng.int(0, plan.chaosMs / 2);
    const restoreFrom = { database: { name: "source", namespace: "default" } };
    actions.push({
      at,
      do: "create",
      name,
      spec: { ...SPEC, restoreFrom, ...(plan.cloud.undelete && { recoveryWindow: "0s" }) },
    });
    const interruptions: Action[] = [
      { do: "crash", nth: rng.int(0, 1) },
      { do: "crash", nth: rng.int(0, 1) },
      { do: "stop", nth: rng.int(0, 1) },
      { do: "freeze", nth: rng.int(0, 1), ms: rng.int(500, 60_000) },
      { do: "delete", name },
      { do: "delete", name: "source" },
      { do: "edit", name, change: { sizeGb: 20 } },
      { do: "edit", name, change: { paused: true } },
      { do: "annotate", name, key: ANNOTATION.reconcile, value: String(n) },
      { do: "stripStatus", name },
    ];
    for (let left = rng.int(0, 2); left > 0; left--) {
      actions.push({ at: Math.min(at + rng.int(1, 90_000), plan.chaosMs - 1), ...rng.pick(interruptions) });
    }
  }
  return {
    ...plan,
    transfers: { servers: [], faultRate: rng.pick([0, 0.05, 0.2]), jobFaultRate: 0.4, jobMs: 60_000 },
    actions: [...plan.actions, ...actions].sort((a, b) => a.at - b.at),
  };
}

/** Restores the source from the spare database, undoes that, and interrupts both. A later request cancels an open one. */
function drawRestores({ seed, chaosMs }: Plan): TimedAction[] {
  const rng = new Rng(seed, "restores");
  const name = "source";
  const followers: Action[] = [
    { do: "restoreData", name },
    { do: "cancel", name },
    { do: "crash", nth: 0 },
    { do: "stripStatus", name },
    { do: "annotate", name, key: ANNOTATION.rotatePassword, value: "1" },
    { do: "annotate", name, key: ANNOTATION.transfer, value: "invalid" },
  ];
  return Array.from({ length: rng.int(1, 3) }, () => rng.int(MINUTE, chaosMs - 1)).flatMap((
    at,
  ): TimedAction[] => [
    { at, do: "restoreData", name, copy: "spare" },
    { at: Math.min(at + rng.int(1, 90_000), chaosMs - 1), ...rng.pick(followers) },
    { at: Math.min(at + rng.int(30_000, 120_000), chaosMs - 1), do: "restoreData", name },
  ]);
}
