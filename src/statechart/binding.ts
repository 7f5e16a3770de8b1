/**
 * The connection Secret as an actor knows it: whether there is to be one, what it is to say, and what it lacks (K1–K4).
 *
 * @module
 */
import { ANNOTATION, TAG } from "../api/constants.ts";
import type { ExternalDatabase, ExternalDatabaseStatus } from "../api/schema.ts";
import {
  type ConnectionFacts,
  factsOf,
  factsText,
  isComplete,
  type SecretSeen,
} from "./model/connection_secret.ts";
import { isAdopted, isObserveOnly, presentDatabase, secretRef, specOf } from "./facts.ts";
import type { Knowledge } from "./knowledge.ts";
import type { View } from "./view.ts";

/** The longest name of an object. */
const MAX_NAME = 253;

/** The name that the connection Secret has or would have; `undefined` where the default is too long to be one. */
export function secretName(object: ExternalDatabase): string | undefined {
  const name = secretRef(object)?.name ?? `${object.metadata.name}-connection`;
  return name.length > MAX_NAME ? undefined : name;
}

/** Returns the password support for this resource's database, which can differ from that for new databases. */
export function passwordSupport(k: Knowledge, view: View): NonNullable<View["provider"]>["passwords"] {
  const managed = presentDatabase(k)?.managedPassword;
  if (managed === undefined) return view.provider?.passwords;
  return managed ? undefined : "always";
}

/** Returns whether the resource needs a connection Secret. If that is unknown, existing Secrets are left unchanged. */
export function isSecretAsked(k: Knowledge, view: View): boolean | undefined {
  const { object } = k;
  if (isObserveOnly(object)) return false;
  if (secretRef(object) !== undefined) return true;
  const database = presentDatabase(k);
  const binding = object.status?.binding;
  // Resetting the password of a database that was created by hand would lock out its clients.
  if (isAdopted(object) && binding?.id === undefined && !database?.tags[TAG.provisioned]) return false;
  if (view.provider === undefined) return undefined;
  const passwords = passwordSupport(k, view);
  if (passwords === undefined && binding !== undefined && !database?.managedPassword) return undefined;
  if (passwords !== "unsaid") return passwords === "always";
  const name = secretName(object);
  return view.secrets?.some((s) => s.kind === "ours" && s.name === name) || undefined;
}

/** What the Secret is to say now. The endpoint that was told last stands while none is told (C5). */
export function wantedFacts(k: Knowledge, view: View): ConnectionFacts {
  const database = presentDatabase(k);
  const { status } = k.object;
  const engine = specOf(k.object).engine ?? "";
  const provider = view.provider?.name ?? "";
  // The last observation can be of a database that the resource only observed.
  if (database?.tags[TAG.uid] !== k.object.metadata.uid) return factsOf(provider, engine);
  const told = status?.providerId === database.id ? status.endpoint : undefined;
  return factsOf(provider, engine, { access: database.access, endpoint: database.endpoint ?? told });
}

/** The Secret, where it is ours, under the name that is wanted, and its password is as it was written. */
export function soundSecret(k: Knowledge): SecretSeen & { readonly kind: "ours" } | undefined {
  const { secret } = k;
  if (secret?.kind !== "ours" || (secret.pending ?? secret.revision) === undefined) return undefined;
  return secret.name === secretName(k.object) ? secret : undefined;
}

/** Whether a person asked for a new password that the Secret does not hold yet. */
export function isRotationDue(object: ExternalDatabase, rotation: string | undefined): boolean {
  const asked = object.metadata.annotations?.[ANNOTATION.rotatePassword];
  return asked !== undefined && asked !== rotation;
}

/** Returns the revision of the password that the database should have. */
export function desiredRevision(k: Knowledge): string | undefined {
  const secret = soundSecret(k);
  return secret?.pending ?? secret?.revision;
}

