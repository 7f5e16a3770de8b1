/**
 * Sorts and counts the rows of all resources. With many resources, requests share the result, so that this
 * work does not grow with the number of open pages.
 *
 * @module
 */
import { needsUserAction } from "../../../resource/conditions/attention.ts";
import type { Clock } from "../../../util/clock.ts";
import { backupStanding, compare, type FleetRow, isDown, rowCondition } from "../../model/fleet.ts";
import { conditionHealth, HEALTH, type Health, healthOf, isProblem } from "../../model/health.ts";
import type { Excerpt, FleetCounts, ProblemGroup, ResourceProblem } from "../../model/responses.ts";
import type { FleetView } from "./view.ts";

/** Maximum number of items in an {@linkcode Excerpt}. */
export const EXCERPT_SIZE = 25;
/** Maximum number of keys in one of the {@linkcode FleetCounts}. The most frequent are kept. */
export const MAX_COUNTED_KEYS = 1_000;
/** How long a snapshot is reused for each full thousand of its rows, in milliseconds. */
export const REUSE_MS_PER_THOUSAND = 200;

/** All resources at one point in time. */
export interface FleetSnapshot {
  /** Sorted by namespace and name. */
  readonly rows: readonly FleetRow[];
  readonly counts: FleetCounts;
  readonly problems: readonly ProblemGroup[];
}

/** Returns a function that returns a recent snapshot of `view`. */
export function recentSnapshots(view: Pick<FleetView, "rows">, clock: Clock): () => FleetSnapshot {
  let last: FleetSnapshot | undefined;
  let expiresAt = 0;
  return () => {
    if (last !== undefined && clock.monotonic() < expiresAt) return last;
    last = takeSnapshot(view.rows());
    expiresAt = clock.monotonic() + Math.floor(last.rows.length / 1_000) * REUSE_MS_PER_THOUSAND;
    return last;
  };
}

/** Returns the start of a list, and its length. */
export function excerptOf<T>(all: readonly T[]): Excerpt<T> {
  return { total: all.length, items: all.slice(0, EXCERPT_SIZE) };
}

function takeSnapshot(unsorted: Iterable<FleetRow>): FleetSnapshot {
  const rows = [...unsorted].sort((a, b) => compare(a.namespace, b.namespace) || compare(a.name, b.name));
  const reasonOf = (row: FleetRow) => rowCondition(row).reason;
  const counts = {
    total: rows.length,
    health: countBy(rows, (row) => healthOf(row).key),
    down: countBy(rows.filter(isDown), (row) => row.state),
    states: countBy(rows, (row) => row.state),
    namespaces: countBy(rows, (row) => row.namespace),
    reasons: countBy(rows, reasonOf),
    backups: countBy(rows, backupStanding),
    classes: countBy(rows, (row) => row.className ?? ""),
    attention: countBy(rows.filter((row) => row.attention), reasonOf),
  };
  const groups = Map.groupBy(problemsOf(rows), ({ level, reason }) => `${level.rank} ${reason}`);
  const problems = [...groups.values()].map((group) => {
    const { level, reason } = group[0]!;
    return { level, reason, ...excerptOf(group.map(({ problem }) => problem)) };
  });
  return { rows, counts, problems };
}

function countBy(rows: readonly FleetRow[], key: (row: FleetRow) => string): Record<string, number> {
  const counts = [...Map.groupBy(rows, key)].map(([name, { length }]) => [name, length] as const);
  return Object.fromEntries(counts.sort(([, m], [, n]) => n - m).slice(0, MAX_COUNTED_KEYS));
}

/** Yields every problem. A resource has one for each failing condition, and another if it has lost data. */
function* problemsOf(
  rows: readonly FleetRow[],
): Iterable<{ level: Health; reason: string; problem: ResourceProblem }> {
  for (const row of rows) {
    const { namespace, name, overQuota, notBackedUp, replaced } = row;
    const level = conditionHealth(row);
    if (!isProblem(level) && !replaced) continue;
    const shown = rowCondition(row);
    if (isProblem(level)) {
      yield { level, reason: shown.reason, problem: { namespace, name, message: shown.message } };
    }
    for (const { reason, message } of [overQuota, notBackedUp].filter((each) => each !== undefined)) {
      if (reason === shown.reason || !needsUserAction(reason)) continue;
      yield { level: HEALTH.warning, reason, problem: { namespace, name, message } };
    }
    if (replaced) {
      yield {
        level: HEALTH.replaced,
        reason: "Data lost",
        problem: { namespace, name, replacedAt: replaced.at },
      };
    }
  }
}
