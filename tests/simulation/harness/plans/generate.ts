/**
 * Generates a plan from a seed. Each kind of fault appears in only some plans (swarm testing), because a run
 * in which everything fails makes no progress.
 *
 * Give each new feature its own random stream, so that it does not change what a seed draws for the others.
 *
 * @module
 */
import { ANNOTATION } from "../../../../src/api/constants.ts";
import type { ExternalDatabaseSpec } from "../../../../src/api/schema.ts";
import type { CloudSettings } from "../../../../src/providers/simulated/settings.ts";
import { HEALTHY_CLUSTER, type KubeFaults } from "../../../support/kube/faults.ts";
import { Rng } from "../random.ts";
import { drawBackups } from "./backups.ts";
import { drawDisasters } from "./disasters.ts";
import { drawImports } from "./imports.ts";
import { drawLosses } from "./losses.ts";
import {
  type Action,
  type ConsoleChange,
  CRASH_MOMENTS,
  type CrashPoint,
  OUTAGES,
  type Plan,
  type TimedAction,
} from "./plan.ts";
import { drawPolicies } from "./policies.ts";
import { drawRareFaults } from "./rare_faults.ts";
import { drawUndeletes } from "./undelete.ts";
import { drawPasswordSources, drawSecrets } from "./secrets.ts";
import { drawTampering } from "./tampering.ts";
import { drawTenants } from "./tenants.ts";
import { drawTransfers } from "./transfers.ts";

const MINUTE = 60_000;

export function drawPlan(seed: number): Plan {
  const rng = new Rng(seed, "plan");
  const names = [..."abcdefghij"].slice(0, rng.chance(0.4) ? rng.int(1, 2) : rng.int(2, 10));
  const chaosMs = rng.int(1, 10) * MINUTE;
  const replicas = rng.chance(0.3) ? 2 : 1;
  const lease = replicas === 2 || rng.chance(0.15);
  const plan: Plan = {
    seed,
    replicas,
    ...(lease ? { lease } : {}),
    pollMs: rng.pick([30_000, MINUTE, 5 * MINUTE]),
    hibernateAfterMs: rng.pick([60_000, 600_000]),
    concurrency: rng.pick([1, 4, 64]),
    pageSize: rng.pick([2, 500]),
    cloud: drawCloud(rng),
    kube: drawKube(rng),
    chaosMs,
    restartMs: rng.pick([500, 5_000, 60_000]),
    crashes: drawCrashes(rng, lease),
    actions: [...drawActions(rng, names, chaosMs, replicas), ...drawRestores(seed, chaosMs)]
      .sort((a, b) => a.at - b.at),
  };
  return [
    drawRareFaults,
    drawPolicies,
    drawSecrets,
    drawTampering,
    drawTenants,
    drawPasswordSources,
    drawUndeletes,
    drawTransfers,
    drawBackups,
    drawLosses,
    drawDisasters,
    drawImports,
  ].reduce((p, draw) => draw(p, names), plan);
}

function drawCloud(rng: Rng): Partial<CloudSettings> {
  const some = (p: number, max: number) => rng.chance(p) ? rng.between(0.01, max) : 0;
  const bound = rng.pick([2_000, 10_000, 30_000]);
  const clientTokens = rng.chance(0.5);
  rng.next(); // Skipping this number keeps the plans of the seeds that tests refer to.
  return {
    clientTokens,
    tokenMemoryMs: rng.chance(0.5) ? 0 : bound,
    readLagMs: rng.pick([0, 1_000, 5_000, 15_000]),
    effectBoundMs: bound,
    latencyMs: rng.pick([5, 50, 500, 2_000]),
    provisionMs: rng.pick([100, 5_000, 60_000]),
    modifyMs: rng.pick([100, 2_000, 30_000]),
    deleteMs: rng.pick([100, 2_000, 30_000]),
    jitter: 0.3,
    ratePerSecond: rng.chance(0.1) ? rng.int(2, 20) : 0,
    loseAnswers: some(0.4, 0.3),
    failBefore: some(0.3, 0.3),
    failAfter: some(0.3, 0.3),
    lateEffects: some(0.4, 0.4),
    provisionFailures: some(0.2, 0.4),
    autogrowAfterMs: rng.chance(0.15) ? rng.int(5, 200) * 1_000 : 0,
    minorUpgradeAfterMs: rng.chance(0.15) ? rng.int(5, 200) * 1_000 : 0,
    engineCase: rng.pick(["as-is", "as-is", "upper", "title"]),
    minorVersion: rng.pick([null, 3]),
    showPending: rng.chance(0.3),
    shiftingPages: rng.chance(0.3),
  };
}