/** Returns whether the Secret needs no write. A pending password is published before another rotation starts. */
export function isSecretInOrder(k: Knowledge, view: View): boolean {
  const secret = soundSecret(k);
  if (view.provider === undefined || secret === undefined) return false;
  const due = secret.pending === undefined
    ? isRotationDue(k.object, secret.rotation)
    : secret.pending === setRevision(k);
  return !due && secret.providerId === k.object.status?.providerId &&
    secret.facts === factsText(wantedFacts(k, view));
}

/** Returns how long a request from the previous operator process can still take effect, in milliseconds. */
export function restartWindowMs(k: Knowledge, view: View): number {
  return k.bornHere ? 0 : view.settleSince + (view.provider?.effectBoundMs ?? 0) - view.now;
}

/** Secrets of the CR that are not, or not any more, the one that is asked for. */
export function straySecrets(k: Knowledge, view: View): readonly (SecretSeen & { readonly kind: "ours" })[] {
  const wanted = isSecretAsked(k, view) ? secretName(k.object) : undefined;
  return (view.secrets ?? []).flatMap((s) =>
    s.kind === "ours" && s.name !== wanted && !k.secretsRemoved?.includes(s.uid) ? [s] : []
  );
}

/** The revision of the password that the recorded database is known to have. */
export function setRevision(k: Knowledge): string | undefined {
  const { status } = k.object;
  const id = status?.providerId;
  if (id === undefined) return undefined;
  const set = k.passwordSet;
  if (set?.id === id) return set.pendingSince === undefined ? set.revision : undefined;
  return status?.binding?.id === id && !k.passwordUnsure ? status.binding.revision : undefined;
}

/** Whether the provider has accepted the Secret's password and is still about it. */
export function isPasswordPending(k: Knowledge): boolean {
  const set = k.passwordSet;
  return set?.pendingSince !== undefined && set.id === k.object.status?.providerId &&
    set.revision === desiredRevision(k);
}

/** What the Secret lacks, for people; `undefined` when a client can log in by it, or was told so and nothing else is known. */
export function lackOf(k: Knowledge, view: View, told: boolean): string | undefined {
  // L4: a restart is no news, until both the Secret and the provider were heard of.
  if (told && (k.secret === undefined || view.provider === undefined)) return undefined;
  const name = secretName(k.object) ?? "";
  const secret = soundSecret(k);
  if (secret === undefined) return `The connection Secret "${name}" is about to be written`;
  const facts = wantedFacts(k, view);
  if (presentDatabase(k) !== undefined && !isComplete(facts)) {
    return `The provider does not tell yet how to log in, which the connection Secret "${name}" is to say`;
  }
  const outdated = view.provider === undefined || secret.facts !== factsText(facts) ||
    (secret.pending === undefined && isRotationDue(k.object, secret.rotation));
  if (presentDatabase(k) !== undefined && outdated) {
    return `The connection Secret "${name}" is about to be brought up to date`;
  }
  // Resending the published password, for example after a switchover, does not interrupt clients.
  const assumed = told && !k.passwordUnsure && k.failures.setPassword === undefined
    ? secret.revision
    : undefined;
  return secret.pending === undefined && (setRevision(k) ?? assumed) === secret.revision
    ? undefined
    : `The password that the connection Secret "${name}" holds is about to be set at the provider`;
}

/** `status.binding` by what is known; as it was where nothing is. */
export function bindingStatus(k: Knowledge): ExternalDatabaseStatus["binding"] {
  const { secret, object: { status } } = k;
  const before = status?.binding;
  if (secret?.kind === "unasked") return undefined;
  const ours = secret?.kind === "ours" ? secret : undefined;
  const name = ours?.name ?? before?.name;
  if (name === undefined) return undefined;
  const revision = setRevision(k);
  const rotation = ours !== undefined && ours.revision !== undefined && ours.revision === revision
    ? ours.rotation
    : before?.rotation;
  const id = revision === undefined ? before?.id : status?.providerId;
  return {
    name,
    ...(id === undefined ? {} : { id }),
    // Without a recorded revision, the next process resends the password.
    ...(revision === undefined || k.passwordSet?.provisional ? {} : { revision }),
    ...(rotation === undefined ? {} : { rotation }),
  };
}
