/**
 * Applies the class's `allowed.maxUsers`. Only the provider says which users a database already has, because a tenant
 * can write Secrets, and a status can be lost or forged.
 *
 * @module
 */
import { MAX_USERS } from "../../api/users.ts";
import type { UsersRequest } from "../../providers/provider.ts";
import type { Context } from "../context.ts";
import { grantedAccess, usersOf } from "../model/users.ts";
import { presentDatabase } from "./observation.ts";

/** Returns how many additional users the class allows. */
export function maxUsers({ view }: Context): number {
  return view.class.allowed?.maxUsers ?? MAX_USERS;
}

/** Returns the names in `spec.users` beyond the maximum. Existing users count first, and are never refused. */
export function refusedUsers(ctx: Context): string[] {
  const known = presentDatabase(ctx)?.configuration?.knownUsers;
  if (known === undefined) return [];
  const wanted = usersOf(ctx.object).map(({ name }) => name);
  const added = wanted.filter((name) => !known.includes(name));
  const existing = wanted.length - added.length;
  return added.slice(Math.max(0, maxUsers(ctx) - existing));
}

/** Returns whether the user in `ctx.secret` may get a Secret and a password now. */
export function isUserAllowed(ctx: Context): boolean {
  const { object, secret: { user } } = ctx;
  if (user === undefined) return true;
  const refused = refusedUsers(ctx);
  if (refused.includes(user)) return false;

  // A login is revoked if its user has left the spec or has another access. It counts until its sessions have ended, or
  // a tenant could gain connections by delaying that end. A user that already has its login does not wait.
  const revoked = new Set<string>();
  for (const login of presentDatabase(ctx)?.access?.logins ?? []) {
    if (login.access !== grantedAccess(object, login.user)) revoked.add(`${login.user}/${login.access}`);
    else if (login.user === user) return true;
  }
  // The first test is for a lowered limit, which the existing users alone can exceed.
  return revoked.size === 0 || usersOf(object).length - refused.length + revoked.size <= maxUsers(ctx);
}

/** Returns the users to record with a change of logins: the known users that are still in the spec, and `added`. */
export function usersToRecord(ctx: Context, added?: string): UsersRequest {
  const known = presentDatabase(ctx)?.configuration?.knownUsers;
  if (known === undefined) return {};
  const wanted = usersOf(ctx.object).map(({ name }) => name);
  return { knownUsers: wanted.filter((name) => name === added || known.includes(name)) };
}