function drawKube(rng: Rng): KubeFaults {
  const some = (p: number, max: number) => rng.chance(p) ? rng.between(0.01, max) : 0;
  return {
    ...HEALTHY_CLUSTER,
    latencyMs: rng.pick([2, 20, 1_000]),
    watchLagMs: rng.pick([10, 200, 5_000, 30_000]),
    failBefore: some(0.3, 0.2),
    failAfter: some(0.3, 0.2),
    timeout: some(0.2, 0.05),
    conflict: some(0.2, 0.2),
    throttle: some(0.2, 0.1),
    staleList: some(0.4, 0.9),
    staleMs: rng.pick([2_000, 30_000, 120_000]),
    silentWatch: some(0.2, 0.5),
  };
}

function drawCrashes(rng: Rng, lease: boolean): (CrashPoint | null)[] {
  if (rng.chance(0.3)) return [];
  const many = rng.chance(0.2);
  return Array.from(
    { length: rng.int(1, many ? 20 : 4) },
    () =>
      rng.chance(0.15)
        ? null
        : lease && rng.chance(0.15)
        ? { of: "lease", call: rng.int(0, 12), when: rng.pick(CRASH_MOMENTS) }
        : {
          call: Math.floor(rng.chance(0.6) ? rng.between(2, 25) : rng.between(2, 200)),
          when: rng.pick(CRASH_MOMENTS),
        },
  );
}

const SIZES = [10, 20, 20, 40, 80];
const VERSIONS = ["14", "14.2", "15", "15.1", "16"];

function drawSpec(rng: Rng): ExternalDatabaseSpec {
  return {
    engine: rng.pick(["postgres", "mysql"]),
    version: rng.pick(VERSIONS.slice(0, 3)),
    sizeGb: rng.pick(SIZES.slice(0, 3)),
    ...(rng.chance(0.15) ? { deletionPolicy: rng.pick(["Delete", "Retain"] as const) } : {}),
    ...(rng.chance(0.1) ? { driftPolicy: rng.pick(["Repair", "Report"] as const) } : {}),
    ...(rng.chance(0.1) ? { onMissing: rng.pick(["Recreate", "Report"] as const) } : {}),
    ...(rng.chance(0.15) ? { pollInterval: rng.pick(["10s", "30s", "10m"]) } : {}),
    ...(rng.chance(0.05) ? { paused: true } : {}),
  };
}

function drawActions(rng: Rng, names: readonly string[], chaosMs: number, replicas: number): TimedAction[] {
  const actions: TimedAction[] = [];
  const at = () => rng.int(0, chaosMs);
  for (const name of names) {
    // Create about half of the resources in an initial burst.
    const created = rng.chance(0.5) ? rng.int(0, 2_000) : rng.int(0, Math.floor(chaosMs / 2));
    actions.push({ at: created, ...drawCreate(rng, name) });
  }
  const user = {
    edit: 8,
    delete: rng.pick([2, 8]),
    create: 4,
    annotate: 2,
    abandon: rng.pick([0, 0, 0.5]),
    label: 1,
    stripFinalizers: rng.pick([0, 0, 1]),
    stripStatus: rng.pick([0, 0, 1]),
    adopt: rng.pick([0, 2]),
  };
  for (let n = rng.int(0, 6 * names.length); n > 0; n--) {
    const near = rng.chance(0.3) ? rng.pick(actions).at + rng.int(0, 3_000) : at();
    actions.push({ at: Math.min(near, chaosMs), ...drawUser(rng, rng.pick(names), rng.weighted(user)) });
  }
  const swarm = (p: number, max: number) => rng.chance(p) ? rng.int(1, max) : 0;
  const many = (n: number, action: () => Action) => {
    for (; n > 0; n--) actions.push({ at: at(), ...action() });
  };
  const duration = () =>
    Math.floor(rng.chance(0.7) ? rng.between(500, 30_000) : rng.between(30_000, 4 * MINUTE));
  many(swarm(0.3, 5), () => ({ do: "breakWatches" }));
  many(swarm(0.2, 2), () => ({ do: "silenceWatches" }));
  many(swarm(0.2, 3), () => ({ do: "compact" }));
  many(swarm(0.25, 2), () => ({
    do: "kubeOutage",
    kind: rng.pick(["unavailable", "unavailable", "unauthorized", "forbidden"]),
    ms: duration(),
  }));
  if (rng.chance(0.08)) {
    many(1, () => ({ do: "deleteCrd" }));
    many(1, () => ({ do: "installCrd" }));
  }
  many(swarm(0.4, 4), () => ({ do: "crash", nth: rng.int(0, 1) }));
  many(swarm(replicas === 2 ? 0.6 : 0.2, 3), () => ({ do: "freeze", nth: rng.int(0, 1), ms: duration() }));
  many(swarm(0.2, 2), () => ({ do: "stop", nth: rng.int(0, 1) }));
  many(swarm(0.1, 2), () => ({ do: "skew", nth: rng.int(0, 1), ms: rng.int(-3_600_000, 3_600_000) }));
  many(swarm(0.4, 3), () => ({
    do: "cloudOutage",
    kind: rng.pick(OUTAGES),
    ms: duration(),
    of: rng.pick(["all", "reads", "writes", "lists"]),
  }));
  for (let n = swarm(0.15, 2); n > 0; n--) {
    const then = at();
    actions.push({ at: then, do: "switchAccount", ms: duration() });
    // Delete a resource before the operator notices that its credentials point to another account.
    if (rng.chance(0.6)) {
      actions.push({ at: then + rng.int(0, 20_000), do: "delete", name: rng.pick(names) });
    }
  }
  many(swarm(0.3, 6), () => ({ do: "console", nth: rng.int(0, 9), change: drawConsole(rng) }));
  many(swarm(0.25, 8), () => ({ do: "vanish", nth: rng.int(0, 9) }));
  many(swarm(0.15, 2), () => ({ do: "foreign", name: rng.pick(names) }));
  many(swarm(0.1, 2), () => ({ do: "duplicate", nth: rng.int(0, 9) }));
  many(swarm(0.1, 2), () => ({ do: "retag", nth: rng.int(0, 9) }));
  return actions.sort((a, b) => a.at - b.at);
}

