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
  readonly extensions?: readonly string[];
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
  /** A field that is fixed at creation, such as the engine, differs from the spec. */
  readonly immutable: boolean;
  /** The names of all fields that differ. */
  readonly fields: readonly string[];
}

/** The fields of a database that are known. */
export type Observed = { readonly [K in keyof ExternalState]?: ExternalState[K] | undefined };

/** An observed database. Only the fields that `status.observed` also has are required. */
export type Compared = Pick<ExternalState, "engine" | "version" | "sizeGb"> & Observed;

/** How one field differs from the spec. */
interface Difference {
  readonly change?: Change;
  readonly pending?: true;
  readonly irreparable?: string;
  readonly immutable?: true;
}

/** The comparison of one spec field with the database. */
export interface ComparedField {
  /** Returns the database's value for display, or `undefined` if the provider does not report it. */
  readonly observed: (database: Observed) => unknown;
  /** Returns the difference, or `undefined` if the database satisfies the spec. */
  readonly compare: (spec: ExternalDatabaseSpec, database: Compared) => Difference | undefined;
}

/** The fields that are checked for drift, by their name in the spec. A new field needs only a row here. */
export const COMPARED_FIELDS: Readonly<Record<string, ComparedField>> = {
  engine: {
    observed: (database) => database.engine,
    compare: (spec, { engine }) =>
      isSameEngine(engine, spec.engine) ? undefined : {
        irreparable: `cannot change engine from ${quote(engine)} to ${quote(spec.engine)}`,
        immutable: true,
      },
  },
  databaseName: {
    observed: (database) => database.databaseName,
    compare: ({ databaseName }, { databaseName: actual }) =>
      databaseName === undefined || actual === undefined || databaseName === actual ? undefined : {
        irreparable: `cannot change databaseName from ${quote(actual)} to ${quote(databaseName)}`,
        immutable: true,
      },
  },
  // Additional extensions are not drift, because dropping one could drop data.
  extensions: {
    observed: (database) => database.extensions,
    compare: ({ extensions = [] }, { extensions: actual }) =>
      actual === undefined || extensions.every((name) => actual.includes(name))
        ? undefined
        : { change: { extensions } },
  },
  version: {
    observed: (database) => database.version,
    compare: ({ version }, database) => {
      const match = (actual: string) => matchVersion(version, actual, majorVersionParts(database.engine));
      if (match(database.version) === "satisfied") return undefined;
      if (match(database.version) === "newerMajor") {
        return {
          irreparable: `cannot downgrade version from ${quote(database.version)} to ${quote(version)}`,
        };
      }
      const pending = database.pending?.version;
      return pending !== undefined && match(pending) === "satisfied"
        ? { pending: true }
        : { change: { version } };
    },
  },
  sizeGb: {
    observed: (database) => database.sizeGb,
    compare: ({ sizeGb }, database) => {
      if (database.sizeGb >= sizeGb) return undefined;
      return (database.pending?.sizeGb ?? 0) >= sizeGb ? { pending: true } : { change: { sizeGb } };
    },
  },
  // Deletion protection is reconciled only if the spec sets it and the provider supports it.
  deletionProtection: {
    observed: (database) => database.deletionProtection,
    compare: ({ deletionProtection }, { deletionProtection: actual }) =>
      deletionProtection === undefined || actual === undefined || deletionProtection === actual
        ? undefined
        : { change: { deletionProtection } },
  },
};

/** Compares a spec with a database. A larger disk or a newer minor version does not count as drift. */
export function driftOf(spec: ExternalDatabaseSpec, database: Compared): Drift {
  const fields: string[] = [];
  const differences: Difference[] = [];
  for (const [name, { compare }] of Object.entries(COMPARED_FIELDS)) {
    const difference = compare(spec, database);
    if (difference === undefined) continue;
    fields.push(name);
    differences.push(difference);
  }
  const change: Change = Object.assign({}, ...differences.map((d) => d.change));
  const immutable = differences.some((d) => d.immutable);
  const { deletionProtection } = change;
  return {
    // If an immutable field differs, the spec describes another database. Apply only its protection.
    change: !immutable ? change : deletionProtection === undefined ? {} : { deletionProtection },
    pending: differences.some((d) => d.pending),
    irreparable: differences.flatMap((d) => d.irreparable ?? []),
    immutable,
    fields,
  };
}

/** Returns whether a change has no fields. */
export function isEmpty(change: Change): boolean {
  return Object.keys(change).length === 0;
}

/** Returns the compared fields that a change sets, in the order of {@linkcode COMPARED_FIELDS}. */
export function changedFields(change: object): [name: string, value: unknown][] {
  const values = new Map(Object.entries(change));
  return Object.keys(COMPARED_FIELDS).filter((name) => values.get(name) !== undefined)
    .map((name) => [name, values.get(name)]);
}

/** Formats a change, for example `sizeGb 20 → 50, version 14.2 → 15`. */
export function describeChange(change: Change, database: Compared): string {
  return Object.entries(change)
    .map(([name, value]) =>
      `${name} ${formatValue(COMPARED_FIELDS[name]?.observed(database))} → ${formatValue(value)}`
    )
    .join(", ");
}

/** Formats the value of a compared field for display. */
export function formatValue(value: unknown): string {
  return typeof value === "object" ? JSON.stringify(value) : String(value ?? "unset");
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
