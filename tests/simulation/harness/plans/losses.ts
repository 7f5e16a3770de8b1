/** Turns a plan into one that loses servers and clusters, recovers the databases, and gets the servers back. @module */
import { ANNOTATION } from "../../../../src/api/constants.ts";
import type { ExternalDatabaseSpec } from "../../../../src/api/schema.ts";
import { HEALTHY_CLUSTER } from "../../../support/kube/faults.ts";
import { BUCKET_FAULTS } from "../../../support/transfers/bucket.ts";
import { Rng } from "../random.ts";
import type { Action, Plan, TimedAction } from "./plan.ts";
import { CALM_CLOUD, SPEC } from "./transfers.ts";

const MINUTE = 60_000;
/** The time from before one loss until after its server can have returned. */
const ROUND_MS = 8 * MINUTE;
const NAMES = ["orders", "sales"];

/** The faults that stay. The other actions would rarely leave a database that has backups. */
const KEPT: ReadonlySet<Action["do"]> = new Set([
  "crash",
  "stop",
  "freeze",
  "breakWatches",
  "compact",
  "kubeOutage",
]);

export function drawLosses(plan: Plan): Plan {
  const rng = new Rng(plan.seed, "lost servers");
  if (!plan.cloud.undelete || plan.transfers || !rng.chance(1 / 3)) return plan;
  const spec = { ...SPEC, recoveryWindow: rng.pick(["0s", "3m", "7d"]), onMissing: "Recreate" } as const;
  const starts = rng.pick([[0], [0], [0, ROUND_MS]]);
  const chaosMs = starts.length * ROUND_MS;
  const actions: TimedAction[] = [
    ...plan.actions.filter((each) => KEPT.has(each.do) && each.at < chaosMs),
    ...NAMES.map((name) => ({ at: 0, do: "create", name, spec } as const)),
    ...starts.flatMap((start) => drawRound(rng, start, spec)),
    { at: chaosMs - 1, do: "ageData", ms: (7 * 24 * 60 - 3) * MINUTE },
  ];
  return {
    ...plan,
    chaosMs,
    adoption: "none",
    // A clock that is far behind would reach the time of a backup in the idle phase, and rightly change the status.
    ...(plan.skews && { skews: plan.skews.map((ms) => Math.round(ms / 60)) }),
    pollMs: Math.min(plan.pollMs, MINUTE),
    ...(rng.chance(0.7) && { kube: HEALTHY_CLUSTER }),
    cloud: { ...plan.cloud, ...CALM_CLOUD, autogrowAfterMs: 0, minorUpgradeAfterMs: 0 },
    transfers: { servers: ["a", "b", "c"], faultRate: rng.pick([0, 0.05]), jobFaultRate: 0.1, jobMs: 8_000 },
    backups: {
      interval: "4m",
      keep: "5m",
      verifyInterval: "1h",
      latencyMs: rng.pick([0, 50, 2_000]),
      emptyMs: rng.pick([0, 20_000]),
    },
    hasNeighbor: rng.chance(0.5),
    actions: actions.sort((a, b) => a.at - b.at),
  };
}

function drawRound(rng: Rng, start: number, spec: ExternalDatabaseSpec): TimedAction[] {
  const [lostAt, name] = [start + rng.int(2 * MINUTE, 3 * MINUTE), rng.pick(NAMES)];
  const before: Action[] = [
    { do: "move", name },
    { do: "move", name },
    { do: "backUp", name },
    { do: "restoreBackup", name, nth: 0 },
    { do: "delete", name },
  ];
  const actions: TimedAction[] = [
    { at: lostAt - rng.int(0, rng.pick([8_000, MINUTE])), ...rng.pick(before) },
    { at: lostAt, do: "loseServer", name },
  ];
  if (rng.chance(0.4)) {
    actions.push({ at: lostAt + rng.pick([0, rng.int(0, 4 * MINUTE)]), do: "loseCluster" });
  }
  if (rng.chance(0.6)) actions.push({ at: lostAt + rng.int(MINUTE, 5 * MINUTE - 1), do: "returnServers" });
  for (const minute of [1, 2, 3]) {
    const at = lostAt + minute * MINUTE + rng.int(0, 30_000);
    actions.push({ at: at - MINUTE + 1, do: "create", name, spec });
    for (const name of NAMES) actions.push({ at, do: "recover", name, onlyCheck: rng.chance(0.15) });
    const trouble: Action[] = [
      { do: "crash", nth: 0 },
      { do: "crash", nth: 0 },
      { do: "cancel", name },
      { do: "delete", name },
      { do: "returnServers" },
      { do: "serverOutage", nth: rng.int(0, 2), ms: rng.pick([100, 20_000]) },
      { do: "bucketFault", fault: rng.pick(BUCKET_FAULTS), ms: 20_000 },
      { do: "annotate", name, key: ANNOTATION.rotatePassword, value: String(at) },
    ];
    if (rng.chance(0.4)) actions.push({ at: at + rng.int(0, 8_000), ...rng.pick(trouble) });
  }
  return actions;
}
