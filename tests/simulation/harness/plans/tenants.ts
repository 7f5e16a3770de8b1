/**
 * Adds random multi-tenant actions to a simulation plan: permissions to adopt, database copies, edits of
 * `spec.providerId`, and attempts to take another tenant's database.
 *
 * @module
 */
import type { ExternalDatabaseSpec } from "../../../../src/api/schema.ts";
import { Rng } from "../random.ts";
import { type Action, keyOf, type Plan, type TimedAction } from "./plan.ts";

/** Chooses how the plan authorizes adoption. In 40% of plans, also adds the actions of a hostile tenant. */
export function drawTenants(plan: Plan, names: readonly string[]): Plan {
  const rng = new Rng(plan.seed, "tenants");
  const adoption = rng.pick(["none", "all", "class"] as const);
  const missingGraceMs = rng.pick([0, 20_000, 300_000]);
  const actions = plan.actions.map((action): TimedAction =>
    action.do === "create" && rng.chance(0.6)
      ? { ...action, skips: rng.pick(["all", "all", "stale"] as const) }
      : action
  );
  const add = (max: number, action: () => Action) => {
    for (let n = rng.int(1, max); n > 0; n--) actions.push({ at: rng.int(0, plan.chaosMs), ...action() });
  };
  const nth = () => rng.int(0, 19);

  if (adoption === "class") {
    add(12, () => ({ do: "grant", namespace: rng.pick(["default", "default", "hostile"]), nth: nth() }));
  }
  if (rng.chance(0.4)) {
    const hostile = () => `hostile/h${rng.int(1, 3)}`;
    const anyone = () => rng.chance(0.5) ? hostile() : rng.pick(names);
    add(4, () => ({ do: "duplicate", nth: nth() }));
    add(2, () => ({ do: "foreign", name: "untagged" }));
    add(6, () => ({
      do: rng.pick(["create", "adopt", "takeOver", "observe"]),
      name: hostile(),
      nth: nth(),
      spec: drawSpec(rng),
    }));
    add(2, () => ({ do: "manage", name: hostile(), policy: rng.pick(["Full", "ObserveOnly"]) }));
    for (let n = rng.int(1, 6); n > 0; n--) actions.push(...drawRepointing(rng, anyone(), plan));
    add(3, () => ({ do: "delete", name: hostile() }));
    actions.push(...drawNamespaceReuse(rng, plan));
  }
  return { ...plan, adoption, missingGraceMs, actions: actions.sort((a, b) => a.at - b.at) };
}

/**
 * Generates actions that set a resource's `spec.providerId` to another database. Sometimes adds an edit, a
 * deletion or a crash shortly afterward, to interrupt the operator while it switches databases.
 */
function drawRepointing(rng: Rng, name: string, { chaosMs }: Plan): TimedAction[] {
  const at = rng.int(0, chaosMs - 10_000);
  const nth = rng.chance(0.5) ? -1 : rng.int(0, 19);
  const actions: Action[] = nth === -1 ? [{ do: "duplicate", nth: rng.int(0, 19) }] : [];
  if (rng.chance(0.5)) actions.push({ do: "grant", namespace: keyOf(name).namespace, nth });
  actions.push({ do: "repoint", name, nth });
  const interruptions: Action[] = [
    { do: "edit", name, change: { providerId: undefined, managementPolicy: "Full" } },
    { do: "delete", name },
    { do: "crash", nth: 0 },
  ];
  return [
    ...actions.map((action) => ({ at, ...action })),
    ...interruptions.filter(() => rng.chance(0.25))
      .map((action) => ({ at: at + rng.int(1, rng.pick([500, 10_000])), ...action })),
  ];
}

/**
 * Generates actions that delete a resource with `deletionPolicy: Retain`, and then create a resource of the
 * same name that asks for the database. Sometimes the namespace is recreated in between, so that the
 * second resource belongs to a different tenant.
 */
function drawNamespaceReuse(rng: Rng, { chaosMs, actions }: Plan): TimedAction[] {
  const name = "reused/shop";
  const at = rng.int(chaosMs / 2, chaosMs - 2);
  // Recreate the namespace only in runs without a cluster restore, which the simulation cannot apply to
  // namespaces.
  const reused = rng.chance(0.6) && !actions.some((a) => a.do === "restore");
  return [
    { at: 0, do: "create", name, spec: { ...drawSpec(rng), deletionPolicy: "Retain" } },
    { at: rng.int(1, chaosMs / 2), do: "delete", name },
    ...(reused ? [{ at, do: "recreateNamespace", namespace: "reused" } as const] : []),
    { at: at + 1, do: "create", name, spec: drawSpec(rng), skips: "stale" },
  ];
}

function drawSpec(rng: Rng): ExternalDatabaseSpec {
  return {
    engine: "postgres",
    version: "14",
    sizeGb: rng.pick([10, 80]),
    deletionPolicy: rng.pick(["Delete", "Delete", "Retain"]),
    driftPolicy: "Repair",
    ...(rng.chance(0.7) ? { connectionSecretRef: {} } : {}),
  };
}
