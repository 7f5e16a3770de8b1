/** Adds connection Secrets to a plan: requests, renames, rotations and manual changes. @module */
import { ANNOTATION } from "../../../../src/api/constants.ts";
import type { ExternalDatabaseSpec } from "../../../../src/api/schema.ts";
import { Rng } from "../random.ts";
import {
  type Action,
  keyOf,
  passwordSourceName,
  type Plan,
  SECRET_CHANGES,
  type TimedAction,
} from "./plan.ts";

/** Fraction of plans that use connection Secrets. */
const SHARE = 0.3;

export function drawSecrets(plan: Plan, names: readonly string[]): Plan {
  const rng = new Rng(plan.seed, "bindings");
  if (!rng.chance(SHARE)) return plan;
  const own = [..."klmnop"].slice(0, rng.int(1, 6));
  const always = rng.chance(0.25);
  const actions: TimedAction[] = [];
  const at = () => rng.int(0, plan.chaosMs);
  for (const name of own) {
    const adopts = rng.chance(0.15);
    const spec = { ...drawSpec(rng), ...(always && rng.chance(0.7) ? {} : drawRef(rng)) };
    const action: Action = adopts
      ? { do: "adopt", name, nth: rng.int(0, 9), spec }
      : { do: "create", name, spec };
    actions.push({ at: rng.int(0, Math.floor(plan.chaosMs / 2)), ...action });
    if (rng.chance(0.3)) actions.push({ at: at(), do: "delete", name });
    if (rng.chance(0.3)) actions.push({ at: at(), ...action });
  }
  const tampers = rng.chance(0.7);
  for (let n = rng.int(0, 4 * own.length); n > 0; n--) {
    const name = rng.pick(always && rng.chance(0.3) ? names : own);
    actions.push({ at: at(), ...drawAction(rng, name, tampers) });
  }
  return {
    ...plan,
    cloud: { ...plan.cloud, ...(always ? { passwords: "always" as const } : {}) },
    actions: [...plan.actions, ...actions].sort((a, b) => a.at - b.at),
  };
}

/** Lets some resources take their password from a Secret, which changes, breaks and disappears. */
export function drawPasswordSources(plan: Plan): Plan {
  const rng = new Rng(plan.seed, "password sources");
  const names = plan.actions.flatMap((a) => a.do === "create" && a.spec.connectionSecretRef ? a.name : []);
  if (names.length === 0 || !rng.chance(0.5)) return plan;
  const chosen = [...new Set(names)].filter(() => rng.chance(0.7));
  const ref = (name: string) => ({ passwordSecretRef: { name: passwordSourceName(name) } });
  const actions = plan.actions.map((a) =>
    a.do === "create" && chosen.includes(a.name) && rng.chance(0.7)
      ? { ...a, spec: { ...a.spec, ...ref(a.name) } }
      : a
  );
  for (const name of chosen) {
    // Use few values, so that a source sometimes returns to an earlier one.
    const valid = () => ({ do: "passwordSource", name, value: `chosen-${name}-${rng.int(1, 3)}!` } as const);
    if (rng.chance(0.7)) actions.push({ at: 0, ...valid() });
    for (let n = rng.int(1, 8); n > 0; n--) {
      const action = rng.pick<Action>([
        valid(),
        valid(),
        valid(),
        { ...valid(), value: `broken-${name}\n` },
        { ...valid(), unlabeled: true },
        { do: "passwordSource", name },
        { do: "edit", name, change: ref(name) },
        { do: "edit", name, change: { passwordSecretRef: undefined } },
      ]);
      actions.push({ at: rng.int(0, plan.chaosMs), ...action });
    }
  }
  return { ...plan, actions: separateTenants(actions.sort((a, b) => a.at - b.at)) };
}

/**
 * Gives the next tenant of a recreated namespace its own passwords. The oracles cannot tell a password that two
 * tenants chose from one that leaked.
 */
function separateTenants(sorted: readonly TimedAction[]): TimedAction[] {
  const recreatedAt = new Map<string, number>();
  return sorted.map((action) => {
    if (action.do === "recreateNamespace") recreatedAt.set(action.namespace, action.at);
    if (action.do !== "passwordSource" || action.value === undefined) return action;
    const since = recreatedAt.get(keyOf(action.name).namespace);
    return since === undefined ? action : { ...action, value: `${since}-${action.value}` };
  });
}

function drawSpec(rng: Rng): ExternalDatabaseSpec {
  return { engine: "postgres", version: rng.pick(["14", "14.2", "15"]), sizeGb: rng.pick([10, 20]) };
}

function drawRef(rng: Rng): Pick<ExternalDatabaseSpec, "connectionSecretRef"> {
  // Use few names, so that resources sometimes compete for a Secret.
  return {
    connectionSecretRef: rng.chance(0.6) ? {} : { name: rng.pick(["login-1", "login-2", "login-3"]) },
  };
}

function drawAction(rng: Rng, name: string, tampers: boolean): Action {
  switch (
    rng.weighted({ rotate: 4, tamper: tampers ? 5 : 0, ref: 2, unref: 1, size: 1, policy: 1, delete: 0.5 })
  ) {
    case "rotate":
      return { do: "annotate", name, key: ANNOTATION.rotatePassword, value: String(rng.int(1, 1_000)) };
    case "tamper":
      return { do: "secret", name, change: rng.pick(SECRET_CHANGES) };
    case "ref":
      return { do: "edit", name, change: drawRef(rng) };
    case "unref":
      return { do: "edit", name, change: { connectionSecretRef: undefined } };
    case "size":
      return { do: "edit", name, change: { sizeGb: rng.pick([20, 40]) } };
    case "policy":
      return { do: "edit", name, change: { driftPolicy: rng.pick(["Repair", "Report"]) } };
    case "delete":
      return { do: "delete", name };
  }
}
