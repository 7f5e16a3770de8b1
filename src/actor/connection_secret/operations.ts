/**
 * The effects of the connection Secret: bind writes it, setPassword makes the database take its password (K1 to K3).
 *
 * A password is read, or made, and used within one effect. What an actor is told of it is its revision.
 *
 * @module
 */
import { ANNOTATION } from "../../api/constants.ts";
import type { ExternalDatabase } from "../../api/schema.ts";
import { type ConnectionFacts } from "../../statechart/model/connection_secret.ts";
import {
  ARCHIVED,
  type Credentials,
  credentialsOf,
  isForDatabase,
  mend,
  newSecret,
  ownerOf,
  ownerUid,
  ownerWords,
  type Password,
  seenOf,
} from "./secret.ts";
import { newPassword, newRevision } from "../../util/passwords.ts";
import type { JsonPatchOperation } from "../../kube/port.ts";
import type { StoredSecret } from "../../kube/secrets_port.ts";
import {
  isRotationDue,
  isSecretAsked,
  isSecretInOrder,
  restartWindowMs,
  secretName,
  setRevision,
  soundSecret,
  straySecrets,
  wantedFacts,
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
import { isUnchanged, liveRead, showed } from "../operations/precondition_check.ts";
import {
  changeFailed,
  type EffectEnv,
  type EffectFunction,
  having,
  present,
  readById,
  readObject,
  stillWanted,
  SupersededError,
} from "../operations/env.ts";

/** Creates, mends or removes the connection Secret, as the newest CR asks. */
export const bind: EffectFunction = async (env, { latest }, signal) => {
  // A lagging watch can hide a deletion, which must not cause a new password.
  const live = await readObject(env, latest().object, signal);
  if (live === undefined) return { gone: true };
  const k = latest();
  const { object } = k;
  if (!isHandled(k) || !isUnchanged(live, object)) return { object: live };
  const view = env.view(object.metadata.uid);
  const asked = isSecretAsked(k, view);
  const name = asked ? secretName(object) : undefined;
  if (asked !== false && name === undefined) return { object: live };
  const client = new SecretClient(env, object.metadata.namespace, signal);
  const context = { env, client, k, facts: wantedFacts(k, view), signal };
  const secretAt = env.clock.monotonic();
  return await having(live, async () => {
    const former = await ownSecrets(env, client, object, name);
    const secret = name === undefined ? undefined : await write(context, name, former[0]);
    for (const stray of former) await discard(context, stray, secret);
    return {
      object: live,
      secretsRemoved: straySecrets(k, view).map((s) => s.uid),
      secret: secret === undefined ? { kind: "unasked" } : seenOf(secret),
      secretAt,
    };
  });
};

/** Nothing is written for a CR that is going, is not held by our finalizer, or is paused (D3). */
function isHandled({ object, gone }: Knowledge): boolean {
  return !gone && hasFinalizer(object) && object.metadata.deletionTimestamp === undefined &&
    specOf(object).paused !== true;
}

interface Context {
  readonly env: EffectEnv;
  readonly client: SecretClient;
  readonly k: Knowledge;
  readonly facts: ConnectionFacts;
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
    const operations = mend(existing, object, facts, credentials);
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
    note: `Wrote the connection Secret ${quote(name)}`,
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
  if (pending !== undefined && pending.revision === setRevision(k)) {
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

function fresh({ entropy }: EffectEnv, object: ExternalDatabase): Password {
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
    note: `Removed the connection Secret ${quote(name)}, which is not asked for any more`,
  });
}

function isOwn(object: ExternalDatabase, secret: StoredSecret): boolean {
  return ownerUid(secret) === object.metadata.uid;
}

function conflict(secret: StoredSecret): OperationError {
  const name = quote(secret.metadata.name);
  return new OperationError(
    "taken",
    `The Secret ${name} ${ownerWords(secret)} and is not touched; give another name in ` +
      "spec.connectionSecretRef.name, or remove that Secret",
    { learned: { secret: { kind: "absent" } } },
  );
}

/** A person made it so, and it may be in use: it is not deleted over their head (K2). */
function requireMutable(
  object: ExternalDatabase,
  secret: StoredSecret,
  operations: readonly JsonPatchOperation[],
): void {
  if (secret.immutable !== true || !operations.some(({ path }) => path.startsWith("/data"))) return;
  if (!isOwn(object, secret)) throw conflict(secret);
  throw new OperationError(
    "taken",
    `The Secret ${
      quote(secret.metadata.name)
    } is this resource's but immutable, and what it is to hold has ` +
      "changed; delete it, and it is made anew with another password, or give another name in spec.connectionSecretRef.name",
    { learned: { secret: seenOf(secret) } },
  );
}

/** What of a connection Secret is sent to the provider; nothing, with what was learned, where it is not as it was written. */
export type Held =
  | { readonly password: Password; readonly learned: OperationResult }
  | { readonly password?: undefined; readonly learned: OperationResult };

/** A quorum read of the Secret, just before its password is sent: never from anything that was kept (K1). */
export async function readPassword(
  env: EffectEnv,
  object: ExternalDatabase,
  signal: AbortSignal,
): Promise<Held> {
  const name = secretName(object) ?? "";
  const secretAt = env.clock.monotonic();
  const secret = await new SecretClient(env, object.metadata.namespace, signal).get(name);
  if (secret === undefined || !isOwn(object, secret)) return { learned: { secret: { kind: "absent" } } };
  const { published, pending } = credentialsOf(secret);
  const password = pending ?? published;
  const learned = { secret: seenOf(secret), secretAt };
  return password === undefined ? { learned } : { password, learned };
}

/** Makes the recorded database take the password that the Secret holds; setting it again changes nothing. */
export const setPassword: EffectFunction = async (env, { knowledge, latest }, signal) => {
  const id = knowledge.object.status?.providerId;
  if (id === undefined) throw new OperationError("bug", "There is no providerId to set a password at");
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
    throw error instanceof OperationError ? error.knowing({ ...error.learned, observation }) : error;
  });
  const learned: OperationResult = { ...held.learned, observation };
  if (held.password === undefined) return learned;
  // One that the Secret says nothing new of is mended first: its facts may be those of another database.
  const current = learn(now, learned, view.now);
  if (!isSecretInOrder(current, view)) return learned;
  const { password, revision } = held.password;
  const again = liveRead(env, object, signal);
  let sentAt = env.clock.monotonic();
  const wanted = () => {
    stillWanted(latest, "password")();
    sentAt = env.clock.monotonic();
    if (isSecretAsked(latest(), view) !== true) {
      throw new SupersededError("The password is no longer wanted");
    }
  };
  try {
    const prepare = () => again.whenLate();
    const answer = await env.gateway.modify(id, { password }, "urgent", signal, wanted, prepare);
    if (soundSecret(current)?.pending === revision) announcePassword(env, object, id, revision);
    return {
      ...learned,
      observation: present(answer),
      modify: { outcome: "answered", at: answer.answeredAt },
      passwordSet: {
        id,
        revision,
        provisional: restartWindowMs(now, view) > 0,
        pendingSince: answer.value.state === "Available" ? undefined : answer.answeredAt,
      },
    };
  } catch (error) {
    return changeFailed(env, error, { id, sentAt, seen: { ...learned, ...showed(again) } });
  }
};

/** Says that a password took the place of another; the first one is no news. */
function announcePassword(env: EffectEnv, object: ExternalDatabase, id: string, revision: string): void {
  const before = object.status?.binding;
  if (before?.id !== id || before.revision === revision) return;
  emit(env, object, {
    type: "Normal",
    reason: "PasswordRotated",
    action: "Bind",
    note: `The password of the database ${quote(id)} was changed to that of the connection Secret ${
      quote(before.name)
    }`,
  });
}
