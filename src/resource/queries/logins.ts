/**
 * Determines which logins must be disabled, and what removed users have left behind.
 *
 * The provider reports the enabled logins, and the spec and Secrets name those in use, so no other state is
 * needed.
 *
 * A user can have two logins. A rotation with `rotation.overlap` switches the Secret to the other login, and the
 * previous login keeps working until the overlap ends. Disabling it earlier could lock out running applications.
 *
 * @module
 */
import type { EnabledLogin } from "../../providers/provider.ts";
import { NEVER } from "../../util/clock.ts";
import type { Context } from "../context.ts";
import type { OwnSecret } from "../model/connection_secret.ts";
import { overlapEnd } from "../model/rotation.ts";
import { isManaged } from "../model/spec.ts";
import { grantedAccess } from "../model/users.ts";
import {
  appliedRevision,
  enabledLogin,
  needsSecret,
  ownedDatabase,
  publishedSecret,
} from "./connection_secret.ts";
import { fromWallTime, updateSettlesAt } from "./deadlines.ts";
import { presentDatabase } from "./observation.ts";

/** Returns the user's other login, if it is still enabled although the Secret no longer names it. */
export function previousLogin(ctx: Context): EnabledLogin | undefined {
  // Without a Secret, no login is unused: clients of an adopted database may depend on its main user.
  const secret = publishedSecret(ctx);
  return secret && needsSecret(ctx) ? enabledLogin(ctx, !secret.alternate) : undefined;
}

/** Returns when to disable the login that the Secret no longer names, ignoring backoff. */
export function disableDueAt(ctx: Context): number {
  if (previousLogin(ctx) === undefined) return NEVER;
  const database = ownedDatabase(ctx);
  if (database?.state !== "Available") return NEVER;
  // Keep the previous login enabled until the published credentials are known to work.
  const secret = publishedSecret(ctx);
  if (secret?.providerId !== database.id || secret.next !== undefined) return NEVER;
  if (secret.revision !== appliedRevision(ctx)) return NEVER;
  // A delayed request to set a password could enable the login again, so also wait until none can take effect.
  return Math.max(updateSettlesAt(ctx), fromWallTime(ctx, overlapEnd(ctx.object, secret)));
}

/** Returns the enabled logins whose user has left the spec, or has another access there. */
export function revokedLogins(ctx: Context): readonly EnabledLogin[] {
  const logins = presentDatabase(ctx)?.access?.logins ?? [];
  return logins.filter(({ user, access }) => access !== grantedAccess(ctx.object, user));
}

/** Returns the Secrets in the informer cache whose user has left the spec. */
export function revokedSecrets({ object, view, secret }: Context): readonly OwnSecret[] {
  return view.secrets?.filter((s): s is OwnSecret =>
    s.kind === "ours" && grantedAccess(object, s.user) === undefined && !secret.revoked.includes(s.uid)
  ) ?? [];
}

/** Returns when to revoke the users that were removed or given another access, ignoring backoff. */
export function revokeDueAt(ctx: Context): number {
  const { object, secret } = ctx;
  if (secret.user !== undefined) return NEVER; // The main user's machine does this for all users.
  const due = revokedLogins(ctx).length > 0 || revokedSecrets(ctx).length > 0 ||
    object.status?.userBindings?.some(({ user }) => grantedAccess(object, user) === undefined);
  return due && isManaged(object) && ownedDatabase(ctx)?.state === "Available" ? updateSettlesAt(ctx) : NEVER;
}
