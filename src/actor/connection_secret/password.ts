/**
 * Applies the connection Secret's password to the database.
 *
 * The password is held in memory only during this operation. The actor keeps just its revision, a random ID.
 *
 * @module
 */
import type { ExternalDatabase } from "../../api/schema.ts";
import type { Context } from "../../statechart/context.ts";
import { quote } from "../../statechart/model/drift.ts";
import { isManaged, secretName } from "../../statechart/model/spec.ts";
import {
  intactSecret,
  isSecretInSync,
  restartWindowMs,
  takesPassword,
} from "../../statechart/queries/connection_secret.ts";
import { type OperationEnv, type OperationRun, precondition } from "../env.ts";
import { guardedMutation } from "../guarded_mutation.ts";
import { emit } from "../status/events.ts";
import { SecretClient } from "./client.ts";
import { credentialsOf, ownerUid, type Password, summarizeSecret } from "./secret.ts";

/**
 * Reads the newest password from the connection Secret, bypassing the cache. Cancels the operation if there
 * is none.
 */
export async function readPassword(
  { env, stores, ctx: { object }, signal }: OperationRun,
): Promise<Password> {
  const sentAt = env.clock.monotonic();
  const found = await new SecretClient(env, object.metadata.namespace, signal).get(secretName(object) ?? "");
  const secret = found && ownerUid(found) === object.metadata.uid ? found : undefined;
  stores.secret.put(secret ? summarizeSecret(secret) : { kind: "absent" }, sentAt);
  precondition(secret);
  const { published, pending = published } = credentialsOf(secret);
  precondition(pending);
  return pending;
}

/** Sends the Secret's password to the recorded database. The operation is idempotent. */
export function setPassword(run: OperationRun): Promise<void> {
  const { env, stores } = run;
  const isWanted = (ctx: Context) => isManaged(ctx.object) && takesPassword(ctx);
  return guardedMutation(run, { priority: "urgent", isWanted }, async (mutation) => {
    const { id, state, unknownState } = await mutation.readOwned();
    precondition(state === "Available" && !unknownState);
    const { password, revision } = await readPassword(run);
    // An outdated Secret may describe another database, so it must be updated first.
    const ctx = stores.context();
    precondition(isSecretInSync(ctx));
    const rotates = intactSecret(ctx)?.pending === revision;
    const updated = await mutation.update(id, { password });
    stores.secret.accept({
      id,
      revision,
      provisional: restartWindowMs(ctx) > 0,
      pendingSince: updated.state === "Available" ? undefined : env.clock.monotonic(),
    });
    if (rotates) emitPasswordRotated(env, ctx.object, id, revision);
  });
}

/** Emits an Event for a rotated password, but not for the initial one. */
function emitPasswordRotated(
  env: OperationEnv,
  object: ExternalDatabase,
  id: string,
  revision: string,
): void {
  const before = object.status?.binding;
  if (before?.id !== id || before.revision === revision) return;
  emit(env, object, {
    type: "Normal",
    reason: "PasswordRotated",
    action: "Bind",
    note: `Rotated the password of database ${quote(id)} for connection Secret ${quote(before.name)}.`,
  });
}
