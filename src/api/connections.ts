/**
 * The connection limits of a database's users. They are set on each login, because MySQL has no limit for a database,
 * and on PostgreSQL the owner can lift it.
 *
 * @module
 */

/** An additional user, and the limit that it asks for. */
export interface UserLimit {
  readonly name: string;
  readonly connectionLimit?: number | undefined;
}

/** The limit of each user of a database, and the additional users that ask for their own. */
export interface ConnectionLimits {
  readonly limit?: number | undefined;
  readonly users: readonly UserLimit[];
}

/** The fields of a spec or request that decide the limits. */
interface LimitFields {
  readonly settings?: Readonly<Record<string, string>> | undefined;
  readonly users?: readonly UserLimit[] | undefined;
}

/** Returns the limits that a spec or request asks for. */
export function limitsOf({ settings, users = [] }: LimitFields, classLimit?: number): ConnectionLimits {
  const chosen = settings?.["connectionLimit"];
  return {
    limit: chosen === undefined ? classLimit : Number(chosen),
    users: users.filter(({ connectionLimit }) => connectionLimit !== undefined)
      .map(({ name, connectionLimit }) => ({ name, connectionLimit }))
      .toSorted((a, b) => a.name < b.name ? -1 : 1),
  };
}

/** Returns whether any user has a limit. */
export function isLimited({ limit, users }: ConnectionLimits): boolean {
  return limit !== undefined || users.length > 0;
}

/** Returns the limit of an additional `user`, or else of the main user. Returns `undefined` if it has none. */
export function limitOfUser({ limit, users }: ConnectionLimits, user?: string): number | undefined {
  const own = users.find(({ name }) => name === user)?.connectionLimit;
  return own === undefined ? limit : Math.min(own, limit ?? own);
}

/** Formats the limits, for example `20 (reports 2)`. */
export function formatLimits(limits: ConnectionLimits): string {
  const limit = `${limits.limit ?? "unset"}`;
  const users = limits.users.map(({ name }) => `${name} ${limitOfUser(limits, name)}`);
  return users.length === 0 ? limit : `${limit} (${users.join(", ")})`;
}
