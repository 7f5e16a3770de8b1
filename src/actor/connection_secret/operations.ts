/**
 * Operations that write the connection Secret and apply its password to the database.
 *
 * A password never leaves the operation that uses it. The actor stores only its revision.
 *
 * @module
 */
import { ANNOTATION } from "../../api/constants.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { type ConnectionDetails } from "../../statechart/model/connection_secret.ts";
import {
  ARCHIVED,
  type Credentials,
  credentialsOf,
  describeOwner,
  isForDatabase,
  newSecret,
  ownerOf,
  ownerUid,
  type Password,
  secretPatch,
  summarizeSecret,
} from "./secret.ts";
import { newPassword, newRevision } from "../../util/passwords.ts";
import type { JsonPatchOperation } from "../../kube/port.ts";
import type { StoredSecret } from "../../kube/secrets_port.ts";
import {
  appliedRevision,
  desiredDetails,
  intactSecret,
  isRotationDue,
  isSecretInSync,
  needsSecret,
  obsoleteSecrets,
  restartWindowMs,
  secretName,
} from "../../statechart/binding.ts";
import { quote } from "../../statechart/model/drift.ts";
import { ownership, specOf } from "../../statechart/facts.ts";
import type { Knowledge } from "../../statechart/knowledge.ts";
import type { OperationResult } from "../../statechart/operation_result.ts";
import { hasFinalizer } from "../../statechart/model/resource.ts";
import { learn } from "../../statechart/learn.ts";
import { OperationError } from "../../statechart/operation_error.ts";
import { emit } from "../operations/events.ts";
import { archive, ownSecrets } from "./archive.ts";
import { ignoreNotFound, SecretClient } from "./client.ts";
import { isUnchanged, liveRead, recheckResult } from "../operations/precondition_check.ts";
import {
  changeFailed,
  type OperationEnv,
  type OperationFunction,
  present,
  readById,
  readObject,
  stillWanted,
  SupersededError,
  withResource,
} from "../operations/env.ts";

/** Creates, updates or deletes the connection Secret to match the resource. */
export const bind: OperationFunction = async (env, { latest }, signal) => {
  // A lagging watch can hide a deletion, which must not cause a new password.
  const live = await readObject(env, latest().object, signal);
  if (live === undefined) return { gone: true };
  const k = latest();
  const { object } = k;
  if (!isHandled(k) || !isUnchanged(live, object)) return { object: live };
  const view = env.view(object.metadata.uid);
  const asked = needsSecret(k, view);
  const name = asked ? secretName(object) : undefined;
  if (asked !== false && name === undefined) return { object: live };
  const client = new SecretClient(env, object.metadata.namespace, signal);
  const context = { env, client, k, facts: desiredDetails(k, view), signal };
  const secretAt = env.clock.monotonic();
  return await withResource(live, async () => {
    const former = await ownSecrets(env, client, object, name);
    const secret = name === undefined ? undefined : await write(context, name, former[0]);
    for (const obsolete of former) await discard(context, obsolete, secret);
    return {
      object: live,
      secretsRemoved: obsoleteSecrets(k, view).map((s) => s.uid),
      secret: secret === undefined ? { kind: "unasked" } : summarizeSecret(secret),
      secretAt,
    };
  });
};

/** Returns whether the resource has the finalizer and is neither terminating nor paused. */
function isHandled({ object, gone }: Knowledge): boolean {
  return !gone && hasFinalizer(object) && object.metadata.deletionTimestamp === undefined &&
    specOf(object).paused !== true;
}

interface Context {
  readonly env: OperationEnv;
  readonly client: SecretClient;
  readonly k: Knowledge;
  readonly facts: ConnectionDetails;
  readonly signal: AbortSignal;
}

