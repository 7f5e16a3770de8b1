/**
 * Determines which database users must be disabled.
 *
 * The provider reports the enabled users and the Secret names the one in use, so no other state is needed.
 *
 * @module
 */
import type { Login } from "../../providers/provider.ts";
import type { Context } from "../context.ts";
import { overlapEnd } from "../model/rotation.ts";
import { loginOf } from "../model/secret_kind.ts";
import { isObserveOnly } from "../model/spec.ts";
import { appliedRevision, intactSecret, needsSecret, ownedDatabase } from "./connection_secret.ts";
import { fromWallTime, updateSettlesAt } from "./deadlines.ts";
import { presentDatabase } from "./observation.ts";

/**
 * Returns the database users that are still enabled although the Secret no longer names them. Considers only
 * the two users that belong to this kind of Secret (read-write or read-only).
 */
export function unusedLogins(ctx: Context): readonly Login[] {
  const { kind } = ctx.secret;
  const published = needsSecret(ctx) ? loginOf(kind, intactSecret(ctx)?.alternate) : undefined;
  const enabled = presentDatabase(ctx)?.access?.logins?.enabled ?? [];
  return enabled.filter((login) => login !== published && kind.logins.includes(login));
}

/** Returns when to disable the database users that the Secret no longer names, ignoring backoff. */
export function disableDueAt(ctx: Context): number {
  if (unusedLogins(ctx).length === 0 || isObserveOnly(ctx.object)) return Infinity;
  const database = ownedDatabase(ctx);
  if (database?.state !== "Available") return Infinity;
  // If no Secret is needed, disable only read-only users. Clients of an adopted database may still depend on
  // its read-write user.
  if (!needsSecret(ctx)) return ctx.secret.kind.readOnly ? updateSettlesAt(ctx) : Infinity;
  // Keep the previous database user enabled until the published credentials are known to work.
  const secret = intactSecret(ctx);
  if (secret?.providerId !== database.id || secret.pending !== undefined) return Infinity;
  if (secret.revision !== appliedRevision(ctx)) return Infinity;
  return Math.max(updateSettlesAt(ctx), fromWallTime(ctx, overlapEnd(ctx.object, secret)));
}
