/**
 * Archives, keeps or deletes the credentials that a resource no longer uses.
 *
 * A Secret can hold the only password of a database that outlives its resource, or that the resource switches away
 * from. Such a Secret is kept, or is copied before it is overwritten.
 *
 * @module
 */
import { hasHadId } from "../../api/provider_id.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import type { StoredSecret } from "../../kube/secrets_port.ts";
import { hasFormerId } from "../../providers/database.ts";
import type { Context } from "../../resource/context.ts";
import { bindingOf, pendingSecretName, secretName, usersOf } from "../../resource/model/users.ts";
import { needsSecret, watchedSecrets } from "../../resource/queries/connection_secret.ts";
import { presentDatabase } from "../../resource/queries/observation.ts";
import { OperationError } from "../../resource/stores/backoff.ts";
import { equal } from "../../util/equal.ts";
import { quote } from "../../util/text.ts";
import type { OperationEnv } from "../env.ts";
import { emit, isDeletion, type ReleaseCause } from "../status/events.ts";
import { SecretClient } from "./client.ts";
import { archiveOf, credentialsOf, isPending, markOwner, ownerUid } from "./secret.ts";

/**
 * Saves a backup copy of each of the resource's connection Secrets. Calling it again makes no second copy.
 */
export async function archiveCredentials(
  env: OperationEnv,
  object: ExternalDatabase,
  signal: AbortSignal,
): Promise<void> {
  if (!hasBinding(object)) return;
  const client = new SecretClient(env, object.metadata.namespace, signal);
  for (const secret of await ownSecrets(env, client, object)) await archive(env, client, object, secret);
}

/** Archives a connection Secret: copies it to a backup Secret that the operator never changes or deletes. */
export async function archive(
  env: OperationEnv,
  client: SecretClient,
  object: ExternalDatabase,
  secret: StoredSecret,
): Promise<void> {
  const backup = archiveOf(secret);
  const name = quote(backup.metadata.name);
  const existing = await client.get(backup.metadata.name);
  if (existing !== undefined) {
    if (equal(existing.data ?? {}, backup.data)) return;
    throw new OperationError(
      "taken",
      `Cannot archive credentials because the backup Secret ${name} already exists with different contents. Copy that Secret to another name if you need it, then delete it`,
    );
  }
  await client.create(backup);
  emit(env, object, {
    type: "Normal",
    reason: "SecretWritten",
    action: "Archive",
    note: `Saved the previous credentials in Secret ${name}.`,
  });
}

/** Deletes a Secret that the resource no longer uses. */
export async function removeSecret(
  env: OperationEnv,
  client: SecretClient,
  object: ExternalDatabase,
  secret: StoredSecret,
): Promise<void> {
  await client.delete(secret);
  emit(env, object, {
    type: "Normal",
    reason: "SecretRemoved",
    action: "Bind",
    note: `Deleted connection Secret ${quote(secret.metadata.name)} because the resource no longer uses it.`,
  });
}

function hasBinding({ status }: ExternalDatabase): boolean {
  return status?.binding !== undefined || status?.userBindings !== undefined;
}

/** Returns the main user and each user that the spec, the status or a Secret names. */
function knownUsers(env: OperationEnv, object: ExternalDatabase): (string | undefined)[] {
  return [
    undefined,
    ...usersOf(object).map(({ name }) => name),
    ...object.status?.userBindings?.map(({ user }) => user) ?? [],
    ...env.view(object.metadata.uid).secrets?.map((s) => s.kind === "ours" ? s.user : undefined) ?? [],
  ];
}

/**
 * Reads the Secrets of these users that belong to the resource, including those with a pending password.
 * Omits the Secrets named in `skip`.
 */
export async function ownSecrets(
  env: OperationEnv,
  client: SecretClient,
  object: ExternalDatabase,
  users = knownUsers(env, object),
  skip: readonly string[] = [],
): Promise<StoredSecret[]> {
  const { uid } = object.metadata;
  const names = [...new Set(users)].flatMap((user) => [
    pendingSecretName(object, user),
    bindingOf(object, user)?.name,
    secretName(object, user),
    ...watchedSecrets(env.view(uid), user).map(({ name }) => name),
  ]);
  const wanted = [...new Set(names)].flatMap((name) => name === undefined || skip.includes(name) ? [] : name);
  const found = await Promise.all(wanted.map((name) => client.get(name)));
  return found.filter((secret) => secret !== undefined)
    .filter((secret) => ownerUid(secret) === uid && users.includes(credentialsOf(secret).user));
}

/** Deletes the resource's Secrets if its database was deleted, locked or never created, and otherwise keeps them. */
export async function releaseSecrets(
  env: OperationEnv,
  ctx: Context,
  cause: ReleaseCause | undefined,
  signal: AbortSignal,
): Promise<void> {
  const { object } = ctx;
  const { namespace, name, uid } = object.metadata;
  const view = env.view(uid);
  const mayHaveSecret = hasBinding(object) || needsSecret(ctx) ||
    view.secrets?.length;
  if (!mayHaveSecret) return;

  const client = new SecretClient(env, namespace, signal);
  const id = object.status?.providerId;
  try {
    const secrets = await ownSecrets(env, client, object);
    const published = secrets.filter((s) => !isPending(s)).map((s) => credentialsOf(s).password?.revision);
    for (const secret of secrets) {
      const { providerId: noted = id, password } = credentialsOf(secret);
      // Just after a move, the Secret still has the database's old ID.
      const isForDatabase = hasHadId({ providerId: id }, noted) || hasFormerId(presentDatabase(ctx), noted);
      const providerId = isForDatabase ? id : noted;
      // Keep a pending password with a database that is kept, because it may be the one that works.
      const obsolete = isPending(secret)
        ? isDeletion(cause) || published.includes(password?.revision)
        : isDeletion(cause) && providerId === id;
      if (obsolete) await client.delete(secret);
      else await client.patch(secret, markOwner(secret, object, { ...credentialsOf(secret), providerId }));
    }
  } catch (error) {
    // Give up on a 403. A namespace that is being deleted may have lost the operator's RoleBinding, and
    // retrying would block the namespace's deletion forever.
    if (!(error instanceof OperationError) || error.code !== "forbidden") throw error;
    const fields = { namespace, name, error: error.message };
    env.log.log("warn", "Cannot clean up the connection Secret", { code: "SecretCleanupFailed", ...fields });
  }
}