/** Writes the Secret `name`. `former` is the resource's Secret under a previous name. */
async function write(
  context: Context,
  name: string,
  former: StoredSecret | undefined,
): Promise<StoredSecret> {
  const { env, client, k: { object }, facts } = context;
  const existing = await client.get(name);
  if (existing !== undefined && !await mayUse(context, existing)) throw conflict(existing);
  // The resource's own Secret is more recent than a kept Secret.
  const sources = existing && isOwn(object, existing) ? [existing, former] : [former, existing];
  const source = sources.find((s) => s && isReusable(context, s)) ??
    await findKept(context);
  const credentials = advance(context, source === undefined ? {} : credentialsOf(source));
  const desired = newSecret(object, name, facts, credentials);
  if (existing !== undefined) {
    const operations = secretPatch(existing, object, facts, credentials);
    requireMutable(object, existing, operations);
    if (existing !== source && losesPassword(existing, credentials)) {
      await archive(env, client, object, existing);
    }
    if (existing === source || existing.type === desired.type) {
      return await client.patch(existing, operations);
    }
    await client.delete(existing); // The type of a Secret is immutable.
  }
  const created = await client.create(desired);
  emit(env, object, {
    type: "Normal",
    reason: "SecretWritten",
    action: "Bind",
    note: `Created connection Secret ${quote(name)}.`,
  });
  return created;
}

/** Returns whether a Secret belongs to this resource, or to a resource that no longer exists. */
async function mayUse(
  { env, k: { object }, facts, signal }: Context,
  secret: StoredSecret,
): Promise<boolean> {
  const { name, uid } = ownerOf(secret);
  if (uid === object.metadata.uid) return true;
  if (uid === ARCHIVED || !secret.type?.startsWith("servicebinding.io/")) return false;
  if (!name) {
    // A Secret from an earlier release has no marker, and a restore removes its owner reference.
    return !secret.metadata.ownerReferences?.length && credentialsOf(secret).published !== undefined &&
      isForDatabase(secret, object.status?.providerId, facts);
  }
  if (name === object.metadata.name) return true;
  // Any resource with that name counts, because a restored owner has a new UID.
  const key = { namespace: object.metadata.namespace, name };
  return await env.cluster.get(key, { signal }).catch(ignoreNotFound) === undefined;
}

/** Returns whether the Secret's passwords carry over. A replacement inherits them; another adopted database does not. */
function isReusable({ k: { object }, facts }: Context, secret: StoredSecret): boolean {
  const { providerId: id, adopted } = object.status ?? {};
  return isForDatabase(secret, id, facts) ||
    (isOwn(object, secret) && (!adopted || credentialsOf(secret).providerId === undefined));
}

/** Finds the credentials of a newly adopted database in a kept Secret with another name, or else in an archive. */
async function findKept({ client, k: { object: { status } } }: Context): Promise<StoredSecret | undefined> {
  if (!status?.adopted || status.binding?.id === status.providerId) return undefined;
  const kept = (await client.list()).filter((s) => credentialsOf(s).providerId === status.providerId);
  // Of several archives, any could hold a password that was rotated because it leaked.
  return kept.find((s) => ownerUid(s) !== ARCHIVED) ?? (kept.length === 1 ? kept[0] : undefined);
}

/** Publishes a pending password that the provider has applied, and generates a pending password if one is needed. */
function advance({ env, k }: Context, { published, pending }: Credentials): Credentials {
  if (pending !== undefined && pending.revision === appliedRevision(k)) {
    [published, pending] = [pending, undefined];
  }
  if (published === undefined || isRotationDue(k.object, published.rotation)) {
    pending ??= fresh(env, k.object);
  }
  return { providerId: k.object.status?.providerId, published, pending };
}

/** Returns whether replacing a Secret with `next` would drop a password. */
function losesPassword(secret: StoredSecret, next: Credentials): boolean {
  const { published, pending } = credentialsOf(secret);
  if (published === undefined && secret.data?.["password"] !== undefined) return true;
  const kept = [next.published?.password, next.pending?.password];
  return [published, pending].some((held) => held !== undefined && !kept.includes(held.password));
}

function fresh({ entropy }: OperationEnv, object: ExternalDatabase): Password {
  return {
    password: newPassword(entropy),
    revision: newRevision(entropy),
    rotation: object.metadata.annotations?.[ANNOTATION.rotatePassword],
  };
}

/** Deletes a Secret that is no longer used. Passwords that `successor` does not hold are archived first. */
async function discard(
  { env, client, k: { object } }: Context,
  secret: StoredSecret,
  successor: StoredSecret | undefined,
): Promise<void> {
  const { name } = secret.metadata;
  if (losesPassword(secret, successor ? credentialsOf(successor) : {})) {
    await archive(env, client, object, secret);
  }
  await client.delete(secret);
  emit(env, object, {
    type: "Normal",
    reason: "SecretRemoved",
    action: "Bind",
    note: `Deleted connection Secret ${quote(name)} because the resource no longer uses it.`,
  });
}