/**
 * Generates restores of the cluster from an etcd backup. Some also advance the resourceVersion (`bump`), as
 * Kubernetes recommends. The others reuse resourceVersions that the operator has already seen.
 */
function drawRestores(seed: number, chaosMs: number): TimedAction[] {
  const rng = new Rng(seed, "restores");
  if (!rng.chance(0.15)) return [];
  return Array.from({ length: rng.int(1, 2) }, () => ({
    at: rng.int(1_000, chaosMs),
    do: "restore" as const,
    ms: Math.floor(rng.between(100, 2 * MINUTE)),
    bump: rng.pick([0, 0, 1_000, 1_000_000]),
  }));
}

function drawCreate(rng: Rng, name: string): Action {
  return {
    do: "create",
    name,
    spec: drawSpec(rng),
    ...(rng.chance(0.05) ? { foreignFinalizer: true } : {}),
  };
}

function drawUser(rng: Rng, name: string, what: string): Action {
  switch (what) {
    case "edit":
      return { do: "edit", name, change: drawEdit(rng) };
    case "create":
      return drawCreate(rng, name);
    case "annotate":
      return {
        do: "annotate",
        name,
        key: rng.pick([ANNOTATION.reconcile, ANNOTATION.reconcile, ANNOTATION.confirmAbsence]),
        value: String(rng.int(1, 1_000)),
      };
    case "label":
      return { do: "label", name, value: String(rng.int(1, 1_000)) };
    case "adopt":
      return { do: "adopt", name, nth: rng.int(0, 9), spec: drawSpec(rng) };
    default:
      return { do: what as "delete" | "abandon" | "stripFinalizers" | "stripStatus", name };
  }
}

function drawEdit(rng: Rng): Partial<ExternalDatabaseSpec> {
  switch (
    rng.weighted({
      size: 5,
      version: 3,
      pause: 1.5,
      resume: 2,
      deletion: 1,
      drift: 0.5,
      missing: 0.5,
      poll: 0.5,
    })
  ) {
    case "size":
      return { sizeGb: rng.pick(SIZES) };
    case "version":
      return { version: rng.pick(VERSIONS) };
    case "pause":
      return { paused: true };
    case "resume":
      return { paused: false };
    case "deletion":
      return { deletionPolicy: rng.pick(["Delete", "Delete", "Retain"]) };
    case "drift":
      return { driftPolicy: rng.pick(["Repair", "Report"]) };
    case "missing":
      return { onMissing: rng.pick(["Recreate", "Report"]) };
    case "poll":
      return { pollInterval: rng.pick(["10s", "1m", "5m"]) };
  }
}

function drawConsole(rng: Rng): ConsoleChange {
  switch (rng.weighted({ grow: 3, shrink: 2, version: 2, fail: 1, protect: 1 })) {
    case "grow":
      return { kind: "grow", by: rng.int(1, 50) };
    case "shrink":
      return { kind: "shrink", by: rng.int(1, 10) };
    case "version":
      return { kind: "version", version: rng.pick(["13.9", "14.0", "14.9", "17.1"]) };
    case "fail":
      return { kind: "fail" };
    case "protect":
      return { kind: "protect", on: rng.chance(0.5) };
  }
}
