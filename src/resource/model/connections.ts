/**
 * Decides which connection limits an existing database should have.
 *
 * @module
 */
import { type ConnectionLimits, isLimited, limitOfUser, limitsOf } from "../../api/connections.ts";
import type { ExternalDatabaseSpec, ExternalDatabaseStatus } from "../../api/schema.ts";
import { MAX_USERS } from "../../api/users.ts";
import type { Database } from "../../providers/provider.ts";

/** Returns the limits to apply, or `undefined` if the operator sets none on this database. */
export function desiredLimits(
  { parameters: settings, users, managementPolicy }: Partial<ExternalDatabaseSpec>,
  { configuration }: Pick<Database, "configuration">,
): ConnectionLimits | undefined {
  // The provider has no connection limits, or the operator may not change the database.
  if (configuration?.connections === undefined || managementPolicy === "ObserveOnly") return undefined;
  return limitsOf({ settings, users }, configuration.connections.classLimit);
}

/** Returns the value of `status.observed.connections`. */
export function connectionsStatus(
  { configuration }: Database,
): NonNullable<ExternalDatabaseStatus["observed"]>["connections"] {
  const { connections, knownUsers = [] } = configuration ?? {};
  const limits = connections?.applied;
  if (limits === undefined || !isLimited(limits)) return undefined;

  // The status schema limits the number of users.
  const users = knownUsers.map((name) => [name, limitOfUser(limits, name)])
    .filter(([, limit]) => limit !== undefined)
    .slice(0, MAX_USERS);
  return {
    ...(limits.limit !== undefined && { limit: limits.limit, main: limits.limit }),
    ...(users.length > 0 && { users: Object.fromEntries(users) }),
  };
}
