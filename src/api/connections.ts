/**
 * Divides a database's connection limit among its users. Database servers enforce only the limit of a login, because
 * MySQL has none for a database, and on PostgreSQL the owner can lift it.
 *
 * @module
 */
import type { Access } from "./users.ts";

/** An additional user, and the share that it asks for. */
export interface ShareRequest {
  readonly name: string;
  /** Decides the share of a user that has no `connectionLimit`. @default "ReadOnly" */
  readonly access?: Access | undefined;
  readonly connectionLimit?: number | undefined;
}

/** A database's connection limit, and the additional users that share it with the main user. */
export interface ConnectionBudget {
  readonly limit?: number | undefined;
  readonly users: readonly ShareRequest[];
}

/** The fields of a spec or request that decide a budget. */
export interface BudgetRequest {
  readonly settings?: Readonly<Record<string, string>> | undefined;
  readonly users?: readonly ShareRequest[] | undefined;
}

/** Returns only the fields of a user that decide its share. */
export function shareRequestOf(user: ShareRequest): ShareRequest {
  const { name, access, connectionLimit } = user;
  if (connectionLimit !== undefined) return { name, connectionLimit };
  return sharesEqually(user) ? { name, access } : { name };
}

/** Returns whether a user shares with the main user what the others leave. Applications log in as such users. */
function sharesEqually({ access = "ReadOnly", connectionLimit }: ShareRequest): boolean {
  return connectionLimit === undefined && access !== "ReadOnly";
}

/** Returns the budget that is asked for. Without a limit, it lists only the users that have their own. */
export function budgetOf({ settings, users = [] }: BudgetRequest, classLimit?: number): ConnectionBudget {
  const chosen = settings?.["connectionLimit"];
  const limit = chosen === undefined ? classLimit : Number(chosen);
  return {
    limit,
    users: users.filter(({ connectionLimit }) => limit !== undefined || connectionLimit !== undefined)
      .map(shareRequestOf)
      .toSorted((a, b) => a.name < b.name ? -1 : 1),
  };
}

/** Returns whether a budget limits any user. */
export function isLimited({ limit, users }: ConnectionBudget): boolean {
  return limit !== undefined || users.length > 0;
}

/** Returns the share that a user asks for: its own limit, a tenth if it only reads, or else the minimum of 1. */
export function askedShare(user: ShareRequest, limit: number): number {
  return sharesEqually(user) ? 1 : user.connectionLimit ?? Math.max(1, Math.floor(limit / 10));
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}

/** Returns the cause and the fix if the additional users leave no connection for the main user. */
export function sharesProblem({ limit, users }: ConnectionBudget): string | undefined {
  if (limit === undefined) return undefined;
  const asked = sum(users.map((user) => askedShare(user, limit)));
  if (asked < limit) return undefined;
  return `The shares of spec.users add up to at least ${asked}, which leaves the main user nothing of the ` +
    `database's connectionLimit of ${limit}. Lower spec.users[].connectionLimit, or remove a user.`;
}

/**
 * Returns the shares of the `users` that do not share equally, while `equals` users do, including the main user.
 * Shares that do not fit are scaled down to at most half of the limit, so that the latter are not starved.
 */
function fixedShares(users: readonly ShareRequest[], equals: number, limit: number): number[] {
  const asked = users.map((user) => askedShare(user, limit));
  if (sum(asked) + equals <= limit) return asked;
  const spare = Math.min(Math.floor(limit / 2), limit - equals) - users.length;
  if (spare <= 0) return asked.map(() => 1);
  return asked.map((share) => 1 + Math.floor(spare * (share - 1) / (sum(asked) - users.length)));
}

/**
 * Returns the share of an additional `user`, or else of the main user, which also gets what rounding leaves.
 * Returns `undefined` if it has no limit. No share is 0, which MySQL takes as unlimited.
 */
export function shareOf({ limit, users }: ConnectionBudget, user?: string): number | undefined {
  const isUser = ({ name }: ShareRequest) => name === user;
  if (limit === undefined) return users.find(isUser)?.connectionLimit;
  const writers = users.filter(sharesEqually);
  const others = users.filter((each) => !sharesEqually(each));
  const fixed = fixedShares(others, writers.length + 1, limit);
  const rest = limit - sum(fixed);
  const each = Math.max(1, Math.floor(rest / (writers.length + 1)));
  if (user === undefined) return Math.max(1, rest - each * writers.length);
  return writers.some(isUser) ? each : fixed[others.findIndex(isUser)] ?? 1;
}

/** Formats a budget, for example `20 (main user 18, reports 2)`. */
export function formatBudget(budget: ConnectionBudget): string {
  const limit = `${budget.limit ?? "unset"}`;
  if (budget.users.length === 0) return limit;
  const users = budget.users.map(({ name }) => `${name} ${shareOf(budget, name)}`);
  return `${limit} (main user ${shareOf(budget) ?? "unlimited"}, ${users.join(", ")})`;
}
