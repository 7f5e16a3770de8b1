/** Turns a plan into one in which up to three clusters are lost in a row, and an administrator runs `recover`. @module */
import { HEALTHY_CLUSTER } from "../../../support/kube/faults.ts";
import { Rng } from "../random.ts";
import type { Action, Plan } from "./plan.ts";
import { CALM_CLOUD, SPEC } from "./transfers.ts";

/** About how long one disaster and its recovery take, in milliseconds. */
const DISASTER_MS = 6 * 60_000;

/** The manifests in Git. */
export const DISASTER_NAMES = ["orders", "sales"];
export const DISASTER_SPEC = { ...SPEC, onMissing: "Report" } as const;

/** The loss of one cluster. */
export interface Disaster {
  /** The resource that `before` and `looks` concern, and whose server can be lost. */
  readonly name: string;
  /** What a team does while the cluster still runs. */
  readonly before: "backUp" | "move" | "erase" | "retain" | "recreateNamespace";
  readonly losesServer: boolean;
  /** The rebuilt class's `previousClusters`. A `stale` list is the lost cluster's own. */
  readonly list: "complete" | "stale" | "empty";
  /** Whether the rebuilt class lacks its bucket at first. */
  readonly lacksBucket: boolean;
  /** Whether someone opens a backup as a copy before the recovery. */
  readonly looks: boolean;
  /** How many times the administrator runs the command before the next disaster. After the last, there is no limit. */
  readonly runs: number;
  /** The time from then until the next disaster, in milliseconds. */
  readonly calmMs: number;
}

const KEPT: ReadonlySet<Action["do"]> = new Set(["crash", "stop", "breakWatches", "compact"]);

export function drawDisasters(plan: Plan): Plan {
  const rng = new Rng(plan.seed, "disasters");
  if (plan.transfers || !rng.chance(1 / 8)) return plan;
  const disasters = Array.from({ length: rng.int(1, 3) }, (): Disaster => ({
    name: rng.pick(DISASTER_NAMES),
    before: rng.pick(["backUp", "backUp", "move", "erase", "retain", "recreateNamespace"] as const),
    losesServer: rng.chance(0.8),
    list: rng.pick(["complete", "stale", "stale", "empty"] as const),
    lacksBucket: rng.chance(0.25),
    looks: rng.chance(0.4),
    runs: rng.pick([0, 1, 2, 10, 10, 10]),
    calmMs: rng.pick([0, 5_000, 60_000, 60_000]),
  }));
  const chaosMs = disasters.length * DISASTER_MS;
  const { skews: _, ...rest } = plan;
  return {
    ...rest,
    disasters,
    chaosMs,
    adoption: "none",
    pollMs: 60_000,
    kube: HEALTHY_CLUSTER,
    cloud: {
      ...plan.cloud,
      ...CALM_CLOUD,
      clientTokens: true,
      undelete: true,
      snapshots: false,
      autogrowAfterMs: 0,
      minorUpgradeAfterMs: 0,
    },
    transfers: { servers: [..."abcde"], faultRate: 0, jobFaultRate: rng.pick([0, 0.1]), jobMs: 4_000 },
    backups: { interval: "10m", keep: "1h", verifyInterval: "0s", latencyMs: rng.pick([0, 50]) },
    hasNeighbor: rng.chance(0.25),
    actions: [
      ...DISASTER_NAMES.map((name) => ({ at: 0, do: "create", name, spec: DISASTER_SPEC } as const)),
      ...plan.actions.filter((each) => KEPT.has(each.do) && each.at < chaosMs),
    ],
  };
}
