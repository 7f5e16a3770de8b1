/**
 * Draws adoption grants, copies, repointing and hostile tenants. They use their own random stream, so they do not
 * change the rest of a seed's plan.
 *
 * @module
 */
import type { ExternalDatabaseSpec } from "../../../src/api/schema.ts";
import { type Action, type Deed, keyOf, type Plan } from "./plan.ts";
import { Dice } from "./random.ts";

/** Adds an adoption mode to every plan, and tenants to some. */
export function drawTenants(plan: Plan, names: readonly string[]): Plan {
  const dice = new Dice(plan.seed, "tenants");
  const adoption = dice.pick(["none", "flag", "class"] as const);
  const missingGraceMs = dice.pick([0, 20_000, 300_000]);
  const actions = plan.actions.map((action): Action =>
    action.do === "create" && dice.chance(0.6)
      ? { ...action, spec: { ...action.spec, ifExists: dice.pick(["Create", "Create", "Adopt"]) } }
      : action
  );
  const add = (max: number, deed: () => Deed) => {
    for (let n = dice.int(1, max); n > 0; n--) actions.push({ at: dice.int(0, plan.chaosMs), ...deed() });
  };
  const nth = () => dice.int(0, 19);

  if (adoption === "class") {
    add(12, () => ({ do: "grant", namespace: dice.pick(["default", "default", "hostile"]), nth: nth() }));
  }
  if (dice.chance(0.4)) {
    const hostile = () => `hostile/h${dice.int(1, 3)}`;
    const anyone = () => dice.chance(0.5) ? hostile() : dice.pick(names);
    add(4, () => ({ do: "duplicate", nth: nth() }));
    add(2, () => ({ do: "foreign", name: "untagged" }));
    add(6, () => ({
      do: dice.pick(["create", "adopt", "takeOver", "observe"]),
      name: hostile(),
      nth: nth(),
      spec: drawSpec(dice),
    }));
    add(2, () => ({ do: "manage", name: hostile(), policy: dice.pick(["Full", "ObserveOnly"]) }));
    for (let n = dice.int(1, 6); n > 0; n--) actions.push(...drawRepointing(dice, anyone(), plan));
    add(3, () => ({ do: "delete", name: hostile() }));
    actions.push(...drawNamespaceReuse(dice, plan));
  }
  return { ...plan, adoption, missingGraceMs, actions: actions.sort((a, b) => a.at - b.at) };
}

/** A resource is repointed, often to a new copy that is granted, and often interrupted. */
function drawRepointing(dice: Dice, name: string, { chaosMs }: Plan): Action[] {
  const at = dice.int(0, chaosMs - 10_000);
  const nth = dice.chance(0.5) ? -1 : dice.int(0, 19);
  const deeds: Deed[] = nth === -1 ? [{ do: "duplicate", nth: dice.int(0, 19) }] : [];
  if (dice.chance(0.5)) deeds.push({ do: "grant", namespace: keyOf(name).namespace, nth });
  deeds.push({ do: "repoint", name, nth });
  const interruptions: Deed[] = [
    { do: "edit", name, change: { providerId: undefined, managementPolicy: "Full" } },
    { do: "delete", name },
    { do: "crash", nth: 0 },
  ];
  return [
    ...deeds.map((deed) => ({ at, ...deed })),
    ...interruptions.filter(() => dice.chance(0.25))
      .map((deed) => ({ at: at + dice.int(1, dice.pick([500, 10_000])), ...deed })),
  ];
}

/** A tenant retains a database. Then the same tenant, or a new one with the same namespace name, tries to adopt it. */
function drawNamespaceReuse(dice: Dice, { chaosMs, actions }: Plan): Action[] {
  const name = "reused/shop";
  const at = dice.int(chaosMs / 2, chaosMs - 2);
  // A simulated restore does not roll back namespaces.
  const reused = dice.chance(0.6) && !actions.some((a) => a.do === "restore");
  return [
    { at: 0, do: "create", name, spec: { ...drawSpec(dice), deletionPolicy: "Retain" } },
    { at: dice.int(1, chaosMs / 2), do: "delete", name },
    ...(reused ? [{ at, do: "recreateNamespace", namespace: "reused" } as const] : []),
    { at: at + 1, do: "create", name, spec: { ...drawSpec(dice), ifExists: "Adopt" } },
  ];
}

function drawSpec(dice: Dice): ExternalDatabaseSpec {
  return {
    engine: "postgres",
    version: "14",
    sizeGb: dice.pick([10, 80]),
    deletionPolicy: dice.pick(["Delete", "Delete", "Retain"]),
    driftPolicy: "Repair",
    ifExists: dice.pick(["Adopt", "Report"]),
    ...(dice.chance(0.7) ? { connectionSecretRef: {} } : {}),
  };
}