function isOwn(object: ExternalDatabase, secret: StoredSecret): boolean {
  return ownerUid(secret) === object.metadata.uid;
}

function conflict(secret: StoredSecret): OperationError {
  const name = quote(secret.metadata.name);
  return new OperationError(
    "taken",
    `Secret ${name} ${
      describeOwner(secret)
    }. Choose another name in spec.connectionSecretRef.name, or delete that Secret`,
    { result: { secret: { kind: "absent" } } },
  );
}

/**
 * Throws if the patch changes an immutable Secret's data. The Secret may be in use, so only a user may delete
 * it.
 */
function requireMutable(
  object: ExternalDatabase,
  secret: StoredSecret,
  operations: readonly JsonPatchOperation[],
): void {
  if (secret.immutable !== true || !operations.some(({ path }) => path.startsWith("/data"))) return;
  if (!isOwn(object, secret)) throw conflict(secret);
  throw new OperationError(
    "taken",
    `Secret ${
      quote(secret.metadata.name)
    } needs an update but is immutable. Delete it to get a new Secret and password, or choose another name in spec.connectionSecretRef.name`,
    { result: { secret: summarizeSecret(secret) } },
  );
}

/** The result of reading a password. `password` is undefined if the Secret is missing or was edited. */
export type PasswordRead =
  | { readonly password: Password; readonly result: OperationResult }
  | { readonly password?: undefined; readonly result: OperationResult };

/** Reads the password from the API server, because a cached Secret could hold an old one. */
export async function readPassword(
  env: OperationEnv,
  object: ExternalDatabase,
  signal: AbortSignal,
): Promise<PasswordRead> {
  const name = secretName(object) ?? "";
  const secretAt = env.clock.monotonic();
  const secret = await new SecretClient(env, object.metadata.namespace, signal).get(name);
  if (secret === undefined || !isOwn(object, secret)) return { result: { secret: { kind: "absent" } } };
  const { published, pending } = credentialsOf(secret);
  const password = pending ?? published;
  const result = { secret: summarizeSecret(secret), secretAt };
  return password === undefined ? { result } : { password, result };
}

/** Applies the Secret's password to the recorded database. The operation is idempotent. */
export const setPassword: OperationFunction = async (env, { knowledge, latest }, signal) => {
  const id = knowledge.object.status?.providerId;
  if (id === undefined) throw new OperationError("bug", "Cannot set a password without status.providerId");
  const observation = await readById(env, id, "urgent", signal);
  if (observation.kind === "absent") return { observation };
  const now = latest();
  const { object } = now;
  const view = env.view(object.metadata.uid);
  const { database } = observation;
  const ready = ownership(now, database, view) === "ours" && database.state === "Available" &&
    !database.unknownState;
  if (!ready || object.status?.providerId !== id || !isHandled(now)) return { observation };
  const held = await readPassword(env, object, signal).catch((error: unknown) => {
    throw error instanceof OperationError ? error.withResult({ ...error.result, observation }) : error;
  });
  const result: OperationResult = { ...held.result, observation };
  if (held.password === undefined) return result;
  // An outdated Secret may describe another database, so it must be updated first.
  const current = learn(now, result, view.now);
  if (!isSecretInSync(current, view)) return result;
  const { password, revision } = held.password;
  const recheck = liveRead(env, object, signal);
  let sentAt = env.clock.monotonic();
  const wanted = () => {
    stillWanted(latest, "password")();
    sentAt = env.clock.monotonic();
    if (needsSecret(latest(), view) !== true) {
      throw new SupersededError("The resource no longer needs a password");
    }
  };
  try {
    const prepare = () => recheck.runIfStale();
    const response = await env.client.modify(id, { password }, "urgent", signal, wanted, prepare);
    if (intactSecret(current)?.pending === revision) emitPasswordRotated(env, object, id, revision);
    return {
      ...result,
      observation: present(response),
      modify: { outcome: "answered", at: response.receivedAt },
      passwordSet: {
        id,
        revision,
        provisional: restartWindowMs(now, view) > 0,
        pendingSince: response.value.state === "Available" ? undefined : response.receivedAt,
      },
    };
  } catch (error) {
    return changeFailed(env, error, { id, sentAt, seen: { ...result, ...recheckResult(recheck) } });
  }
};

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
