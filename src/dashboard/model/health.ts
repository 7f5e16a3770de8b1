/**
 * Rates the health of a database, so that every view ranks and names it alike.
 *
 * @module
 */
import { needsUserAction } from "../../resource/conditions/attention.ts";
import { type FleetRow, isDown } from "./fleet.ts";

/** The levels of health, worst first. `tone` is a CSS class. */
export const HEALTH = {
  down: { key: "down", rank: 0, label: "Unavailable", tone: "danger" },
  unchecked: { key: "unchecked", rank: 1, label: "Cannot be checked", tone: "danger" },
  replaced: { key: "replaced", rank: 2, label: "Replaced", tone: "danger" },
  blocked: { key: "blocked", rank: 3, label: "Stalled", tone: "warning" },
  warning: { key: "warning", rank: 4, label: "Warning", tone: "warning" },
  waiting: { key: "waiting", rank: 5, label: "In progress", tone: "neutral" },
  ready: { key: "ready", rank: 6, label: "Ready", tone: "success" },
} as const;

/** One of {@linkcode HEALTH}. */
export type Health = (typeof HEALTH)[keyof typeof HEALTH];

/** Rates a row by its conditions alone. */
export function conditionHealth(row: FleetRow): Health {
  if (isDown(row)) return row.ready === "False" ? HEALTH.down : HEALTH.unchecked;
  if (row.ready === "True") return row.attention ? HEALTH.warning : HEALTH.ready;
  return row.attention ? HEALTH.blocked : HEALTH.waiting;
}

/** Rates a row by its conditions, or by the loss of an earlier database if that is worse. */
export function healthOf(row: FleetRow): Health {
  return row.replaced && !isDown(row) ? HEALTH.replaced : conditionHealth(row);
}

/** Returns what stops a resource whose state would otherwise suggest progress. */
export function standstillOf(row: FleetRow): "Paused" | "Suspended" | "Stalled" | undefined {
  if (row.state === "Available" || (row.state === "Drifted" && row.synced?.reason !== "UpdateFailed")) {
    return undefined;
  }
  if (row.synced?.reason === "Paused") return "Paused";
  if (!row.attention || !needsUserAction(row.synced?.reason ?? row.reason)) return undefined;
  return row.detail?.startsWith(`${row.state}.suspended`) ? "Suspended" : "Stalled";
}

/** Whether a person should look at a database with this health. */
export function isProblem({ rank }: Health): boolean {
  return rank <= HEALTH.warning.rank;
}
