/**
 * Runs the reconciler from the article that inspired this project in the simulation. For a fair comparison,
 * the runs use only the features, faults and guarantees that the article discusses.
 *
 * @module
 */
import { FINALIZER, TAG } from "../../../../src/api/constants.ts";
import type { ExternalDatabase, ExternalDatabaseSpec } from "../../../../src/api/schema.ts";
import type { OperatorDeps } from "../../../../src/controller/manager.ts";
import type { CallOptions, DatabaseProvider } from "../../../../src/providers/provider.ts";
import type { Problem } from "../oracles/final_phases.ts";
import type { Plan, TimedAction } from "../plans/plan.ts";
import type { Subject } from "../world/subject.ts";
import { ACCOUNT } from "../oracles/observed.ts";
import type { PlannedWorld } from "../world/planned_world.ts";
import { ArticleController } from "./controller.ts";

/**
 * The invariants of docs/safety.md that the article claims for its reconciler: no duplicate or orphaned
 * databases, no early finalizer removal, no needless calls, and convergence.
 */
export const ARTICLE_INVARIANTS: ReadonlySet<string> = new Set(["S1", "S2", "S4", "S5", "L1"]);

export function createArticle({ cluster, provider, clock }: OperatorDeps): Subject {
  let mutationsInFlight = 0;
  const counted = <A extends unknown[], T>(send: (...args: A) => Promise<T>) => async (...args: A) => {
    mutationsInFlight++;
    try {
      return await send(...args);
    } finally {
      mutationsInFlight--;
    }
  };
  const counting: DatabaseProvider = {
    ...provider,
    get: (id: string, options: CallOptions) => provider.get(id, options),
    create: counted(provider.create),
    modify: counted(provider.modify),
    delete: counted(provider.delete),
  };
  const controller = new ArticleController({
    cluster,
    provider: counting,
    clock,
    tags: ({ metadata }) => ({ [TAG.uid]: metadata.uid, [TAG.crName]: metadata.name }),
  });
  const { objects } = controller;
  return {
    run: (signal) => controller.run(signal),
    drain: (graceMs) => controller.drain(graceMs),
    get mutationsInFlight() {
      return mutationsInFlight;
    },
    supervisor: {
      get runners() {
        return [...objects.values()].map((object) => ({ object }));
      },
      get size() {
        return objects.size;
      },
    },
    reflector: {
      get: (uid) => [...objects.values()].find((o) => o.metadata.uid === uid),
      get size() {
        return objects.size;
      },
    },
  };
}

/**
 * Removes the features and faults that the article's reconciler was not designed for from a simulation plan.
 */
export function articlePlan(plan: Plan): Plan {
  return {
    ...plan,
    adoption: "none",
    cloud: {
      ...plan.cloud,
      provisionFailures: 0,
      autogrowAfterMs: 0,
      minorUpgradeAfterMs: 0,
      engineCase: "as-is",
      minorVersion: null,
    },
    kube: { ...plan.kube, silentWatch: 0 },
    actions: growing(plan.actions.filter((a) => ARTICLE_ACTIONS.has(a.do))),
  };
}

/**
 * The actions that may appear in runs of the article's reconciler. Adoption and manual changes in the cloud
 * are left out, because that reconciler was not designed for them.
 */
const ARTICLE_ACTIONS: ReadonlySet<TimedAction["do"]> = new Set([
  "create",
  "edit",
  "delete",
  "label",
  "breakWatches",
  "compact",
  "kubeOutage",
  "crash",
  "freeze",
  "stop",
  "skew",
  "cloudOutage",
]);

/** Versions that clouds offer, oldest first. */
const VERSIONS = ["14", "14.2", "15", "15.1", "16"];

/** Rewrites creates and edits to set only engine, version and size, and never to shrink or downgrade. */
function growing(actions: readonly TimedAction[]): TimedAction[] {
  const asked = new Map<string, { sizeGb: number; version: number }>();
  const grown = <T extends Partial<ExternalDatabaseSpec>>(
    name: string,
    { sizeGb = 0, version = "14" }: T,
  ) => {
    const before = asked.get(name) ?? { sizeGb: 0, version: 0 };
    const after = {
      sizeGb: Math.max(before.sizeGb, sizeGb),
      version: Math.max(before.version, VERSIONS.indexOf(version)),
    };
    asked.set(name, after);
    return { sizeGb: after.sizeGb, version: VERSIONS[after.version] ?? version };
  };
  return actions.flatMap((a): TimedAction[] => {
    if (a.do === "create") {
      const { engine } = a.spec;
      return [{ at: a.at, do: "create", name: a.name, spec: { engine, ...grown(a.name, a.spec) } }];
    }
    if (a.do !== "edit") return [a];
    if (a.change.sizeGb === undefined && a.change.version === undefined) return [];
    return [{ ...a, change: grown(a.name, a.change) }];
  });
}

/** Lists the ways in which the article's reconciler has not converged. */
export function checkArticleConvergence(world: PlannedWorld): Problem[] {
  const problems: Problem[] = [];
  const all = world.store.all();
  const late = (what: string) => problems.push({ oracle: "L1", what });
  if (world.working === undefined) late("no process is reconciling");
  for (const object of all) {
    const what = object.metadata.deletionTimestamp === undefined
      ? liveProblem(world, object)
      : object.metadata.finalizers?.includes(FINALIZER)
      ? "is still being deleted"
      : undefined;
    if (what !== undefined) late(`${object.metadata.name} ${what}`);
  }
  const uids = new Set(all.map((o) => o.metadata.uid));
  for (const { id, state, tags } of world.cloud.databases(ACCOUNT)) {
    if (uids.has(tags[TAG.uid] ?? "")) continue;
    problems.push({ oracle: "S2", what: `${id} (${state}) outlives its resource ${tags[TAG.crName]}` });
  }
  return problems;
}

function liveProblem(world: PlannedWorld, { spec, status, metadata }: ExternalDatabase): string | undefined {
  if (!metadata.finalizers?.includes(FINALIZER)) return "has no finalizer";
  if (status?.providerId === undefined) return `has no database: ${status?.state ?? "no state"}`;
  const record = world.cloud.get(status.providerId);
  if (record === undefined) return `has a database that is gone: ${status.state}`;
  if (record.state !== "Available") return `has a database that is ${record.state}`;
  if (status.state !== record.state) {
    return `is stuck in ${status.state}, but its database is ${record.state}`;
  }
  if (status.endpoint !== record.endpoint) return "does not have its database's endpoint";
  if (record.sizeGb === spec.sizeGb && record.version === spec.version) return undefined;
  return `differs: ${record.version}, ${record.sizeGb} GiB, not ${spec.version}, ${spec.sizeGb} GiB`;
}
