/**
 * Filters, sorts and pages the database list. The dashboard's address and the API share the query string.
 *
 * @module
 */
import { isIn } from "../../statechart/path.ts";
import type { DatabaseList } from "./responses.ts";
import { backupStanding, compare, type FleetRow, type KeptRow, rowCondition, sourceKey } from "./fleet.ts";
import { healthOf, isProblem } from "./health.ts";

/** Default page size. */
export const DEFAULT_LIMIT = 200;
const MAX_LIMIT = 1_000;

/** The available sort orders. */
export const SORTS = ["attention", "name", "state", "backup", "next", "age"] as const;
/** A sort order. */
export type Sort = (typeof SORTS)[number];

/** The user's filters. An unset field matches every row. */
export interface FleetFilter {
  /** Words that must all appear in the name, engine, messages, endpoint or IDs, in any case. */
  readonly q?: string | undefined;
  readonly namespace?: string | undefined;
  /** The key of a level of health, such as `down`. */
  readonly health?: string | undefined;
  readonly state?: string | undefined;
  /** The full path of a state, such as `Available.inSync`. */
  readonly detail?: string | undefined;
  /** The status of the `Ready` condition. */
  readonly ready?: string | undefined;
  /** The reason of the displayed condition, of an exceeded quota, or of a problem with backups. */
  readonly reason?: string | undefined;
  /** A result of {@linkcode backupStanding}. */
  readonly backup?: string | undefined;
  /** The class name. `""` matches resources without a class. */
  readonly class?: string | undefined;
  readonly attention?: boolean | undefined;
  readonly sort?: Sort | undefined;
}

const TEXT_FILTERS = ["q", "namespace", "health", "state", "detail", "ready", "reason", "backup"] as const;

/** Parses a query string, ignoring invalid values. */
export function parseFilter(search: string): FleetFilter {
  const parameters = new URLSearchParams(search);
  const filter: Record<string, unknown> = {};
  for (const name of TEXT_FILTERS) {
    const value = parameters.get(name)?.slice(0, 253);
    if (value) filter[name] = value;
  }
  const className = parameters.get("class");
  if (className !== null) filter.class = className.slice(0, 253);
  if (parameters.get("attention") === "true") filter.attention = true;
  const sort = SORTS.find((each) => each === parameters.get("sort"));
  if (sort !== undefined) filter.sort = sort;
  return filter;
}

/** Formats a filter as a query string with a leading `?`, or `""` for the default filter. */
export function formatFilter(filter: FleetFilter): string {
  const parameters = new URLSearchParams();
  for (const name of TEXT_FILTERS) if (filter[name]) parameters.set(name, filter[name]);
  if (filter.class !== undefined) parameters.set("class", filter.class);
  if (filter.attention) parameters.set("attention", "true");
  if (filter.sort !== undefined && filter.sort !== "attention") parameters.set("sort", filter.sort);
  const text = parameters.toString();
  return text === "" ? "" : `?${text}`;
}

/** Whether any filter other than the sort order is set. */
export function isFiltered(filter: FleetFilter): boolean {
  return formatFilter({ ...filter, sort: undefined }) !== "";
}

/** Returns the page that the parameters `offset` and `limit` select, using defaults for invalid values. */
export function pageOf(rows: readonly FleetRow[], search: string): DatabaseList {
  const parameters = new URLSearchParams(search);
  const number = (name: string) => {
    const text = parameters.get(name) ?? "";
    return /^\d{1,9}$/.test(text) ? Number(text) : undefined;
  };
  const offset = number("offset") ?? 0;
  const limit = Math.max(1, Math.min(number("limit") ?? DEFAULT_LIMIT, MAX_LIMIT));
  return { total: rows.length, offset, limit, items: rows.slice(offset, offset + limit) };
}

