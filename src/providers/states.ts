/**
 * Maps provider-specific status values to {@linkcode DatabaseState}.
 *
 * @module
 */
import type { Database, DatabaseState } from "./provider.ts";

const STATUS_PATTERNS: readonly (readonly [RegExp, DatabaseState])[] = [
  [/^(provisioning|creating|pending|requested|building|starting-first-time)$/, "Provisioning"],
  // Treat `storage-full` as Available. The operator resizes only Available databases, so it could otherwise
  // never add space.
  [/^(available|ready|running|active|online|storage-?full|storage-?optimi[sz]ation)$/, "Available"],
  // Databases usually keep accepting connections during these operations.
  [
    /^(modifying|updating|upgrading|resizing|scaling|patching|maintenance|backing-?up|configuring(-.+)?)$/,
    "Modifying",
  ],
  [/^((converting|moving)-to-vpc|resetting-master-credentials)$/, "Modifying"],
  [/^storage-(config-upgrade|initiali[sz]ation)$/, "Modifying"],
  [/^(deleting|deleted|dropping|terminating|removing)$/, "Deleting"],
  [/^(failed|create-?failed|provisioning-?failed)$/, "Failed"],
];

/**
 * Maps a provider's status to a database state, ignoring case. An unrecognized status becomes `Modifying`
 * with the problem `UnknownState`, so the operator waits. Mapping it to `Failed` would be unsafe, because the
 * operator may replace a failed database.
 */
export function toState(status: string): Pick<Database, "state" | "problem"> {
  const normalized = status.trim().toLowerCase().replace(/[\s_]+/g, "-");
  const state = STATUS_PATTERNS.find(([pattern]) => pattern.test(normalized))?.[1];
  if (/^stopp(ed|ing)$/.test(normalized)) return { state: "Modifying", problem: { kind: "Stopped" } };
  if (state === undefined) return { state: "Modifying", problem: { kind: "UnknownState" } };
  return /^storage-?full$/.test(normalized) ? { state, problem: { kind: "StorageFull" } } : { state };
}
