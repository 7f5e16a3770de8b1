/**
 * Detects that the password in a connection Secret no longer works, for example because a user changed it in
 * the database, or the server failed over to a replica that still has the previous password.
 *
 * @module
 */
import { type Context, forSecret } from "../../statechart/context.ts";
import { isTerminating } from "../../statechart/model/resource.ts";
import { loginOf, type SecretKind } from "../../statechart/model/secret_kind.ts";
import {
  appliedRevision,
  intactSecret,
  isSecretInSync,
  needsSecret,
  ownedDatabase,
} from "../../statechart/queries/connection_secret.ts";
import { suspensionOf } from "../../statechart/queries/suspension.ts";
import { type OperationRun, precondition } from "../env.ts";
import { emit } from "../status/events.ts";
import { readPassword } from "./password.ts";

/**
 * Returns whether the password in a connection Secret should work now, with no password change in progress.
 */
export function isLoginCheckable(context: Context, kind: SecretKind): boolean {
  const ctx = forSecret(context, kind);
  const secret = intactSecret(ctx);
  return secret !== undefined && secret.pending === undefined && secret.revision === appliedRevision(ctx) &&
    needsSecret(ctx) === true && isSecretInSync(ctx) && ownedDatabase(ctx)?.state === "Available" &&
    ctx.cache.error === undefined && !isTerminating(ctx.object) && suspensionOf(ctx) === undefined;
}

/**
 * Logs in to the database with the password in a connection Secret. If the server refuses the password, marks
 * it as not applied and returns false. The statechart then sets the password again.
 */
export async function checkLogin(run: Omit<OperationRun, "report">, kind: SecretKind): Promise<boolean> {
  const { env, stores, signal } = run;
  const { password, revision, alternate } = await readPassword(run, kind);
  const requireUnchanged = () => {
    const ctx = forSecret(stores.context(), kind);
    precondition(isLoginCheckable(ctx, kind) && intactSecret(ctx)?.revision === revision);
    return ctx;
  };
  const database = ownedDatabase(requireUnchanged())!;
  const refusal = await env.client.tryLogin(database, loginOf(kind, alternate), password, "poll", signal);
  if (refusal === undefined) return true;
  const ctx = requireUnchanged();
  ctx.secret.refuse();
  emit(env, ctx.object, {
    type: "Warning",
    reason: "LoginRefused",
    action: "Bind",
    note: `The server refused the credentials in Secret "${
      intactSecret(ctx)?.name
    }" (${refusal}). Setting the password again.`,
  });
  return false;
}
