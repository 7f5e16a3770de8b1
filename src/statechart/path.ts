/**
 * Dotted paths of the statechart's states, such as `Available.inSync`.
 *
 * @module
 */

/** Returns the top-level state of a path, for example `Available` for `Available.inSync`. */
export function topOf(path: string): string {
  return path.split(".")[0] ?? "";
}

/**
 * Returns a path without its top-level state, for example `inSync` for `Available.inSync`, or "" for
 * `Available`.
 */
export function stepOf(path: string): string {
  return path.split(".").slice(1).join(".");
}

/** Returns whether a path is `ancestor` or one of its descendants. */
export function isWithin(path: string, ancestor: string): boolean {
  return path === ancestor || path.startsWith(`${ancestor}.`);
}

/** The ID of the transfer machine, with which the paths in its diagram begin. */
export const TRANSFER = "transfer";

/**
 * Returns the path of a state in the machine that defines it. For example, `Available.transferring.filling` is
 * `transfer.filling`. Other paths are returned unchanged.
 */
export function definingPath(path: string): string {
  return path.replace(/^\w+\.transferring(?=\.)/, TRANSFER);
}

/** Returns whether an actor whose state is `path` is in the state that a diagram calls `drawn`. */
export function isIn(path: string, drawn: string): boolean {
  return isWithin(path, drawn) || isWithin(definingPath(path), drawn);
}

/** Returns a path without the transfer machine's state, such as `Available.transferring`. */
export function invokingPath(path: string): string {
  return path.replace(/(?<=\.transferring)\..*/, "");
}

/** The substates of every state that runs an operation, such as a provider call. */
const OPERATION_PHASES: ReadonlySet<string> = new Set(["starting", "waiting", "backoff", "running"]);

/**
 * Converts an XState state value to a path such as `Drifted.spec.updating`. Omits the substate of an
 * operation, such as `running`.
 */
export function pathOf(value: string | object): string {
  if (typeof value === "string") return value;
  const key = Object.keys(value)[0]!;
  const child = pathOf((value as Record<string, string | object>)[key]!);
  return OPERATION_PHASES.has(child) ? key : `${key}.${child}`;
}

/** Returns the top-level state from which an actor's step came to its last one, if it differs. A new actor comes from `""`. */
export function originOf(step: { from: string; via: readonly string[]; to: string }): string | undefined {
  return [step.from, ...step.via].map(topOf).findLast((state) => state !== topOf(step.to));
}
