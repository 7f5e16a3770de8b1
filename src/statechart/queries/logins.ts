/**
 * Determines which logins of a database must be disabled.
 *
 * The provider reports the enabled logins and the Secret names the one in use, so no other state is needed.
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

/** Returns the Secret's logins that are enabled but not published. */
export function unusedLogins(ctx: Context): readonly Login[] {
  const { kind } = ctx.secret;
  const published = needsSecret(ctx) ? loginOf(kind, intactSecret(ctx)?.alternate) : undefined;
  const enabled = presentDatabase(ctx)?.access?.logins?.enabled ?? [];
  return enabled.filter((login) => login !== published && kind.logins.includes(login));
}

/** Returns when the unused logins must be disabled, ignoring backoff. */
export function disableDueAt(ctx: Context): number {
  if (unusedLogins(ctx).length === 0 || isObserveOnly(ctx.object)) return Infinity;
  const database = ownedDatabase(ctx);
  if (database?.state !== "Available") return Infinity;
  // Clients of an adopted database can depend on a read-write login for which this resource has no Secret.
  if (!needsSecret(ctx)) return ctx.secret.kind.readOnly ? updateSettlesAt(ctx) : Infinity;
  // Keep the other login until the published one is known to work.
  const secret = intactSecret(ctx);
  if (secret?.providerId !== database.id || secret.pending !== undefined) return Infinity;
  if (secret.revision !== appliedRevision(ctx)) return Infinity;
  return Math.max(updateSettlesAt(ctx), fromWallTime(ctx, overlapEnd(ctx.object, secret)));
}
