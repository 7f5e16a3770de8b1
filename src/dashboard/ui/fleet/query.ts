/**
 * Filters and sorts the database list according to the URL's query string.
 *
 * @module
 */
import { isWithin } from "../../../statechart/path.ts";
import { compare, type FleetRow, hasReason, rowCondition } from "../../server/fleet.ts";
import { healthOf, isProblem } from "../health.ts";

/** The available sort orders. */
export const SORTS = ["attention", "name", "state", "next", "age"] as const;
/** A sort order. */
export type Sort = (typeof SORTS)[number];

/** The user's filters. An unset field matches every row. */
export interface FleetFilter {
  readonly q?: string | undefined;
  readonly namespace?: string | undefined;
  readonly state?: string | undefined;
  /** The full path of a state, such as `Available.inSync`. */
  readonly detail?: string | undefined;
  readonly reason?: string | undefined;
  /** The class name. `""` matches resources without a class. */
  readonly class?: string | undefined;
  readonly attention?: boolean | undefined;
  readonly sort?: Sort | undefined;
}

const TEXT_FILTERS = ["q", "namespace", "state", "detail", "reason"] as const;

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
  if (sort !== undefined && sort !== "attention") filter.sort = sort;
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

/** Returns the reason that the dashboard shows for a row. */
export function displayedReason(row: FleetRow): string {
  return rowCondition(row).reason;
}

/** Whether any filter other than the sort order is set. */
export function isFiltered(filter: FleetFilter): boolean {
  return formatFilter({ ...filter, sort: undefined }) !== "";
}

/** Returns the rows sorted by namespace and name. */
export function byName(rows: readonly FleetRow[]): FleetRow[] {
  return rows.toSorted((a, b) => compare(a.namespace, b.namespace) || compare(a.name, b.name));
}

/** Returns the matching rows in the requested order. `rows` must already be sorted by name. */
export function selectRows(rows: readonly FleetRow[], filter: FleetFilter): FleetRow[] {
  const words = (filter.q ?? "").toLowerCase().split(/\s+/).filter((word) => word !== "");
  const selected = rows.filter((row) =>
    (filter.namespace === undefined || row.namespace === filter.namespace) &&
    (filter.state === undefined || row.state === filter.state) &&
    (filter.detail === undefined || isWithin(row.detail ?? "", filter.detail)) &&
    (filter.reason === undefined || hasReason(row, filter.reason)) &&
    (filter.class === undefined || (row.className ?? "") === filter.class) &&
    (!filter.attention || isProblem(healthOf(row))) &&
    words.every((word) => matches(row, word))
  );
  switch (filter.sort ?? "attention") {
    case "attention":
      return selected.sort((a, b) => healthOf(a).rank - healthOf(b).rank);
    case "name":
      return selected;
    case "state":
      return selected.sort((a, b) => compare(a.state, b.state));
    case "next":
      // UTC timestamps sort correctly as strings. "~" puts rows without a timestamp last.
      return selected.sort((a, b) => compare(a.nextTryAt ?? "~", b.nextTryAt ?? "~"));
    case "age":
      return selected.sort((a, b) => compare(b.createdAt ?? "", a.createdAt ?? ""));
  }
}

function matches(row: FleetRow, word: string): boolean {
  const { namespace, name, engine, version, endpoint = "", providerId = "", uid } = row;
  const message = `${row.message}\n${row.synced?.message ?? ""}`;
  return `${namespace}/${name}\n${engine} ${version}\n${message}\n${endpoint}\n${providerId}\n${uid}`
    .toLowerCase()
    .includes(word);
}

/** Counts rows by `key`, most frequent first. */
export function countBy(
  rows: readonly FleetRow[],
  key: (row: FleetRow) => string,
): readonly (readonly [string, number])[] {
  const counts = new Map<string, number>();
  for (const row of rows) counts.set(key(row), (counts.get(key(row)) ?? 0) + 1);
  return [...counts].sort(([a, m], [b, n]) => n - m || compare(a, b));
}
