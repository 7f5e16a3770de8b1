/**
 * Dotted paths of the statechart's states, such as `Available.inSync`.
 *
 * @module
 */

/** The top-level state of a path: `Available`. */
export function topOf(path: string): string {
  return path.split(".")[0] ?? "";
}

/** A path without its top-level state: `inSync`; empty for a top-level state. */
export function stepOf(path: string): string {
  return path.split(".").slice(1).join(".");
}

/** Returns whether a path is `ancestor` or one of its descendants. */
export function isWithin(path: string, ancestor: string): boolean {
  return path === ancestor || path.startsWith(`${ancestor}.`);
}

/** The nested states of every state that runs an operation, such as a provider call. */
const OPERATION_PHASES: ReadonlySet<string> = new Set(["starting", "waiting", "backoff", "running"]);

/** Returns the path of a snapshot's value, without the phase of an operation: `Drifted.spec.updating`. */
export function pathOf(value: string | object): string {
  if (typeof value === "string") return value;
  const key = Object.keys(value)[0]!;
  const child = pathOf((value as Record<string, string | object>)[key]!);
  return OPERATION_PHASES.has(child) ? key : `${key}.${child}`;
}