/** Returns the matching rows in the requested order. `rows` must already be sorted by name. */
export function selectRows(rows: readonly FleetRow[], filter: FleetFilter): FleetRow[] {
  const words = wordsOf(filter);
  const matches = (wanted: string | undefined, value: string) => wanted === undefined || wanted === value;
  const selected = rows.filter((row) =>
    matches(filter.namespace, row.namespace) &&
    matches(filter.health, healthOf(row).key) &&
    matches(filter.state, row.state) &&
    matches(filter.backup, backupStanding(row)) &&
    (filter.detail === undefined || isIn(row.detail ?? "", filter.detail)) &&
    matches(filter.ready, row.ready) &&
    (filter.reason === undefined || hasReason(row, filter.reason)) &&
    matches(filter.class, row.className ?? "") &&
    (!filter.attention || isProblem(healthOf(row))) &&
    (words.length === 0 || containsAll(row, words))
  );
  switch (filter.sort ?? "attention") {
    case "attention":
      return selected.sort((a, b) => healthOf(a).rank - healthOf(b).rank);
    case "name":
      return selected;
    case "state":
      return selected.sort((a, b) => compare(a.state, b.state));
    case "backup":
      return selected.sort((a, b) => compare(a.lastBackupAt ?? "", b.lastBackupAt ?? ""));
    case "next":
      // UTC timestamps sort correctly as strings. "~" puts rows without a timestamp last.
      return selected.sort((a, b) => compare(a.nextTryAt ?? "~", b.nextTryAt ?? "~"));
    case "age":
      return selected.sort((a, b) => compare(b.createdAt ?? "", a.createdAt ?? ""));
  }
}

/** Moves each copy under its source, if that is listed. A copy that has a problem keeps its place. */
export function nestCopies(rows: readonly FleetRow[]): readonly FleetRow[] {
  const movable = rows.filter((row) => row.source && !isProblem(healthOf(row)));
  if (movable.length === 0) return rows;
  const bySource = Map.groupBy(movable, (row) => sourceKey(row.source!));
  const copiesOf = (row: FleetRow) => bySource.get(sourceKey(row)) ?? [];
  const nested = new Set(rows.flatMap(copiesOf));
  const placed = new Set<FleetRow>();
  const place = (row: FleetRow) => {
    if (placed.has(row)) return;
    placed.add(row);
    copiesOf(row).forEach(place);
  };
  rows.filter((row) => !nested.has(row)).forEach(place);
  nested.forEach(place); // Edited statuses could name each other as the source.
  return Array.from(placed, (row) => nested.has(row) ? { ...row, nested: true } : row);
}

/** Returns the locked databases that match, the last to be purged first. They have no state or conditions. */
export function selectRecoverable(rows: readonly KeptRow[], filter: FleetFilter): KeptRow[] {
  if (isFiltered({ ...filter, q: undefined, namespace: undefined, class: undefined })) return [];
  const words = wordsOf(filter);
  return rows.filter((row) =>
    row.state === "Locked" && row.namespace === (filter.namespace ?? row.namespace) &&
    row.class === (filter.class ?? row.class) && containsAll(row, words)
  ).sort((a, b) => compare(b.purgeAt ?? "", a.purgeAt ?? ""));
}

function wordsOf({ q = "" }: FleetFilter): string[] {
  return q.toLowerCase().split(/\s+/).filter((word) => word !== "");
}

function hasReason(row: FleetRow, reason: string): boolean {
  return [rowCondition(row), row.overQuota, row.notBackedUp].some((each) => each?.reason === reason);
}

function containsAll(row: Partial<FleetRow>, words: readonly string[]): boolean {
  const { namespace, name, engine, version, endpoint = "", providerId = "", uid } = row;
  const message = `${row.message ?? ""}\n${row.synced?.message ?? ""}`;
  const text = `${namespace}/${name}\n${engine} ${version}\n${message}\n${endpoint}\n${providerId}\n${uid}`
    .toLowerCase();
  return words.every((word) => text.includes(word));
}
