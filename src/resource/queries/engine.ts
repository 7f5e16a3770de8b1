/**
 * Keeps a new resource out of a class that lacks its engine, and finds the classes that have it.
 *
 * Adding the finalizer pins a resource to its class. Until then, a user can still correct `spec.className`.
 *
 * @module
 */
import { canonicalEngine } from "../../api/engines.ts";
import { quote } from "../../util/text.ts";
import { type ConditionValue, no } from "../conditions/condition.ts";
import type { Context } from "../context.ts";
import { matchesSelector } from "../model/access.ts";
import { isNew } from "../model/resource.ts";
import { specProblem } from "../model/spec.ts";
import type { View } from "../view.ts";

/** Returns the engines of a class's servers or, unless all of those are known, of its provider. */
export function enginesOf(
  { provider, servers = [] }: Pick<View, "provider" | "servers">,
): readonly string[] | undefined {
  const engines = servers.filter(({ spare }) => !spare).map(({ engine }) => engine);
  const isKnown = engines.length > 0 && engines.every((engine) => engine !== undefined);
  return isKnown ? [...new Set(engines)] : provider?.engines;
}

/** Returns the condition of a new resource whose class cannot have a database with its engine. */
export function missingEngine(ctx: Context): ConditionValue | undefined {
  const { object, view } = ctx;
  if (!isNew(object) || specProblem(object) !== undefined) return undefined;
  const { engine, providerId } = object.spec;
  // A cloud can hold databases with engines that the provider does not create.
  if (providerId !== undefined && view.servers === undefined) return undefined;
  const engines = enginesOf(view);
  if (engines === undefined || engines.includes(canonicalEngine(engine))) return undefined;
  return no(
    "InvalidSpec",
    `spec.engine is ${quote(engine)}, but class ${quote(view.class.name)} has only ${engines.join(", ")}. ` +
      `${classAdvice(ctx)}, or correct spec.engine.`,
  );
}

/** Suggests only the classes that the resource's namespace is known to be allowed to use. */
function classAdvice({ view, resource: { namespaceLabels: labels } }: Context): string {
  const names = (view.classesWithEngine?.() ?? [])
    .filter(({ allowed }) =>
      labels !== undefined && matchesSelector(allowed?.namespaceSelector ?? {}, labels)
    )
    .map(({ name }) => quote(name));
  return names.length === 0
    ? "Ask an administrator which class to set in spec.className"
    : `Set spec.className to ${names.sort().join(" or ")}`;
}
