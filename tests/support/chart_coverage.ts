/**
 * Records which transitions of the statecharts the scenarios and simulations take. `check_chart.ts` reports
 * the others.
 *
 * @module
 */
import type { AnyStateNode, AnyTransitionDefinition, InspectionEvent } from "xstate";

const taken = new Set<AnyTransitionDefinition>();

/** Options for every simulated operator process. Inspection slows XState down, so it is off until the result is wanted. */
export const coverageOptions: { inspect?: typeof recordTransitions } = {};

function recordTransitions(inspection: InspectionEvent): void {
  if (inspection.type !== "@xstate.microstep") return;
  for (const transition of inspection._transitions) taken.add(transition);
}

/**
 * If the environment variable `CHART_COVERAGE` names a folder, writes the transitions that this isolate takes
 * to a file in it when the tests end. The file is opened at once, so the caller may then drop its permissions.
 */
export function saveTransitions(suite: string): void {
  const folder = Deno.env.get("CHART_COVERAGE");
  if (!folder) return;
  coverageOptions.inspect = recordTransitions;
  Deno.mkdirSync(folder, { recursive: true });
  const file = Deno.createSync(`${folder}/${suite}.json`);
  addEventListener("unload", () => {
    file.writeSync(new TextEncoder().encode(JSON.stringify([...taken].map(transitionName))));
    file.close();
  });
}

/** Returns a name such as `Deleting: database.notFound [shouldRetain] -> Deleting.retaining`. */
export function transitionName({ source, eventType, guard, target }: AnyTransitionDefinition): string {
  const event = eventType.replace(/^xstate\.(\w+).*/, "$1") || "always";
  const condition = typeof guard === "string" ? ` [${guard}]` : "";
  return `${stateName(source)}: ${event}${condition}${target ? ` -> ${stateName(target[0]!)}` : ""}`;
}

/** Returns a state's dotted path, or the machine's ID for its root. */
export function stateName({ id }: AnyStateNode): string {
  return id.replace(/^database\./, "");
}
