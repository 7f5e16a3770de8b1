/**
 * Computes the drift between a spec and the observed database.
 *
 * @module
 */
import { isSameEngine, majorVersionParts } from "../../api/engines.ts";
import type { ExternalDatabaseSpec } from "../../api/schema.ts";
import { escapeUnsafe, truncateText } from "../../util/text.ts";
import type { ExternalState } from "./database.ts";
import { matchVersion } from "./versions.ts";

/** A change that can be sent to a provider. */
export interface Change {
  readonly version?: string;
  readonly sizeGb?: number;
  readonly deletionProtection?: boolean;
}

/** The differences between a spec and a database. */
export interface Drift {
  /** The fields to update. Empty if no update is needed or possible. */
  readonly change: Change;
  /** The provider accepted a desired value but has not applied it yet. */
  readonly pending: boolean;
  /** Descriptions of the differences that no update can fix. */
  readonly irreparable: readonly string[];
  /** The engine differs from the spec. */
  readonly engine: boolean;
  /** The database has a newer major version than the spec. */
  readonly newerMajor: boolean;
}

/** The part of an observation that is compared. */
export type Compared = Pick<
  ExternalState,
  "engine" | "version" | "sizeGb" | "deletionProtection" | "pending"
>;

/** Compares a spec with a database. A larger disk or a newer minor version does not count as drift. */
export function driftOf(spec: ExternalDatabaseSpec, database: Compared): Drift {
  const change: { -readonly [K in keyof Change]: Change[K] } = {};
  const irreparable: string[] = [];
  let pending = false;
  const engine = !isSameEngine(database.engine, spec.engine);
  if (engine) {
    irreparable.push(`cannot change engine from ${quote(database.engine)} to ${quote(spec.engine)}`);
  }
  const majorParts = majorVersionParts(database.engine);
  const match = matchVersion(spec.version, database.version, majorParts);
  const pendingVersion = database.pending?.version;
  if (match === "newerMajor") {
    irreparable.push(
      `cannot downgrade version from ${quote(database.version)} to ${quote(spec.version)}`,
    );
  } else if (match !== "satisfied") {
    if (
      pendingVersion !== undefined && matchVersion(spec.version, pendingVersion, majorParts) === "satisfied"
    ) {
      pending = true;
    } else change.version = spec.version;
  }
  if (database.sizeGb < spec.sizeGb) {
    if ((database.pending?.sizeGb ?? 0) >= spec.sizeGb) pending = true;
    else change.sizeGb = spec.sizeGb;
  }
  // Deletion protection is reconciled only if the spec sets it and the provider supports it.
  const { deletionProtection: wanted } = spec;
  const { deletionProtection: has } = database;
  if (wanted !== undefined && has !== undefined && wanted !== has) change.deletionProtection = wanted;
  // A spec for another engine does not describe this database, so its version and size must not be applied.
  if (engine) {
    delete change.version;
    delete change.sizeGb;
  }
  return { change, pending, irreparable, engine, newerMajor: match === "newerMajor" };
}

/** Returns whether a change has no fields. */
export function isEmpty(change: Change): boolean {
  return change.version === undefined && change.sizeGb === undefined &&
    change.deletionProtection === undefined;
}

/** Formats a change, for example `sizeGb 20 → 50, version 14.2 → 15`. */
export function describeChange(change: Change, database: ExternalState): string {
  const parts: string[] = [];
  if (change.sizeGb !== undefined) parts.push(`sizeGb ${database.sizeGb} → ${change.sizeGb}`);
  if (change.version !== undefined) parts.push(`version ${database.version} → ${change.version}`);
  if (change.deletionProtection !== undefined) {
    parts.push(`deletionProtection ${database.deletionProtection ?? false} → ${change.deletionProtection}`);
  }
  return parts.join(", ");
}

/** Quotes, escapes and truncates a value for use in a message. */
export function quote(value: string): string {
  return escapeUnsafe(JSON.stringify(value.length > 80 ? `${truncateText(value, 80)}…` : value));
}

/** Formats a list of IDs for a message. Shows at most three. */
export function quoteAll(ids: readonly string[]): string {
  const shown = ids.toSorted().slice(0, 3).map(quote).join(", ");
  return ids.length > 3 ? `${shown} and ${ids.length - 3} more` : shown;
}
